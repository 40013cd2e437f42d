from collections.abc import Mapping

DEFAULT_HAND_OVER_TIMEOUT = 30  # In seconds. Used if the sidecar does not report the timeout.
_MAX_WARNING_INTERVAL_SECONDS = 600


class LongRoundMonitor:
    """Decides when to warn about rounds that run longer than the lock's hand-over timeout. All times are in seconds.

    A round is one call of a shard's work function. One warning covers all shards. The interval between warnings
    doubles, so that an application whose rounds are always long does not flood the log.
    """

    def __init__(self, lock: str) -> None:
        self._lock = lock
        self._warning_interval = 0.0
        self._next_warning_at = 0.0

    def next_warning(self, starts: Mapping[int, float], timeout: float, now: float) -> str | None:
        """Returns the warning to log now, if any. ``starts`` maps each shard to the start time of its running round."""
        ages = {shard: now - start for shard, start in sorted(starts.items()) if now - start > timeout}
        if not ages or now < self._next_warning_at:
            return None
        if now - self._next_warning_at > _MAX_WARNING_INTERVAL_SECONDS:
            self._warning_interval = 0  # Reset the backoff, because no round has been long for a while.
        self._warning_interval = min(max(2 * self._warning_interval, timeout), _MAX_WARNING_INTERVAL_SECONDS)
        self._next_warning_at = now + self._warning_interval

        oldest = max(ages, key=lambda shard: ages[shard])
        others = ", ".join(f"{shard} ({int(age)} s)" for shard, age in ages.items() if shard != oldest)
        return (
            f"shard {oldest} of {self._lock}: a round has run for {int(ages[oldest])} s, longer than"
            f" spec.shardHandOverTimeout ({int(timeout)} s). While a round hangs, nobody else works on its shard."
            " If the shard must move and the round does not stop in time, two workers run at once."
            " Raise that field above the longest round, or give the round a timeout."
        ) + (f" Other shards with long rounds: {others}" if others else "")
