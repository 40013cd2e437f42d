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
 * Stands in for the sidecars of several pods, beneath the real client. It needs no sidecar and no Redis.
 *
 * Each pod listens on a port of 127.0.0.1. Every name is a lock with one holder, whose first use sets its mode, unless you
 * declare shards. The work learns of `hold`, `revoke` and `handOver` some milliseconds after the call.
 */
export class InMemoryLocks {
  readonly #locks = new LockStore();
  readonly #pods: Server[] = [];

  /** Starts a pod, and returns its `HOLDFAST_URL`. */
  async url(): Promise<string> {
    const pod: Server = createServer((request, response) => void this.#serve(pod, request, response).catch(() => response.destroy()));
    this.#pods.push(pod);
    await once(pod.listen(0, "127.0.0.1"), "listening");
    // A test that forgets to close it still ends.
    pod.unref().on("connection", (socket) => socket.unref());
    return `http://127.0.0.1:${(pod.address() as AddressInfo).port}`;
  }

  /** Returns a client in a pod of its own. */
  async pod(): Promise<Holdfast> {
    return new Holdfast(await this.url());
  }

  /** Declares a lock of mode Shards, with 2 to 64 shards. The pods that run work for it divide them evenly. */
  declareShards(lock: string, shards: number): void {
    if (!Number.isInteger(shards) || shards < 2 || shards > 64) throw new HoldfastError(`shards is ${shards}; use 2 to 64`);
    this.#locks.declareShards(lock, shards);
  }

  /** A rival holds the key, or else the leadership or all shards, until `revoke`. A holder loses its lease. */
  hold(lock: string, key?: Key): void {
    this.#locks.hold(lock, key === undefined ? "" : keyName(key));
  }

  /** Takes the key or the whole lock from its holder, as a failure would. It is free at once, also if it was kept. */
  revoke(lock: string, key?: Key): void {
    this.#locks.revoke(lock, key === undefined ? "" : keyName(key));
  }

  /** Tells all holders of the lock to stop, as in a rollout. Others can hold it when that work has ended. */
  handOver(lock: string): void {
    this.#locks.handOver(lock);
  }

  /** Stops all pods. */
  close(): void {
    for (const pod of this.#pods.splice(0)) pod.close().closeAllConnections();
  }

  async #serve(pod: Server, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = JSON.parse((await text(request)) || "{}") as RequestBody;
    const [status, result] = await this.#locks.serve(pod, request.method ?? "", request.url ?? "", request.headers, body);
    response.statusCode = status;
    response.end(JSON.stringify(result));
  }
}
