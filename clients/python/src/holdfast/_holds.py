"""Tracks which blocks of this process hold which keys, to detect nested calls."""

import asyncio
import threading
from collections.abc import Collection
from contextvars import ContextVar
from typing import NamedTuple

from ._fork import after_fork
from ._term import Term


class _Hold(NamedTuple):
    key_ids: Collection[str]
    term: Term
    thread_id: int
    task: asyncio.Task[object] | None

    def cannot_end_before_caller(self) -> bool:
        """Returns whether the current code is the block's own thread or task, or a step that the block waits for."""
        if (thread_id := threading.get_ident()) == self.thread_id:
            return self.task is None or self.task is _current_task()
        return thread_id in self.term.thread_tracker.to_thread_call_thread_ids


_holds_by_id: dict[object, _Hold] = {}
after_fork(_holds_by_id.clear)

# The IDs of the holds whose blocks enclose the current code, or have started its task or thread. The context stores
# only IDs, because a task refers to its own context. If each run of a poller starts the next one, a reference to the
# hold would keep all earlier runs alive.
_inherited_hold_ids: ContextVar[tuple[object, ...]] = ContextVar("holdfast", default=())


def record_hold(key_ids: Collection[str], term: Term) -> None:
    """Records that the current thread or task holds these keys, until the term is released."""
    hold_id = object()
    term.cleanups.append(lambda: _holds_by_id.pop(hold_id, None))
    _holds_by_id[hold_id] = _Hold(key_ids, term, threading.get_ident(), _current_task())
    _inherited_hold_ids.set((*(each for each in _inherited_hold_ids.get() if each in _holds_by_id), hold_id))


def is_inside_any_hold() -> bool:
    """Returns whether a block that still holds its keys encloses the current code, or has started it."""
    return any(each in _holds_by_id for each in _inherited_hold_ids.get())


def is_certainly_nested(key_ids: Collection[str]) -> bool:
    """Returns whether one of the keys is held by a block that cannot end before the current code continues.

    An inherited context alone proves nothing, because the block need not wait for a task that it has started. Nor does
    the thread alone, because a pool's thread can enter a block for one request, and then serve another.
    """
    holds = (_holds_by_id.get(each) for each in _inherited_hold_ids.get())
    return any(hold and hold.cannot_end_before_caller() and not set(key_ids).isdisjoint(hold.key_ids) for hold in holds)


def is_held_by_process(key_ids: Collection[str]) -> bool:
    wanted = set(key_ids)
    return any(not wanted.isdisjoint(hold.key_ids) for hold in _holds_by_id.copy().values())


def _current_task() -> asyncio.Task[object] | None:
    loop = asyncio._get_running_loop()  # Unlike get_running_loop, it raises no error in a thread without a loop.
    return asyncio.current_task(loop) if loop else None
