import { clearTimeout, now, setTimeout } from "./clock.js";

/** How long a term lasts. */
export class Deadline {
  /** Of all `validForMs`, because the first one may be short. */
  maxValidityMs = 0;
  #expiresAt = 0;
  #expiryTimer: NodeJS.Timeout | undefined;
  #timerDueAt = Infinity;
  #accumulatedStallMs = 0;

  constructor(private readonly onExpiry: () => void) {}

  remainingMs(): number {
    return Math.max(0, this.#expiresAt - now());
  }

  /** The last tenth of the lease is for stopping. */
  workTimeLeftMs(): number {
    return this.remainingMs() - this.maxValidityMs / 10;
  }

  extend(since: number, validForMs: number): void {
    this.#expiresAt = Math.max(this.#expiresAt, since + validForMs);
    this.maxValidityMs = Math.max(this.maxValidityMs, validForMs);
    this.#scheduleExpiryCheck();
  }

  end(): void {
    this.#expiresAt = 0;
    clearTimeout(this.#expiryTimer);
  }

  /** Once renewals are overdue, the timer fires often, because its delay shows a stalled process. */
  #scheduleExpiryCheck(): void {
    const left = this.workTimeLeftMs();
    const isOverdue = left <= this.maxValidityMs / 2;
    const delay = Math.max(0, isOverdue ? Math.min(left, this.maxValidityMs / 20) : left - this.maxValidityMs / 2);
    this.#accumulatedStallMs = isOverdue ? this.#stallTimeMs() : 0;
    this.#timerDueAt = now() + delay;
    clearTimeout(this.#expiryTimer);
    this.#expiryTimer = setTimeout(() => (this.workTimeLeftMs() > 0 ? this.#scheduleExpiryCheck() : this.onExpiry()), delay);
  }

  #stallTimeMs(): number {
    return this.#accumulatedStallMs + Math.max(0, now() - this.#timerDueAt);
  }

  expiryReason(): string {
    const stallMs = this.#stallTimeMs();
    if (stallMs <= this.maxValidityMs / 4) return "the sidecar or most Redis nodes did not respond in time, or maxHold is over";
    const advice = "move blocking calls off the event loop, or give the process more CPU";
    return `this process was blocked or paused for at least ${(stallMs / 1000).toFixed(1)} s, so it could not renew the lease; ${advice}`;
  }
}
