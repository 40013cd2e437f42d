"""Detects objects that a forked child process has inherited from its parent."""

import os
import threading
from collections.abc import Callable


def after_fork(reset: Callable[[], object]) -> None:
    """Registers a function to run in the child process after each fork, on platforms that can fork."""
    if hasattr(os, "register_at_fork"):
        os.register_at_fork(after_in_child=reset)


# In a process that was forked under gevent, the ID of the greenlet that called fork. Otherwise None. Unlike native
# threads, all other greenlets keep running in the child.
_forking_greenlet_id: int | None = None


def _on_fork() -> None:
    global _forking_greenlet_id
    _forking_greenlet_id = None if threading.get_ident.__module__ == "_thread" else threading.get_ident()


after_fork(_on_fork)


class ForkDetector:
    """Remembers the process and thread that created it, to detect later use in a forked child."""

    def __init__(self) -> None:
        self._pid = os.getpid()
        self._thread_id = threading.get_ident()

    def is_forked(self) -> bool:
        return self._pid != os.getpid()

    def is_duplicated_by_gevent(self) -> bool:
        """Returns whether the creating greenlet was copied into this process by another greenlet's fork."""
        return self.is_forked() and _forking_greenlet_id not in (None, self._thread_id)
