import contextlib
import gc
import threading
from collections.abc import Iterator

from ._fork import after_fork


class _Collector:
    """Python 3.11 can deadlock or crash if it collects garbage while it reads the frames of another thread."""

    def __init__(self) -> None:
        self._is_paused = False
        self._reset()
        after_fork(self._reset)

    def _reset(self) -> None:
        self._mutex = threading.RLock()
        self._resume()

    def _resume(self) -> None:
        if self._is_paused:
            gc.enable()
            self._is_paused = False

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        with self._mutex:
            if not gc.isenabled():
                yield
                return
            try:
                self._is_paused = True
                gc.disable()
                yield
            finally:
                self._resume()


COLLECTOR = _Collector()
