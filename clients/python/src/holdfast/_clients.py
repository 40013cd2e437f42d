import asyncio
import inspect
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator
from contextlib import asynccontextmanager, contextmanager
from typing import NoReturn, TypeVar

from ._errors import HoldfastError, LeaseLostError
from ._formats import key_name
from ._keys import KeyCall
from ._leader import await_leadership, campaign
from ._lease import Lease, Shard, Term
from ._runtime import TASKS, THREADS, run_blocking
from ._shards import ShardRun
from ._sidecar import Sidecar, log
from ._worker import new_worker

T = TypeVar("T")


class Client:
    """The client for threads. It is thread-safe, works after a fork, and never uses a proxy.

    A thread cannot be stopped, so call ``lease.check()`` before each step, and wait with ``lease.sleep()``.
    A lock is released when its block has ended. Leaving a block whose lease was lost raises ``LeaseLostError``.
    Each method can also raise ``NestedError``, ``ClosedError``, or ``HoldfastError`` for a wrong call.
    """

    def __init__(self, url: str | None = None) -> None:
        """The default URL is ``HOLDFAST_URL``, or else ``http://127.0.0.1:4040``."""
        self._sidecar = Sidecar(url, THREADS)

    @contextmanager
    def key(self, lock: str, key: str, *, wait: float = 0) -> Iterator[Lease]:
        """Holds a key of a lock of mode Mutex, or raises ``HeldError`` or ``UnavailableError``.

        It waits for ``wait`` seconds while another caller holds the key. With 0, it waits only until that holder shows
        that it lives, for a third of its lease at most, and takes the key of a holder that has crashed.
        """
        name = key_name(key)
        with _hold(run_blocking(KeyCall(self._sidecar, lock, name, wait).acquire())) as term:
            yield term.lease(lock, name)

    @contextmanager
    def keys(self, lock: str, keys: Iterable[str], *, wait: float = 0) -> Iterator[dict[str, Lease]]:
        """Like ``key`` for all of 1 to 16 keys, or none. Such calls never deadlock, whatever the order of their keys.

        To get the keys of a holder that has crashed, wait for longer than a lease.
        """
        names = _names(keys)
        with _hold(run_blocking(KeyCall(self._sidecar, lock, [*names.values()], wait).acquire())) as term:
            yield {key: term.lease(lock, name) for key, name in names.items()}

    @contextmanager
    def leader(self, lock: str) -> Iterator[Lease]:
        """Waits until this call leads a lock of mode Leader, also while the sidecar is unavailable, for one term.

        Of all processes in all pods that call it, one leads.
        """
        with campaign(self._sidecar, lock) as worker, _hold(run_blocking(await_leadership(worker))) as term:
            yield term.lease(lock)

    def lead(self, lock: str, work: Callable[[Lease], T]) -> T:
        """Runs work in a ``leader`` block, and again after each ``LeaseLostError``, until it ends in another way."""
        _require_blocking(work)
        with campaign(self._sidecar, lock) as worker:
            while True:
                try:
                    with _hold(run_blocking(await_leadership(worker))) as term:
                        return work(term.lease(lock))
                except LeaseLostError as lost:
                    log.info("this pod has stopped leading %s: %s", lock, lost)

    def join_shards(self, lock: str) -> None:
        """Returns when the other pods know this one. Call ``run_shards`` next.

        Call it before the application reports Ready, so that a rollout moves each shard only once.
        """
        run_blocking(self._sidecar.state(lock, "Shards"))

    def run_shards(self, lock: str, work: Callable[[Shard], object]) -> NoReturn:
        """Runs work on one thread for each shard that this call owns of a lock of mode Shards.

        Work that returns runs again after a second. Work that raises is logged and gives up its shard, and pauses for
        1 to 30 seconds if the shard comes back. After ``close``, ``KeyboardInterrupt`` or ``SystemExit``, this hands
        each shard over when its work has ended, and raises.
        If several processes of a pod call it, each shard has one of them.
        """
        _require_blocking(work)

        async def run_round(_: Term, shard: Shard, delay: float) -> None:
            shard.sleep(delay)
            work(shard)

        with new_worker(self._sidecar, lock) as worker:
            run_blocking(ShardRun(worker, run_round).run())

    def close(self) -> None:
        """Ends all waits and tells all work to stop, with ``ClosedError``. It does not block, and is optional."""
        self._sidecar.is_closed = True
        for stop in self._sidecar.on_close.copy():
            stop()


class AsyncClient:
    """The client for asyncio, with the methods and errors of ``Client``. It needs no closing.

    Like ``asyncio.timeout``, it cancels a block before another pod can hold its lock, and raises ``LeaseLostError``.
    A blocked event loop delays that and all renewals, so call ``lease.check()`` after long computations.
    """

    def __init__(self, url: str | None = None) -> None:
        """The default URL is ``HOLDFAST_URL``, or else ``http://127.0.0.1:4040``."""
        self._sidecar = Sidecar(url, TASKS)

    @asynccontextmanager
    async def key(self, lock: str, key: str, *, wait: float = 0) -> AsyncIterator[Lease]:
        """Holds a key, as ``Client.key`` does."""
        name = key_name(key)
        async with _hold_async(await KeyCall(self._sidecar, lock, name, wait).acquire()) as term:
            yield term.lease(lock, name)

    @asynccontextmanager
    async def keys(self, lock: str, keys: Iterable[str], *, wait: float = 0) -> AsyncIterator[dict[str, Lease]]:
        """Holds several keys, as ``Client.keys`` does."""
        names = _names(keys)
        async with _hold_async(await KeyCall(self._sidecar, lock, [*names.values()], wait).acquire()) as term:
            yield {key: term.lease(lock, name) for key, name in names.items()}

    @asynccontextmanager
    async def leader(self, lock: str) -> AsyncIterator[Lease]:
        """Leads for one term, as ``Client.leader`` does."""
        with campaign(self._sidecar, lock) as worker:
            async with _hold_async(await await_leadership(worker)) as term:
                yield term.lease(lock)

    async def lead(self, lock: str, work: Callable[[Lease], Awaitable[T]]) -> T:
        """Runs work whenever this pod leads, as ``Client.lead`` does."""
        with campaign(self._sidecar, lock) as worker:
            while True:
                try:
                    async with _hold_async(await await_leadership(worker)) as term:
                        return await work(term.lease(lock))
                except LeaseLostError as lost:
                    log.info("this pod has stopped leading %s: %s", lock, lost)

    async def join_shards(self, lock: str) -> None:
        """Returns when the other pods know this one, as ``Client.join_shards`` does."""
        await self._sidecar.state(lock, "Shards")

    async def run_shards(self, lock: str, work: Callable[[Shard], Awaitable[object]]) -> NoReturn:
        """Runs work in one task for each shard until it is cancelled, and otherwise as ``Client.run_shards`` does."""

        async def run_round(term: Term, shard: Shard, delay: float) -> None:
            async with term.cancel_in_time():
                await asyncio.sleep(delay)
                shard.check()
                await work(shard)

        with new_worker(self._sidecar, lock) as worker:
            await ShardRun(worker, run_round).run()


def _names(keys: Iterable[str]) -> dict[str, str]:
    if isinstance(keys, str):
        raise HoldfastError(f"keys is the str {keys!r}; pass a list of keys")
    return {key: key_name(key) for key in keys}


def _require_blocking(work: object) -> None:
    if inspect.iscoroutinefunction(work):
        raise HoldfastError("the work is a coroutine function, which Client would never run; use AsyncClient")


@contextmanager
def _hold(term: Term) -> Iterator[Term]:
    try:
        with term.guard():
            yield term
    finally:
        run_blocking(term.release())


@asynccontextmanager
async def _hold_async(term: Term) -> AsyncIterator[Term]:
    try:
        with term.guard():
            async with term.cancel_in_time():
                yield term
    finally:
        await term.release()
