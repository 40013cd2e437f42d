import { type Arguments, validateOptions, parseArguments } from "./arguments.js";
import { HoldfastError } from "./errors.js";
import { keyName } from "./formats.js";
import { KeyCall } from "./keys.js";
import { lead } from "./leader.js";
import { ShardRunner } from "./shards.js";
import { Sidecar } from "./sidecar.js";
import type { Key, KeyOptions, Lease, OnceOptions, Options, Shard, Work, WorkerOptions } from "./types.js";
import { Worker } from "./worker.js";

export * from "./errors.js";
export { shardOf } from "./formats.js";
export type { Key, KeyOptions, Lease, OnceOptions, Options, Shard, Work, WorkerOptions };

/**
 * Runs work in one pod at a time, using the locks of the pod's sidecar. A lock is released when the promise of its work
 * function has settled. A client does not need to be closed, and never uses an HTTP proxy.
 *
 * Every method can reject with the abort reason of its `signal`, with a `NestedError`, with a `TypeError` for an option
 * that it does not have, or with a `HoldfastError` for any other invalid call.
 */
export class Holdfast {
  readonly #sidecar: Sidecar;

  /** @param url the sidecar's address; defaults to `HOLDFAST_URL`, or else `http://127.0.0.1:4040` */
  constructor(url: string | URL = process.env.HOLDFAST_URL?.trim() || "http://127.0.0.1:4040") {
    this.#sidecar = new Sidecar(String(url));
  }

  /**
   * Acquires a key of a lock of mode Mutex, runs the work while holding it, and returns the work's result. To skip a
   * job that another process has already run, use `once` instead. Rejects with the work's error, a `HeldError`, a
   * `LeaseLostError` or an `UnavailableError`.
   *
   * Begin and commit transactions inside the work. A transaction that began earlier commits after the key is released.
   */
  async withKey<T>(lock: string, key: Key, ...rest: Arguments<KeyOptions, Work<Lease, T>>): Promise<T> {
    const [options, work] = parseArguments("withKey", ["waitMs", "ifAvailable", "keepForMs", "signal"], rest);
    const name = keyName(key);
    return await new KeyCall(this.#sidecar, lock, name).run(options, (term, { slot }) => work(term.newLease(lock, name, slot)));
  }

  /**
   * Like `withKey`, but acquires 1 to 16 keys, either all of them or none. The work gets their leases in the order of
   * `keys`. Such calls never deadlock, whatever that order is.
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
   * Runs the work once, even if many processes call this for the same key, and returns whether this call ran it. It
   * resolves when the work has completed in any process. If the process that runs it crashes or fails, one of the
   * waiting processes runs it.
   *
   * `keepForMs` counts from the release, not from the start. A scheduled job with a fixed key therefore skips its next
   * run if its duration plus `keepForMs` exceeds its period. Give each scheduled time its own key, such as
   * `report-2030-01-31T03:00:00Z`. Runs with different keys can overlap; docs/scheduled-jobs.md shows how to prevent
   * that.
   *
   * The lock must have `holders: 1`. If it allows several holders, this releases the key without running the work, and
   * rejects with a `HoldfastError`.
   *
   * Completion is recorded in Redis when the key is released. If that record is missing, the work can run again, as
   * in these cases:
   *
   * - The process crashes or loses its lease before the release.
   * - The sidecar does not save the release. The call then logs a warning, but does not reject.
   * - A majority of the Redis nodes restart without persistent storage.
   *
   * If the work must never run twice, record its completion in the same transaction as its results.
   */
  async once(lock: string, key: Key, ...rest: [options: OnceOptions, work: Work<Lease, unknown>]): Promise<boolean> {
    const [options, work] = parseArguments("once", ["keepForMs", "signal"], rest);
    const name = keyName(key);
    return await new KeyCall(this.#sidecar, lock, name).runUnlessAlreadyDone(options, (term, { slot }) => work(term.newLease(lock, name, slot)));
  }

  /**
   * Campaigns for a lock of mode Leader, and runs the work each time this call becomes the leader. Among all processes
   * in all pods that call it, one leads. After a hand-over or a lost lease, it campaigns again. It keeps retrying while
   * the sidecar is unavailable. If the work outlives its lease, the process exits; see `exitOnOverrun`.
   *
   * If the work resolves or rejects while this call is still the leader, it resigns and settles with the same outcome.
   */
  async lead<T>(lock: string, ...rest: Arguments<WorkerOptions, Work<Lease, T>>): Promise<T> {
    const [options, work] = parseArguments("lead", ["signal", "exitOnOverrun"], rest);
    return await Worker.run(this.#sidecar, lock, (worker) => lead(worker, work, options));
  }

  /**
   * Registers this pod as a candidate for the shards of a lock of mode Shards, and resolves when the other pods can see
   * it. Call it before the application reports Ready, so that a rollout can move the shards of an old pod directly to
   * this one. Call `runShards` immediately afterwards.
   */
  async joinShards(lock: string, options?: Options): Promise<void> {
    await this.#sidecar.readLockState(lock, "Shards", validateOptions("joinShards", ["signal"], options).signal);
  }

  /**
   * Runs the work for each shard that this call owns of a lock of mode Shards. If several processes of a pod call it,
   * each shard is assigned to one of them.
   *
   * If the work resolves, it is called again after one second. If it rejects, the error is logged and the shard is
   * given up. If that shard is assigned to this call again, its work restarts after a backoff of 1 to 30 seconds.
   *
   * Before a shard moves to another owner, the hand-over waits for its work, unless the lock's `shardHandOverTimeout`
   * passes first. The client logs a warning if one call of the work runs longer than that timeout, or than 30 seconds
   * if the lock has none. If the work outlives its lease, the process exits; see `exitOnOverrun`.
   *
   * When the signal aborts, this hands over each shard once its work has settled, and then rejects.
   */
  async runShards(lock: string, ...rest: Arguments<WorkerOptions, Work<Shard, unknown>>): Promise<never> {
    const [{ signal, exitOnOverrun }, work] = parseArguments("runShards", ["signal", "exitOnOverrun"], rest);
    return await Worker.run(this.#sidecar, lock, (worker) => new ShardRunner(worker, work, exitOnOverrun).run(signal));
  }
}
