// The part of the sidecar's API that clients use, for InMemoryLocks. The conformance suite tests it.
import type { IncomingHttpHeaders } from "node:http";
import { now } from "./clock.js";
import { HoldfastError } from "./errors.js";
import { Sleeper } from "./sleeper.js";

/** A sidecar's default, so that a slow test does not lose its lock. */
const LEASE_MS = 10_000;
/** For that long, a sidecar watches the holder of a key for "vanished". */
const WATCH_MS = 3000;
/** For a worker that no longer polls. */
const PATIENCE_MS = { Leader: 1000, Shards: LEASE_MS };
const MOST_KEYS = 16;
const pollAfterMs = 20;
const GONE: Response = [410, { detail: "the test has taken the lease away, or it has ended" }];

/** Starts above the tokens of earlier tests, which a database may have stored. */
let lastToken = Date.now() * 1000;

type Response = [status: number, body: object];

export interface Body {
  keys?: string[];
  requestId?: string;
  wait?: string;
  waitFor?: string;
  fencingToken?: number;
}

class Holder {
  readonly token = ++lastToken;
  until = Infinity;
  isHandingOver = false;

  /** @param id of a request or a worker. The rival has none. */
  constructor(
    readonly id = "",
    readonly pod?: object,
  ) {}

  renew(): { fencingToken: number; validForMs: number; handingOver: boolean } {
    this.until = now() + LEASE_MS;
    return { fencingToken: this.token, validForMs: LEASE_MS, handingOver: this.isHandingOver };
  }
}

class Lock {
  /** By key or shard. A leader has neither. */
  readonly holders = new Map<string, Holder>();
  readonly keptUntil = new Map<string, number>();
  /** The time of each one's last poll, in the order of arrival. */
  readonly workers = new Map<string, number>();

  /** @param parts the leadership or the shards */
  constructor(
    readonly mode: "Mutex" | "Leader" | "Shards",
    readonly parts = [""],
  ) {}

  remove(test: (holder: Holder, name: string) => boolean): void {
    for (const [name, holder] of this.holders) if (test(holder, name)) this.holders.delete(name);
  }
}

export class Locks {
  readonly #locks = new Map<string, Lock>();
  /** Requests that must neither get nor renew a key. */
  readonly #ended = new Set<string>();

  #lock(name: string, mode: "Mutex" | "Leader"): Lock {
    const lock = this.#locks.get(name) ?? new Lock(mode);
    this.#locks.set(name, lock);
    return lock;
  }

  declareShards(name: string, shards: number): void {
    if (this.#locks.has(name)) throw new HoldfastError(`${name} is in use; declare each lock once, before its first call`);
    this.#locks.set(name, new Lock("Shards", [...Array(shards).keys()].map(String)));
  }

  hold(name: string, key: string): void {
    const lock = this.#lock(name, key ? "Mutex" : "Leader");
    if ((lock.mode === "Mutex") !== Boolean(key)) throw new HoldfastError(`${name} has mode ${lock.mode}; name a key only for mode Mutex`);
    this.revoke(name, key);
    for (const part of key ? [key] : lock.parts) lock.holders.set(part, new Holder());
  }

  revoke(name: string, key: string): void {
    const lock = this.#locks.get(name);
    for (const part of key ? [key] : [...(lock?.holders.keys() ?? []), ...(lock?.keptUntil.keys() ?? [])]) {
      this.#ended.add(lock?.holders.get(part)?.id ?? ""); // With one of several keys, the whole lease is lost.
      lock?.holders.delete(part);
      lock?.keptUntil.delete(part);
    }
  }

  handOver(name: string, test: (holder: Holder) => boolean = () => true): void {
    for (const holder of this.#locks.get(name)?.holders.values() ?? []) holder.isHandingOver ||= test(holder);
  }

  async serve(pod: object, method: string, target: string, headers: IncomingHttpHeaders, body: Body): Promise<Response> {
    // A URL would drop the key "..".
    const [path = "", search] = target.split("?");
    const [kind, name, ...rest] = path.split("/").slice(2).map(decodeURIComponent);
    const query = new URLSearchParams(search);
    const worker = String(headers["holdfast-worker"] ?? "");
    this.#expire();
    switch ([method, kind, rest.at(-1)].join(" ").trim()) {
      case "POST locks acquire":
        return await this.#acquire(pod, name!, body.keys ?? [rest[1]!], body);
      case "POST leases renew":
        return this.#renew(name!);
      case "DELETE leases":
        return this.#release(name!, parseInt(query.get("keepFor") ?? "0"));
      case "GET leases": {
        const holders = this.#locks.get(query.get("lock") ?? "")?.holders ?? [];
        return [200, { leases: [...holders].map(([key, { token }]) => ({ key, fencingToken: token })) }];
      }
      case "GET locks": {
        const hasShards = this.#locks.get(name!)?.mode === "Shards";
        if (hasShards && query.has("until")) return [400, { detail: `${name} has mode Shards, and no leader` }];
        return this.#poll(pod, name!, worker, hasShards ? !query.has("more") : !headers["holdfast-tokens"]);
      }
      case "POST locks resign":
        return this.#resign(pod, name!, worker, body.fencingToken);
      default:
        return [404, { detail: "the locks in memory serve only the calls of the clients" }];
    }
  }

  #expire(): void {
    for (const lock of this.#locks.values()) lock.remove(({ until }) => until <= now());
  }

  async #acquire(pod: object, name: string, keys: string[], { requestId: id = "", wait = "0", waitFor }: Body): Promise<Response> {
    const { mode, holders, keptUntil } = this.#lock(name, "Mutex");
    if (mode !== "Mutex") return [404, { detail: `${name} has mode ${mode}, and no keys` }];
    if (keys.length < 1 || keys.length > MOST_KEYS) return [400, { detail: `the request names ${keys.length} keys; allowed: 1 to ${MOST_KEYS}` }];
    const begun = now();
    while (!this.#ended.has(id) && this.#keysOf(id).length === 0) {
      const holder = keys.map((key) => holders.get(key)).find(Boolean);
      const keptForMs = Math.ceil(Math.max(0, ...keys.map((key) => (keptUntil.get(key) ?? 0) - now())));
      if (!holder && keptForMs === 0) {
        for (const key of keys) holders.set(key, new Holder(id, pod));
      } else if (now() - begun >= (waitFor === "vanished" && holder?.id ? WATCH_MS : Math.min(parseInt(wait), WATCH_MS))) {
        this.#ended.add(id);
        return [409, { detail: "another caller holds the key", holder: null, keptForMs }];
      } else {
        await new Sleeper().sleep(5);
        this.#expire();
      }
    }
    if (this.#ended.has(id)) return [409, { detail: "this request has ended" }];
    return [200, { ...this.#renew(id)[1], waitedMs: Math.floor(now() - begun) }];
  }

  #keysOf(id: string): [key: string, holder: Holder, lock: Lock][] {
    return [...this.#locks.values()].flatMap((lock) =>
      [...lock.holders].filter(([, holder]) => holder.id === id).map(([key, holder]): [string, Holder, Lock] => [key, holder, lock]),
    );
  }

  #renew(leaseId: string): Response {
    const keys = this.#keysOf(leaseId);
    if (keys.length === 0 || this.#ended.has(leaseId)) return GONE;
    const [grant] = keys.map(([, holder]) => holder.renew());
    const fencingTokens = Object.fromEntries(keys.map(([key, { token }]) => [key, token]));
    return [200, { ...grant, ...(keys.length > 1 && { fencingToken: 0 }), leaseId, fencingTokens, pollAfterMs }];
  }

  #release(leaseId: string, keepForMs: number): Response {
    const keys = this.#keysOf(leaseId);
    this.#ended.add(leaseId);
    for (const [key, , lock] of keys) {
      lock.holders.delete(key);
      lock.keptUntil.set(key, now() + keepForMs);
    }
    return keys.length > 0 ? [200, {}] : GONE;
  }

  #poll(pod: object, name: string, worker: string, wantsMore: boolean): Response {
    if (!worker && !this.#locks.has(name)) return [404, { detail: `${name} has no shards; call declareShards("${name}", 16) first` }];
    const { mode, parts, holders, workers } = this.#lock(name, "Leader");
    if (mode === "Mutex" || !worker) return [200, { mode }];
    for (const [id, at] of workers) if (now() - at > PATIENCE_MS[mode]) workers.delete(id);
    if (wantsMore) workers.set(worker, now());
    const order = [...workers.keys()];
    const grants = parts.flatMap((part, shard) => {
      const isDue = order[shard % order.length] === worker;
      if (isDue && wantsMore && !holders.has(part)) holders.set(part, new Holder(worker, pod));
      const holder = holders.get(part);
      if (holder?.id !== worker) return [];
      holder.isHandingOver ||= mode === "Shards" && !isDue;
      return [{ ...holder.renew(), shard, shardSelector: selector(shard, parts.length) }];
    });
    if (mode === "Leader") {
      if (grants.length > 0) workers.delete(worker); // After its term, it waits behind the others.
      return [200, { mode, pollAfterMs, ...grants[0] }];
    }
    const [shards, leaving] = [false, true].map((leaves) => grants.filter(({ handingOver }) => handingOver === leaves));
    return [200, { mode, pollAfterMs, of: parts.length, shards, leaving }];
  }

  #resign(pod: object, name: string, worker: string, token?: number): Response {
    if (token) {
      this.#locks.get(name)?.remove((holder) => holder.token === token);
    } else {
      this.#locks.get(name)?.workers.delete(worker);
      this.handOver(name, (holder) => holder.pod === pod && [holder.id, ""].includes(worker));
    }
    return this.#poll(pod, name, worker, false);
  }
}

function selector(shard: number, of: number): string {
  const [start, end] = [shard, shard + 1].map((number) => ((BigInt(number) << 64n) / BigInt(of)).toString(16).padStart(16, "0"));
  return `shardRange(object.metadata.uid, '0x${start}', '0x${end}')`;
}
