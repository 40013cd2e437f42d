/** What a sidecar uses if it does not report the setting. */
export const DEFAULT_HAND_OVER_TIMEOUT_MS = 30_000;
const MAX_WARNING_INTERVAL_MS = 600_000;

const formatSeconds = (ms: number): string => `${Math.floor(ms / 1000)} s`;

/**
 * Decides when to warn of rounds that outlast the lock's hand-over timeout. A round is one call of the work for one shard.
 * One warning covers all shards, and the interval between warnings doubles, so that work whose rounds are always long does
 * not flood the log.
 */
export class LongRoundMonitor {
  #warningIntervalMs = 0;
  #nextWarningAt = 0;

  constructor(private readonly lock: string) {}

  /**
   * Returns the text to log now, if any.
   *
   * @param starts when each running round began, by shard, on the same clock as `now`
   */
  nextWarning(starts: ReadonlyMap<number, number>, timeoutMs: number, now: number): string | undefined {
    const long = [...starts].filter(([, start]) => now - start > timeoutMs).sort(([, a], [, b]) => a - b);
    const oldest = long.shift();
    if (!oldest || now < this.#nextWarningAt) return undefined;
    if (now - this.#nextWarningAt > MAX_WARNING_INTERVAL_MS) this.#warningIntervalMs = 0; // No round was long for a while, so this is a new problem.
    this.#warningIntervalMs = Math.min(Math.max(2 * this.#warningIntervalMs, timeoutMs), MAX_WARNING_INTERVAL_MS);
    this.#nextWarningAt = now + this.#warningIntervalMs;

    const others = long.sort(([a], [b]) => a - b).map(([shard, start]) => `${shard} (${formatSeconds(now - start)})`);
    return (
      `shard ${oldest[0]} of ${this.lock}: a round has run for ${formatSeconds(now - oldest[1])}, longer than spec.shardHandOverTimeout (${formatSeconds(timeoutMs)}). ` +
      "While a round hangs, nobody else works on its shard. If the shard must move and the round does not stop in time, two workers run at once. " +
      "Raise that field above the longest round, or give the round a timeout." +
      (others.length > 0 ? ` Other shards with long rounds: ${others.join(", ")}` : "")
    );
  }
}
