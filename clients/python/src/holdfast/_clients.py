import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator
from contextlib import AbstractContextManager, asynccontextmanager, contextmanager, nullcontext, suppress
from typing import NoReturn, TypeVar

from ._clock import Duration
from ._errors import HoldfastError, LeaseLostError
from ._formats import Key, key_name
from ._keys import KeyCall
from ._leader import await_leadership, campaign, log_failure, warn_on_early_return
from ._lease import Lease, Shard, lease_of
from ._runtime import ASYNCIO_RUNTIME, THREAD_RUNTIME, run_blocking
from ._shards import ShardRunner
from ._sidecar import Sidecar
from ._term import Term
from ._work import lock_context_manager, require_blocking
from ._worker import new_worker

T = TypeVar("T")
K = TypeVar("K", bound=Key)


class Client:
    """The client for threads. It is thread-safe, works after a fork, and never uses a proxy.

    A thread cannot be stopped, so call ``lease.check()`` before each step, and wait with ``lease.sleep()``.
    A lock is released when its block has ended. Leaving a block whose lease was lost raises ``LeaseLostError``.
    Durations are seconds or a ``timedelta``. Keys are a str, an int or a UUID.
    Each method can also raise ``NestedError``, ``ClosedError``, or ``HoldfastError`` for a wrong call.
    """

    def __init__(self, url: str | None = None) -> None:
        """The default URL is ``HOLDFAST_URL``, or else ``http://127.0.0.1:4040``."""
        self._sidecar = Sidecar(url, THREAD_RUNTIME)

    @lock_context_manager
    def key(
        self, lock: str, key: Key, *, wait: Duration = 0, keep_for: Duration | None = None, blocking: bool = True
    ) -> Iterator[Lease]:
        """Holds a key of a lock of mode Mutex, or raises ``HeldError`` or ``UnavailableError``.

        It waits for ``wait`` seconds while another caller holds the key. With 0, it waits only until that holder shows
        that it lives, for a third of its lease at most, and takes the key if that holder releases it or has crashed.
        So it does not skip a job that runs elsewhere; ``once`` does.

        With ``blocking=False``, which excludes a wait, it raises ``HeldError`` at once while another caller holds the
        key, and never takes the key on that holder's release. With a sidecar of an earlier release, that error may take
        a third of a lease. A holder that has crashed counts as holding until its lease is over. A later call waits for
        up to one lease and the lock's ``lockDelay``, and gets the key.

        With ``keep_for``, from one second to 24 hours, no caller gets the key for that long after a block that has
        succeeded. The time counts from the release, so see ``once`` before you use it for a scheduled job.

        Begin and commit transactions inside the block, because one that began earlier commits after the release. The
        client logs one warning if it releases a key inside an ``atomic`` block of Django.
        """
        name = key_name(key)
        call = KeyCall(self._sidecar, lock, name, wait, keep_for, blocking)
        with call, _hold(run_blocking(call.acquire())) as term:
            yield lease_of(term, lock, name)

    @lock_context_manager
    def keys(self, lock: str, keys: Iterable[K], *, wait: Duration = 0) -> Iterator[dict[K, Lease]]:
        """Like ``key`` for all of 1 to 16 keys, or none. Such calls never deadlock, whatever the order of their keys.

        To get the keys of a holder that has crashed, wait for longer than a lease.
        """
        names = _key_names(keys)
        call = KeyCall(self._sidecar, lock, [*names.values()], wait)
        with call, _hold(run_blocking(call.acquire())) as term:
            yield {key: lease_of(term, lock, name) for key, name in names.items()}

    def once(self, lock: str, key: Key, work: Callable[[Lease], object], *, keep_for: Duration) -> bool:
        """Runs work once, even if many processes call this for the same key, and returns whether this call has run it.

        It returns when the work is done. If the process that does it crashes or fails, one of the waiting processes
        does it.

        The work counts as done for ``keep_for``, from one second to 24 hours. That time counts from the release, not
        from the start, so a scheduled job with a fixed key skips its next run when its duration plus ``keep_for``
        exceeds its period. Give each due time its own key, such as ``report-2030-01-31T03:00:00Z``, and a ``keep_for``
        that outlasts the latest call for that key. Runs with different keys can overlap; docs/scheduled-jobs.md shows
        how to prevent that.

        The lock must have ``holders: 1``. If it allows several holders, this releases the key without running the work,
        and raises ``HoldfastError``.

        The work can run again if a process crashes just after it, or if most Redis nodes restart without storage. If it
        must never run twice, record that it is done in the same transaction as its results.
        """
        work, name = require_blocking(work), key_name(key)
        with KeyCall(self._sidecar, lock, name, 0, keep_for) as call:
            if term := run_blocking(call.acquire_unless_done()):
                with _hold(term):
                    work(lease_of(term, lock, name))
        return term is not None

    @lock_context_manager
    def leader(self, lock: str) -> Iterator[Lease]:
        """Waits until this call leads a lock of mode Leader, also while the sidecar is unavailable, for one term.

        Of all processes in all pods that call it, one leads.
        """
        with campaign(self._sidecar, lock) as worker:
            term = run_blocking(await_leadership(worker))
            with _hold(term), warn_on_early_return(worker, term):
                yield lease_of(term, lock)

    def lead(self, lock: str, work: Callable[[Lease], T]) -> T:
        """Runs work in a ``leader`` block, and again after each ``LeaseLostError``, until it ends in another way."""
        work = require_blocking(work)
        with campaign(self._sidecar, lock) as worker:
            while True:
                term = run_blocking(await_leadership(worker))
                with suppress(LeaseLostError), _hold(term, log_failure), warn_on_early_return(worker, term):
                    return work(lease_of(term, lock))

    def join_shards(self, lock: str) -> None:
        """Returns when the other pods know this one. Call ``run_shards`` next.

        Call it before the application reports Ready, so that a rollout can move the shards of an old pod straight to
        this one.
        """
        run_blocking(self._sidecar.read_lock_state(lock, "Shards"))

    def run_shards(self, lock: str, work: Callable[[Shard], object]) -> NoReturn:
        """Runs work on one thread for each shard that this call owns of a lock of mode Shards.

        Work that returns runs again after a second. Work that raises is logged and gives up its shard, and pauses for
        1 to 30 seconds if the shard comes back. After ``close``, ``KeyboardInterrupt`` or ``SystemExit``, this hands
        each shard over when its work has ended, and raises.
        If several processes of a pod call it, each shard has one of them.

        A shard that must move waits for its work until the lock's ``shardHandOverTimeout``, 30 seconds by default. The
        client logs a warning while one call of the work runs for longer than that.
        """
        work = require_blocking(work)

        async def run_round(_: Term, shard: Shard, delay: float) -> None:
            shard.sleep(delay)
            work(shard)

        with new_worker(self._sidecar, lock) as worker:
            run_blocking(ShardRunner(worker, run_round).run())

    def close(self) -> None:
        """Ends all waits and tells all work to stop, with ``ClosedError``. It is optional.

        It never blocks, so a signal handler may call it.
        """
        self._sidecar.is_closed = True
        for stop in self._sidecar.close_callbacks.copy():
            stop()


class AsyncClient:
    """The client for asyncio, with the methods and errors of ``Client``. It needs no closing.

    Like ``asyncio.timeout``, it cancels a block before another pod can hold its lock, and raises ``LeaseLostError``.
    A blocked event loop delays that and all renewals, so call ``lease.check()`` after long computations.
    Run blocking steps with ``lease.to_thread``, so that the lock is kept until they have ended.
    """

    def __init__(self, url: str | None = None) -> None:
        """The default URL is ``HOLDFAST_URL``, or else ``http://127.0.0.1:4040``."""
        self._sidecar = Sidecar(url, ASYNCIO_RUNTIME)

    @asynccontextmanager
    async def key(
        self, lock: str, key: Key, *, wait: Duration = 0, keep_for: Duration | None = None, blocking: bool = True
    ) -> AsyncIterator[Lease]:
        """Holds a key, as ``Client.key`` does."""
        name = key_name(key)
        async with _hold_async(await KeyCall(self._sidecar, lock, name, wait, keep_for, blocking).acquire()) as term:
            yield lease_of(term, lock, name)

    @asynccontextmanager
    async def keys(self, lock: str, keys: Iterable[K], *, wait: Duration = 0) -> AsyncIterator[dict[K, Lease]]:
        """Holds several keys, as ``Client.keys`` does."""
        names = _key_names(keys)
        async with _hold_async(await KeyCall(self._sidecar, lock, [*names.values()], wait).acquire()) as term:
            yield {key: lease_of(term, lock, name) for key, name in names.items()}

    async def once(
        self, lock: str, key: Key, work: Callable[[Lease], Awaitable[object]], *, keep_for: Duration
    ) -> bool:
        """Runs work once for all callers of a key, as ``Client.once`` does."""
        name = key_name(key)
        if term := await KeyCall(self._sidecar, lock, name, 0, keep_for).acquire_unless_done():
            async with _hold_async(term):
                await work(lease_of(term, lock, name))
        return term is not None

    @asynccontextmanager
    async def leader(self, lock: str) -> AsyncIterator[Lease]:
        """Leads for one term, as ``Client.leader`` does."""
        with campaign(self._sidecar, lock) as worker:
            async with _hold_async(await await_leadership(worker)) as term:
                with warn_on_early_return(worker, term):
                    yield lease_of(term, lock)

    async def lead(self, lock: str, work: Callable[[Lease], Awaitable[T]]) -> T:
        """Runs work whenever this pod leads, as ``Client.lead`` does."""
        with campaign(self._sidecar, lock) as worker:
            while True:
                term = await await_leadership(worker)
                with suppress(LeaseLostError):
                    async with _hold_async(term, log_failure):
                        with warn_on_early_return(worker, term):
                            return await work(lease_of(term, lock))

    async def join_shards(self, lock: str) -> None:
        """Returns when the other pods know this one, as ``Client.join_shards`` does."""
        await self._sidecar.read_lock_state(lock, "Shards")

    async def run_shards(self, lock: str, work: Callable[[Shard], Awaitable[object]]) -> NoReturn:
        """Runs work in one task for each shard until it is cancelled, and otherwise as ``Client.run_shards`` does."""

        async def run_round(term: Term, shard: Shard, delay: float) -> None:
            async with term.cancel_on_loss():
                await asyncio.sleep(delay)
                shard.check()
                await work(shard)

        with new_worker(self._sidecar, lock) as worker:
            await ShardRunner(worker, run_round).run()


def _key_names(keys: Iterable[K]) -> dict[K, str]:
    if isinstance(keys, str | bytes) or not isinstance(keys, Iterable):
        raise HoldfastError(f"keys is {keys!r}; pass a list of keys")
    return {key: key_name(key) for key in keys}


TermObserver = Callable[[Term], AbstractContextManager[object]]


@contextmanager
def _hold(term: Term, observer: TermObserver = nullcontext) -> Iterator[Term]:
    has_failed = True
    try:
        with observer(term), term.raise_if_lost():
            yield term
        has_failed = False
    finally:
        term.finish_blocking(has_failed=has_failed)


@asynccontextmanager
async def _hold_async(term: Term, observer: TermObserver = nullcontext) -> AsyncIterator[Term]:
    has_failed = True
    try:
        term.thread_tracker.enter()
        with observer(term), term.raise_if_lost():
            async with term.cancel_on_loss():
                yield term
        has_failed = False
    finally:
        await term.finish(has_failed=has_failed)
