import { Agent, type ClientRequest, request } from "node:http";
import { clearTimeout, now, setTimeout } from "./clock.js";
import { HoldfastError, UnavailableError } from "./errors.js";
import { Sleeper } from "./sleeper.js";

export const REQUEST_TIMEOUT_MS = 10_000;
export const RETRY_DELAY_MS = 100;
export const PING_TIMEOUT_MS = 5000;

// All clients share one connection pool, so that creating a client for each call does not leak connections. Unlike
// fetch, this agent never uses a proxy.
const agent = new Agent({ keepAlive: true });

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
  return `/v1/locks/${encodeURIComponent(lock)}`;
}

/** A client for the sidecar's HTTP API. */
export class Sidecar {
  readonly url: string;
  readonly #host: string;
  readonly #port: string;

  constructor(url: string) {
    if (!url.startsWith("http://") || !URL.canParse(url)) {
      throw new HoldfastError(`the sidecar's URL is "${url}"; write it as http://127.0.0.1:4040`);
    }
    const { origin, hostname, port } = new URL(url);
    this.url = origin;
    this.#host = hostname.replace(/[[\]]/g, "");
    this.#port = port;
  }

  #startRequest([method, path, body, headers]: Request, signal?: AbortSignal): ClientRequest {
    const options = { host: this.#host, port: this.#port, agent, method, path, headers, signal };
    return request(options).end(body && JSON.stringify(body));
  }

  /**
   * Sends a request and parses the response. Never rejects: if no response arrives, the result has the status 0.
   *
   * @param waitsWhileSidecarIsAlive whether to keep waiting after the timeout, as long as the sidecar responds to health checks
   */
  send(outgoing: Request, timeoutMs = REQUEST_TIMEOUT_MS, signal?: AbortSignal, waitsWhileSidecarIsAlive = false): Promise<Response> {
    return new Promise((resolve) => {
      const sentAt = now();
      let isDone = false;
      const finish = (status: number, body: Grant): void => {
        isDone = true;
        clearTimeout(timer);
        resolve(Object.assign(body, { status, sentAt }));
      };
      const fail = (error: Error): void => {
        const isTimeout = error.message === "timeout";
        const advice = isTimeout ? "it may lack CPU, see kubectl holdfast why" : "does this pod have the label holdfast.dev/inject?";
        finish(0, { detail: `no sidecar responds at ${this.url} (${error.message}); ${advice}` });
      };
      const onTimeout = async (): Promise<void> => {
        const isAlive = waitsWhileSidecarIsAlive && (await this.send(["GET", "/v1.0/healthz/outbound"], PING_TIMEOUT_MS)).status > 0;
        if (isDone) return;
        if (isAlive) timer = setTimeout(() => void onTimeout(), PING_TIMEOUT_MS);
        else sent.destroy(new Error("timeout"));
      };
      let timer = setTimeout(() => void onTimeout(), timeoutMs);
      const sent = this.#startRequest(outgoing, signal).on("error", fail);
      sent.on("response", (received) => {
        let text = "";
        received.setEncoding("utf8").on("error", fail);
        received.on("data", (part: string) => (text += part));
        received.on("end", () => {
          try {
            finish(received.statusCode ?? 0, text ? (JSON.parse(text) as Grant) : {});
          } catch {
            fail(new Error("the response is no JSON"));
          }
        });
      });
    });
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
      if ([200, 400].includes(response.status)) throw new HoldfastError(`${lock} must be a DistributedLock with mode: ${mode}`);
      if (!isRetryable(response)) throw errorOf(response);
      if (!signal?.aborted && now() - loggedAt > REQUEST_TIMEOUT_MS) {
        loggedAt = now();
        console.warn(`holdfast: ${lock}: ${response.detail}`);
      }
    }
  }

  /**
   * Reads a server-sent event stream until the signal aborts, and reconnects whenever `isWanted` returns true. Calls
   * `onEvent` with the data line of each event, and with "" when a connection closes.
   */
  async streamEvents(events: Request, isWanted: () => boolean, onEvent: (data: string) => void, signal: AbortSignal): Promise<void> {
    for (; !signal.aborted; await new Sleeper().sleep(1000, signal)) {
      if (!isWanted()) continue;
      let rest = "";
      const onData = (text: string): void => {
        const lines = (rest + text).split("\n");
        rest = lines.pop() ?? "";
        for (const line of lines) if (line.startsWith("data:")) onEvent(line);
      };
      const connection = this.#startRequest(events, signal);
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
