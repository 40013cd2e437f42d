"""Finds the threads that go on with a step of some work after the work itself was cut short.

To cancel ``await asyncio.to_thread(step)`` ends only the wait. No API leads from a task to such a thread, so this reads
the stacks. It knows the pools of concurrent.futures, AnyIO and asgiref, which FastAPI and Django use.
"""

import contextvars
import functools
import sys
import threading
import traceback
from collections.abc import Callable, Iterator
from types import FrameType

from ._clock import now
from ._collector import COLLECTOR

_EXECUTOR = "concurrent.futures.thread"
_ANYIO = "anyio._backends._asyncio"

# The blocks from which a call comes. Most ways to a thread copy this context.
_inside: contextvars.ContextVar[tuple["WorkThreads", ...]] = contextvars.ContextVar("holdfast_threads", default=())


class WorkThreads:
    """The other threads of the work of one term."""

    def __init__(self) -> None:
        self._readers: set[int] = set()
        self._earlier: set[FrameType] | None = None
        self._is_over = False

    def enter(self) -> None:
        """Must come before asynchronous work, in its task."""
        _inside.set((*(outer for outer in _inside.get() if not outer._is_over), self))
        self._earlier = {job for stack in _stacks().values() for job in stack.jobs()}

    def add_reader(self) -> None:
        """The calling thread has read the validity, and may rely on it."""
        self._readers.add(threading.get_ident())

    def leftovers(self, valid_for: float) -> Callable[[], bool]:
        """Returns a function that says whether one of them still runs.

        A call with the work's context counts until it ends. Calls of ``run_in_executor`` have no context, and may
        belong to other work. So they count only for ``valid_for`` seconds, as do the threads that have read that time.
        """
        until, readers = now() + valid_for, self._readers.copy()
        jobs: set[FrameType] = set()
        if self._earlier is not None:
            jobs = {job for stack in _stacks().values() if not stack.contexts() for job in stack.jobs()} - self._earlier
        elif not readers:
            return lambda: False

        def are_running() -> bool:
            busy = {ident: stack for ident, stack in _stacks().items() if not stack.is_idle()}
            readers.intersection_update(busy)
            jobs.intersection_update(job for stack in busy.values() for job in stack.jobs())
            is_own = any(self in each.get(_inside, ()) for stack in busy.values() for each in stack.contexts())
            return is_own or (bool(readers or jobs) and now() < until)

        return are_running

    def end(self) -> None:
        self._is_over, self._earlier = True, None


class _Stack:
    """The frames of a thread, from the innermost one."""

    def __init__(self, top: FrameType) -> None:
        self._frames = [(frame.f_globals.get("__name__"), frame) for frame, _ in traceback.walk_stack(top)]

    def jobs(self) -> list[FrameType]:
        """The call that the thread runs for an executor, if any."""
        return [frame for module, frame in self._frames if module == _EXECUTOR and frame.f_code.co_name == "run"]

    def is_idle(self) -> bool:
        modules = [module for module, _ in self._frames if module not in ("threading", "queue")]
        if modules[:1] == [_ANYIO]:
            return any(module == "queue" for module, _ in self._frames)
        return modules[:1] == [_EXECUTOR] and not self.jobs()

    def contexts(self) -> list[contextvars.Context]:
        """Those in which a pool runs its call."""
        with COLLECTOR.paused():
            values = [
                value for job in self.jobs() for value in getattr(job.f_locals.get("self"), "__dict__", {}).values()
            ]
            values += [
                frame.f_locals.get("context") for module, frame in self._frames if module in (_ANYIO, "asgiref.sync")
            ]
        return [context for value in values for context in _contexts_in(value)]


def _contexts_in(value: object) -> Iterator[contextvars.Context]:
    if isinstance(value, contextvars.Context):
        yield value
    elif isinstance(value, tuple) and value:
        yield from _contexts_in(value[0])  # Since Python 3.14, an executor keeps a function with its arguments.
    elif isinstance(value, functools.partial):
        yield from _contexts_in(value.func)
    elif type(value) is type(len):
        yield from _contexts_in(getattr(value, "__self__", None))


def _stacks() -> dict[int, _Stack]:
    own = threading.get_ident()
    with COLLECTOR.paused():
        return {ident: _Stack(top) for ident, top in sys._current_frames().items() if ident != own}
