import { clearTimeout, now, setTimeout } from "./clock.js";

/** Tracks when the validity of a term expires, and calls `onExpiry` when the work must be told to stop. */
export class Deadline {
  /**
   * The largest `validForMs` received so far, which serves as an estimate of the lease duration. The first grant alone
   * would not do, because it is short if the lease was close to expiry at that time.
   */
  maxValidityMs = 0;
  #expiresAt = 0;
  #expiryTimer: NodeJS.Timeout | undefined;
  #timerDueAt = Infinity;
  /**
   * The total time by which the expiry timer has fired late, which measures how long this process was stalled. It
   * counts only while a renewal is overdue, that is, while the work has half a lease or less left.
   */
  #accumulatedProcessStallMs = 0;

  /** @param isWatched false defers the timer until `watch`, so that work which ends before its first renewal needs none */
  constructor(
    private readonly onExpiry: () => void,
    private isWatched: boolean,
  ) {}

  watch(): void {
    this.isWatched = true;
    this.#startTimer(this.#timerDueAt - now());
  }

  remainingMs(): number {
    return Math.max(0, this.#expiresAt - now());
  }

  /** Returns the time until the work must be told to stop. The last tenth of the lease is reserved for stopping. */
  workTimeLeftMs(): number {
    return this.remainingMs() - this.maxValidityMs / 10;
  }

  extend(since: number, validForMs: number): void {
    this.#expiresAt = Math.max(this.#expiresAt, since + validForMs);
    this.maxValidityMs = Math.max(this.maxValidityMs, validForMs);
    this.#scheduleExpiryCheck();
  }

  /** Expires the validity immediately, without calling `onExpiry`. */
  end(): void {
    this.#expiresAt = 0;
    clearTimeout(this.#expiryTimer);
  }

  /**
   * Resets the expiry timer. Once the remaining work time is half of the lease or less, renewals are overdue, and the
   * timer fires frequently so that its lateness reveals whether this process is stalled.
   */
  #scheduleExpiryCheck(): void {
    const left = this.workTimeLeftMs();
    const isOverdue = left <= this.maxValidityMs / 2;
    const delay = Math.max(0, isOverdue ? Math.min(left, this.maxValidityMs / 20) : left - this.maxValidityMs / 2);
    this.#accumulatedProcessStallMs = isOverdue ? this.#totalProcessStallMs() : 0;
    this.#timerDueAt = now() + delay;
    if (this.isWatched) this.#startTimer(delay);
  }

  #startTimer(delayMs: number): void {
    clearTimeout(this.#expiryTimer);
    this.#expiryTimer = setTimeout(() => (this.workTimeLeftMs() > 0 ? this.#scheduleExpiryCheck() : this.onExpiry()), Math.max(0, delayMs));
  }

  /**
   * Returns how long this process was blocked or paused while a lease renewal was overdue. That is the lateness of the
   * earlier expiry timers, plus that of the current one.
   */
  #totalProcessStallMs(): number {
    return this.#accumulatedProcessStallMs + Math.max(0, now() - this.#timerDueAt);
  }

  expiryReason(): string {
    const stallMs = this.#totalProcessStallMs();
    if (stallMs <= this.maxValidityMs / 4) return "the sidecar or most Redis nodes did not respond in time";
    const advice = "move blocking calls off the event loop, or give the process more CPU";
    return `this process was blocked or paused for at least ${(stallMs / 1000).toFixed(1)} s, so it could not renew the lease; ${advice}`;
  }
}
