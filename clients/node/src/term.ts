import { clearTimeout, now, setTimeout } from "./clock.js";
import { Deadline } from "./deadline.js";
import { LeaseLostError } from "./errors.js";
import { fenceName } from "./formats.js";
import { logAndExit, MIN_TIME_TO_STOP_MS } from "./overrun.js";
import { type Grant, isRetryable, type Request, RETRY_DELAY_MS, type Sidecar, REQUEST_TIMEOUT_MS } from "./sidecar.js";
import { newLeaseAbortController } from "./signals.js";
import { Sleeper } from "./sleeper.js";
import type { Lease } from "./types.js";

export const RENEWALS_PER_LEASE = 3;
/** Limits the delay before a failed poll is retried. */
export const POLLS_PER_LEASE = 10;
/** How long the release of a key waits for its response even if an overrun is near. */
const MIN_KEY_RELEASE_TIMEOUT_MS = 200;
const HANDING_OVER_REASON = "this pod is handing over";

/** Explains the values of a response's `ending` and `reason` that a setting or a person causes. */
const EXPLANATIONS_BY_ENDING = new Map([
  ["max-hold", "the lock's maxHold has ended it"],
  ["revoked", "a revocation has ended it"],
  ["fewer-holders", "the lock now allows fewer holders"],
]);

const RELEASED_ERROR = new LeaseLostError("the lease was released, because its work has ended");

/**
 * Tracks one hold of a key, leadership or shard, from acquisition to release. It aborts the work's signal shortly
 * before the validity expires. Only a response from the sidecar can extend the validity.
 */
export class Term {
  /** The terms with running work whose overrun would exit the process. */
  static readonly #termsThatExitOnOverrun = new Set<Term>();

  readonly token: number;
  readonly sleeper = new Sleeper();
  readonly #sidecar: Sidecar;
  readonly #callerSignal: AbortSignal | undefined;
  readonly #deadline: Deadline;
  /** Created when the work first reads its signal, because that costs more than the rest of a term. */
  #workAbortController: AbortController | undefined;
  /** The first reason for which the work must stop. */
  #abort: { reason: unknown } | undefined;
  #overrunTimer: NodeJS.Timeout | undefined;
  #lossError: LeaseLostError | undefined;
  /** The `ending` of the latest grant. */
  #ending: string | undefined;
  #isReleased = false;

  /**
   * @param subject describes the lock, and the keys if there are any, in messages
   * @param holdsKeys whether this is a lease of keys. Its holder must call `renewUntilLost` after `refreshIntervalMs`.
   */
  constructor(
    sidecar: Sidecar,
    private readonly subject: { toString(): string },
    grant: Grant,
    sentAt: number,
    callerSignal?: AbortSignal,
    readonly holdsKeys = false,
  ) {
    this.token = grant.fencingToken ?? 0;
    this.#sidecar = sidecar;
    this.#callerSignal = callerSignal;
    this.#deadline = new Deadline(() => this.checkLoss(), !holdsKeys);
    this.#applyGrant(grant, sentAt);
    if (callerSignal?.aborted) this.#onCallerAbort();
    callerSignal?.addEventListener("abort", this.#onCallerAbort);
  }

  readonly #onCallerAbort = (): void => this.#abortWork(this.#callerSignal?.reason);

  get name(): string {
    return this.subject.toString();
  }

  get signal(): AbortSignal {
    if (!this.#workAbortController) {
      this.#workAbortController = newLeaseAbortController(this);
      if (this.#abort) this.#workAbortController.abort(this.#abort.reason);
    }
    return this.#workAbortController.signal;
  }

  #abortWork(reason: unknown): void {
    this.#abort ??= { reason };
    this.#workAbortController?.abort(reason);
  }

  readonly validForMs = (): number => this.#deadline.remainingMs();

  readonly check = (): void => {
    if (!this.mayWork()) this.signal.throwIfAborted();
  };

  /** Tells the work to stop by aborting its signal. Only the first reason is kept. */
  #markLost(reason: string): void {
    if (this.#lossError) return;
    const loss = `the lease was lost: ${reason}`;
    const lost = (this.#lossError = new LeaseLostError(this.holdsKeys ? `${this.name}: ${loss}` : loss));
    this.#abortWork(lost);
    this.#overrunTimer = setTimeout(() => this.#checkOverrun(loss), MIN_TIME_TO_STOP_MS);
  }

  /**
   * Exits the process or logs a warning if the validity has expired before the term is released. Until then it sets the
   * timer again, because a hand-over keeps extending the validity while the work stops.
   */
  #checkOverrun(loss: string): void {
    const leftMs = this.validForMs();
    const overrun = `the work still runs, and another pod may do the same now (${loss}); pass the lease's signal to each step, or stop the work when it aborts`;
    if (leftMs > 0) {
      this.#overrunTimer = setTimeout(() => this.#checkOverrun(loss), leftMs);
    } else if (Term.#termsThatExitOnOverrun.has(this)) {
      logAndExit(`${this.name}: exiting, because ${overrun}; if all its writes are fenced, pass { exitOnOverrun: false }`);
    } else {
      console.warn(`holdfast: ${this.name}: ${overrun}`);
    }
  }

  /** Runs the work of a leader or a shard. Only until it has settled can an overrun exit the process. */
  async runWork<T>(exitsOnOverrun: boolean, work: () => T | PromiseLike<T>): Promise<T> {
    if (exitsOnOverrun) Term.#termsThatExitOnOverrun.add(this);
    try {
      return await work();
    } finally {
      Term.#termsThatExitOnOverrun.delete(this);
    }
  }

  /**
   * Returns how long the release of a key may wait for the sidecar. The work of a leader or a shard may be the one that
   * releases the key, so the wait ends when such work must stop. Otherwise an unresponsive sidecar would make that work
   * overrun.
   */
  static keyReleaseTimeoutMs(): number {
    if (Term.#termsThatExitOnOverrun.size === 0) return REQUEST_TIMEOUT_MS;
    const timesLeft = Array.from(Term.#termsThatExitOnOverrun, (term) => term.#deadline.workTimeLeftMs());
    return Math.max(Math.min(REQUEST_TIMEOUT_MS, ...timesLeft), MIN_KEY_RELEASE_TIMEOUT_MS);
  }

  /**
   * Returns the error if the lease is lost, and otherwise `undefined`. Also marks the lease as lost if it is about to
   * expire, so that the work must stop.
   */
  checkLoss(): LeaseLostError | undefined {
    if (!this.#lossError && this.#deadline.workTimeLeftMs() <= 0) this.#markLost(explain(this.#ending) ?? this.#deadline.expiryReason());
    return this.#lossError;
  }

  mayWork(): boolean {
    return !this.checkLoss() && !this.#callerSignal?.aborted;
  }

  /**
   * Applies the response to a renewal or poll. If the grant has no validity or a different fencing token, the term is
   * lost.
   */
  update(grant: Grant, sentAt: number): void {
    this.checkLoss(); // Check the local deadline first, so that a stall is reported as the cause.
    if ((grant.fencingToken ?? 0) !== this.token || !grant.validForMs) {
      this.#deadline.end();
      this.#markLost(explain(grant.reason) ?? explain(this.#ending) ?? grant.detail ?? "this pod no longer holds the lock");
    } else if (!this.#isReleased) {
      this.#applyGrant(grant, sentAt);
    }
  }

  /** Extends the deadline by a grant. If the grant announces a hand-over, also tells the work to stop. */
  #applyGrant({ validForMs = 0, waitedMs = 0, handingOver, ending }: Grant, sentAt: number): void {
    this.#ending = ending;
    this.#deadline.extend(sentAt + waitedMs, validForMs);
    if (handingOver) this.#markLost(HANDING_OVER_REASON);
  }

  /**
   * Returns the delay until the next renewal or poll: `pollAfterMs`, or the lease duration divided by
   * `requestsPerLease` if that is 0. The delay is capped at half of the remaining work time, because a slow response
   * has already used up part of its validity.
   */
  refreshIntervalMs(requestsPerLease: number, pollAfterMs = 0): number {
    const left = this.#deadline.workTimeLeftMs();
    return Math.max(Math.min(pollAfterMs || this.#deadline.maxValidityMs / requestsPerLease, left > 0 ? left / 2 : Infinity), 10);
  }

  /**
   * Renews a key's lease until the term is lost or released. It ignores the caller's abort signal, because the work may
   * need time to stop.
   */
  async renewUntilLost(renewal: Request): Promise<void> {
    this.#deadline.watch();
    while (!this.checkLoss()) {
      const response = await this.#sidecar.send(renewal);
      if (!isRetryable(response)) this.update(response, response.sentAt);
      const delayMs = this.refreshIntervalMs(RENEWALS_PER_LEASE, response.pollAfterMs);
      await this.sleeper.sleep(Math.min(delayMs, isRetryable(response) ? RETRY_DELAY_MS : Infinity));
    }
  }

  /**
   * Runs the work, and rejects with a `LeaseLostError` if the lease was lost before it settled, even if it succeeded.
   */
  async runAndRejectIfLost<T>(work: () => T | PromiseLike<T>): Promise<T> {
    let result: T;
    try {
      result = await work();
    } catch (error) {
      const lost = this.checkLoss();
      if (lost && lost !== error) throw new LeaseLostError(lost.message, { cause: error });
      throw error;
    }
    const lost = this.checkLoss();
    if (lost) throw lost;
    return result;
  }

  /**
   * Logs why the work of a leader or a shard had to stop. Also logs the work's error, unless that only reflects the
   * cancellation.
   */
  logStopReason(error?: unknown): void {
    const lost = this.checkLoss();
    if (lost && !lost.message.endsWith(HANDING_OVER_REASON)) console.warn(`holdfast: this pod has stopped leading ${this.name}: ${lost.message}`);
    const { name, cause } = (error ?? {}) as Partial<Error>;
    // A timeout from the work's own AbortSignal.timeout is also an AbortError, but it is a real failure.
    const isAbort = name === "AbortError" && (cause as Partial<Error> | undefined)?.name !== "TimeoutError";
    const isCancellation = [error, cause].includes(this.signal.reason) || error === lost || isAbort;
    if (error !== undefined && !isCancellation) console.error(`holdfast: ${this.name}: the work has failed:`, error);
  }

  /**
   * Ends the term and sends the release request. Retries while the sidecar is unavailable, because a restarted sidecar
   * resumes the lease. If all attempts fail, the lease expires.
   *
   * @returns whether the sidecar confirmed the release
   */
  async release(request: Request, maxTimeoutMs = REQUEST_TIMEOUT_MS): Promise<boolean> {
    let left = Math.min(Math.max(this.validForMs(), 1000), maxTimeoutMs);
    const until = now() + left;
    this.#isReleased = true;
    this.#deadline.end();
    this.#lossError ??= RELEASED_ERROR;
    this.#abortWork(this.#lossError);
    clearTimeout(this.#overrunTimer);
    this.#callerSignal?.removeEventListener("abort", this.#onCallerAbort);
    this.sleeper.wake();
    for (; left > 0; left = until - now()) {
      const response = await this.#sidecar.send(request, left);
      if (!isRetryable(response)) return response.status < 300;
      await new Sleeper().sleep(RETRY_DELAY_MS);
    }
    return false;
  }

  newLease(lock: string, name: string, slot = 0, fencingToken = this.token): Lease {
    return leaseOf(this, fenceName(lock, name, slot), slot, fencingToken);
  }
}

function explain(ending = ""): string | undefined {
  return EXPLANATIONS_BY_ENDING.get(ending);
}

/** The getter is an own property, so that a copy such as `{ ...lease }` has the signal too. */
function leaseOf(term: Term, fence: string, slot: number, fencingToken: number): Lease {
  const { check, validForMs } = term;
  return {
    fencingToken,
    fence,
    slot,
    check,
    validForMs,
    get signal() {
      return term.signal;
    },
  };
}
