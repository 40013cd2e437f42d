/** A key within a lock. For locking, an integer and its decimal string are the same key. */
export type Key = string | number | bigint;

/** Represents this process's hold on a key or on a Leader lock. Its functions still work after destructuring. */
export interface Lease {
  /**
   * A number that is greater than the token of every earlier holder. Send it with each write, so that the protected
   * resource can reject the late writes of a stalled holder.
   */
  readonly fencingToken: number;
  /**
   * The name under which the protected resource should store the highest fencing token that it has seen. Tokens are
   * only comparable if they have the same fence name.
   */
  readonly fence: string;
  /** The zero-based index of this holder among the holders of the lock. For a `Shard`, it is the shard number. */
  readonly slot: number;
  /**
   * Tells the work to stop. It aborts with a `LeaseLostError` before another pod can hold the lock, or with the reason
   * of the caller's signal. It also aborts after the work has settled.
   */
  readonly signal: AbortSignal;
  /**
   * Throws the abort reason if the work must stop. It reads the clock, so it is accurate even right after the event
   * loop was blocked.
   */
  readonly check: () => void;
  /**
   * Returns the remaining validity: the time during which no other process can hold the lock. It can be positive even
   * after the work was told to stop. The validity may end early if this process exits or its pod terminates.
   *
   * It is shorter than the lock's `leaseDuration` even while renewals succeed, so do not use it as a timeout. Pass `signal`.
   */
  readonly validForMs: () => number;
}

/** One partition of a lock's work, which this process owns under one fencing token. */
export interface Shard extends Lease {
  /** The index of this shard, from 0 to `of` - 1. */
  readonly number: number;
  /** The total number of shards. Use it instead of a constant, because the lock can be resized. */
  readonly of: number;
  /** The Kubernetes `shardSelector` with which a controller lists and watches the objects of this shard. */
  readonly selector: string;
  /** Returns whether `shardOf` maps a key or an integer to this shard. */
  readonly owns: (key: Key) => boolean;
}

export interface Options {
  /**
   * Cancels the wait for the lock, or tells running work to stop. The lock is renewed until the work has settled. Pass
   * the signal of a shutdown to `lead` and `runShards`, but not to a call for keys whose work should finish.
   */
  signal?: AbortSignal | undefined;
}

export interface WorkerOptions extends Options {
  /**
   * Whether the process exits if the work overruns, which it does by default. Work overruns if it has not settled at
   * the end of its validity, or one second after the loss of its lease has aborted its signal if that is later. The
   * client then logs why, and exits with the code 70 and without the listeners of `exit`. `InMemoryLocks` never cause
   * an exit.
   *
   * Pass false only if all writes of the work are fenced, because it then continues beside the next holder's.
   */
  exitOnOverrun?: boolean | undefined;
}

export interface KeyOptions extends Options {
  /**
   * How long to wait while another caller holds the key. By default, `withKey` only waits until that holder proves to
   * be alive, which takes at most a third of its lease. It takes the key if the holder releases it meanwhile or has
   * crashed.
   *
   * It limits only the wait for a live holder. If the holder is overdue when the wait ends, the call waits up to one
   * lease plus the lock's `lockDelay` longer, and takes over. Only `signal` ends that wait.
   *
   * If `signal` has a timeout, choose a wait that leaves time for the work. Otherwise the calls for a busy key get it
   * just before they abort.
   */
  waitMs?: number | undefined;
  /**
   * Rejects with a `HeldError` immediately if another caller holds the key, instead of waiting for its release. It
   * applies only to a single key, and cannot be combined with `waitMs`.
   *
   * A crashed holder counts as holding the key until its lease expires. A call made after that expiry waits for up to
   * one lease plus the lock's `lockDelay`, and gets the key.
   */
  ifAvailable?: boolean | undefined;
  /**
   * How long the key stays unavailable to all callers after the work has succeeded, from one second to 24 hours. It
   * applies only to a single key. The time counts from the release, so see `once` before you use it for a scheduled
   * job.
   */
  keepForMs?: number | undefined;
}

export interface OnceOptions extends Options {
  /**
   * How long the work counts as done, from one second to 24 hours. The time counts from the release, and must be long
   * enough to cover the last call for the same key.
   */
  keepForMs: number;
}

/** A function that runs while a lock is held. It receives the lease, the leases or the shard. */
export type Work<L, T> = (lease: L) => T | PromiseLike<T>;
