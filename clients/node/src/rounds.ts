const DEFAULT_THRESHOLD_MS = 30_000;
const MAX_WARNING_INTERVAL_MS = 600_000;

const formatSeconds = (ms: number): string => `${Math.floor(ms / 1000)} s`;

/**
 * Decides when to warn about rounds (calls of a shard's work function) that run longer than the lock's hand-over
 * timeout, or than 30 seconds if it has none. One warning covers all shards. The interval between warnings doubles, so
 * that an application whose rounds are always long does not flood the log.
 */
export class LongRoundMonitor {
  #warningIntervalMs = 0;
  #nextWarningAt = 0;

  constructor(private readonly lock: string) {}

  /**
   * Returns the warning to log now, or `undefined` if no round is long or the next warning is not due yet.
   *
   * @param starts the start time of each running round, by shard number, on the same clock as `now`
   */
  nextWarning(starts: ReadonlyMap<number, number>, timeoutMs: number | undefined, now: number): string | undefined {
    const thresholdMs = timeoutMs ?? DEFAULT_THRESHOLD_MS;
    const long = [...starts].filter(([, start]) => now - start > thresholdMs).sort(([, a], [, b]) => a - b);
    const oldest = long.shift();
    if (!oldest || now < this.#nextWarningAt) return undefined;
    // Reset the backoff if no round has been long for a while.
    if (now - this.#nextWarningAt > MAX_WARNING_INTERVAL_MS) this.#warningIntervalMs = 0;
    this.#warningIntervalMs = Math.min(Math.max(2 * this.#warningIntervalMs, thresholdMs), MAX_WARNING_INTERVAL_MS);
    this.#nextWarningAt = now + this.#warningIntervalMs;

    const others = long.sort(([a], [b]) => a - b).map(([shard, start]) => `${shard} (${formatSeconds(now - start)})`);
    return (
      `shard ${oldest[0]} of ${this.lock}: a round has run for ${formatSeconds(now - oldest[1])}. ` +
      "While a round hangs, nobody else works on its shard, and a hand-over has to wait. Keep rounds short, or give them a timeout." +
      (others.length > 0 ? ` Other shards with long rounds: ${others.join(", ")}` : "")
    );
  }
}
