import { type ClientRequest, request } from "node:http";
import type { Client as Connection, Dispatcher } from "undici";
import Client from "undici/lib/dispatcher/client.js";
import { clearTimeout, now, setTimeout, withRealSetImmediate } from "./clock.js";
import { HoldfastError, UnavailableError } from "./errors.js";
import { quote } from "./quote.js";
import { Sleeper } from "./sleeper.js";

export const REQUEST_TIMEOUT_MS = 10_000;
export const RETRY_DELAY_MS = 100;
export const PING_TIMEOUT_MS = 5000;

/** The limit of Kubernetes on the name of a resource. */
const MAX_LOCK_NAME_LENGTH = 253;

/**
 * `send` has its own timeout. A connection carries one request at a time, but with `pipelining: 1` undici would finish
 * each response in the global `setImmediate`, which fake timers stop.
 */
const CONNECTION_OPTIONS: Connection.Options = { connectTimeout: 0, headersTimeout: 0, bodyTimeout: 0, pipelining: 2 };

/**
 * The connections without a request, by sidecar URL. All clients share them, so that creating a client for each call
 * does not leak connections. They never use a proxy, and do not keep the process alive. Unlike undici's `Pool`, a stack
 * finds a free connection without scanning those of all waiting calls.
 */
const idleConnectionsByUrl = new Map<string, Connection[]>();

/** The open event streams of all workers. They share one `exit` listener, because Node warns about more than ten. */
const openEventStreams = new Set<ClientRequest>();

/**
 * Tells the sidecar that this process is exiting cleanly, by writing a blank line to each event stream. Otherwise the
 * sidecar would count a planned restart of the process as a crash. An `exit` listener cannot do more than this
 * synchronous write.
 */
function notifySidecarOfCleanExit(code: number): void {
  if (code === 0) for (const stream of openEventStreams) stream.socket?.write("\r\n");
}

export type Request = readonly [method: string, path: string, body?: object, headers?: Record<string, string>];

/** The part of a sidecar response that describes one held key, leadership or shard. */
export interface Grant {
  fencingToken?: number | null;
  validForMs?: number;
  /** How long the request waited in the sidecar. `validForMs` counts from the end of that wait. */
  waitedMs?: number;
  handingOver?: boolean;
  slot?: number;
  /** Why this validity is the last one that the lease will get, such as "max-hold". */
  ending?: string;
  /** Why the lease has ended, in the words of `ending`. */
  reason?: string;
  detail?: string;
}

export interface ShardGrant extends Grant {
  shard: number;
  shardSelector: string;
}

/** The union of the fields of all sidecar responses that this client reads. */
export interface Response extends Grant {
  /** The HTTP status, or 0 if no response arrived. */
  status: number;
  /** The value of `now()` just before the request was sent. Validity is counted from this time. */
  sentAt: number;
  code?: string;
  leaseId?: string;
  fencingTokens?: Record<string, number>;
  holder?: unknown;
  keptForMs?: number;
  mode?: string;
  pollAfterMs?: number;
  handOverTimeoutMs?: number;
  /** Set only by the fake sidecars of `InMemoryLocks`. */
  inMemory?: boolean;
  /** The total number of shards. */
  of?: number;
  shards?: ShardGrant[];
  /** The shards that are being handed over. They are still renewed while their work stops. */
  leaving?: ShardGrant[];
  polls?: (Grant | null)[];
}

export function lockPath(lock: string): string {
  if (typeof lock !== "string" || lock.length > MAX_LOCK_NAME_LENGTH || /\p{C}/u.test(lock)) {
    throw new HoldfastError(`a lock's name is a string of at most ${MAX_LOCK_NAME_LENGTH} printable characters; pass the name of a DistributedLock`);
  }
  return `/v1/locks/${encodeURIComponent(lock)}`;
}

/** A client for the sidecar's HTTP API. */
export class Sidecar {
  readonly url: string;
  readonly #idleConnections: Connection[];

  constructor(url: string) {
    if (!url.startsWith("http://") || !URL.canParse(url)) {
      throw new HoldfastError(`the sidecar's URL is ${quote(url)}; write it as http://127.0.0.1:4040`);
    }
    this.url = new URL(url).origin;
    this.#idleConnections = idleConnectionsByUrl.get(this.url) ?? [];
    idleConnectionsByUrl.set(this.url, this.#idleConnections);
  }

  /**
   * Sends a request and parses the response. Never rejects: if no response arrives, the result has the status 0.
   *
   * @param waitsWhileSidecarIsAlive whether to keep waiting after the timeout, as long as the sidecar responds to health checks
   */
  send([method, path, body, headers]: Request, timeoutMs = REQUEST_TIMEOUT_MS, signal?: AbortSignal, waitsWhileSidecarIsAlive = false): Promise<Response> {
    const sentAt = now();
    if (signal?.aborted) return Promise.resolve(this.#noResponse(sentAt, "cancelled"));
    return new Promise((resolve) => {
      const connection = this.#idleConnections.pop() ?? new Client(this.url, CONNECTION_OPTIONS);
      const chunks: Buffer[] = [];
      let status = 0;
      let isDone = false;
      const finish = (response: Response): void => {
        if (isDone) return;
        isDone = true;
        clearTimeout(timer);
        signal?.removeEventListener("abort", onAbort);
        if (response.status > 0) this.#idleConnections.push(connection);
        else void connection.destroy();
        resolve(response);
      };
      const onAbort = (): void => finish(this.#noResponse(sentAt, "cancelled"));
      const onTimeout = async (): Promise<void> => {
        const isAlive = waitsWhileSidecarIsAlive && (await this.send(["GET", "/v1.0/healthz/outbound"], PING_TIMEOUT_MS)).status > 0;
        if (isAlive && !isDone) timer = setTimeout(() => void onTimeout(), PING_TIMEOUT_MS);
        else finish(this.#noResponse(sentAt, "timeout"));
      };
      let timer = setTimeout(() => void onTimeout(), timeoutMs);
      signal?.addEventListener("abort", onAbort);
      const handler: Dispatcher.DispatchHandler = {
        onRequestStart: () => {},
        onResponseStart: (_, statusCode) => (status = statusCode),
        onResponseData: (_, chunk) => chunks.push(chunk),
        onResponseEnd: () => finish(this.#parse(status, sentAt, chunks)),
        onResponseError: (_, error) => finish(this.#noResponse(sentAt, error.message)),
      };
      // Under jsdom, which has no setImmediate, undici cannot keep a connection open, because the timers have no unref.
      const reset = typeof setImmediate === "undefined";
      withRealSetImmediate(() => connection.dispatch({ method, path, headers, body: body && JSON.stringify(body), reset }, handler));
    });
  }

  #parse(status: number, sentAt: number, chunks: Buffer[]): Response {
    if (chunks.length === 0) return { status, sentAt };
    try {
      const response = JSON.parse(Buffer.concat(chunks).toString()) as Response;
      response.status = status;
      response.sentAt = sentAt;
      return response;
    } catch {
      return this.#noResponse(sentAt, "the response is no JSON");
    }
  }

  #noResponse(sentAt: number, cause: string): Response {
    const advice = cause === "timeout" ? "it may lack CPU, see kubectl holdfast why" : "does this pod have the label holdfast.dev/inject?";
    return { status: 0, sentAt, detail: `no sidecar responds at ${this.url} (${cause}); ${advice}` };
  }

  /**
   * Reads the state of a lock and checks that it has the given mode. Retries until the sidecar responds or the signal
   * aborts.
   *
   * @param poll sends the request, instead of a plain GET
   */
  async readLockState(lock: string, mode: "Leader" | "Shards", signal?: AbortSignal, poll?: () => Promise<Response>): Promise<Response> {
    for (let loggedAt = now(); ; await new Sleeper().sleep(RETRY_DELAY_MS, signal)) {
      signal?.throwIfAborted();
      const response = await (poll?.() ?? this.send(["GET", lockPath(lock)], REQUEST_TIMEOUT_MS, signal));
      if (response.mode === mode) return response;
      if ([200, 400].includes(response.status)) throw new HoldfastError(`${quote(lock)} must be a DistributedLock with mode: ${mode}`);
      if (!isRetryable(response)) throw errorOf(response);
      if (!signal?.aborted && now() - loggedAt > REQUEST_TIMEOUT_MS) {
        loggedAt = now();
        console.warn(`holdfast: ${quote(lock)}: ${response.detail}`);
      }
    }
  }

  /**
   * Reads a server-sent event stream until the signal aborts, and reconnects whenever `isWanted` returns true. Calls
   * `onEvent` with the data line of each event, and with "" when a connection closes. It uses `node:http`, because
   * `notifySidecarOfCleanExit` needs the socket.
   */
  async streamEvents([method, path, , headers]: Request, isWanted: () => boolean, onEvent: (data: string) => void, signal: AbortSignal): Promise<void> {
    for (; !signal.aborted; await new Sleeper().sleep(1000, signal)) {
      if (!isWanted()) continue;
      let rest = "";
      const onData = (text: string): void => {
        const lines = (rest + text).split("\n");
        rest = lines.pop() ?? "";
        for (const line of lines) if (line.startsWith("data:")) onEvent(line);
      };
      const connection = request(this.url, { agent: false, method, path, headers: { ...headers, Connection: "keep-alive" }, signal }).end();
      if (openEventStreams.add(connection).size === 1) process.on("exit", notifySidecarOfCleanExit);
      await new Promise((resolve) => {
        connection
          .on("response", (stream) => stream.setEncoding("utf8").on("data", onData).on("close", () => onEvent("")))
          .on("error", resolve)
          .on("close", resolve);
      });
      openEventStreams.delete(connection);
      if (openEventStreams.size === 0) process.off("exit", notifySidecarOfCleanExit);
    }
  }
}

export function isRetryable({ status }: Response): boolean {
  return status === 0 || status === 408 || status === 429 || status >= 500;
}

/** Converts a failed response to the error that the application gets. */
export function errorOf(response: Response): HoldfastError {
  const detail = response.detail ?? `the status ${response.status} is not that of a sidecar; check HOLDFAST_URL`;
  if (isRetryable(response)) return new UnavailableError(detail);
  return new HoldfastError(response.code === "NoSuchPath" ? "the sidecar is too old for this call; upgrade Holdfast, and restart the pod" : detail);
}
