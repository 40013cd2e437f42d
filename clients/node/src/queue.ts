// Queues calls for keys inside this process, because each call that waits in the sidecar occupies a connection and counts
// toward the pod's key limit. A call takes a permit from the queue of each of its keys, reserves its share of the pod's keys,
// and then sends its requests. If it times out in a queue, it still sends one request that does not wait (the final
// attempt). KeyCall performs these steps.
// The design note is in the Java client's QueuedCall, and clients/conformance/README.md has the rules and their tests.
import { now } from "./clock.js";
import { UnavailableError } from "./errors.js";
import { HeldKeys } from "./nesting.js";
import { type Response, RETRY_DELAY_MS } from "./sidecar.js";
import { Sleeper } from "./sleeper.js";

/** The sidecar's limit on the keys that a pod holds or requests at once. */
const MAX_HELD_OR_REQUESTED_KEYS_PER_POD = 1000;
/** The part of `MAX_HELD_OR_REQUESTED_KEYS_PER_POD` that is kept for calls with `ifAvailable` and for callers that hold another key. */
const KEYS_RESERVED_FOR_PRIORITY_CALLS = 100;
/** The total number of extra permits that busy key queues can borrow, to send more calls at once. */
const MAX_SHARED_PERMITS = 256;
/**
 * How many of the shared permits only multi-key calls may take. With more permits in a queue, a multi-key call is less
 * often stuck behind a call that waits for an unrelated key.
 */
const SHARED_PERMITS_RESERVED_FOR_MULTI_KEY_CALLS = 64;
/** With this many cancel requests in flight, new calls wait, except those with priority, such as calls with `ifAvailable`. */
const MAX_PENDING_CANCELLATIONS = 4;
/** A longer wait is split into several sleeps, because `setTimeout` fires at once if its delay overflows. */
const MAX_SINGLE_TIMER_DELAY_MS = 3_600_000;

/**
 * The error of an acquire call that found the key held or the sidecar unavailable. Later calls in the same queue may
 * reuse it instead of sending a request.
 */
export interface FailedOutcome {
  readonly error: unknown;
  readonly response: Response;
  readonly endedAt: number;
}

/**
 * Waits until another call removes the sleeper from `waiters`, which means that it may proceed. Returns false after a
 * timeout or an abort.
 */
async function waitUntilDequeued(waiters: Set<Sleeper> | Map<Sleeper, number>, sleeper: Sleeper, deadline: number, signal?: AbortSignal): Promise<boolean> {
  while (waiters.has(sleeper) && now() < deadline && !signal?.aborted) await sleeper.sleep(Math.min(deadline - now(), MAX_SINGLE_TIMER_DELAY_MS), signal);
  return !waiters.delete(sleeper);
}

/**
 * A FIFO semaphore that limits how many acquire calls this process sends to the sidecar at once. Each lock key has a
 * separate queue for each `QueueKind`, such as calls with `waitMs` or multi-key calls. The exception is "probe", whose
 * single queue serves all keys.
 */
export class KeyQueue {
  callCount = 0;
  borrowedSharedPermits = 0;
  lastRefusal: FailedOutcome | undefined;
  lastFailure: FailedOutcome | undefined;
  readonly #waiters = new Set<Sleeper>();

  constructor(
    readonly id: string,
    private availablePermits: number,
  ) {}

  /** Takes a permit if one is free. If so, the caller must call `releasePermit`. */
  tryAcquirePermit(): boolean {
    if (this.availablePermits === 0) return false;
    this.availablePermits--;
    return true;
  }

  /** Returns whether the call got a permit before the deadline. If so, the caller must call `releasePermit`. */
  async acquirePermit(deadline: number, signal?: AbortSignal): Promise<boolean> {
    if (this.tryAcquirePermit()) return true;
    const sleeper = new Sleeper();
    return await waitUntilDequeued(this.#waiters.add(sleeper), sleeper, deadline, signal);
  }

  releasePermit(): void {
    const [next] = this.#waiters;
    if (next && this.#waiters.delete(next)) next.wake();
    else this.availablePermits++;
  }
}

/** Limits the calls for keys that go to one sidecar. It owns the key queues, and keeps the process within the pod's key limit. */
export class CallLimiter {
  /** The limiters by sidecar URL, so that all clients of a sidecar share one. */
  static readonly #limitersByUrl = new Map<string, CallLimiter>();

  /** How many calls have reserved their keys and have no outcome yet. */
  callsInFlight = 0;
  readonly heldKeys = new HeldKeys();

  readonly #queuesById = new Map<string, KeyQueue>();
  readonly #priorityWaiters = new Map<Sleeper, number>();
  readonly #regularWaiters = new Map<Sleeper, number>();
  /** How many keys are held, or requested from the sidecar. */
  #heldOrRequestedKeyCount = 0;
  /**
   * How many keys are held or requested from the sidecar, plus the keys of the calls that still wait in `reserveKeys`.
   */
  #heldRequestedOrWaitingKeyCount = 0;
  #pendingCancellationCount = 0;
  #sharedPermitsInUse = 0;

  static forUrl(url: string): CallLimiter {
    let limiter = CallLimiter.#limitersByUrl.get(url);
    if (!limiter) CallLimiter.#limitersByUrl.set(url, (limiter = new CallLimiter()));
    return limiter;
  }

  /**
   * Registers a call with a queue, which it creates if needed. If the queue has more calls than permits, it gets one more
   * permit from the shared pool, up to `maxPermits`. The caller must call `leave`.
   */
  join(id: string, initialPermits: number, maxPermits: number, isMultiKey: boolean): KeyQueue {
    let queue = this.#queuesById.get(id);
    if (!queue) this.#queuesById.set(id, (queue = new KeyQueue(id, initialPermits)));
    if (initialPermits + queue.borrowedSharedPermits < Math.min(++queue.callCount, maxPermits) &&
      this.#sharedPermitsInUse < MAX_SHARED_PERMITS - (isMultiKey ? 0 : SHARED_PERMITS_RESERVED_FOR_MULTI_KEY_CALLS)) {
      this.#sharedPermitsInUse++;
      queue.borrowedSharedPermits++;
      queue.releasePermit();
    }
    return queue;
  }

  hasQueue(id: string): boolean {
    return this.#queuesById.has(id);
  }

  leave(queue: KeyQueue): void {
    if (--queue.callCount > 0) return;
    this.#queuesById.delete(queue.id);
    this.#sharedPermitsInUse -= queue.borrowedSharedPermits;
  }

  /** Whether a call without priority could reserve its keys at once. */
  hasRoomFor(keys: number): boolean {
    const limit = MAX_HELD_OR_REQUESTED_KEYS_PER_POD - KEYS_RESERVED_FOR_PRIORITY_CALLS;
    return this.#heldRequestedOrWaitingKeyCount + keys <= limit && this.#pendingCancellationCount < MAX_PENDING_CANCELLATIONS;
  }

  /** Like `reserveKeys`, but returns false instead of waiting or using a priority. */
  tryReserveKeys(keys: number): boolean {
    if (!this.hasRoomFor(keys)) return false;
    this.#heldOrRequestedKeyCount += keys;
    this.#heldRequestedOrWaitingKeyCount += keys;
    return true;
  }

  /**
   * Waits until the call's keys fit into the pod's limit. `hasPriority` is for nested calls and calls with
   * `ifAvailable`, which go first and may use `KEYS_RESERVED_FOR_PRIORITY_CALLS`. Call `freeKeys` afterwards, unless
   * this rejects.
   */
  async reserveKeys(keys: number, hasPriority: boolean, deadline: number, signal?: AbortSignal): Promise<void> {
    this.#heldRequestedOrWaitingKeyCount += keys;
    if (!hasPriority && this.#heldOrRequestedKeyCount + keys > MAX_HELD_OR_REQUESTED_KEYS_PER_POD - KEYS_RESERVED_FOR_PRIORITY_CALLS &&
      this.#heldRequestedOrWaitingKeyCount <= MAX_HELD_OR_REQUESTED_KEYS_PER_POD) {
      // This regular call fits into the pod's key limit only by using the reserve for priority calls (ifAvailable and
      // nested ones). Wait briefly, and then give it priority too if the keys of all running and waiting calls still
      // fit into the limit.
      await new Sleeper().sleep(RETRY_DELAY_MS, signal);
      hasPriority = this.#heldRequestedOrWaitingKeyCount <= MAX_HELD_OR_REQUESTED_KEYS_PER_POD;
    }
    const sleeper = new Sleeper();
    const waiters = (hasPriority ? this.#priorityWaiters : this.#regularWaiters).set(sleeper, keys);
    this.#grantWaitingReservations();
    if (await waitUntilDequeued(waiters, sleeper, deadline, signal)) return;
    this.#heldRequestedOrWaitingKeyCount -= keys;
    this.#grantWaitingReservations();
    throw overloadErrorOrAbortReason(signal);
  }

  /**
   * Runs `cancelRequest`. Until that resolves, it counts as a pending cancellation, and `keys` keys count toward the
   * pod's key limit. Calls without priority wait while too many cancellations are pending, because a cancellation costs
   * the sidecar more than an acquisition.
   */
  async trackCancellation(keys: number, cancelRequest: () => Promise<void>): Promise<void> {
    this.#pendingCancellationCount++;
    this.#heldOrRequestedKeyCount += keys;
    this.#heldRequestedOrWaitingKeyCount += keys;
    await cancelRequest();
    this.#pendingCancellationCount--;
    this.freeKeys(keys);
  }

  freeKeys(keys: number): void {
    this.#heldOrRequestedKeyCount -= keys;
    this.#heldRequestedOrWaitingKeyCount -= keys;
    this.#grantWaitingReservations();
  }

  /**
   * Returns a random backoff that grows with the number of keys that are held or requested, so that all calls together
   * retry about a thousand times a second at most.
   */
  retryDelayMs(): number {
    return Math.max(RETRY_DELAY_MS, this.#heldOrRequestedKeyCount) * (0.5 + Math.random());
  }

  #grantWaitingReservations(): void {
    if (this.#grantReservationsInOrder(this.#priorityWaiters, MAX_HELD_OR_REQUESTED_KEYS_PER_POD) && this.#pendingCancellationCount < MAX_PENDING_CANCELLATIONS) {
      this.#grantReservationsInOrder(this.#regularWaiters, MAX_HELD_OR_REQUESTED_KEYS_PER_POD - KEYS_RESERVED_FOR_PRIORITY_CALLS);
    }
  }

  /**
   * Lets waiting calls proceed in FIFO order while their keys fit into the limit. Returns whether no waiter is left.
   */
  #grantReservationsInOrder(waiters: Map<Sleeper, number>, limit: number): boolean {
    for (const [sleeper, keys] of waiters) {
      if (this.#heldOrRequestedKeyCount + keys > limit) return false;
      this.#heldOrRequestedKeyCount += keys;
      waiters.delete(sleeper);
      sleeper.wake();
    }
    return true;
  }
}

function overloadErrorOrAbortReason(signal?: AbortSignal): unknown {
  if (signal?.aborted) return signal.reason;
  return new UnavailableError(`the call has timed out behind other calls of this process; a pod holds or awaits at most ${MAX_HELD_OR_REQUESTED_KEYS_PER_POD} keys at once`);
}
