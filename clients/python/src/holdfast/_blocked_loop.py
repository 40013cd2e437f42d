"""Notices from a thread that async work overruns, because the client's own tasks cannot run on a blocked event loop."""

import threading
import time
from collections.abc import Callable

from ._fork import after_fork
from ._overrun import MIN_TIME_TO_STOP

_CHECK_INTERVAL = 0.1
# Checks are counted instead of seconds, so that a pause of the whole process does not use up the work's time to stop.
CHECKS_DURING_TIME_TO_STOP = round(MIN_TIME_TO_STOP / _CHECK_INTERVAL)


class _CheckThread:
    """Runs checks at a fixed interval in one thread, which ends when no check is left. Thread-safe."""

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        self._mutex = threading.Lock()
        self._checks: set[Callable[[], None]] = set()
        self._is_running = False

    def add(self, check: Callable[[], None]) -> Callable[[], None]:
        """Starts to run a check, and returns the function that stops it."""
        with self._mutex:
            if not self._is_running:
                threading.Thread(target=self._run, name="holdfast", daemon=True).start()
                self._is_running = True
            self._checks.add(check)
        return lambda: self._checks.discard(check)

    def _run(self) -> None:
        while True:
            time.sleep(_CHECK_INTERVAL)
            with self._mutex:
                if not (checks := self._checks.copy()):
                    self._is_running = False
                    return
            for check in checks:
                check()


check_thread = _CheckThread()
after_fork(check_thread.reset)
