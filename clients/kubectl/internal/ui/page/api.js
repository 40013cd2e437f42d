// Lists and watches of the Kubernetes API. Paths are relative, because the server decides where the page is.

/** @import { Metadata } from "./objects.js" */

/** @typedef {{path: string, query?: Record<string, string>}} Resource */

const PATIENCE = 30_000;
const WATCH_SECONDS = 300;
/** The header Date has whole seconds, and an answer needs time. */
const SMALLEST_SKEW = 3000;
const GONE = 410;
export const FORBIDDEN = 403;

export class ApiError extends Error {
  /** @param {number} code 0 if there was no answer @param {string} message */
  constructor(code, message) {
    super(message);
    this.code = code;
  }

  /** @param {unknown} error */
  static of(error) {
    if (error instanceof ApiError) return error;
    if (error instanceof DOMException && error.name === "TimeoutError")
      return new ApiError(504, "the API server does not answer");
    if (error instanceof SyntaxError) return new ApiError(502, "the answer is not JSON");
    return new ApiError(0, "no answer");
  }
}

export class Api {
  #skew = 0;

  /** The time by the server's clock, which wrote the times that the page shows. */
  now() {
    return Date.now() + this.#skew;
  }

  /**
   * @template T
   * @param {Resource} resource @param {AbortSignal} signal
   * @returns {Promise<{items: T[], version: string}>}
   */
  async list(resource, signal) {
    const list = await (await this.#get(resource, {}, signal, PATIENCE)).json();
    return { items: list.items ?? [], version: list.metadata?.resourceVersion ?? "" };
  }

  /**
   * Keeps the objects up to date until the signal aborts. It tries again after each failure.
   * @template {{metadata: Metadata}} T
   * @param {Resource} resource @param {AbortSignal} signal
   * @param {(objects: Map<string, T>) => void} changed @param {(error: ApiError | undefined) => void} failed
   */
  async follow(resource, signal, changed, failed) {
    /** @type {Map<string, T>} */
    let objects = new Map();
    /** @type {string | undefined} */
    let version;
    for (let pause = 250; !signal.aborted; pause = Math.min(2 * pause, 15_000)) {
      const began = Date.now();
      try {
        if (version === undefined) {
          /** @type {{items: T[], version: string}} */
          const list = await this.list(resource, signal);
          objects = new Map(list.items.map((object) => [object.metadata.uid, object]));
          version = list.version;
          changed(objects);
        }
        /** @type {Record<string, string>} */
        const query = {
          watch: "true",
          allowWatchBookmarks: "true",
          timeoutSeconds: `${WATCH_SECONDS}`,
          resourceVersion: version,
        };
        const answer = await this.#get(resource, query, signal, WATCH_SECONDS * 1000 + PATIENCE);
        failed(undefined);
        for await (const line of lines(answer)) {
          const { type, object } = JSON.parse(line);
          if (type === "ERROR") throw new ApiError(object.code, object.message);
          version = object.metadata.resourceVersion;
          if (type === "BOOKMARK") continue;
          if (type === "DELETED") objects.delete(object.metadata.uid);
          else objects.set(object.metadata.uid, object);
          changed(objects);
        }
      } catch (thrown) {
        const error = ApiError.of(thrown);
        version = undefined;
        // The server has forgotten the version, which is normal. A new list repairs that.
        if (error.code !== GONE && !signal.aborted) failed(error);
      }
      // Only attempts that end quickly lengthen the pause.
      if (Date.now() - began > 5000) pause = 250;
      await new Promise((resume) => setTimeout(resume, pause));
    }
  }

  /** @param {Resource} resource @param {Record<string, string>} more @param {AbortSignal} signal @param {number} patience */
  async #get({ path, query }, more, signal, patience) {
    const answer = await fetch(`${path}?${new URLSearchParams({ ...query, ...more })}`, {
      signal: AbortSignal.any([signal, AbortSignal.timeout(patience)]),
      // Otherwise the browser's cache makes a second window wait for the watch of the first.
      cache: "no-store",
    });
    const skew = Date.parse(answer.headers.get("date") ?? "") - Date.now();
    if (answer.ok) {
      this.#skew = Math.abs(skew) > SMALLEST_SKEW ? skew : 0;
      return answer;
    }
    const text = await answer.text();
    throw new ApiError(answer.status, messageIn(text) || `status ${answer.status}`);
  }
}

/** @param {string} text a Status of Kubernetes, or a sentence of a proxy */
function messageIn(text) {
  try {
    return String(JSON.parse(text).message ?? "");
  } catch {
    return text.trim().slice(0, 300);
  }
}

/** @param {Response} answer */
async function* lines(answer) {
  if (!answer.body) return;
  const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
  try {
    let rest = "";
    for (let part = await reader.read(); !part.done; part = await reader.read()) {
      const whole = (rest + part.value).split("\n");
      rest = whole.pop() ?? "";
      yield* whole.filter(Boolean);
    }
  } finally {
    // Closes the connection if the caller stops early.
    reader.cancel().catch(() => {});
  }
}
