import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { HoldfastError } from "./errors.js";
import { keyName } from "./formats.js";
import { Holdfast } from "./index.js";
import { type RequestBody, LockStore } from "./memory.js";
import type { Key } from "./types.js";

/**
 * Simulates the sidecars of several pods, so that tests can use the real client without a sidecar or Redis.
 *
 * Each simulated pod listens on a port of 127.0.0.1. Locks are created on first use, with one holder and the mode that
 * the first call implies. Only locks of mode Shards must be declared. Running work notices `hold`, `revoke` and
 * `handOver` a few milliseconds after the call.
 */
export class InMemoryLocks {
  readonly #lockStore = new LockStore();
  readonly #fakeSidecars: Server[] = [];

  /** Starts the fake sidecar of a new pod, and returns its address for use as `HOLDFAST_URL`. */
  async url(): Promise<string> {
    const pod: Server = createServer((request, response) => void this.#serve(pod, request, response).catch(() => response.destroy()));
    this.#fakeSidecars.push(pod);
    await once(pod.listen(0, "127.0.0.1"), "listening");
    // Do not keep the process alive if a test forgets to call close().
    pod.unref().on("connection", (socket) => socket.unref());
    return `http://127.0.0.1:${(pod.address() as AddressInfo).port}`;
  }

  /** Starts the fake sidecar of a new pod, and returns a client for it. */
  async pod(): Promise<Holdfast> {
    return new Holdfast(await this.url());
  }

  /**
   * Declares a lock of mode Shards with 2 to 64 shards, which are divided evenly among the pods that run work for it.
   */
  declareShards(lock: string, shards: number): void {
    if (!Number.isInteger(shards) || shards < 2 || shards > 64) throw new HoldfastError(`shards is ${shards}; use 2 to 64`);
    this.#lockStore.declareShards(lock, shards);
  }

  /**
   * Simulates another pod that holds the key until `revoke` is called. Without a key, that pod holds the leadership or
   * all shards. Any current holder loses its lease.
   */
  hold(lock: string, key?: Key): void {
    this.#lockStore.hold(lock, key === undefined ? "" : keyName(key));
  }

  /**
   * Simulates a lost lease for the key, or for the whole lock if no key is given. It is free immediately, even if it
   * was released with `keepForMs`.
   */
  revoke(lock: string, key?: Key): void {
    this.#lockStore.revoke(lock, key === undefined ? "" : keyName(key));
  }

  /** Tells all holders of the lock to stop, as in a rollout. Others can acquire it once that work has settled. */
  handOver(lock: string): void {
    this.#lockStore.handOver(lock);
  }

  /** Stops the fake sidecars of all pods, and closes their connections. Calls then fail with an `UnavailableError`. */
  close(): void {
    for (const pod of this.#fakeSidecars.splice(0)) pod.close().closeAllConnections();
  }

  async #serve(pod: Server, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = JSON.parse((await text(request)) || "{}") as RequestBody;
    const [status, result] = await this.#lockStore.serve(pod, request.method ?? "", request.url ?? "", request.headers, body);
    response.statusCode = status;
    response.end(JSON.stringify(result));
  }
}
