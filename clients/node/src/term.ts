import { clearTimeout, now, setTimeout } from "./clock.js";
import { Deadline } from "./deadline.js";
import { LeaseLostError } from "./errors.js";
import { fenceName } from "./formats.js";
import { logAndExit, MIN_TIME_TO_STOP_MS } from "./overrun.js";
import { type Grant, isRetryable, type Request, RETRY_DELAY_MS, type Sidecar, REQUEST_TIMEOUT_MS } from "./sidecar.js";
import { newAbortController } from "./signals.js";
import { Sleeper } from "./sleeper.js";
import type { Lease } from "./types.js";

export const RENEWALS_PER_LEASE = 3;
/** Limits the delay before a failed poll is retried. */
export const POLLS_PER_LEASE = 10;
/** How long the release of a key waits for its response even if an overrun is near. */
const MIN_KEY_RELEASE_TIMEOUT_MS = 200;
const HANDING_OVER_REASON = "this pod is handing over";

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
  readonly #workAbortController = newAbortController();
  readonly #deadline = new Deadline(() => this.checkLoss());
  #overrunTimer: NodeJS.Timeout | undefined;
  #lossError: LeaseLostError | undefined;
  #isReleased = false;

  /** @param name describes the lock in log messages */
  constructor(
    sidecar: Sidecar,
    readonly name: string,
    grant: Grant,
    sentAt: number,
    callerSignal?: AbortSignal,
  ) {
    this.token = grant.fencingToken ?? 0;
    this.#sidecar = sidecar;
    this.#callerSignal = callerSignal;
    this.#applyGrant(grant, sentAt);
    if (callerSignal?.aborted) this.#onCallerAbort();
    callerSignal?.addEventListener("abort", this.#onCallerAbort);
  }

  readonly #onCallerAbort = (): void => this.#workAbortController.abort(this.#callerSignal?.reason);

  get signal(): AbortSignal {
    return this.#workAbortController.signal;
  }

  readonly validForMs = (): number => this.#deadline.remainingMs();

  readonly check = (): void => {
    if (!this.mayWork()) this.signal.throwIfAborted();
  };

  /** Tells the work to stop by aborting its signal. Only the first reason is kept. */
  #markLost(reason: string): void {
    if (this.#lossError) return;
    const lost = (this.#lossError = new LeaseLostError(`the lease was lost: ${reason}`));
    this.#workAbortController.abort(lost);
    this.#overrunTimer = setTimeout(() => this.#checkOverrun(lost), MIN_TIME_TO_STOP_MS);
  }

  /**
   * Exits the process or logs a warning if the validity has expired before the term is released. Until then it sets the
   * timer again, because a hand-over keeps extending the validity while the work stops.
   */
  #checkOverrun(lost: LeaseLostError): void {
    const leftMs = this.validForMs();
    const overrun = `the work still runs, and another pod may do the same now (${lost.message}); pass the lease's signal to each step, or stop the work when it aborts`;
    if (leftMs > 0) {
      this.#overrunTimer = setTimeout(() => this.#checkOverrun(lost), leftMs);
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
    const timesLeft = Array.from(Term.#termsThatExitOnOverrun, (term) => term.#deadline.workTimeLeftMs());
    return Math.max(Math.min(REQUEST_TIMEOUT_MS, ...timesLeft), MIN_KEY_RELEASE_TIMEOUT_MS);
  }

  /**
   * Returns the error if the lease is lost, and otherwise `undefined`. Also marks the lease as lost if it is about to
   * expire, so that the work must stop.
   */
  checkLoss(): LeaseLostError | undefined {
    if (!this.#lossError && this.#deadline.workTimeLeftMs() <= 0) this.#markLost(this.#deadline.expiryReason());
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
      this.#markLost(grant.detail ?? "this pod no longer holds the lock");
    } else if (!this.#isReleased) {
      this.#applyGrant(grant, sentAt);
    }
  }

  /** Extends the deadline by a grant. If the grant announces a hand-over, also tells the work to stop. */
  #applyGrant({ validForMs = 0, waitedMs = 0, handingOver }: Grant, sentAt: number): void {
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
    this.#workAbortController.abort(this.#lossError);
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
    const { signal, check, validForMs } = this;
    return { fencingToken, fence: fenceName(lock, name, slot), slot, signal, check, validForMs };
  }
}
