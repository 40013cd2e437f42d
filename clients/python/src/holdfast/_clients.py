import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator
from contextlib import AbstractContextManager, asynccontextmanager, contextmanager, nullcontext, suppress
from typing import NoReturn

from ._clock import Duration
from ._errors import HoldfastError, LeaseLostError
from ._formats import Key, key_name
from ._keys import KeyCall
from ._leader import await_leadership, campaign, log_work_failure, warn_on_early_return
from ._lease import Lease, Shard, lease_of
from ._runtime import ASYNCIO_RUNTIME, THREAD_RUNTIME, run_blocking
from ._shards import ShardRunner
from ._sidecar import Sidecar
from ._term import Term
from ._work import lock_context_manager, require_synchronous_function
from ._worker import new_worker


class Client:
    """The blocking client. It is thread-safe, works after a fork, and never uses an HTTP proxy.

    A thread cannot be interrupted, so call ``lease.check()`` before each step, and wait with ``lease.sleep()``. A lock
    is released when its ``with`` block exits. Leaving a block whose lease was lost raises ``LeaseLostError``. Durations
    are seconds or a ``timedelta``. Keys are a str, an int or a UUID. Every method can also raise ``NestedError``,
    ``ClosedError``, or ``HoldfastError`` for an invalid call.
    """

    def __init__(self, url: str | None = None, *, exit_on_overrun: bool = True) -> None:
        """The default URL is ``HOLDFAST_URL``, or else ``http://127.0.0.1:4040``.

        The work of a leader or a shard overruns if it still runs at the end of its validity, or one second after it was
        told to stop if that is later. That includes its ``on_end`` callbacks. The client then logs why, and exits the
        process with the code 70 and without ``atexit`` handlers. Keys and ``InMemoryLocks`` never cause an exit. Pass
        ``exit_on_overrun=False`` only if all writes of that work are fenced, because it then continues beside the next
        holder's.
        """
        self._sidecar = Sidecar(url, THREAD_RUNTIME, exit_on_overrun)

    @lock_context_manager
    def key(
        self,
        lock: str,
        key: Key,
        *,
        wait: Duration = 0,
        keep_for: Duration | None = None,
        blocking: bool = True,
        guards_rows: bool = True,
    ) -> Iterator[Lease]:
        """Holds a key of a lock of mode Mutex for a ``with`` block, or raises ``HeldError`` or ``UnavailableError``.

        It waits for up to ``wait`` seconds while a live caller holds the key. With 0, it only waits until that holder
        proves to be alive, which takes at most a third of its lease, and takes the key if the holder releases it
        meanwhile or has crashed. To skip a job that another process has already run, use ``once`` instead.

        If the holder's renewal is overdue when the wait ends, the call takes over its key. That takes up to one more
        lease plus the lock's ``lockDelay``.

        With ``blocking=False``, which cannot be combined with ``wait``, it raises ``HeldError`` immediately if another
        caller holds the key, instead of waiting for its release. A crashed holder counts as holding the key until its
        lease expires. A call made after that expiry waits for up to one lease plus the lock's ``lockDelay``, and gets
        the key.

        With ``keep_for``, from one second to 24 hours, the key stays unavailable to all callers for that long after the
        block has succeeded. The time counts from the release, so see ``once`` before you use it for a scheduled job.

        Begin and commit transactions inside the block. A transaction that began earlier commits after the key is
        released, so inside a writable Django ``atomic`` block this raises ``HoldfastError`` before it acquires, unless
        the lock has several holders. Pass ``guards_rows=False`` if the key guards no rows of that transaction.
        """
        name = key_name(key)
        call = KeyCall(self._sidecar, lock, name, wait, keep_for, blocking, guards_rows)
        with call, _hold_term(run_blocking(call.acquire())) as term:
            yield lease_of(term, lock, name)

    @lock_context_manager
    def keys[K: Key](
        self, lock: str, keys: Iterable[K], *, wait: Duration = 0, guards_rows: bool = True
    ) -> Iterator[dict[K, Lease]]:
        """Like ``key``, but acquires 1 to 16 keys, either all of them or none.

        Such calls never deadlock, whatever the order of their keys.
        """
        names = _key_names(keys)
        call = KeyCall(self._sidecar, lock, [*names.values()], wait, guards_rows=guards_rows)
        with call, _hold_term(run_blocking(call.acquire())) as term:
            yield {key: lease_of(term, lock, name) for key, name in names.items()}

    def once(
        self, lock: str, key: Key, work: Callable[[Lease], object], *, keep_for: Duration, guards_rows: bool = True
    ) -> bool:
        """Runs work once, even if many processes call this for the same key, and returns whether this call ran it.

        It returns when the work has completed in any process. If the process that runs it crashes or fails, one of the
        waiting processes runs it.

        The work counts as done for ``keep_for``, from one second to 24 hours. That time counts from the release, not
        from the start. A scheduled job with a fixed key therefore skips its next run if its duration plus ``keep_for``
        exceeds its period. Give each scheduled time its own key, such as ``report-2030-01-31T03:00:00Z``, and a
        ``keep_for`` that is long enough to cover the last call for that key. Runs with different keys can overlap;
        docs/scheduled-jobs.md shows how to prevent that.

        The lock must have ``holders: 1``. If it allows several holders, this releases the key without running the work,
        and raises ``HoldfastError``.

        Completion is recorded in Redis when the key is released. If that record is missing, the work can run again, as
        in these cases:

        - The process crashes or loses its lease before the release.
        - The sidecar does not save the release. The call then logs a warning, but does not raise.
        - A majority of the Redis nodes restart without persistent storage.

        If the work must never run twice, record its completion in the same transaction as its results.
        """
        work, name = require_synchronous_function(work), key_name(key)
        with KeyCall(self._sidecar, lock, name, 0, keep_for, guards_rows=guards_rows) as call:
            if term := run_blocking(call.acquire_unless_work_already_done()):
                with _hold_term(term):
                    work(lease_of(term, lock, name))
        return term is not None

    @lock_context_manager
    def leader(self, lock: str) -> Iterator[Lease]:
        """Waits until this call is the leader of a lock of mode Leader, and runs the ``with`` block for that one term.

        Among all processes in all pods that call it, one leads. It keeps retrying while the sidecar is unavailable.
        """
        with campaign(self._sidecar, lock) as worker:
            term = run_blocking(await_leadership(worker))
            with _hold_term(term), warn_on_early_return(worker, term):
                yield lease_of(term, lock)

    def lead[T](self, lock: str, work: Callable[[Lease], T]) -> T:
        """Runs work each time this call becomes the leader, and campaigns again after each ``LeaseLostError``.

        If the work returns or raises another exception while it still leads, this resigns and passes that outcome on.
        """
        work = require_synchronous_function(work)
        with campaign(self._sidecar, lock) as worker:
            while True:
                term = run_blocking(await_leadership(worker))
                with suppress(LeaseLostError), _hold_term(term, log_work_failure), warn_on_early_return(worker, term):
                    return work(lease_of(term, lock))

    def join_shards(self, lock: str) -> None:
        """Registers this pod as a candidate for the shards of a Shards lock, and returns when other pods can see it.

        Call it before the application reports Ready, so that a rollout can move the shards of an old pod directly to
        this one. Call ``run_shards`` next.
        """
        run_blocking(self._sidecar.read_lock_state(lock, "Shards"))

    def run_shards(self, lock: str, work: Callable[[Shard], object]) -> NoReturn:
        """Runs work on one thread for each shard that this call owns of a lock of mode Shards.

        If several processes of a pod call it, each shard is assigned to one of them. If the work returns, it is called
        again after one second. If it raises, the error is logged and the shard is given up. If that shard is assigned
        to this call again, its work restarts after a backoff of 1 to 30 seconds.

        Before a shard moves to another owner, the hand-over waits for its work, unless the lock's
        ``shardHandOverTimeout`` passes first. The client logs a warning if one call of the work runs longer than that
        timeout, or than 30 seconds if the lock has none.

        After ``close``, ``KeyboardInterrupt`` or ``SystemExit``, this hands over each shard once its work has returned,
        and then raises.
        """
        work = require_synchronous_function(work)

        async def run_round(_: Term, shard: Shard, delay: float) -> None:
            shard.sleep(delay)
            work(shard)

        with new_worker(self._sidecar, lock) as worker:
            run_blocking(ShardRunner(worker, run_round).run())

    def close(self) -> None:
        """Ends leaders, shards, waiting calls and later calls with ``ClosedError``.

        Work that holds a key is not told to stop. Its lease is still renewed, and it can still acquire other keys.

        Calling this is optional. It never blocks, so it is safe to call from a signal handler. Wait for your threads
        before the process exits.
        """
        self._sidecar.is_closed = True
        for stop in self._sidecar.close_callbacks.copy():
            stop()


class AsyncClient:
    """The asyncio client, with the same methods and errors as ``Client``. It does not need to be closed.

    Before another pod can hold the lock, it cancels the block as ``asyncio.timeout`` does, and raises
    ``LeaseLostError``. A blocked event loop delays that and all renewals, so call ``lease.check()`` after long
    computations. Run blocking calls with ``lease.to_thread``, so that the lock is held until they have returned.
    """

    def __init__(self, url: str | None = None, *, exit_on_overrun: bool = True) -> None:
        """The arguments are those of ``Client``. A step of ``lease.to_thread`` can overrun too."""
        self._sidecar = Sidecar(url, ASYNCIO_RUNTIME, exit_on_overrun)

    @asynccontextmanager
    async def key(
        self,
        lock: str,
        key: Key,
        *,
        wait: Duration = 0,
        keep_for: Duration | None = None,
        blocking: bool = True,
        guards_rows: bool = True,
    ) -> AsyncIterator[Lease]:
        """Holds a key, as ``Client.key`` does."""
        name = key_name(key)
        async with _hold_term_async(
            await KeyCall(self._sidecar, lock, name, wait, keep_for, blocking, guards_rows).acquire()
        ) as term:
            yield lease_of(term, lock, name)

    @asynccontextmanager
    async def keys[K: Key](
        self, lock: str, keys: Iterable[K], *, wait: Duration = 0, guards_rows: bool = True
    ) -> AsyncIterator[dict[K, Lease]]:
        """Holds several keys, as ``Client.keys`` does."""
        names = _key_names(keys)
        async with _hold_term_async(
            await KeyCall(self._sidecar, lock, [*names.values()], wait, guards_rows=guards_rows).acquire()
        ) as term:
            yield {key: lease_of(term, lock, name) for key, name in names.items()}

    async def once(
        self,
        lock: str,
        key: Key,
        work: Callable[[Lease], Awaitable[object]],
        *,
        keep_for: Duration,
        guards_rows: bool = True,
    ) -> bool:
        """Runs work once for all callers of a key, as ``Client.once`` does."""
        name = key_name(key)
        if term := await KeyCall(
            self._sidecar, lock, name, 0, keep_for, guards_rows=guards_rows
        ).acquire_unless_work_already_done():
            async with _hold_term_async(term):
                await work(lease_of(term, lock, name))
        return term is not None

    @asynccontextmanager
    async def leader(self, lock: str) -> AsyncIterator[Lease]:
        """Leads for one term, as ``Client.leader`` does."""
        with campaign(self._sidecar, lock) as worker:
            async with _hold_term_async(await await_leadership(worker)) as term:
                with warn_on_early_return(worker, term):
                    yield lease_of(term, lock)

    async def lead[T](self, lock: str, work: Callable[[Lease], Awaitable[T]]) -> T:
        """Runs work whenever this pod leads, as ``Client.lead`` does."""
        with campaign(self._sidecar, lock) as worker:
            while True:
                term = await await_leadership(worker)
                with suppress(LeaseLostError):
                    async with _hold_term_async(term, log_work_failure):
                        with warn_on_early_return(worker, term):
                            return await work(lease_of(term, lock))

    async def join_shards(self, lock: str) -> None:
        """Registers this pod as a candidate for the shards of a Shards lock, as ``Client.join_shards`` does."""
        await self._sidecar.read_lock_state(lock, "Shards")

    async def run_shards(self, lock: str, work: Callable[[Shard], Awaitable[object]]) -> NoReturn:
        """Like ``Client.run_shards``, but runs one task for each shard until this call is cancelled."""

        async def run_round(term: Term, shard: Shard, delay: float) -> None:
            async with term.cancel_on_loss():
                await asyncio.sleep(delay)
                shard.check()
                await work(shard)

        with new_worker(self._sidecar, lock) as worker:
            await ShardRunner(worker, run_round).run()


def _key_names[K: Key](keys: Iterable[K]) -> dict[K, str]:
    if isinstance(keys, str | bytes) or not isinstance(keys, Iterable):
        raise HoldfastError(f"keys is {keys!r}; pass a list of keys")
    return {key: key_name(key) for key in keys}


# Creates a context manager that wraps the work of a term, to log how it ended.
TermObserver = Callable[[Term], AbstractContextManager[object]]


@contextmanager
def _hold_term(term: Term, observer: TermObserver = nullcontext) -> Iterator[Term]:
    """Wraps the work of a term: raises ``LeaseLostError`` if the lease was lost, and releases the lock on exit."""
    has_failed = True
    try:
        with observer(term), term.raise_if_lost():
            yield term
        has_failed = False
    finally:
        term.finish_blocking(has_failed=has_failed)


@asynccontextmanager
async def _hold_term_async(term: Term, observer: TermObserver = nullcontext) -> AsyncIterator[Term]:
    """Like ``_hold_term``, but also cancels the block when the work must stop."""
    has_failed = True
    try:
        term.thread_tracker.enter()
        with observer(term), term.raise_if_lost():
            async with term.cancel_on_loss():
                yield term
        has_failed = False
    finally:
        await term.finish(has_failed=has_failed)
