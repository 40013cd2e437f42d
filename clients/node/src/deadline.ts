import { clearTimeout, now, setTimeout } from "./clock.js";

/** How long a term lasts. */
export class Deadline {
  /** Of all `validForMs`, because the first one may be short. */
  longestMs = 0;
  #at = 0;
  #timer: NodeJS.Timeout | undefined;
  #checkAt = Infinity;
  #stalledMs = 0;

  constructor(private readonly onExpiry: () => void) {}

  leftMs(): number {
    return Math.max(0, this.#at - now());
  }

  /** The last tenth of the lease is for stopping. */
  timeToWorkMs(): number {
    return this.leftMs() - this.longestMs / 10;
  }

  extend(since: number, validForMs: number): void {
    this.#at = Math.max(this.#at, since + validForMs);
    this.longestMs = Math.max(this.longestMs, validForMs);
    this.#schedule();
  }

  end(): void {
    this.#at = 0;
    clearTimeout(this.#timer);
  }

  /** Once renewals are overdue, the timer fires often, because its delay shows a stalled process. */
  #schedule(): void {
    const left = this.timeToWorkMs();
    const isOverdue = left <= this.longestMs / 2;
    const delay = Math.max(0, isOverdue ? Math.min(left, this.longestMs / 20) : left - this.longestMs / 2);
    this.#stalledMs = isOverdue ? this.#stallMs() : 0;
    this.#checkAt = now() + delay;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => (this.timeToWorkMs() > 0 ? this.#schedule() : this.onExpiry()), delay);
  }

  #stallMs(): number {
    return this.#stalledMs + Math.max(0, now() - this.#checkAt);
  }

  whyExpired(): string {
    const stallMs = this.#stallMs();
    if (stallMs <= this.longestMs / 4) return "the sidecar or most Redis nodes did not respond in time, or maxHold is over";
    const advice = "move blocking calls off the event loop, or give the process more CPU";
    return `this process was blocked or paused for at least ${(stallMs / 1000).toFixed(1)} s, so it could not renew the lease; ${advice}`;
  }
}
