import math
import mmap

from ._clock import now

_DEADLINE_INDEX, _MAX_VALIDITY_INDEX, _MUST_STOP_INDEX = range(3)


class Validity:
    """Tracks when the validity of a term expires. All times are in seconds.

    The state is kept in shared memory, so that forked children see each renewal and the release.
    """

    def __init__(self) -> None:
        self._shared_memory = memoryview(mmap.mmap(-1, 3 * 8)).cast("d")
        self._check_due_at = math.inf
        # The total seconds by which the expiry checks came late, which measures how long this process was stalled. It
        # counts only while a renewal is overdue, that is, while the work has half a lease or less left.
        self._accumulated_stall = 0.0

    @property
    def max_validity(self) -> float:
        """The longest validity granted so far, as an estimate of the lease duration.

        The first grant alone is too short if the lease was close to expiry at that time.
        """
        return self._shared_memory[_MAX_VALIDITY_INDEX]

    @property
    def must_stop(self) -> bool:
        return bool(self._shared_memory[_MUST_STOP_INDEX])

    def remaining(self) -> float:
        return max(0, self._shared_memory[_DEADLINE_INDEX] - now())

    def work_time_left(self) -> float:
        """Returns the time until the work must be told to stop.

        The last tenth of the lease is reserved for stopping.
        """
        return self.remaining() - self.max_validity / 10

    def extend(self, since: float, seconds: float) -> None:
        self._shared_memory[_DEADLINE_INDEX] = max(self._shared_memory[_DEADLINE_INDEX], since + seconds)
        self._shared_memory[_MAX_VALIDITY_INDEX] = max(self.max_validity, seconds)
        self.schedule_next_check()

    def mark_must_stop(self) -> None:
        """Records that the work must stop. The validity is unchanged."""
        self._shared_memory[_MUST_STOP_INDEX] = 1

    def expire_now(self) -> None:
        """Expires the validity immediately."""
        self._shared_memory[_DEADLINE_INDEX] = 0

    def schedule_next_check(self) -> float:
        """Records an expiry check, and returns the seconds after which the caller should call this again.

        Once the work has half a lease or less left, a renewal is overdue, and the delays become short. The lateness of
        each call then measures how long this process was stalled, which ``expiry_reason`` reports.
        """
        left = self.work_time_left()
        if left > self.max_validity / 2:
            self._accumulated_stall, delay = 0, left - self.max_validity / 2
        else:
            self._accumulated_stall, delay = self._total_process_stall_seconds(), min(left, self.max_validity / 20)
        self._check_due_at = now() + delay
        return delay

    def _total_process_stall_seconds(self) -> float:
        """Returns how long this process was blocked or paused while a lease renewal was overdue.

        That is the lateness of the earlier expiry checks, plus that of the pending one.
        """
        return self._accumulated_stall + max(0, now() - self._check_due_at)

    def expiry_reason(self) -> str:
        if (stall := self._total_process_stall_seconds()) > self.max_validity / 4:
            return (
                f"this process was blocked or paused for at least {stall:.1f} s, so it could not renew the lease;"
                " move blocking calls off the event loop, or give the process more CPU"
            )
        return "it was not extended in time, as when the sidecar or most Redis nodes do not respond"
