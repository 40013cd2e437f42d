// Reads the server's stream of snapshots for one namespace, or for all. The URL is relative, because the server chooses
// the page's path prefix.

/** @import { Lock, Snapshot } from "./picture.js" */
import { parseTime } from "./picture.js";

/** The stream is reopened after this long without data. The server normally sends a line each second. */
const STREAM_IDLE_TIMEOUT_MILLIS = 10_000;
const NO_RESPONSE_MESSAGE =
  "This picture is old: the command that serves the page does not answer. If it has ended, start it again, and open the address that it prints.";

export class SnapshotStream {
  /** The locks by namespace/name. Undefined until a snapshot has included them. @type {Map<string, Lock> | undefined} */
  locks;
  /**
   * The time of the last snapshot. It does not advance by itself, or a stale page would claim that the holders still hold
   * their locks.
   */
  now = Date.now();
  isStale = false;
  /** @type {string[]} */
  notes = [];
  /** @type {string | undefined} */
  operatorAwaySince;

  #onChange;
  #abortController = new AbortController();

  /** @param {string} namespace empty for all @param {() => void} onChange */
  constructor(namespace, onChange) {
    this.namespace = namespace;
    this.#onChange = onChange;
  }

  /** Reads the stream until `stop` is called, and reconnects with exponential backoff after each failure but a refusal. */
  async start() {
    this.stop();
    this.#abortController = new AbortController();
    const { signal } = this.#abortController;
    for (let retryDelay = 250; !signal.aborted; retryDelay = Math.min(2 * retryDelay, 15_000)) {
      const began = Date.now();
      const refusal = await this.#readStream(signal).catch(() => undefined);
      if (signal.aborted) return;
      this.isStale = true;
      this.notes = [refusal ? `This picture is old: ${refusal}` : NO_RESPONSE_MESSAGE];
      this.#onChange();
      if (refusal) return;
      // Reset the backoff after an attempt that lasted for a while.
      if (Date.now() - began > 5000) retryDelay = 250;
      await new Promise((resume) => setTimeout(resume, retryDelay));
    }
  }

  /** Closes the connection, and keeps the last snapshot. */
  stop() {
    this.#abortController.abort();
  }

  /** Reads snapshots until the stream ends, or returns the server's reason to refuse it. @param {AbortSignal} signal */
  async #readStream(signal) {
    const attempt = new AbortController();
    const startIdleTimer = () => setTimeout(() => attempt.abort(), STREAM_IDLE_TIMEOUT_MILLIS);
    let timer = startIdleTimer();
    try {
      const response = await fetch(`pictures?${new URLSearchParams({ namespace: this.namespace })}`, {
        signal: AbortSignal.any([signal, attempt.signal]),
        // Bypass the browser's cache, which would make a second window wait for the first one's stream to end.
        cache: "no-store",
      });
      if (!response.ok) return (await response.text()).trim();
      for await (const line of readLines(response)) {
        clearTimeout(timer);
        timer = startIdleTimer();
        this.#applySnapshot(JSON.parse(line));
      }
      return undefined;
    } finally {
      clearTimeout(timer);
      attempt.abort();
    }
  }

  /** @param {Snapshot} snapshot */
  #applySnapshot({ now, old = false, notes = [], operatorAwaySince, locks }) {
    // A new stream has no locks until the server has listed them. Keep the last snapshot until then.
    if (!locks && notes.length === 0) return;
    this.isStale = old;
    this.notes = notes;
    if (locks || !this.locks) this.now = parseTime(now);
    if (locks) {
      const before = this.locks;
      this.locks = new Map(Object.entries(locks).map(([key, lock]) => [key, /** @type {Lock} */ (lock ?? before?.get(key))]));
      this.operatorAwaySince = operatorAwaySince;
    }
    this.#onChange();
  }
}

/** @param {Response} response */
export async function* readLines(response) {
  if (!response.body) return;
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const whole = (rest + part.value).split("\n");
    rest = whole.pop() ?? "";
    yield* whole;
  }
}
