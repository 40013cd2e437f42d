from collections.abc import Mapping

DEFAULT_HAND_OVER_TIMEOUT = 30  # What a sidecar uses if it does not report the setting.
_MAX_WARNING_INTERVAL = 600


class LongRoundMonitor:
    """Decides when to warn of rounds that outlast the lock's hand-over timeout. All times are in seconds.

    A round is one call of the work for one shard. One warning covers all shards, and the interval between warnings
    doubles, so that work whose rounds are always long does not flood the log.
    """

    def __init__(self, lock: str) -> None:
        self._lock = lock
        self._warning_interval = 0.0
        self._next_warning_at = 0.0

    def next_warning(self, starts: Mapping[int, float], timeout: float, now: float) -> str | None:
        """Returns the text to log now, if any. ``starts`` has the start of each shard's round."""
        ages = {shard: now - start for shard, start in sorted(starts.items()) if now - start > timeout}
        if not ages or now < self._next_warning_at:
            return None
        if now - self._next_warning_at > _MAX_WARNING_INTERVAL:
            self._warning_interval = 0  # No round was long for a while, so this is a new problem.
        self._warning_interval = min(max(2 * self._warning_interval, timeout), _MAX_WARNING_INTERVAL)
        self._next_warning_at = now + self._warning_interval

        oldest = max(ages, key=lambda shard: ages[shard])
        others = ", ".join(f"{shard} ({int(age)} s)" for shard, age in ages.items() if shard != oldest)
        return (
            f"shard {oldest} of {self._lock}: a round has run for {int(ages[oldest])} s, longer than"
            f" spec.shardHandOverTimeout ({int(timeout)} s). While a round hangs, nobody else works on its shard."
            " If the shard must move and the round does not stop in time, two workers run at once."
            " Raise that field above the longest round, or give the round a timeout."
        ) + (f" Other shards with long rounds: {others}" if others else "")
