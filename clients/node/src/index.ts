import { type Arguments, validateOptions, parseArguments } from "./arguments.js";
import { HoldfastError } from "./errors.js";
import { keyName } from "./formats.js";
import { KeyCall } from "./keys.js";
import { lead } from "./leader.js";
import { ShardRunner } from "./shards.js";
import { Sidecar } from "./sidecar.js";
import type { Key, KeyOptions, Lease, OnceOptions, Options, Shard, Work } from "./types.js";
import { Worker } from "./worker.js";

export * from "./errors.js";
export { shardOf } from "./formats.js";
export type { Key, KeyOptions, Lease, OnceOptions, Options, Shard, Work };

/**
 * Runs work in one pod at a time, with the locks of the pod's sidecar. A lock is released when the promise of its work
 * has settled. A client never uses a proxy, and needs no closing.
 *
 * Each method rejects with the reason of its `signal`, with a `NestedError`, or with a `HoldfastError` for a wrong call.
 */
export class Holdfast {
  readonly #sidecar: Sidecar;

  /** @param url the default is `HOLDFAST_URL`, or else `http://127.0.0.1:4040` */
  constructor(url: string | URL = process.env.HOLDFAST_URL?.trim() || "http://127.0.0.1:4040") {
    this.#sidecar = new Sidecar(String(url));
  }

  /**
   * Runs work while this process holds a key of a lock of mode Mutex, and returns its result. It does not skip a job
   * that runs elsewhere; `once` does. Rejects with the error of the work, a `HeldError`, a `LeaseLostError` or an
   * `UnavailableError`.
   *
   * Begin and commit transactions inside the work, because one that began earlier commits after the release.
   */
  async withKey<T>(lock: string, key: Key, ...rest: Arguments<KeyOptions, Work<Lease, T>>): Promise<T> {
    const [options, work] = parseArguments("withKey", ["waitMs", "ifAvailable", "keepForMs", "signal"], rest);
    const name = keyName(key);
    return await new KeyCall(this.#sidecar, lock, name).run(options, (term, { slot }) => work(term.newLease(lock, name, slot)));
  }

  /**
   * Like `withKey` for all of 1 to 16 keys, or none. The work gets their leases in the order of `keys`. Such calls never
   * deadlock, whatever that order. To get the keys of a holder that has crashed, wait for longer than a lease.
   */
  async withKeys<const K extends readonly Key[], T>(
    lock: string,
    keys: K,
    ...rest: Arguments<Omit<KeyOptions, "ifAvailable" | "keepForMs">, Work<{ [I in keyof K]: Lease }, T>>
  ): Promise<T> {
    const [options, work] = parseArguments("withKeys", ["waitMs", "signal"], rest);
    if (typeof keys !== "object" || !keys?.[Symbol.iterator]) throw new HoldfastError("keys is no list; pass an array of keys");
    const names = Array.from(keys, keyName);
    return await new KeyCall(this.#sidecar, lock, [...new Set(names)]).run(options, (term, { fencingTokens }) =>
      work(names.map((name) => term.newLease(lock, name, 0, fencingTokens?.[name])) as { [I in keyof K]: Lease }),
    );
  }

  /**
   * Runs work once, even if many processes call this for the same key, and returns whether this call has run it. It
   * resolves when the work is done. If the process that does it crashes or fails, one of the waiting processes does it.
   *
   * `keepForMs` counts from the release, not from the start, so a scheduled job with a fixed key skips its next run when
   * its duration plus `keepForMs` exceeds its period. Give each due time its own key, such as
   * `report-2030-01-31T03:00:00Z`. Runs with different keys can overlap; docs/scheduled-jobs.md shows how to prevent that.
   *
   * The lock must have `holders: 1`. If it allows several holders, this releases the key without running the work, and
   * rejects with a `HoldfastError`.
   *
   * The work can run again if a process crashes just after it, or if most Redis nodes restart without storage. If it must
   * never run twice, record that it is done in the same transaction as its results.
   */
  async once(lock: string, key: Key, ...rest: [options: OnceOptions, work: Work<Lease, unknown>]): Promise<boolean> {
    const [options, work] = parseArguments("once", ["keepForMs", "signal"], rest);
    const name = keyName(key);
    return await new KeyCall(this.#sidecar, lock, name).runOnce(options, (term, { slot }) => work(term.newLease(lock, name, slot)));
  }

  /**
   * Runs work whenever this call leads a lock of mode Leader. Of all processes in all pods that call it, one leads.
   * After a hand-over or a loss, it waits until it leads again. It also waits for a sidecar that is unavailable.
   *
   * If the work settles while it leads, this resigns and settles likewise.
   */
  async lead<T>(lock: string, ...rest: Arguments<Options, Work<Lease, T>>): Promise<T> {
    const [{ signal }, work] = parseArguments("lead", ["signal"], rest);
    return await Worker.run(this.#sidecar, lock, (worker) => lead(worker, work, signal));
  }

  /**
   * Resolves when the other pods know this one. Call it before the application reports Ready, so that a rollout can
   * move the shards of an old pod straight to this one. Then call `runShards` at once.
   */
  async joinShards(lock: string, options?: Options): Promise<void> {
    await this.#sidecar.readLockState(lock, "Shards", validateOptions("joinShards", ["signal"], options).signal);
  }

  /**
   * Runs work for each shard that this call owns of a lock of mode Shards. Work that resolves runs again after a second.
   * Work that rejects is logged and gives up its shard, and pauses for 1 to 30 seconds if the shard comes back.
   *
   * A shard that must move waits for its work until the lock's `shardHandOverTimeout`, 30 seconds by default. The client
   * logs a warning while one call of the work runs for longer than that.
   *
   * When the signal aborts, this hands each shard over after its work has ended, and then rejects. If several
   * processes of a pod call it, each shard has one of them.
   */
  async runShards(lock: string, ...rest: Arguments<Options, Work<Shard, unknown>>): Promise<never> {
    const [{ signal }, work] = parseArguments("runShards", ["signal"], rest);
    return await Worker.run(this.#sidecar, lock, (worker) => new ShardRunner(worker, work).run(signal));
  }
}
