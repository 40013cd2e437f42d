"""Finds threads that are still running part of a term's work, so that the lock is not released while they run.

Async work runs its blocking calls in threads. Cancelling the ``await`` of such a call does not stop its thread.
"""

import asyncio
import contextlib
import enum
import sys
import threading
import weakref
from collections.abc import Iterator
from contextvars import Context, ContextVar

from . import _heap, _stacks
from ._clock import now
from ._stacks import Future, ThreadCall, callback_contexts, has_no_awaiting_task

# The WorkThreadTracker of each ``with`` block that holds a lock and encloses the current code. Tasks inherit this
# variable, and most APIs that run a call in a thread copy it.
_enclosing_trackers: ContextVar[tuple[WorkThreadTracker, ...]] = ContextVar("holdfast_threads", default=())

# When each cancelled run_in_executor call was first seen. Such a call cannot belong to work that started after that
# time.
_cancellation_first_seen_at: weakref.WeakKeyDictionary[Future, float] = weakref.WeakKeyDictionary()


class LeftoverWork(enum.IntEnum):
    """What is still running in other threads after the work has ended, in increasing order of certainty."""

    NONE = 0
    POSSIBLE = 1  # A thread that may or may not belong to the work.
    # A thread that is known to run a call of the work.
    CONFIRMED = 2


class WorkThreadTracker:
    """Tracks which threads run calls for one ``with`` block, so that its lock is not released while they run."""

    def __init__(self) -> None:
        self.to_thread_call_thread_ids: set[int] = set()  # IDs of the threads that are running a Lease.to_thread call.
        self._validity_reader_thread_ids: set[int] = set()
        self._entered_at: float | None = None
        # The futures of the thread pool calls that were running when find_leftover_work first inspected the threads.
        self._futures_at_first_search: set[Future] | None = None
        self._last_result = LeftoverWork.POSSIBLE
        self._next_search_at = 0.0
        self._is_closed = False

    def enter(self) -> None:
        """Marks the current context as belonging to the work. Call it in the work's task, before the work starts."""
        _enclosing_trackers.set((*(outer for outer in _enclosing_trackers.get() if not outer._is_closed), self))
        self._entered_at = now()

    @contextlib.contextmanager
    def track_to_thread_call(self) -> Iterator[None]:
        """Registers the current thread as running a ``Lease.to_thread`` call for the duration of the block."""
        self.to_thread_call_thread_ids.add(ident := threading.get_ident())
        try:
            yield
        finally:
            self._validity_reader_thread_ids.discard(ident)
            self.to_thread_call_thread_ids.discard(ident)

    def record_that_thread_read_validity(self) -> None:
        """Records that the current thread has called ``Lease.valid_for``.

        The thread may assume that the lock stays held for the returned time. So while it is busy,
        ``find_leftover_work`` reports it as possibly running part of the work.
        """
        self._validity_reader_thread_ids.add(threading.get_ident())

    def find_leftover_work(self) -> LeftoverWork:
        """Inspects the other threads for calls that failed or cancelled work has left running."""
        if self._entered_at is None and self._validity_reader_thread_ids <= {threading.get_ident()}:
            return LeftoverWork.NONE
        if now() < self._next_search_at:
            return self._last_result
        calls = self.busy_threads()
        self._validity_reader_thread_ids.intersection_update(calls)
        # Remember which thread pool calls are running at the first search, just after the work has ended. A call that
        # starts later comes from a task that outlives the work, so it does not count as part of the work.
        if self._futures_at_first_search is None:
            self._futures_at_first_search = {future for call in calls.values() for future in call.futures}
        found = [self._classify_call(call, self._futures_at_first_search) for call in calls.values()]
        self._last_result = max(
            [*found, LeftoverWork.POSSIBLE if self._validity_reader_thread_ids else LeftoverWork.NONE]
        )
        return self._last_result

    def has_confirmed_work(self) -> bool:
        """Returns whether a thread is known to run a call of the work, as of the last ``find_leftover_work``."""
        return bool(self.to_thread_call_thread_ids) or self._last_result is LeftoverWork.CONFIRMED

    def is_task_of_work(self, task: asyncio.Task[object] | None) -> bool:
        """Returns whether this is the work's task, or a task that the work has started."""
        return task is not None and self._is_any_context_from_work([task.get_context()])

    def busy_threads(self) -> dict[int, ThreadCall]:
        if sys._is_gil_enabled():
            return _stacks.busy_threads()
        started_at = now()
        calls = _heap.busy_threads(
            lambda future: future.cancelled() or self._is_any_context_from_work(callback_contexts(future))
        )
        self._next_search_at = now() + 3 * (
            now() - started_at
        )  # A heap search pauses all threads, so spend at most a quarter of the time on searches.
        return calls

    def _classify_call(self, call: ThreadCall, initial_futures: set[Future]) -> LeftoverWork:
        """Decides whether a call in another thread belongs to this term's work."""
        if self._entered_at is None:
            return LeftoverWork.NONE
        if self._is_any_context_from_work(call.contexts):
            # The call only counts as part of the work if nothing awaits it any more. A task that still awaits it may be
            # a long-lived background task that the work happened to start.
            belongs_to_work = any(future in initial_futures and has_no_awaiting_task(future) for future in call.futures)
            return LeftoverWork.CONFIRMED if belongs_to_work else LeftoverWork.POSSIBLE
        if call.contexts:
            return LeftoverWork.NONE
        may_belong_to_work = any(
            _cancellation_first_seen_at.setdefault(future, now()) >= self._entered_at
            if future.cancelled()
            else self._may_be_awaited_by_work(future)
            for future in call.futures
        )
        return LeftoverWork.POSSIBLE if may_belong_to_work or call.is_unreadable else LeftoverWork.NONE

    def _may_be_awaited_by_work(self, future: Future) -> bool:
        contexts = callback_contexts(future)
        return not future.done() and (not contexts or self._is_any_context_from_work(contexts))

    def _is_any_context_from_work(self, contexts: list[Context]) -> bool:
        """Returns whether any of the contexts was inherited from this term's work."""
        return any(self in context.get(_enclosing_trackers, ()) for context in contexts)

    def close(self) -> None:
        self._is_closed, self._futures_at_first_search = True, None
