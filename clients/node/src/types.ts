/** As a key of a lock, an integer is the same as its decimal string. */
export type Key = string | number | bigint;

/** A key or a leadership that this process holds. You can destructure it. */
export interface Lease {
  /** Greater than that of every earlier holder. Send it with each write, so that the resource can refuse late writes. */
  readonly fencingToken: number;
  /** The name under which a resource stores the token. Compare only tokens of the same name. */
  readonly fence: string;
  /** Tells several holders of one lock apart, from 0. */
  readonly slot: number;
  /**
   * Aborts with a `LeaseLostError` before another pod can hold the lock, or with the reason of the caller's signal. It
   * also aborts when the work has ended.
   */
  readonly signal: AbortSignal;
  /** Throws the reason if the work must stop. It reads the clock, so it is also right after a blocked event loop. */
  readonly check: () => void;
  /**
   * Returns how long no other process can hold the lock, even if the work must already stop. If this process or its pod
   * ends, that time may be cut short.
   */
  readonly validForMs: () => number;
}

/** One part of a lock's work, which this process owns under one fencing token. */
export interface Shard extends Lease {
  /** From 0 to `of` - 1. */
  readonly number: number;
  /** The number of shards. Use it instead of a constant, because the lock's number can change. */
  readonly of: number;
  /** The `shardSelector` with which a controller lists and watches the objects of this shard. */
  readonly selector: string;
  /** Returns whether a key or an integer belongs to this shard, by `shardOf`. */
  readonly owns: (key: Key) => boolean;
}

export interface Options {
  /** Ends the wait, or tells the work to stop. The lock is renewed until the work has ended. */
  signal?: AbortSignal | undefined;
}

export interface KeyOptions extends Options {
  /**
   * How long to wait while another caller holds a key. Without it, `withKey` waits only until that holder shows that it
   * lives, for a third of its lease at most, and takes the key if that holder releases it or has crashed.
   *
   * If `signal` has a timeout, choose a wait that leaves time for the work. Otherwise the calls for a busy key get it
   * just before they abort.
   */
  waitMs?: number | undefined;
  /**
   * Only for one key, and without `waitMs`. The call rejects with a `HeldError` at once while another caller holds the
   * key, and never takes the key on that holder's release. With a sidecar of an earlier release, that error may take a
   * third of a lease. A holder that has crashed counts as holding until its lease is over. A later call waits for up to
   * one lease and the lock's `lockDelay`, and gets the key.
   */
  ifAvailable?: boolean | undefined;
  /**
   * Only for one key. No caller gets it for this long after work that has succeeded, from one second to 24 hours. The
   * time counts from the release, so see `once` before you use it for a scheduled job.
   */
  keepForMs?: number | undefined;
}

export interface OnceOptions extends Options {
  /**
   * How long the work counts as done, from one second to 24 hours. It counts from the release, and must outlast the
   * latest call for the same key.
   */
  keepForMs: number;
}

export type Work<L, T> = (lease: L) => T | PromiseLike<T>;
