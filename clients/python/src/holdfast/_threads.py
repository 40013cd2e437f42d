"""The steps that the work of a term has left in other threads. To cancel the wait for such a step does not end it."""

import contextlib
import enum
import sys
import threading
import weakref
from collections.abc import Iterator
from contextvars import Context, ContextVar

from . import _heap, _stacks
from ._clock import now
from ._stacks import Future, GcImminentError, ThreadCall, callback_contexts, is_abandoned

# The blocks from which a call comes. Tasks inherit this, and most ways to a thread copy it.
_enclosing_trackers: ContextVar[tuple["WorkThreadTracker", ...]] = ContextVar("holdfast_threads", default=())

# When a cancelled call of run_in_executor was first seen. It cannot belong to a later block.
_cancellation_seen_at: weakref.WeakKeyDictionary[Future, float] = weakref.WeakKeyDictionary()


class LeftoverWork(enum.IntEnum):
    NONE = 0
    UNKNOWN = 1  # A thread that may belong to the work.
    STEP = 2


class WorkThreadTracker:
    def __init__(self) -> None:
        self.step_threads: set[int] = set()  # The threads that run a step of Lease.to_thread.
        self._validity_readers: set[int] = set()
        self._entered_at: float | None = None
        self._initial_futures: set[Future] | None = None
        self._last_result = LeftoverWork.UNKNOWN
        self._next_search_at = 0.0
        self._is_closed = False

    def enter(self) -> None:
        """Must come before asynchronous work, in its task."""
        _enclosing_trackers.set((*(outer for outer in _enclosing_trackers.get() if not outer._is_closed), self))
        self._entered_at = now()

    @contextlib.contextmanager
    def track_step(self) -> Iterator[None]:
        self.step_threads.add(ident := threading.get_ident())
        try:
            yield
        finally:
            self._validity_readers.discard(ident)
            self.step_threads.discard(ident)

    def add_validity_reader(self) -> None:
        """The calling thread has read the validity, and may rely on it."""
        self._validity_readers.add(threading.get_ident())

    def find_leftover_work(self) -> LeftoverWork:
        """Looks at the calls of other threads, for work that was cut short."""
        if self._entered_at is None and self._validity_readers <= {threading.get_ident()}:
            return LeftoverWork.NONE
        if now() < self._next_search_at:
            return self._last_result
        try:
            calls = self.busy_threads()
        except GcImminentError:
            return self._last_result
        self._validity_readers.intersection_update(calls)
        if self._initial_futures is None:  # A later call comes from a task that outlives the work.
            self._initial_futures = {future for call in calls.values() for future in call.futures}
        found = [self._classify_call(call, self._initial_futures) for call in calls.values()]
        self._last_result = max([*found, LeftoverWork.UNKNOWN if self._validity_readers else LeftoverWork.NONE])
        return self._last_result

    def busy_threads(self) -> dict[int, ThreadCall]:
        if getattr(sys, "_is_gil_enabled", lambda: True)():
            return _stacks.busy_threads()
        started_at = now()
        calls = _heap.busy_threads(
            lambda future: future.cancelled() or self._owns_any_context(callback_contexts(future))
        )
        self._next_search_at = now() + 3 * (
            now() - started_at
        )  # The search stops all threads, for longer in a large heap.
        return calls

    def _classify_call(self, call: ThreadCall, initial_futures: set[Future]) -> LeftoverWork:
        if self._entered_at is None:
            return LeftoverWork.NONE
        if self._owns_any_context(call.contexts):
            # A task that still waits for the call may be one for the whole process, which the work happened to start.
            is_step = any(future in initial_futures and is_abandoned(future) for future in call.futures)
            return LeftoverWork.STEP if is_step else LeftoverWork.UNKNOWN
        if call.contexts:
            return LeftoverWork.NONE
        may_be_step = any(
            _cancellation_seen_at.setdefault(future, now()) >= self._entered_at
            if future.cancelled()
            else self._may_be_awaited_by_work(future)
            for future in call.futures
        )
        return LeftoverWork.UNKNOWN if may_be_step or call.is_unreadable else LeftoverWork.NONE

    def _may_be_awaited_by_work(self, future: Future) -> bool:
        contexts = callback_contexts(future)
        return not future.done() and (not contexts or self._owns_any_context(contexts))

    def _owns_any_context(self, contexts: list[Context]) -> bool:
        return any(self in context.get(_enclosing_trackers, ()) for context in contexts)

    def close(self) -> None:
        self._is_closed, self._initial_futures = True, None
