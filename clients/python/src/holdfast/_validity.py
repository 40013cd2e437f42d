import math
import mmap

from ._clock import now

_DEADLINE, _LONGEST, _MUST_STOP = range(3)


class Validity:
    """How long a term lasts. It lies in shared memory, so that forked processes see each renewal and the release."""

    def __init__(self) -> None:
        self._shared = memoryview(mmap.mmap(-1, 3 * 8)).cast("d")
        self._check_at = math.inf
        self._stalled = 0.0

    @property
    def longest(self) -> float:
        """Of all validForMs, because the first one may be short."""
        return self._shared[_LONGEST]

    @property
    def must_stop(self) -> bool:
        return bool(self._shared[_MUST_STOP])

    def left(self) -> float:
        return max(0, self._shared[_DEADLINE] - now())

    def time_to_work(self) -> float:
        return self.left() - self.longest / 10  # The last tenth is for stopping.

    def extend(self, since: float, seconds: float) -> None:
        self._shared[_DEADLINE] = max(self._shared[_DEADLINE], since + seconds)
        self._shared[_LONGEST] = max(self.longest, seconds)
        self.next_check()

    def stop(self) -> None:
        self._shared[_MUST_STOP] = 1

    def end(self) -> None:
        self._shared[_DEADLINE] = 0

    def next_check(self) -> float:
        """Returns the seconds until the next call. Once renewals are overdue, a late call shows a stalled process."""
        left = self.time_to_work()
        if left > self.longest / 2:
            self._stalled, delay = 0, left - self.longest / 2
        else:
            self._stalled, delay = self._stall(), min(left, self.longest / 20)
        self._check_at = now() + delay
        return delay

    def _stall(self) -> float:
        return self._stalled + max(0, now() - self._check_at)

    def why_expired(self) -> str:
        if (stall := self._stall()) > self.longest / 4:
            return (
                f"this process was blocked or paused for at least {stall:.1f} s, so it could not renew the lease;"
                " move blocking calls off the event loop, or give the process more CPU"
            )
        return "the sidecar or most Redis nodes did not respond in time, or maxHold is over"
