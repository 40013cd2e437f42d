import { LeaseLostError } from "./errors.js";
import { fenceName } from "./formats.js";
import { type Grant, mayRetry, type Request, RETRY_MS, type Sidecar, TIMEOUT_MS } from "./sidecar.js";
import { Sleeper } from "./sleeper.js";
import type { Lease } from "./types.js";

export const RENEWALS_PER_LEASE = 3;
/** For an older sidecar, which does not say when to poll. */
export const POLLS_PER_LEASE = 10;

const RELEASED = new LeaseLostError("the lease was released, because its work has ended");

/** Lasts from an acquisition to its release. Only a response of the sidecar extends its deadline. */
export class Term {
  readonly token: number;
  readonly sleeper = new Sleeper();
  readonly #sidecar: Sidecar;
  readonly #caller: AbortSignal | undefined;
  readonly #controller = new AbortController();
  #deadline = 0;
  /** Of all `validForMs`, because the first one may be short. */
  #longest = 0;
  #timer: NodeJS.Timeout | undefined;
  #lost: LeaseLostError | undefined;
  #isReleased = false;

  constructor(sidecar: Sidecar, grant: Grant, sentAt: number, caller?: AbortSignal) {
    this.token = grant.fencingToken ?? 0;
    this.#sidecar = sidecar;
    this.#caller = caller;
    this.update(grant, sentAt);
    if (caller?.aborted) this.#onAbort();
    caller?.addEventListener("abort", this.#onAbort);
  }

  readonly #onAbort = (): void => this.#controller.abort(this.#caller?.reason);

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  readonly validForMs = (): number => Math.max(0, this.#deadline - performance.now());

  readonly check = (): void => {
    if (!this.mayWork()) this.signal.throwIfAborted();
  };

  /** The last tenth of the lease is for stopping. */
  #timeToWork(): number {
    return this.validForMs() - this.#longest / 10;
  }

  #expire(): void {
    this.#lose("the sidecar or most Redis nodes did not respond in time, or maxHold is over");
  }

  #lose(reason: string): void {
    this.#lost ??= new LeaseLostError(`the lease was lost: ${reason}`);
    this.#controller.abort(this.#lost);
  }

  lost(): LeaseLostError | undefined {
    if (this.#timeToWork() <= 0) this.#expire();
    return this.#lost;
  }

  mayWork(): boolean {
    return !this.lost() && !this.#caller?.aborted;
  }

  /** Applies a response. A grant without time or with another token ends the term. */
  update({ fencingToken, validForMs = 0, waitedMs = 0, handingOver, detail }: Grant, sentAt: number): void {
    if ((fencingToken ?? 0) !== this.token || validForMs === 0) {
      this.#deadline = 0;
      this.#lose(detail ?? "this pod no longer holds the lock");
    } else if (!this.#isReleased) {
      this.#deadline = Math.max(this.#deadline, sentAt + waitedMs + validForMs);
      this.#longest = Math.max(this.#longest, validForMs);
      clearTimeout(this.#timer);
      this.#timer = setTimeout(() => this.#expire(), Math.max(0, this.#timeToWork()));
      if (handingOver) this.#lose("this pod is handing over");
    }
  }

  /** Is shorter after a slow response, which has used up a part of its validity. */
  intervalMs(perLease: number, pollAfterMs = 0): number {
    const left = this.#timeToWork();
    return Math.max(Math.min(pollAfterMs || this.#longest / perLease, left > 0 ? left / 2 : Infinity), 10);
  }

  /** Goes on after the caller's signal has aborted, because the work may need time to stop. */
  async renew(renewal: Request): Promise<void> {
    while (!this.lost()) {
      const response = await this.#sidecar.send(renewal);
      if (!mayRetry(response)) this.update(response, response.sentAt);
      await this.sleeper.sleep(Math.min(this.intervalMs(RENEWALS_PER_LEASE), mayRetry(response) ? RETRY_MS : Infinity));
    }
  }

  /** The result of the work counts only if the lease has lasted. */
  async guard<T>(work: () => T | PromiseLike<T>): Promise<T> {
    let result: T;
    try {
      result = await work();
    } catch (error) {
      const lost = this.lost();
      if (lost && lost !== error) throw new LeaseLostError(lost.message, { cause: error });
      throw error;
    }
    const lost = this.lost();
    if (lost) throw lost;
    return result;
  }

  /** Retries, because a sidecar that restarts resumes the lease. If that fails, the lease expires. */
  async release(request: Request): Promise<void> {
    let left = Math.min(Math.max(this.validForMs(), 1000), TIMEOUT_MS);
    const until = performance.now() + left;
    this.#isReleased = true;
    this.#deadline = 0;
    this.#lost ??= RELEASED;
    this.#controller.abort(this.#lost);
    clearTimeout(this.#timer);
    this.#caller?.removeEventListener("abort", this.#onAbort);
    this.sleeper.wake();
    for (; left > 0 && mayRetry(await this.#sidecar.send(request, left)); left = until - performance.now()) {
      await new Sleeper().sleep(RETRY_MS);
    }
  }

  lease(lock: string, name: string, slot = 0, fencingToken = this.token): Lease {
    const { signal, check, validForMs } = this;
    return { fencingToken, fence: fenceName(lock, name, slot), slot, signal, check, validForMs };
  }
}
