import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import ParamSpec, TypeVar

from ._clock import Duration, to_seconds
from ._errors import HoldfastError
from ._formats import Key, fence_name, shard_of
from ._term import Term

P = ParamSpec("P")
T = TypeVar("T")


@dataclass(frozen=True)
class Lease:
    """A key or a leadership that this process holds. Any thread may use it, and so may a forked process."""

    _term: Term = field(repr=False)
    fencing_token: int
    """Greater than that of every earlier holder. Send it with each write, so the resource can refuse late writes."""
    fence: str
    """The name under which a resource stores the token. Compare only tokens of the same name."""
    slot: int
    """Tells several holders of one lock apart, from 0."""

    def valid_for(self) -> float:
        """Returns for how many seconds no other process can hold the lock, even if the work must already stop.

        If this process or its pod ends, that time may be cut short.
        """
        self._term.thread_tracker.add_validity_reader()
        return self._term.validity.remaining()

    def check(self) -> None:
        """Raises ``LeaseLostError`` or ``ClosedError`` if the work must stop. It reads the clock, and never blocks."""
        if error := self._term.stop_error():
            raise error

    def sleep(self, seconds: Duration) -> None:
        """Blocks this thread, and raises as soon as ``check`` would. On an event loop, use ``asyncio.sleep``."""
        self._term.sleep(to_seconds("seconds", seconds))
        self.check()

    async def to_thread(self, step: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> T:
        """Runs a blocking step as ``asyncio.to_thread`` does, and keeps the lock until that step has ended.

        A cancellation or a timeout ends only this wait. The block then waits for the step at its end, even if it
        succeeds, and ``check`` and ``sleep`` raise to tell the step. If the work must stop before a thread is free for
        the step, or has ended, the step does not run, and this raises as ``check`` does.
        """
        if self._term.is_forked():
            raise HoldfastError("this process has inherited the lease by a fork; call to_thread in its parent")

        def run() -> T:
            with self._term.thread_tracker.track_step():
                self.check()  # In this order, either the end of the block sees the step, or the step sees that end.
                return step(*args, **kwargs)

        self.check()
        return await asyncio.to_thread(run)

    def on_end(self, callback: Callable[[], object]) -> None:
        """Calls back once, when the work has to stop or has ended. Use it to stop a scheduler or a consumer.

        The lock is released only after the callback has returned. Its errors are logged. With ``Client`` it runs on a
        thread of its own. With ``AsyncClient`` it runs on the event loop, and may be a coroutine function.
        """
        if not callable(callback):
            raise HoldfastError(f"the callback is {callback!r}; pass a function without calling it")
        self._term.on_end(callback)


@dataclass(frozen=True)
class Shard(Lease):
    """One part of a lock's work, which this process owns under one fencing token."""

    of: int
    """The number of shards. Use it instead of a constant, because the lock's number can change."""
    selector: str
    """The ``shardSelector`` with which a controller lists and watches the objects of this shard."""

    @property
    def number(self) -> int:
        """From 0 to ``of - 1``."""
        return self.slot

    def owns(self, key: Key) -> bool:
        """Returns whether a key or an id belongs to this shard, by ``shard_of``."""
        return shard_of(key, self.of) == self.slot


def lease_of(term: Term, lock: str, name: str = "") -> Lease:
    slot = term.grant.get("slot", 0)
    return Lease(term, term.token or term.grant["fencingTokens"][name], fence_name(lock, name, slot), slot)
