// clients/conformance/README.md explains these queues and limits, which all clients share.
import { now } from "./clock.js";
import { UnavailableError } from "./errors.js";
import { type Response, RETRY_DELAY_MS } from "./sidecar.js";
import { Sleeper } from "./sleeper.js";

/** The sidecar holds or awaits no more. */
const MAX_POD_KEYS = 1000;
/** For tries, and for the further keys of holders. */
const RESERVED_POD_KEYS = 100;
/** Of all lines together, beyond those with which they begin. */
const MAX_SHARED_PERMITS = 256;
/** Of those, only for groups, which may otherwise wait for a key that they do not need. */
const MULTI_KEY_ONLY_PERMITS = 64;
const MAX_PENDING_CANCELLATIONS = 4;
const MAX_SLEEP_MS = 3_600_000;

/** How a call has ended without its keys. */
export interface FailedOutcome {
  readonly error: unknown;
  readonly response: Response;
  readonly endedAt: number;
}

/** Returns whether another call has removed the sleeper from its queue in time. */
async function awaitRemoval(waiters: Set<Sleeper> | Map<Sleeper, number>, sleeper: Sleeper, deadline: number, signal?: AbortSignal): Promise<boolean> {
  while (waiters.has(sleeper) && now() < deadline && !signal?.aborted) await sleeper.sleep(Math.min(deadline - now(), MAX_SLEEP_MS), signal);
  return !waiters.delete(sleeper);
}

/** The calls of one kind for one key, of which a few are at the sidecar. */
export class KeyQueue {
  callCount = 0;
  sharedPermits = 0;
  lastRefusal: FailedOutcome | undefined;
  lastFailure: FailedOutcome | undefined;
  readonly #waiters = new Set<Sleeper>();

  constructor(
    readonly id: string,
    private availablePermits: number,
  ) {}

  /** After true, call `exit`. */
  async acquirePermit(deadline: number, signal?: AbortSignal): Promise<boolean> {
    if (this.availablePermits > 0) {
      this.availablePermits--;
      return true;
    }
    const sleeper = new Sleeper();
    return await awaitRemoval(this.#waiters.add(sleeper), sleeper, deadline, signal);
  }

  releasePermit(): void {
    const [next] = this.#waiters;
    if (next && this.#waiters.delete(next)) next.wake();
    else this.availablePermits++;
  }
}

/** Makes calls for keys wait here instead of in the sidecar, where each would need a connection and one of the pod's keys. */
export class CallLimiter {
  /** All clients of a sidecar share one. */
  static readonly #byUrl = new Map<string, CallLimiter>();

  /** How many calls have room, and no outcome yet. */
  callsInFlight = 0;

  readonly #queues = new Map<string, KeyQueue>();
  readonly #priorityWaiters = new Map<Sleeper, number>();
  readonly #regularWaiters = new Map<Sleeper, number>();
  /** Keys that are held or requested. */
  #admittedKeys = 0;
  /** Those, and the keys that wait for room. */
  #admittedOrWaitingKeys = 0;
  #pendingCancellations = 0;
  #sharedPermits = 0;

  static forUrl(url: string): CallLimiter {
    let limiter = CallLimiter.#byUrl.get(url);
    if (!limiter) CallLimiter.#byUrl.set(url, (limiter = new CallLimiter()));
    return limiter;
  }

  /** The line begins with `size` places, and grows to `most` while extra places are left. Call `leave` afterwards. */
  join(id: string, initialPermits: number, maxPermits: number, isMultiKey: boolean): KeyQueue {
    let queue = this.#queues.get(id);
    if (!queue) this.#queues.set(id, (queue = new KeyQueue(id, initialPermits)));
    if (initialPermits + queue.sharedPermits < Math.min(++queue.callCount, maxPermits) && this.#sharedPermits < MAX_SHARED_PERMITS - (isMultiKey ? 0 : MULTI_KEY_ONLY_PERMITS)) {
      this.#sharedPermits++;
      queue.sharedPermits++;
      queue.releasePermit();
    }
    return queue;
  }

  leave(queue: KeyQueue): void {
    if (--queue.callCount > 0) return;
    this.#queues.delete(queue.id);
    this.#sharedPermits -= queue.sharedPermits;
  }

  /** Waits for room among the pod's keys. Call `free` afterwards, unless this rejects. */
  async reserveKeys(keys: number, hasPriority: boolean, deadline: number, signal?: AbortSignal): Promise<void> {
    this.#admittedOrWaitingKeys += keys;
    if (!hasPriority && this.#admittedKeys + keys > MAX_POD_KEYS - RESERVED_POD_KEYS && this.#admittedOrWaitingKeys <= MAX_POD_KEYS) {
      // Any call may use the reserve, unless more calls follow than the pod has room for.
      await new Sleeper().sleep(RETRY_DELAY_MS, signal);
      hasPriority = this.#admittedOrWaitingKeys <= MAX_POD_KEYS;
    }
    const sleeper = new Sleeper();
    const waiters = (hasPriority ? this.#priorityWaiters : this.#regularWaiters).set(sleeper, keys);
    this.#admitWaiters();
    if (await awaitRemoval(waiters, sleeper, deadline, signal)) return;
    this.#admittedOrWaitingKeys -= keys;
    this.#admitWaiters();
    throw overloadError(signal);
  }

  /** Ending a request costs the sidecar more than a call, so further calls wait for that. */
  async trackCancellation(keys: number, cancelRequest: () => Promise<void>): Promise<void> {
    this.#pendingCancellations++;
    this.#admittedKeys += keys;
    this.#admittedOrWaitingKeys += keys;
    await cancelRequest();
    this.#pendingCancellations--;
    this.freeKeys(keys);
  }

  freeKeys(keys: number): void {
    this.#admittedKeys -= keys;
    this.#admittedOrWaitingKeys -= keys;
    this.#admitWaiters();
  }

  /** Grows with the number of calls, so that together they retry about a thousand times a second at most. */
  retryDelayMs(): number {
    return Math.max(RETRY_DELAY_MS, this.#admittedKeys) * (0.5 + Math.random());
  }

  #admitWaiters(): void {
    if (this.#admitInOrder(this.#priorityWaiters, MAX_POD_KEYS) && this.#pendingCancellations < MAX_PENDING_CANCELLATIONS) this.#admitInOrder(this.#regularWaiters, MAX_POD_KEYS - RESERVED_POD_KEYS);
  }

  #admitInOrder(waiters: Map<Sleeper, number>, limit: number): boolean {
    for (const [sleeper, keys] of waiters) {
      if (this.#admittedKeys + keys > limit) return false;
      this.#admittedKeys += keys;
      waiters.delete(sleeper);
      sleeper.wake();
    }
    return true;
  }
}

export function overloadError(signal?: AbortSignal): unknown {
  if (signal?.aborted) return signal.reason;
  return new UnavailableError(`the call has timed out behind other calls of this process; a pod holds or awaits at most ${MAX_POD_KEYS} keys at once`);
}
