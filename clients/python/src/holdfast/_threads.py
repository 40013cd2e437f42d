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
from ._stacks import Call, CollectionDue, Future, is_abandoned, origins

# The blocks from which a call comes. Tasks inherit this, and most ways to a thread copy it.
_inside: ContextVar[tuple["WorkThreads", ...]] = ContextVar("holdfast_threads", default=())

# When a cancelled call of run_in_executor was first seen. It cannot belong to a later block.
_first_seen: weakref.WeakKeyDictionary[Future, float] = weakref.WeakKeyDictionary()


class Leftover(enum.IntEnum):
    NONE = 0
    UNKNOWN = 1  # A thread that may belong to the work.
    STEP = 2


class WorkThreads:
    def __init__(self) -> None:
        self.steps: set[int] = set()  # The threads that run a step of Lease.to_thread.
        self._readers: set[int] = set()
        self._entered_at: float | None = None
        self._first_calls: set[Future] | None = None
        self._found = Leftover.UNKNOWN
        self._next_search = 0.0
        self._is_over = False

    def enter(self) -> None:
        """Must come before asynchronous work, in its task."""
        _inside.set((*(outer for outer in _inside.get() if not outer._is_over), self))
        self._entered_at = now()

    @contextlib.contextmanager
    def step(self) -> Iterator[None]:
        self.steps.add(ident := threading.get_ident())
        try:
            yield
        finally:
            self._readers.discard(ident)
            self.steps.discard(ident)

    def add_reader(self) -> None:
        """The calling thread has read the validity, and may rely on it."""
        self._readers.add(threading.get_ident())

    def search(self) -> Leftover:
        """Looks at the calls of other threads, for work that was cut short."""
        if self._entered_at is None and self._readers <= {threading.get_ident()}:
            return Leftover.NONE
        if now() < self._next_search:
            return self._found
        try:
            calls = self.busy_threads()
        except CollectionDue:
            return self._found
        self._readers.intersection_update(calls)
        if self._first_calls is None:  # A later call comes from a task that outlives the work.
            self._first_calls = {future for call in calls.values() for future in call.futures}
        found = [self._judge(call, self._first_calls) for call in calls.values()]
        self._found = max([*found, Leftover.UNKNOWN if self._readers else Leftover.NONE])
        return self._found

    def busy_threads(self) -> dict[int, Call]:
        if getattr(sys, "_is_gil_enabled", lambda: True)():
            return _stacks.busy_threads()
        began = now()
        calls = _heap.busy_threads(lambda future: future.cancelled() or self._is_in(origins(future)))
        self._next_search = now() + 3 * (now() - began)  # The search stops all threads, for longer in a large heap.
        return calls

    def _judge(self, call: Call, first_calls: set[Future]) -> Leftover:
        if self._entered_at is None:
            return Leftover.NONE
        if self._is_in(call.contexts):
            # A task that still waits for the call may be one for the whole process, which the work happened to start.
            is_step = any(future in first_calls and is_abandoned(future) for future in call.futures)
            return Leftover.STEP if is_step else Leftover.UNKNOWN
        if call.contexts:
            return Leftover.NONE
        may_be_step = any(
            _first_seen.setdefault(future, now()) >= self._entered_at if future.cancelled() else self._may_await(future)
            for future in call.futures
        )
        return Leftover.UNKNOWN if may_be_step or call.is_unreadable else Leftover.NONE

    def _may_await(self, future: Future) -> bool:
        contexts = origins(future)
        return not future.done() and (not contexts or self._is_in(contexts))

    def _is_in(self, contexts: list[Context]) -> bool:
        return any(self in context.get(_inside, ()) for context in contexts)

    def end(self) -> None:
        self._is_over, self._first_calls = True, None
