from collections.abc import Mapping

_DEFAULT_THRESHOLD_SECONDS = 30
_MAX_WARNING_INTERVAL_SECONDS = 600


class LongRoundMonitor:
    """Decides when to warn about rounds that outlast the lock's hand-over timeout, or 30 seconds if it has none.

    A round is one call of a shard's work function. One warning covers all shards. The interval between warnings
    doubles, so that an application whose rounds are always long does not flood the log. All times are in seconds.
    """

    def __init__(self, lock: str) -> None:
        self._lock = lock
        self._warning_interval = 0.0
        self._next_warning_at = 0.0

    def next_warning(self, starts: Mapping[int, float], timeout: float, now: float) -> str | None:
        """Returns the warning to log now, if any. ``starts`` maps each shard to the start time of its running round."""
        threshold = timeout or _DEFAULT_THRESHOLD_SECONDS
        ages = {shard: now - start for shard, start in sorted(starts.items()) if now - start > threshold}
        if not ages or now < self._next_warning_at:
            return None
        if now - self._next_warning_at > _MAX_WARNING_INTERVAL_SECONDS:
            self._warning_interval = 0  # Reset the backoff, because no round has been long for a while.
        self._warning_interval = min(max(2 * self._warning_interval, threshold), _MAX_WARNING_INTERVAL_SECONDS)
        self._next_warning_at = now + self._warning_interval

        oldest = max(ages, key=lambda shard: ages[shard])
        others = ", ".join(f"{shard} ({int(age)} s)" for shard, age in ages.items() if shard != oldest)
        return (
            f"shard {oldest} of {self._lock}: a round has run for {int(ages[oldest])} s."
            " While a round hangs, nobody else works on its shard, and a hand-over has to wait."
            " Keep rounds short, or give them a timeout."
        ) + (f" Other shards with long rounds: {others}" if others else "")
