// Implements the subset of the sidecar's HTTP API that clients use, for InMemoryLocks. The conformance suite tests it.
import type { IncomingHttpHeaders } from "node:http";
import { now } from "./clock.js";
import { HoldfastError } from "./errors.js";
import { quote } from "./quote.js";
import { Sleeper } from "./sleeper.js";

/** The lease duration. It matches the real default, which is long enough that a slow test does not lose its lock. */
const LEASE_MS = 10_000;
/**
 * How long one acquire request blocks at most in this fake sidecar. A real sidecar takes about as long to find out
 * whether a key's holder is still alive (`waitFor: "vanished"`), because it waits for that holder's next renewal.
 */
const MAX_ACQUIRE_WAIT_MS = 3000;
/** How long after its last poll a worker is dropped, by lock mode. */
const WORKER_INACTIVITY_TIMEOUT_MS_BY_MODE = { Leader: 1000, Shards: LEASE_MS };
const MAX_KEYS_PER_REQUEST = 16;
const pollAfterMs = 20;
const GONE_RESPONSE: Response = [410, { detail: "the lease has ended" }];
const REVOKED_RESPONSE: Response = [410, { detail: "the test has taken the lease away", reason: "revoked" }];

/**
 * The last fencing token issued. It is seeded from the clock, so that tokens exceed any that earlier test runs stored
 * in a database.
 */
let lastFencingToken = Date.now() * 1000;

type Response = [status: number, body: object];

export interface RequestBody {
  keys?: string[];
  requestId?: string;
  wait?: string;
  waitFor?: string;
  fencingToken?: number;
}

class Holder {
  readonly token = ++lastFencingToken;
  expiresAt = Infinity;
  isHandingOver = false;

  /** @param id the request ID or worker ID; empty for the holder that `hold` simulates */
  constructor(
    readonly id = "",
    readonly pod?: object,
  ) {}

  renew(): { fencingToken: number; validForMs: number; handingOver: boolean } {
    this.expiresAt = now() + LEASE_MS;
    return { fencingToken: this.token, validForMs: LEASE_MS, handingOver: this.isHandingOver };
  }
}

class LockState {
  /** The current holders, by Mutex key or shard number. A leader uses the empty string. */
  readonly holders = new Map<string, Holder>();
  /** For keys that were released with `keepFor`, the time until which they cannot be acquired. */
  readonly keepForEndByKey = new Map<string, number>();
  /** The time of each worker's last poll, by worker ID, in the order in which the workers arrived. */
  readonly lastPollTimeByWorker = new Map<string, number>();

  /** @param slotKeys the keys in `holders` that workers compete for: the shard numbers, or "" for a leader */
  constructor(
    readonly mode: "Mutex" | "Leader" | "Shards",
    readonly slotKeys = [""],
  ) {}

  removeHoldersIf(test: (holder: Holder, name: string) => boolean): void {
    for (const [name, holder] of this.holders) if (test(holder, name)) this.holders.delete(name);
  }
}

/** The lock state and the request handling that all fake sidecars of one `InMemoryLocks` share. */
export class LockStore {
  readonly #locksByName = new Map<string, LockState>();
  /** The IDs of requests that may no longer acquire or renew a key. */
  readonly #endedRequestIds = new Set<string>();
  readonly #revokedRequestIds = new Set<string>();

  #getOrCreateLock(name: string, mode: "Mutex" | "Leader"): LockState {
    const lock = this.#locksByName.get(name) ?? new LockState(mode);
    this.#locksByName.set(name, lock);
    return lock;
  }

  declareShards(name: string, shards: number): void {
    if (this.#locksByName.has(name)) throw new HoldfastError(`${quote(name)} is in use; declare each lock once, before its first call`);
    this.#locksByName.set(name, new LockState("Shards", [...Array(shards).keys()].map(String)));
  }

  hold(name: string, key: string): void {
    const lock = this.#getOrCreateLock(name, key ? "Mutex" : "Leader");
    if ((lock.mode === "Mutex") !== Boolean(key)) throw new HoldfastError(`${quote(name)} has mode ${lock.mode}; name a key only for mode Mutex`);
    this.revoke(name, key);
    for (const part of key ? [key] : lock.slotKeys) lock.holders.set(part, new Holder());
  }

  revoke(name: string, key: string): void {
    const lock = this.#locksByName.get(name);
    for (const part of key ? [key] : [...(lock?.holders.keys() ?? []), ...(lock?.keepForEndByKey.keys() ?? [])]) {
      const id = lock?.holders.get(part)?.id ?? "";
      this.#endedRequestIds.add(id); // Losing one key ends the whole multi-key lease.
      this.#revokedRequestIds.add(id);
      lock?.holders.delete(part);
      lock?.keepForEndByKey.delete(part);
    }
  }

  handOver(name: string, test: (holder: Holder) => boolean = () => true): void {
    for (const holder of this.#locksByName.get(name)?.holders.values() ?? []) holder.isHandingOver ||= test(holder);
  }

  async serve(pod: object, method: string, target: string, headers: IncomingHttpHeaders, body: RequestBody): Promise<Response> {
    // Parse by hand, because the URL class would normalize away a key named "..".
    const [path = "", search] = target.split("?");
    const [kind, name, ...rest] = path.split("/").slice(2).map(decodeURIComponent);
    const query = new URLSearchParams(search);
    const worker = String(headers["holdfast-worker"] ?? "");
    this.#removeExpiredHolders();
    switch ([method, kind, rest.at(-1)].join(" ").trim()) {
      case "POST locks acquire":
        return await this.#acquire(pod, name!, body.keys ?? [rest[1]!], body);
      case "POST leases renew":
        return this.#renew(name!);
      case "DELETE leases":
        return this.#release(name!, parseInt(query.get("keepFor") ?? "0"));
      case "GET leases": {
        const holders = this.#locksByName.get(query.get("lock") ?? "")?.holders ?? [];
        return [200, { leases: [...holders].map(([key, { token }]) => ({ key, fencingToken: token })) }];
      }
      case "GET locks": {
        const hasShards = this.#locksByName.get(name!)?.mode === "Shards";
        if (hasShards && query.has("until")) return [400, { detail: `${name} has mode Shards, and no leader` }];
        return this.#poll(pod, name!, worker, hasShards ? !query.has("more") : !headers["holdfast-tokens"]);
      }
      case "POST locks resign":
        return this.#resign(pod, name!, worker, body.fencingToken);
      default:
        return [404, { detail: "the locks in memory serve only the calls of the clients" }];
    }
  }

  #removeExpiredHolders(): void {
    for (const lock of this.#locksByName.values()) lock.removeHoldersIf(({ expiresAt }) => expiresAt <= now());
  }

  async #acquire(pod: object, name: string, keys: string[], { requestId: id = "", wait = "0", waitFor }: RequestBody): Promise<Response> {
    const { mode, holders, keepForEndByKey } = this.#getOrCreateLock(name, "Mutex");
    if (mode !== "Mutex") return [404, { detail: `${name} has mode ${mode}, and no keys` }];
    if (keys.length < 1 || keys.length > MAX_KEYS_PER_REQUEST) return [400, { detail: `the request names ${keys.length} keys; allowed: 1 to ${MAX_KEYS_PER_REQUEST}` }];
    const startedAt = now();
    while (!this.#endedRequestIds.has(id) && this.#keysHeldBy(id).length === 0) {
      const holder = keys.map((key) => holders.get(key)).find(Boolean);
      const keptForMs = Math.ceil(Math.max(0, ...keys.map((key) => (keepForEndByKey.get(key) ?? 0) - now())));
      if (!holder && keptForMs === 0) {
        for (const key of keys) holders.set(key, new Holder(id, pod));
      } else if (now() - startedAt >= (waitFor === "vanished" && holder?.id ? MAX_ACQUIRE_WAIT_MS : Math.min(parseInt(wait), MAX_ACQUIRE_WAIT_MS))) {
        this.#endedRequestIds.add(id);
        return [409, { detail: "another caller holds the key", holder: null, keptForMs }];
      } else {
        await new Sleeper().sleep(5);
        this.#removeExpiredHolders();
      }
    }
    if (this.#endedRequestIds.has(id)) return [409, { detail: "this request has ended" }];
    return [200, { ...this.#renew(id)[1], waitedMs: Math.floor(now() - startedAt) }];
  }

  #keysHeldBy(id: string): [key: string, holder: Holder, lock: LockState][] {
    return [...this.#locksByName.values()].flatMap((lock) =>
      [...lock.holders].filter(([, holder]) => holder.id === id).map(([key, holder]): [string, Holder, LockState] => [key, holder, lock]),
    );
  }

  #renew(leaseId: string): Response {
    const keys = this.#keysHeldBy(leaseId);
    if (this.#revokedRequestIds.has(leaseId)) return REVOKED_RESPONSE;
    if (keys.length === 0 || this.#endedRequestIds.has(leaseId)) return GONE_RESPONSE;
    const [grant] = keys.map(([, holder]) => holder.renew());
    const fencingTokens = Object.fromEntries(keys.map(([key, { token }]) => [key, token]));
    return [200, { ...grant, ...(keys.length > 1 && { fencingToken: 0 }), leaseId, fencingTokens, pollAfterMs }];
  }

  #release(leaseId: string, keepForMs: number): Response {
    const keys = this.#keysHeldBy(leaseId);
    this.#endedRequestIds.add(leaseId);
    for (const [key, , lock] of keys) {
      lock.holders.delete(key);
      lock.keepForEndByKey.set(key, now() + keepForMs);
    }
    return keys.length > 0 ? [200, {}] : GONE_RESPONSE;
  }

  /**
   * Handles a worker's poll. Shards are assigned round-robin to the workers in their order of arrival, and the
   * leadership to the first one. The worker only gets new grants if `wantsMore` is true.
   */
  #poll(pod: object, name: string, worker: string, wantsMore: boolean): Response {
    if (!worker && !this.#locksByName.has(name)) return [404, { detail: `${name} has no shards; call declareShards("${name}", 16) first` }];
    const { mode, slotKeys, holders, lastPollTimeByWorker } = this.#getOrCreateLock(name, "Leader");
    if (mode === "Mutex" || !worker) return [200, { mode }];
    for (const [id, at] of lastPollTimeByWorker) if (now() - at > WORKER_INACTIVITY_TIMEOUT_MS_BY_MODE[mode]) lastPollTimeByWorker.delete(id);
    if (wantsMore) lastPollTimeByWorker.set(worker, now());
    const order = [...lastPollTimeByWorker.keys()];
    const grants = slotKeys.flatMap((part, shard) => {
      const isAssigned = order[shard % order.length] === worker;
      if (isAssigned && wantsMore && !holders.has(part)) holders.set(part, new Holder(worker, pod));
      const holder = holders.get(part);
      if (holder?.id !== worker) return [];
      holder.isHandingOver ||= mode === "Shards" && !isAssigned;
      return [{ ...holder.renew(), shard, shardSelector: shardSelector(shard, slotKeys.length) }];
    });
    if (mode === "Leader") {
      if (grants.length > 0) lastPollTimeByWorker.delete(worker); // After this term, the worker rejoins at the back of the queue.
      return [200, { mode, pollAfterMs, inMemory: true, ...grants[0] }];
    }
    const [shards, leaving] = [false, true].map((leaves) => grants.filter(({ handingOver }) => handingOver === leaves));
    return [200, { mode, pollAfterMs, inMemory: true, of: slotKeys.length, shards, leaving }];
  }

  #resign(pod: object, name: string, worker: string, token?: number): Response {
    if (token) {
      this.#locksByName.get(name)?.removeHoldersIf((holder) => holder.token === token);
    } else {
      this.#locksByName.get(name)?.lastPollTimeByWorker.delete(worker);
      this.handOver(name, (holder) => holder.pod === pod && [holder.id, ""].includes(worker));
    }
    return this.#poll(pod, name, worker, false);
  }
}

function shardSelector(shard: number, of: number): string {
  const [start, end] = [shard, shard + 1].map((number) => ((BigInt(number) << 64n) / BigInt(of)).toString(16).padStart(16, "0"));
  return `shardRange(object.metadata.uid, '0x${start}', '0x${end}')`;
}
