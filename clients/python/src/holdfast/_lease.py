import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field

from ._clock import Duration, to_seconds
from ._errors import HoldfastError
from ._formats import Key, fence_name, shard_of
from ._term import Term


@dataclass(frozen=True)
class Lease:
    """Represents this process's hold on a key or on a Leader lock. It is usable from any thread or forked child."""

    _term: Term = field(repr=False)
    fencing_token: int
    """A number that is greater than the token of every earlier holder.

    Send it with each write, so that the protected resource can reject the late writes of a stalled holder.
    """
    fence: str
    """The name under which the protected resource should store the highest fencing token that it has seen.

    Tokens are only comparable if they have the same fence name.
    """
    slot: int
    """The zero-based index of this holder among the holders of the lock. For a ``Shard``, it is the shard number."""

    def valid_for(self) -> float:
        """Returns the remaining validity: the number of seconds during which no other process can hold the lock.

        It is always shorter than the lease duration, however healthy the holder is, so it is no timeout for ordinary
        calls. It can be positive even after the work was told to stop. The validity may end early if this process
        exits or its pod terminates.
        """
        self._term.thread_tracker.record_that_thread_read_validity()
        return self._term.validity.remaining()

    def check(self) -> None:
        """Raises ``LeaseLostError`` or ``ClosedError`` if the work must stop. It reads the clock, and never blocks."""
        if error := self._term.stop_error():
            raise error

    def sleep(self, seconds: Duration) -> None:
        """Sleeps, but raises like ``check`` as soon as the work must stop. On an event loop, use ``asyncio.sleep``."""
        self._term.sleep(to_seconds("seconds", seconds))
        self.check()

    async def to_thread[**P, T](self, step: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> T:
        """Runs a blocking function like ``asyncio.to_thread``, and keeps the lock until that function has returned.

        A cancellation or a timeout only interrupts the ``await``, not the thread. The ``async with`` block then waits
        for the thread before it releases the lock, even if the block succeeds. Meanwhile ``check`` and ``sleep`` raise,
        to tell the function to stop. If the work must stop or has finished before a thread is available, the function
        does not run, and this raises like ``check``.
        """
        if self._term.is_forked():
            raise HoldfastError("this process has inherited the lease by a fork; call to_thread in its parent")

        def run() -> T:
            with self._term.thread_tracker.track_to_thread_call():
                # Check the lease only after registering this thread. Then either the exiting ``async with`` block sees
                # the thread and waits for it, or this check sees that the block has exited.
                self.check()
                return step(*args, **kwargs)

        self.check()
        return await asyncio.to_thread(run)

    def on_end(self, callback: Callable[[], object]) -> None:
        """Registers a callback that runs once, when the work must stop or has finished.

        Use it to stop a scheduler or a consumer. The lock is only released after the callback has returned, and its
        errors are logged. With ``Client``, it runs in its own thread. With ``AsyncClient``, it runs on the event loop,
        and may be a coroutine function.
        """
        if not callable(callback):
            raise HoldfastError(f"the callback is {callback!r}; pass a function without calling it")
        self._term.on_end(callback)


@dataclass(frozen=True)
class Shard(Lease):
    """One partition of a lock's work, which this process owns under one fencing token."""

    of: int
    """The total number of shards. Use it instead of a constant, because the lock can be resized."""
    selector: str
    """The Kubernetes ``shardSelector`` with which a controller lists and watches the objects of this shard."""

    @property
    def number(self) -> int:
        """The index of this shard, from 0 to ``of - 1``."""
        return self.slot

    def owns(self, key: Key) -> bool:
        """Returns whether ``shard_of`` maps a key or an ID to this shard."""
        return shard_of(key, self.of) == self.slot


def lease_of(term: Term, lock: str, name: str = "") -> Lease:
    slot = term.grant.get("slot", 0)
    return Lease(term, term.token or term.grant["fencingTokens"][name], fence_name(lock, name, slot), slot)
