/** The shard hand-over timeout to assume if the sidecar does not report it. */
export const DEFAULT_HAND_OVER_TIMEOUT_MS = 30_000;
const MAX_WARNING_INTERVAL_MS = 600_000;

const formatSeconds = (ms: number): string => `${Math.floor(ms / 1000)} s`;

/**
 * Decides when to warn about rounds (calls of a shard's work function) that run longer than the lock's hand-over
 * timeout. One warning covers all shards. The interval between warnings doubles, so that an application whose rounds
 * are always long does not flood the log.
 */
export class LongRoundMonitor {
  #warningIntervalMs = 0;
  #nextWarningAt = 0;

  constructor(private readonly lock: string) {}

  /**
   * Returns the warning to log now, or `undefined` if no round exceeds the timeout or the next warning is not due yet.
   *
   * @param starts the start time of each running round, by shard number, on the same clock as `now`
   */
  nextWarning(starts: ReadonlyMap<number, number>, timeoutMs: number, now: number): string | undefined {
    const long = [...starts].filter(([, start]) => now - start > timeoutMs).sort(([, a], [, b]) => a - b);
    const oldest = long.shift();
    if (!oldest || now < this.#nextWarningAt) return undefined;
    // Reset the backoff if no round has been long for a while.
    if (now - this.#nextWarningAt > MAX_WARNING_INTERVAL_MS) this.#warningIntervalMs = 0;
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
