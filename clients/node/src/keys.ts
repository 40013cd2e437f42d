import { randomUUID } from "node:crypto";
import { clearTimeout, now, setTimeout } from "./clock.js";
import { HeldError, HoldfastError, NestedError, UnavailableError } from "./errors.js";
import { CallLimiter, type FailedOutcome, type KeyQueue } from "./queue.js";
import { quote } from "./quote.js";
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

const NESTING_ADVICE = "keys are not reentrant, so pass the lease to the inner work";

type QueueKind = "timedWait" | "watchHolder" | "multiKey" | "finalAttempt" | "probe";
type KeyWork<T> = (term: Term, response: Response) => T | PromiseLike<T>;
type Acquisition = [Term, Response];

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

function queueId(kind: QueueKind, holdsOtherKey: boolean, keyId: string): string {
  return `${kind} ${holdsOtherKey} ${keyId}`;
}

/** One application call that acquires one or several keys. It waits in the local queues, sends the requests, and runs the work. */
export class KeyCall {
  readonly #sidecar: Sidecar;
  readonly #lock: string;
  readonly #names: string[];
  readonly #acquirePath: string;
  readonly #qualifiedKeyIds: string[];
  readonly #multiKeyNames: string[] | undefined;
  readonly #limiter: CallLimiter;
  readonly #keyCount: number;
  #startedAt = 0;
  #firstRequestAt: number | undefined;
  /** Whether the call is known to come from work that holds another key. */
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
    this.#names = isOne ? [names] : names;
    this.#keyCount = this.#names.length;
    this.#acquirePath = `${lockPath(lock)}${isOne ? `/keys/${encodeURIComponent(names)}` : ""}/acquire`;
    if (this.#keyCount < 1 || this.#keyCount > MAX_KEYS_PER_CALL) {
      throw new HoldfastError(`lock ${quote(lock)}: the call names ${this.#keyCount} keys; pass 1 to ${MAX_KEYS_PER_CALL}`);
    }
    this.#qualifiedKeyIds = this.#names.map((name) => `${lock}/${name}`).sort();
    this.#multiKeyNames = isOne ? undefined : names;
    this.#limiter = CallLimiter.forUrl(sidecar.url);
  }

  /** Names the keys and the lock, for messages. */
  toString(): string {
    return `${this.#keyCount > 1 ? "keys" : "key"} ${this.#names.map(quote).join(", ")} of lock ${quote(this.#lock)}`;
  }

  async run<T>(options: KeyOptions, work: KeyWork<T>): Promise<T> {
    let acquired;
    try {
      acquired = await this.#acquireThroughQueues(options);
    } catch (error) {
      throw this.#withNames(error, options);
    }
    return await this.#runAndRelease(acquired, options, work);
  }

  /** Implements `once`: waits for the key without a limit, and runs the work. Returns false if another caller has done the work. */
  async runUnlessAlreadyDone(options: KeyOptions, work: KeyWork<unknown>): Promise<boolean> {
    for (let warnAt = now() + REQUEST_TIMEOUT_MS; ; await new Sleeper().sleep(2 * RETRY_DELAY_MS, options.signal)) {
      const acquired = await this.#acquireThroughQueues(options).catch((error: unknown) => {
        if (!isKeyHeldRefusal(error, options)) throw this.#withNames(error, options);
      });
      if (acquired) {
        // A response names a slot only if the lock has several holders.
        await this.#runAndRelease(acquired, options, acquired[1].slot === undefined ? work : () => this.#throwSeveralHoldersError());
        return true;
      }
      if (this.#lastResponse.keptForMs) return false;
      if (now() >= warnAt && this.#limiter.heldKeys.hasAny(this.#qualifiedKeyIds)) {
        warnAt = Infinity;
        console.warn(`holdfast: ${this.toString()}: once waits for work of this process, and will wait forever if it is nested in that work; ${NESTING_ADVICE}`);
      }
    }
  }

  /** Returns the error of a failed acquisition as the application gets it. Calls share errors, so those have no names yet. */
  #withNames(error: unknown, { signal }: KeyOptions): unknown {
    if (!(error instanceof HoldfastError) || error === signal?.reason) return error;
    const mayBeNested = error instanceof HeldError && this.#limiter.heldKeys.hasAny(this.#qualifiedKeyIds);
    const hint = mayBeNested ? `; this process holds it, so the call may be nested in that work: ${NESTING_ADVICE}` : "";
    return new (error.constructor as typeof HoldfastError)(`${this.toString()}: ${error.message}${hint}`);
  }

  #throwSeveralHoldersError(): never {
    throw new HoldfastError(
      `${this.toString()}: once needs a lock with holders: 1, but this one allows several holders, so the work could run in several pods; ` +
        "give the work a separate lock",
    );
  }

  async #runAndRelease<T>([term, response]: Acquisition, { keepForMs }: KeyOptions, work: KeyWork<T>): Promise<T> {
    const path = `/v1/leases/${response.leaseId}`;
    const renew = (): void => void term.renewUntilLost(["POST", `${path}/renew`]);
    const timer = setTimeout(renew, term.refreshIntervalMs(RENEWALS_PER_LEASE, response.pollAfterMs));
    let query = "";
    try {
      const result = await term.runAndRejectIfLost(() => this.#limiter.heldKeys.run(this.#qualifiedKeyIds, term, () => work(term, response)));
      if (keepForMs) query = `?keepFor=${Math.round(keepForMs)}ms`;
      return result;
    } finally {
      clearTimeout(timer);
      const isConfirmed = await term.release(["DELETE", path + query], Term.keyReleaseTimeoutMs());
      this.#limiter.freeKeys(this.#keyCount);
      if (!isConfirmed && query) {
        console.warn(`holdfast: ${this.toString()} is done, but the sidecar did not save that, so it may run again`);
      }
    }
  }

  /**
   * Takes the call through the queues, and acquires its keys. After a success, the keys count toward the pod's limit
   * until `#runAndRelease` has released them.
   */
  async #acquireThroughQueues(options: KeyOptions): Promise<Acquisition> {
    const { heldKeys } = this.#limiter;
    this.#startedAt = now();
    let nesting = heldKeys.nestingBySignal(this.#qualifiedKeyIds, options.signal);
    if (nesting !== "sameKey" && this.#dependsOnNesting(options)) {
      const found = await heldKeys.nestingByAwaitingWork(this.#qualifiedKeyIds);
      if (found !== "unknown") nesting = found;
    }
    if (nesting === "sameKey") throw new NestedError(`the call is nested in work that holds the same key; ${NESTING_ADVICE}`);
    this.#holdsOtherKey = nesting === "otherKey";
    this.#isNonWaitingRequest = false;
    if (options.ifAvailable) return await this.#reserveKeysAndSend(options);
    // A call that times out in a local queue makes one final, non-waiting attempt, through this queue. Join it now,
    // although this call may never need it. That keeps the queue and its cached "key is held" response alive while any
    // call for these keys is running.
    const finalQueue = this.#joinQueue("finalAttempt", this.#multiKeyNames ? JSON.stringify(this.#qualifiedKeyIds) : this.#acquirePath, MAX_CONCURRENT_CALLS_PER_KEY);
    try {
      return (await this.#waitInQueuesAndSend(options)) ?? (await this.#makeFinalAttemptAfterQueueTimeout(finalQueue, options));
    } finally {
      this.#limiter.leave(finalQueue);
    }
  }

  /** Whether the call would be refused if it is nested, or could otherwise wait behind calls that wait for its caller. */
  #dependsOnNesting(options: KeyOptions): boolean {
    const limiter = this.#limiter;
    if (limiter.heldKeys.isEmpty) return false;
    if (limiter.heldKeys.hasAny(this.#qualifiedKeyIds) || !limiter.hasRoomFor(this.#keyCount)) return true;
    return this.#qualifiedKeyIds.some((id) => limiter.hasQueue(queueId(this.#queueKind(options), false, id)));
  }

  #queueKind({ waitMs = 0 }: KeyOptions): QueueKind {
    return this.#multiKeyNames ? "multiKey" : waitMs === 0 ? "watchHolder" : "timedWait";
  }

  /**
   * Joins the in-process queue for the given `QueueKind` and lock key. Calls from work that already holds another key
   * use separate queues, to avoid deadlocks.
   */
  #joinQueue(kind: QueueKind, id: string, initialPermits: number, maxPermits = initialPermits): KeyQueue {
    return this.#limiter.join(queueId(kind, this.#holdsOtherKey, id), initialPermits, maxPermits, kind === "multiKey");
  }

  /** Takes a permit from the queue of each key, and then sends the call. Returns undefined if the wait ends first. */
  async #waitInQueuesAndSend(options: KeyOptions): Promise<Acquisition | undefined> {
    const { waitMs = 0, signal } = options;
    const kind = this.#queueKind(options);
    const watchesHolder = kind === "watchHolder";
    const maxPermits = kind === "multiKey" ? MAX_CONCURRENT_MULTI_KEY_CALLS_PER_KEY : MAX_CONCURRENT_CALLS_PER_KEY;
    // The keys are sorted, so multi-key calls cannot deadlock on permits.
    const queues = this.#qualifiedKeyIds.map((id) => this.#joinQueue(kind, id, 1, maxPermits));
    const withPermit: KeyQueue[] = [];
    try {
      for (const queue of queues) {
        const hasPermit = queue.tryAcquirePermit() || (await queue.acquirePermit(watchesHolder ? Infinity : this.#startedAt + waitMs, signal));
        if (!hasPermit) return void signal?.throwIfAborted();
        withPermit.push(queue);
      }
      const [queue] = queues;
      if (!watchesHolder || !queue) return await this.#reserveKeysAndSend(options);
      // A call with `waitMs` 0 waits only until the key's holder proves to be alive, so it has no deadline in the
      // queue. The results of the calls ahead of it end its wait instead. A "key is held" response since this call
      // began proves that the holder is alive. A failure after this call's retry deadline shows that the sidecar is
      // unavailable.
      if (queue.lastRefusal && queue.lastRefusal.endedAt >= this.#startedAt) return undefined;
      this.#failIfEarlierCallFailedLate(queue, options);
      return await this.#reserveKeysAndSend(options, queue);
    } finally {
      withPermit.forEach((queue) => queue.releasePermit());
      queues.forEach((queue) => this.#limiter.leave(queue));
    }
  }

  /**
   * Sends one non-waiting request for a call whose wait ended in a queue, or reuses the refusal that another such call
   * has just received. The call cannot simply fail, because only the sidecar knows whether the key is held. It has no
   * deadline in this queue, because the sidecar keeps such a request open while it takes over from an overdue holder.
   */
  async #makeFinalAttemptAfterQueueTimeout(finalQueue: KeyQueue, options: KeyOptions): Promise<Acquisition> {
    const endedAt = now();
    if (!(await finalQueue.acquirePermit(Infinity, options.signal))) throw options.signal?.reason;
    try {
      const refusal = finalQueue.lastRefusal;
      if (refusal && refusal.response.sentAt >= Math.max(this.#startedAt, endedAt - RETRY_DELAY_MS)) this.#failWithErrorOfEarlierCall(refusal);
      this.#failIfEarlierCallFailedLate(finalQueue, options, endedAt);
      this.#isNonWaitingRequest = true;
      return await this.#reserveKeysAndSend(options, finalQueue);
    } finally {
      finalQueue.releasePermit();
    }
  }

  #failWithErrorOfEarlierCall({ error, response }: FailedOutcome): never {
    this.#lastResponse = response;
    throw error;
  }

  /** Fails as unavailable if a call of the queue did so after this call's retry deadline, and after `since`. */
  #failIfEarlierCallFailedLate({ lastFailure }: KeyQueue, options: KeyOptions, since = 0): void {
    if (lastFailure && lastFailure.endedAt >= Math.max(this.#retryDeadline(options), since)) this.#failWithErrorOfEarlierCall(lastFailure);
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
      if (!this.#limiter.tryReserveKeys(this.#keyCount)) {
        await this.#limiter.reserveKeys(this.#keyCount, this.#holdsOtherKey || !!options.ifAvailable, this.#retryDeadline(options), options.signal);
      }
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

  /**
   * Sends a non-waiting request. Returns undefined if the key is held and a waiting request must follow. Like a final
   * attempt, it has no deadline in its queue.
   */
  async #tryAcquireWithoutWaiting(options: KeyOptions): Promise<Acquisition | undefined> {
    const isFinalAttempt = this.#isNonWaitingRequest;
    const queue = this.#joinQueue("probe", "", MAX_CALLS_IN_FLIGHT_BEFORE_PROBING);
    const joinedAt = now();
    const hasPermit = await queue.acquirePermit(Infinity, options.signal);
    try {
      if (!hasPermit) throw options.signal?.reason;
      this.#failIfEarlierCallFailedLate(queue, options, joinedAt);
      this.#isNonWaitingRequest = true;
      return await this.#acquireWithRetries(options);
    } catch (error) {
      if (error instanceof UnavailableError && !options.signal?.aborted) queue.lastFailure = { error, response: this.#lastResponse, endedAt: now() };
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
        const term = new Term(this.#sidecar, this, response, response.sentAt, signal, true);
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

  /**
   * Sends an acquire request, and waits for as long as the sidecar responds to pings, because an overdue holder and
   * lockDelay may add minutes to the wait. A later request of the call asks for the place of the first one.
   */
  #sendWithLivenessChecks(body: object, waitMs: number, signal?: AbortSignal): Promise<Response> {
    const headers = this.#firstRequestAt === undefined ? PID_HEADER : { ...PID_HEADER, "Holdfast-Waited-Ms": String(Math.floor(now() - this.#firstRequestAt)) };
    this.#firstRequestAt ??= now();
    return this.#sidecar.send(["POST", this.#acquirePath, body, headers], waitMs + PING_TIMEOUT_MS, signal, true);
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
