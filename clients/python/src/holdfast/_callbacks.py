import functools
import inspect
import threading
from collections.abc import Callable

from ._runtime import AsyncioRuntime, ThreadRuntime, run_blocking
from ._sidecar import log
from ._work import require_synchronous_function


class EndCallbacks:
    """The ``Lease.on_end`` callbacks of one term.

    Each callback runs in its own thread or task, because it may block, for example while a scheduler finishes its jobs.
    """

    def __init__(self, runtime: ThreadRuntime | AsyncioRuntime, name: str) -> None:
        self._runtime = runtime
        self._name = name
        self._mutex = threading.Lock()
        self._pending: list[Callable[[], object]] = []
        self._callback_running_checks: list[Callable[[], bool]] = []

    def add(self, callback: Callable[[], object]) -> None:
        self._pending.append(
            callback if isinstance(self._runtime, AsyncioRuntime) else require_synchronous_function(callback)
        )

    def start_pending(self) -> bool:
        """Starts the callbacks that have not started yet, and returns whether any callback is still running."""
        with self._mutex:
            while self._pending:
                job = functools.partial(self._invoke, self._pending.pop(0))
                try:
                    self._callback_running_checks.append(self._runtime.start(job))
                except RuntimeError:  # Python refuses to start a thread during interpreter shutdown.
                    run_blocking(job())
            return any(is_running() for is_running in self._callback_running_checks)

    async def _invoke(self, callback: Callable[[], object]) -> None:
        try:
            result = callback()
            if isinstance(self._runtime, AsyncioRuntime) and inspect.isawaitable(result):
                await result
        except Exception:
            log.exception("%s: a callback of on_end has failed, so its work may go on", self._name)
