import { AsyncLocalStorage } from "node:async_hooks";
import { randomUUID } from "node:crypto";
import { clearTimeout, now, setTimeout } from "./clock.js";
import { HeldError, HoldfastError, NestedError, UnavailableError } from "./errors.js";
import { CallLimiter, type FailedOutcome, type KeyQueue, overloadErrorOrAbortReason } from "./queue.js";
import { errorOf, lockPath, isRetryable, PING_TIMEOUT_MS, type Response, RETRY_DELAY_MS, type Sidecar, REQUEST_TIMEOUT_MS } from "./sidecar.js";
import { Sleeper } from "./sleeper.js";
import { RENEWALS_PER_LEASE, Term } from "./term.js";
import type { KeyOptions } from "./types.js";

const MAX_KEY_WAIT_PER_REQUEST_MS = 300_000;
/**
 * Limits the retries after unusable grants, which had already expired when they arrived. A call fails after this many.
 */
const MAX_EXPIRED_GRANTS_PER_CALL = 3;
const MAX_KEYS_PER_CALL = 16;
const MAX_CONCURRENT_CALLS_PER_KEY = 4;
const MAX_CONCURRENT_MULTI_KEY_CALLS_PER_KEY = 32;
/**
 * With more calls in flight than this, each new call first sends a request that does not wait (a probe). This is also
 * the limit on concurrent probes.
 */
const MAX_CALLS_IN_FLIGHT_BEFORE_PROBING = 64;
const CANCEL_HEADER = { "Holdfast-Cancel": "true" };
/**
 * Sends the process ID with each acquire request, so that the sidecar can drop this process's waiting requests if the
 * process freezes.
 */
const PID_HEADER = { "Holdfast-Pid": String(process.pid) };

type QueueKind = "timedWait" | "watchHolder" | "multiKey" | "finalAttempt" | "probe";
type KeyWork<T> = (term: Term, response: Response) => T | PromiseLike<T>;
type HeldKeys = { ids: string[]; term: Term }[];
type Acquisition = [Term, Response];

/** The keys that the enclosing work holds, in its async context. They show whether a nested call asks for a key that its caller holds. */
const heldKeysStorage = new AsyncLocalStorage<HeldKeys>();

function keysHeldByCaller(): HeldKeys {
  return heldKeysStorage.getStore()?.filter(({ term }) => term.validForMs() > 0) ?? [];
}

/**
 * Whether the error is the sidecar's response that this call's keys are held. The signal's abort reason is excluded,
 * because it may be the `HeldError` of another call.
 */
function isKeyHeldRefusal(error: unknown, { signal }: KeyOptions): boolean {
  return error instanceof HeldError && error !== signal?.reason;
}

/**
 * Whether the sidecar has rejected a request for reusing the ID of an earlier one. That happens if the two specify
 * different waits, or if the earlier one's lease has ended.
 */
function isDuplicateRequest(response: Response): boolean {
  return response.status === 409 && !("holder" in response);
}

/** One application call that acquires one or several keys. It waits in the local queues, sends the requests, and runs the work. */
export class KeyCall {
  readonly #sidecar: Sidecar;
  readonly #lock: string;
  readonly #leaseName: string;
  readonly #acquirePath: string;
  readonly #qualifiedKeyIds: string[];
  readonly #multiKeyNames: string[] | undefined;
  readonly #limiter: CallLimiter;
  /**
   * How many keys this call counts toward the pod's limit on held or requested keys. It is at most `MAX_KEYS_PER_CALL`,
   * so that a call with too many keys does not get stuck at that limit, but reaches the sidecar, which rejects it.
   */
  readonly #keyCount: number;
  #startedAt = 0;
  /** Whether the call comes from work that holds another key. */
  #holdsOtherKey = false;
  /** Whether the current request fails at once if the key is held, instead of waiting or being retried. */
  #isNonWaitingRequest = false;
  #requestId = "";
  #requestBody = {};
  #lastResponse: Response = { status: 0, sentAt: 0 };

  constructor(sidecar: Sidecar, lock: string, names: string | string[]) {
    const isOne = typeof names === "string";
    this.#sidecar = sidecar;
    this.#lock = lock;
    this.#leaseName = `${lock}/${String(names)}`;
    this.#acquirePath = `${lockPath(lock)}${isOne ? `/keys/${encodeURIComponent(names)}` : ""}/acquire`;
    this.#qualifiedKeyIds = (isOne ? [names] : names).map((name) => `${lock}/${name} at ${sidecar.url}`);
    this.#multiKeyNames = isOne ? undefined : names;
    this.#limiter = CallLimiter.forUrl(sidecar.url);
    this.#keyCount = Math.min(this.#qualifiedKeyIds.length, MAX_KEYS_PER_CALL);
  }

  async run<T>(options: KeyOptions, work: KeyWork<T>): Promise<T> {
    return await this.#runAndRelease(await this.#acquireThroughQueues(options), options, work);
  }

  /** Implements `once`: waits for the key without a limit, and runs the work. Returns false if another caller has done the work. */
  async runUnlessAlreadyDone(options: KeyOptions, work: KeyWork<unknown>): Promise<boolean> {
    for (; ; await new Sleeper().sleep(2 * RETRY_DELAY_MS, options.signal)) {
      const acquired = await this.#acquireThroughQueues(options).catch((error: unknown) => {
        if (!isKeyHeldRefusal(error, options)) throw error;
      });
      if (acquired) {
        // A response names a slot only if the lock has several holders.
        await this.#runAndRelease(acquired, options, acquired[1].slot === undefined ? work : () => this.#throwSeveralHoldersError());
        return true;
      }
      if (this.#lastResponse.keptForMs) return false;
    }
  }

  #throwSeveralHoldersError(): never {
    throw new HoldfastError(
      `once needs a lock with holders: 1, but ${this.#lock} allows several holders, so the work could run in several pods; ` +
        "give the work a separate lock",
    );
  }

  async #runAndRelease<T>([term, response]: Acquisition, { keepForMs }: KeyOptions, work: KeyWork<T>): Promise<T> {
    const path = `/v1/leases/${response.leaseId}`;
    const renew = (): void => void term.renewUntilLost(["POST", `${path}/renew`]);
    const timer = setTimeout(renew, term.refreshIntervalMs(RENEWALS_PER_LEASE, response.pollAfterMs));
    const outer = [...keysHeldByCaller(), { ids: response.slot === undefined ? this.#qualifiedKeyIds : [], term }];
    let query = "";
    try {
      const result = await term.runAndRejectIfLost(() => heldKeysStorage.run(outer, work, term, response));
      if (keepForMs) query = `?keepFor=${Math.round(keepForMs)}ms`;
      return result;
    } finally {
      clearTimeout(timer);
      const isConfirmed = await term.release(["DELETE", path + query], Term.keyReleaseTimeoutMs());
      this.#limiter.freeKeys(this.#keyCount);
      if (!isConfirmed && query) {
        console.warn(`holdfast: ${this.#leaseName} is done, but the sidecar did not save that, so it may run again`);
      }
    }
  }

  /**
   * Takes the call through the queues, and acquires its keys. After a success, the keys count toward the pod's limit
   * until `#runAndRelease` has released them.
   */
  async #acquireThroughQueues(options: KeyOptions): Promise<Acquisition> {
    const outer = keysHeldByCaller();
    const nested = this.#qualifiedKeyIds.find((id) => outer.some(({ ids }) => ids.includes(id)));
    if (nested) {
      throw new NestedError(
        `the caller holds ${nested}; pass its lease to the inner work, or, if the work does not await this call, as with an ` +
          "event listener, give it a waitMs and wrap its function outside the work with AsyncResource.bind of node:async_hooks",
      );
    }
    this.#startedAt = now();
    this.#holdsOtherKey = outer.length > 0;
    this.#isNonWaitingRequest = false;
    if (options.ifAvailable) return await this.#reserveKeysAndSend(options);
    // A call that times out in a local queue makes one final, non-waiting attempt, through this queue. Join it now,
    // although this call may never need it. That keeps the queue and its cached "key is held" response alive while any
    // call for these keys is running.
    const finalQueue = this.#joinQueue("finalAttempt", JSON.stringify(this.#qualifiedKeyIds), MAX_CONCURRENT_CALLS_PER_KEY);
    try {
      return (await this.#waitInQueuesAndSend(options)) ?? (await this.#makeFinalAttemptAfterQueueTimeout(finalQueue, options));
    } finally {
      this.#limiter.leave(finalQueue);
    }
  }

  /**
   * Joins the in-process queue for the given `QueueKind` and lock key. Calls from work that already holds another key
   * use separate queues, to avoid deadlocks.
   */
  #joinQueue(kind: QueueKind, id: string, initialPermits: number, maxPermits = initialPermits): KeyQueue {
    return this.#limiter.join(`${kind} ${String(this.#holdsOtherKey)} ${id}`, initialPermits, maxPermits, kind === "multiKey");
  }

  /** Takes a permit from the queue of each key, and then sends the call. Returns undefined if the wait ends first. */
  async #waitInQueuesAndSend(options: KeyOptions): Promise<Acquisition | undefined> {
    const { waitMs = 0, signal } = options;
    const watchesHolder = waitMs === 0 && !this.#multiKeyNames;
    // The keys are sorted, so multi-key calls cannot deadlock on permits.
    const queues = [...this.#qualifiedKeyIds].sort().map((id) =>
      this.#multiKeyNames ? this.#joinQueue("multiKey", id, 1, MAX_CONCURRENT_MULTI_KEY_CALLS_PER_KEY) : this.#joinQueue(watchesHolder ? "watchHolder" : "timedWait", id, 1, MAX_CONCURRENT_CALLS_PER_KEY),
    );
    const withPermit: KeyQueue[] = [];
    try {
      for (const queue of queues) {
        if (!(await queue.acquirePermit(watchesHolder ? Infinity : this.#startedAt + waitMs, signal))) return void signal?.throwIfAborted();
        withPermit.push(queue);
      }
      const [queue] = queues;
      if (!watchesHolder || !queue) return await this.#reserveKeysAndSend(options);
      // A call with `waitMs` 0 waits only until the key's holder proves to be alive, so it has no deadline in the
      // queue. The results of the calls ahead of it end its wait instead. A "key is held" response since this call
      // began proves that the holder is alive. A failure after this call's retry deadline shows that the sidecar is
      // unavailable.
      if (queue.lastRefusal && queue.lastRefusal.endedAt >= this.#startedAt) return undefined;
      if (queue.lastFailure && queue.lastFailure.endedAt >= this.#retryDeadline(options)) this.#failWithErrorOfEarlierCall(queue.lastFailure);
      return await this.#reserveKeysAndSend(options, queue);
    } finally {
      withPermit.forEach((queue) => queue.releasePermit());
      queues.forEach((queue) => this.#limiter.leave(queue));
    }
  }

  /**
   * Sends one non-waiting request for a call whose wait ended in a queue, or reuses the refusal that another such call
   * has just received. The call cannot simply fail, because only the sidecar knows whether the key is held.
   */
  async #makeFinalAttemptAfterQueueTimeout(finalQueue: KeyQueue, options: KeyOptions): Promise<Acquisition> {
    const endedAt = now();
    if (!(await finalQueue.acquirePermit(Math.max(this.#retryDeadline(options), endedAt + 1000), options.signal))) throw overloadErrorOrAbortReason(options.signal);
    try {
      const refusal = finalQueue.lastRefusal;
      if (refusal && refusal.response.sentAt >= Math.max(this.#startedAt, endedAt - RETRY_DELAY_MS)) this.#failWithErrorOfEarlierCall(refusal);
      this.#isNonWaitingRequest = true;
      return await this.#reserveKeysAndSend(options, finalQueue);
    } finally {
      finalQueue.releasePermit();
    }
  }

  #failWithErrorOfEarlierCall({ error, response }: FailedOutcome): never {
    this.#lastResponse = response;
    throw error instanceof HeldError ? new HeldError(error.message) : new UnavailableError((error as Error).message);
  }

  #retryDeadline({ waitMs = 0 }: KeyOptions): number {
    return this.#startedAt + Math.max(waitMs, REQUEST_TIMEOUT_MS);
  }

  /**
   * Counts the call's keys toward the pod's key limit, and sends its acquire requests. If the key is held or the
   * sidecar is unavailable, it records that in `queue`, for later calls to reuse.
   */
  async #reserveKeysAndSend(options: KeyOptions, queue?: KeyQueue): Promise<Acquisition> {
    let hasReservation = false;
    try {
      await this.#limiter.reserveKeys(this.#keyCount, this.#holdsOtherKey || !!options.ifAvailable, this.#retryDeadline(options), options.signal);
      hasReservation = true;
      return await (options.ifAvailable ? this.#acquireWithRetries(options) : this.#tryWithoutWaitingFirstUnderLoad(options));
    } catch (error) {
      if (hasReservation) this.#limiter.freeKeys(this.#keyCount);
      if (queue && !options.signal?.aborted) {
        const outcome = { error, response: this.#lastResponse, endedAt: now() };
        if (error instanceof HeldError) queue.lastRefusal = outcome;
        if (error instanceof UnavailableError) queue.lastFailure = outcome;
      }
      throw error;
    }
  }

  /**
   * Sends the call's request. If many calls are in flight, it first sends a non-waiting probe, and sends the waiting request
   * only after a refusal. Probes are limited, so that renewals and releases never queue behind many acquisitions. Requests
   * that wait for a held key cost the sidecar almost nothing, and are not limited here.
   */
  async #tryWithoutWaitingFirstUnderLoad(options: KeyOptions): Promise<Acquisition> {
    try {
      const needsProbe = ++this.#limiter.callsInFlight > MAX_CALLS_IN_FLIGHT_BEFORE_PROBING && !this.#holdsOtherKey;
      return (needsProbe ? await this.#tryAcquireWithoutWaiting(options) : undefined) ?? (await this.#acquireWithRetries(options));
    } finally {
      this.#limiter.callsInFlight--;
    }
  }

  /** Sends a non-waiting request. Returns undefined if the key is held and a waiting request must follow. */
  async #tryAcquireWithoutWaiting(options: KeyOptions): Promise<Acquisition | undefined> {
    const isFinalAttempt = this.#isNonWaitingRequest;
    const queue = this.#joinQueue("probe", "", MAX_CALLS_IN_FLIGHT_BEFORE_PROBING);
    const hasPermit = await queue.acquirePermit(Math.max(this.#retryDeadline(options), now() + 1000), options.signal);
    try {
      if (!hasPermit) throw overloadErrorOrAbortReason(options.signal);
      this.#isNonWaitingRequest = true;
      return await this.#acquireWithRetries(options);
    } catch (error) {
      if (isFinalAttempt || !isKeyHeldRefusal(error, options)) throw error;
      return undefined;
    } finally {
      this.#isNonWaitingRequest = isFinalAttempt;
      if (hasPermit) queue.releasePermit();
      this.#limiter.leave(queue);
    }
  }

  /** Sends acquire requests until the keys are granted, the wait is over, or the retry deadline passes. */
  async #acquireWithRetries(options: KeyOptions): Promise<Acquisition> {
    const { waitMs = 0, ifAvailable, signal } = options;
    let expiredGrants = 0;
    let isResponseMissing = false;
    while (!signal?.aborted) {
      if (isResponseMissing) this.#lastResponse = await (ifAvailable ? this.#sendWithLivenessChecks(this.#requestBody, 0, signal) : this.#fetchLeaseAfterLostResponse(signal));
      else this.#lastResponse = await this.#sendNewRequest(options);
      const response = this.#lastResponse;
      const elapsed = now() - this.#startedAt;
      // Decide whether a 409 (key is held) fails the call. If it answers a request that was resent after a lost
      // response, the call normally tries again with a new request. With ifAvailable it fails if the 409 names a
      // holder, because a new request could get the key when that holder releases it, and such a call must not wait for
      // a release.
      const isRefusalFinal = (!isResponseMissing || (ifAvailable && "holder" in response)) && (this.#isNonWaitingRequest || elapsed >= waitMs);
      isResponseMissing = response.status === 0;
      if (response.leaseId) {
        const term = new Term(this.#sidecar, this.#leaseName, response, response.sentAt, signal);
        if (term.mayWork()) return [term, response];
        await term.release(["DELETE", `/v1/leases/${response.leaseId}`], Term.keyReleaseTimeoutMs());
        if (++expiredGrants === MAX_EXPIRED_GRANTS_PER_CALL) {
          throw new UnavailableError("each lease was over when its response came; raise leaseDuration");
        }
      } else if (response.status === 409) {
        if (isRefusalFinal) throw new HeldError(response.detail);
      } else if (isRetryable(response) && (signal?.aborted || elapsed < Math.max(waitMs, REQUEST_TIMEOUT_MS))) {
        await new Sleeper().sleep(this.#limiter.retryDelayMs(), signal);
      } else {
        throw errorOf(response);
      }
    }
    if (isResponseMissing) void this.#limiter.trackCancellation(this.#keyCount, () => this.#cancelRequest());
    throw signal.reason;
  }

  #sendNewRequest({ waitMs = 0, ifAvailable, signal }: KeyOptions): Promise<Response> {
    const left = this.#isNonWaitingRequest ? 0 : Math.ceil(Math.min(Math.max(this.#startedAt + waitMs - now(), 0), MAX_KEY_WAIT_PER_REQUEST_MS));
    const requestId = (this.#requestId = randomUUID());
    const keys = this.#multiKeyNames;
    const watchesHolder = waitMs === 0 && !keys && !this.#isNonWaitingRequest;
    // With "overdue", the request waits only if the holder's lease has expired.
    const wait = ifAvailable ? { waitFor: "overdue" } : watchesHolder ? { waitFor: "vanished" } : { wait: `${left}ms` };
    this.#requestBody = { requestId, keys, ...wait };
    return this.#sendWithLivenessChecks(this.#requestBody, left, signal);
  }

  /** Sends an acquire request, and waits for as long as the sidecar responds to pings, because lockDelay may add minutes to the wait. */
  #sendWithLivenessChecks(body: object, waitMs: number, signal?: AbortSignal): Promise<Response> {
    return this.#sidecar.send(["POST", this.#acquirePath, body, PID_HEADER], waitMs + PING_TIMEOUT_MS, signal, true);
  }

  /**
   * Fetches the lease of a request whose response was lost, without waiting again. It sends the same request ID with no
   * wait. If the sidecar rejects that as a duplicate, this repeats the original request, to which the sidecar then
   * responds at once.
   */
  async #fetchLeaseAfterLostResponse(signal?: AbortSignal): Promise<Response> {
    const response = await this.#sendWithLivenessChecks({ keys: this.#multiKeyNames, requestId: this.#requestId }, 0, signal);
    return isDuplicateRequest(response) ? this.#sendWithLivenessChecks(this.#requestBody, 0, signal) : response;
  }

  /**
   * Cancels an aborted request in the sidecar, and releases its lease if it has one. Closing the connection is not
   * enough, because Node.js may already have received the grant and discarded it.
   */
  async #cancelRequest(): Promise<void> {
    const response = await this.#sidecar.send(["POST", this.#acquirePath, { keys: this.#multiKeyNames, requestId: this.#requestId }, CANCEL_HEADER]);
    if (response.leaseId) await this.#sidecar.send(["DELETE", `/v1/leases/${response.leaseId}`]);
  }
}
