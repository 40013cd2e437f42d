"""What a forked process has inherited from its parent."""

import os
import threading
from collections.abc import Callable


def after_fork(reset: Callable[[], object]) -> None:
    if hasattr(os, "register_at_fork"):
        os.register_at_fork(after_in_child=reset)


# The thread that has forked this process, if its other threads live on too, as the greenlets of gevent do.
_forking_greenlet_id: int | None = None


def _on_fork() -> None:
    global _forking_greenlet_id
    _forking_greenlet_id = None if threading.get_ident.__module__ == "_thread" else threading.get_ident()


after_fork(_on_fork)


class ForkDetector:
    """The process and the thread that have created something."""

    def __init__(self) -> None:
        self._pid = os.getpid()
        self._thread_id = threading.get_ident()

    def is_forked(self) -> bool:
        return self._pid != os.getpid()

    def is_duplicated_by_gevent(self) -> bool:
        """Returns whether that thread runs in this process too, although it has not asked for the fork."""
        return self.is_forked() and _forking_greenlet_id not in (None, self._thread_id)
