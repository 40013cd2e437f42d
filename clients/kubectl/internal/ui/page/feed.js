// Reads the pictures of one namespace, or of all. The path is relative, because the server decides where the page is.

/** @import { Lock, Picture } from "./picture.js" */
import { time } from "./picture.js";

/** The server writes a line each second. */
const LONGEST_SILENCE = 30_000;
const NO_ANSWER = "This picture is old: the command that serves the page does not answer. If it has ended, start it again.";

export class Feed {
  /** Absent until a picture has had locks. @type {Map<string, Lock> | undefined} */
  locks;
  /** The time of these locks. It stands still without new pictures, or the page would claim that the holders still hold. */
  now = Date.now();
  isOld = false;
  /** @type {string[]} */
  notes = [];
  /** @type {string | undefined} */
  operatorAwaySince;

  #changed;
  #running = new AbortController();

  /** @param {string} namespace empty for all @param {() => void} changed */
  constructor(namespace, changed) {
    this.namespace = namespace;
    this.#changed = changed;
  }

  /** Reads until `stop`, and tries again after each failure. */
  async start() {
    this.stop();
    this.#running = new AbortController();
    const { signal } = this.#running;
    for (let pause = 250; !signal.aborted; pause = Math.min(2 * pause, 15_000)) {
      const began = Date.now();
      const note = await this.#read(signal).catch(() => NO_ANSWER);
      if (signal.aborted) return;
      this.isOld = true;
      this.notes = [note];
      this.#changed();
      // Only attempts that end quickly lengthen the pause.
      if (Date.now() - began > 5000) pause = 250;
      await new Promise((resume) => setTimeout(resume, pause));
    }
  }

  /** Closes the connection, and keeps the last picture. */
  stop() {
    this.#running.abort();
  }

  /** Returns the note that says why the stream has ended. @param {AbortSignal} signal */
  async #read(signal) {
    const attempt = new AbortController();
    const abortAfterSilence = () => setTimeout(() => attempt.abort(), LONGEST_SILENCE);
    let timer = abortAfterSilence();
    try {
      const response = await fetch(`pictures?${new URLSearchParams({ namespace: this.namespace })}`, {
        signal: AbortSignal.any([signal, attempt.signal]),
        // Otherwise the browser's cache makes a second window wait for the stream of the first.
        cache: "no-store",
      });
      if (!response.ok) return `This picture is old, and the page tries again: ${(await response.json()).message}`;
      for await (const line of lines(response)) {
        clearTimeout(timer);
        timer = abortAfterSilence();
        this.#take(JSON.parse(line));
      }
      return NO_ANSWER;
    } finally {
      clearTimeout(timer);
      attempt.abort();
    }
  }

  /** @param {Picture} picture */
  #take({ now, old = false, notes = [], operatorAwaySince, locks }) {
    // A new stream needs a moment for its lists. Until it has a result, the last picture stays as it is.
    if (!locks && notes.length === 0) return;
    this.isOld = old;
    this.notes = notes;
    if (locks || !this.locks) this.now = time(now);
    if (locks) {
      const before = this.locks;
      this.locks = new Map(Object.entries(locks).map(([key, lock]) => [key, /** @type {Lock} */ (lock ?? before?.get(key))]));
      this.operatorAwaySince = operatorAwaySince;
    }
    this.#changed();
  }
}

/** @param {Response} response */
export async function* lines(response) {
  if (!response.body) return;
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const whole = (rest + part.value).split("\n");
    rest = whole.pop() ?? "";
    yield* whole;
  }
}
