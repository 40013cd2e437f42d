import asyncio
import contextlib
import logging
import math
from collections.abc import AsyncIterator, Callable, Iterator

from ._callbacks import EndCallbacks
from ._clock import now
from ._errors import ClosedError, HoldfastError, LeaseLostError
from ._fork import Origin
from ._runtime import Tasks, Wakeup, pause, run_to_end
from ._sidecar import RETRY_DELAY, TIMEOUT, Json, Request, Sidecar, log
from ._threads import Leftover, WorkThreads
from ._validity import Validity

RENEWALS_PER_LEASE = 3
POLLS_PER_LEASE = 10  # For an older sidecar, which does not say when to poll.
_HANDING_OVER = "this pod is handing over"
_TIME_TO_CANCEL = 0.1  # A cancellation takes several turns of the event loop to reach the wait for a thread.
_TIME_TO_NOTICE = 1.0  # After a pause of the process, the lease is over before the work can notice that.


class Term:
    """Lasts from an acquisition to its release. Only a response of the sidecar extends its deadline."""

    def __init__(self, sidecar: Sidecar, name: str, grant: Json, sent_at: float, release: Request) -> None:
        self.name = name
        self.grant = grant
        self.token: int = grant.get("fencingToken", 0)
        self.validity = Validity()
        self.threads = WorkThreads()
        self.origin = Origin()  # Of the work.
        self.is_over = False  # After the release.
        self.is_renewed = True
        self.jobs: list[Callable[[], object]] = []  # Each cancels a job that serves this term.
        self.keeping: Request | None = None  # Replaces the release after work that has succeeded.
        self._sidecar = sidecar
        self._release = release
        self._lost = ""
        self._scope: asyncio.Timeout | None = None
        self._callbacks = EndCallbacks(sidecar.runtime, name)
        self._changed = sidecar.runtime.event()
        self._sleepers: set[Wakeup] = set()
        self._is_watched = False
        self._extend(grant, sent_at)
        sidecar.on_close.add(self.stop)

    def is_inherited(self) -> bool:
        """A forked process may read the lease, but must neither renew nor release it."""
        return self.origin.is_inherited()

    def interval(self, per_lease: int, poll_after: float = 0) -> float:
        """Is shorter after a slow response, which has used up a part of its validity."""
        usual, left = poll_after or self.validity.longest / per_lease, self.validity.time_to_work()
        return max(min(usual, left / 2) if left > 0 else usual, 0.01)

    def is_held(self) -> bool:
        is_expired = self.validity.time_to_work() <= 0
        if self.origin.is_cloned():
            self._lost = self._lost or "gevent has copied this work into a forked process, and it goes on in the parent"
        elif self.is_inherited() and (is_expired or self.validity.must_stop):
            self._lost = self._lost or "it has ended in the process from which this one was forked"
        elif is_expired:
            self._lost = self._lost or self.validity.why_expired()
        return not self._lost

    def error(self) -> HoldfastError | None:
        """Says why the work must stop."""
        if not self.is_held():
            return self._loss()
        if self._sidecar.is_closed:
            return ClosedError("the client was closed")
        return ClosedError("the call was cancelled, has failed or has ended") if self.validity.must_stop else None

    def _loss(self) -> LeaseLostError:
        return LeaseLostError(f"the lease was lost: {self._lost}")

    def stop(self, lost: str = "") -> None:
        """Tells the work to stop. Unless the lease is lost, renewals go on, because stopping may take time.

        It takes no mutex, because a signal handler may call it.
        """
        self._lost = self._lost or lost
        if not self.is_inherited():
            self.validity.stop()
        for waiter in (self._changed, *self._sleepers.copy()):
            waiter.set()
        self._cancel_after(0)

    def _cancel_after(self, seconds: float) -> None:
        if self._scope and not self._scope.expired():
            self._scope.reschedule(asyncio.get_running_loop().time() + (0 if self.validity.must_stop else seconds))

    def sleep(self, seconds: float) -> None:
        until, wakeup = now() + seconds, Wakeup()
        self._sleepers.add(wakeup)
        try:
            while not self.error() and (left := until - now()) > 0:
                # Nothing wakes a forked process.
                wakeup.wait(min(left, RETRY_DELAY if self.is_inherited() else self.validity.time_to_work()))
        finally:
            self._sleepers.discard(wakeup)

    def update(self, grant: Json, sent_at: float) -> None:
        """Applies a response. A grant without time or with another token ends the term."""
        self.is_held()  # Check the local deadline first, so that a stall is reported as the cause.
        if grant.get("fencingToken", 0) != self.token or not grant.get("validForMs"):
            self.stop(grant.get("detail", "this pod no longer holds the lock"))
            self.validity.end()
        elif self.is_renewed:
            self._extend(grant, sent_at)

    def _extend(self, grant: Json, sent_at: float) -> None:
        self.validity.extend(sent_at + grant.get("waitedMs", 0) / 1000, grant.get("validForMs", 0) / 1000)
        self._cancel_after(0 if self._lost else self.validity.time_to_work())
        if grant.get("handingOver"):
            self.stop(_HANDING_OVER)

    def renewal_interval(self) -> float:
        return self.interval(RENEWALS_PER_LEASE, self.grant.get("pollAfterMs", 0) / 1000)

    async def renew(self, renewal: Request) -> None:
        self.watch()
        while self.is_renewed and self.is_held() and not self.is_inherited():
            response = await self._sidecar.send(renewal)
            if response.may_retry():
                await self._sidecar.sleep(min(RETRY_DELAY, self.renewal_interval()))
            else:
                self.update(response.body, response.sent_at)
                await self._sidecar.sleep(self.renewal_interval())

    def on_end(self, callback: Callable[[], object]) -> None:
        if self.is_inherited():
            raise HoldfastError("this process has inherited the lease by a fork; call on_end in its parent")
        self._callbacks.add(callback)
        if self.is_over:
            self._callbacks.run()
        elif not isinstance(self._sidecar.runtime, Tasks):
            self.watch()  # Only close() can end the work of a key before its first renewal.

    def watch(self) -> None:
        """Runs the callbacks in time, and reports work that outlives the lease."""
        if not self._is_watched:
            self._is_watched = True
            self.jobs.append(self._sidecar.runtime.keep(self._watch))

    async def _watch(self) -> None:
        while not self.error():
            await pause(self.validity.next_check(), self._changed)
        valid_at = now()
        while not self.is_over and now() - valid_at < _TIME_TO_NOTICE:
            self._callbacks.run()
            await pause(RETRY_DELAY, self._changed)
            if self.is_held():
                self.validity.next_check()
            if self.validity.left():
                valid_at = now()
        if not self.is_over:
            log.warning(
                "%s: the work still runs, and another pod may do the same now (%s); call lease.check() before each"
                " step, or stop the work with lease.on_end",
                self.name,
                self.error(),
            )

    @contextlib.contextmanager
    def guard(self) -> Iterator[None]:
        """The end of a block counts as success only if the lease has lasted."""
        try:
            yield
        except Exception as error:
            if self.is_held() or isinstance(error, LeaseLostError):
                raise
            raise self._loss() from error
        if not self.is_held():
            raise self._loss()

    @contextlib.asynccontextmanager
    async def cancel_in_time(self) -> AsyncIterator[None]:
        scope = self._scope = asyncio.timeout(self.validity.time_to_work())
        try:
            async with scope:
                yield
        except TimeoutError as error:
            if not scope.expired() or not isinstance(error.__context__, asyncio.CancelledError):
                raise
            self._on_cancelled()
            raise self.error() or error from None
        finally:
            self._scope = None
            if scope.expired():
                self._on_cancelled()

    def _on_cancelled(self) -> None:
        if not self.validity.must_stop:
            self.stop(self.validity.why_expired())

    def log_end(self, error: BaseException | None) -> None:
        """Reports why the work of a leader or a shard had to stop, and its error if that says more."""
        if not self.is_held():
            level = logging.INFO if self._lost == _HANDING_OVER else logging.WARNING
            log.log(level, "this pod has stopped leading %s: %s", self.name, self._loss())
        while isinstance(error, LeaseLostError | ClosedError) and self.error():
            error = error.__cause__
        if error:
            log.error("%s: the work has failed", self.name, exc_info=error)

    def finish_blocking(self, *, has_failed: bool) -> None:
        try:
            run_to_end(lambda: self.finish(has_failed=has_failed))
        finally:
            if not self.is_over and not self.is_inherited():
                self._end()  # Work still runs, so the lease must expire.

    async def finish(self, *, has_failed: bool) -> None:
        """Waits for what the work has left running, and releases the lock."""
        if self.is_over or self.is_inherited():
            return
        is_async = isinstance(self._sidecar.runtime, Tasks)
        is_cut_short = bool(self.error() or (has_failed and is_async))
        if is_cut_short:
            self.stop()
        threads_run, goes_on = self._wait_for_threads(is_cut_short), True

        def work_goes_on() -> bool:
            nonlocal goes_on
            goes_on = self._callbacks.run() or next(threads_run, False)
            return goes_on

        try:
            await self._sidecar.wait_while(work_goes_on)
        finally:
            keeping = None if has_failed else self.keeping
            if not goes_on and not await self.release(keeping) and keeping:
                log.warning("%s is done, but the sidecar did not save that, so it may run again", self.name)
            elif goes_on and is_async:  # A signal handler has ended the wait, so the lease must expire.
                self._end()

    def _wait_for_threads(self, is_cut_short: bool) -> Iterator[bool]:
        """Yields while a thread goes on with the work. One that only may do so gets no more than the last validity."""
        self.stop()  # Now no step can start.
        step_at, warn_at = now(), now() + TIMEOUT
        while found := Leftover.STEP if self.threads.steps else is_cut_short and self.threads.search():
            if found is Leftover.STEP and self.is_renewed:
                step_at = now()
                if step_at > warn_at and self.validity.left():
                    warn_at = math.inf
                    log.warning("%s: this process keeps the lock until the work's step in a thread ends", self.name)
            elif not self.validity.left():
                break
            elif self.is_renewed and now() - step_at > _TIME_TO_CANCEL:
                self.is_renewed = False
                log.warning(
                    "%s: a thread that may belong to the work is busy, so this process keeps the lock for up to %.1f s"
                    " more; run steps with lease.to_thread, and start background tasks outside the work",
                    self.name,
                    self.validity.left(),
                )
            yield True

    def _end(self) -> None:
        self.is_over, self.is_renewed = True, False
        self.stop("its work has ended")
        self.validity.end()
        self.threads.end()
        for cancel in self.jobs:
            cancel()
        self.jobs.clear()
        self._sidecar.on_close.discard(self.stop)

    async def release(self, instead: Request | None = None) -> bool:
        """Retries, because a sidecar that restarts resumes the lease. If that fails, the lease expires."""
        request, until = instead or self._release, now() + min(max(self.validity.left(), 1), TIMEOUT)
        self._end()
        try:
            while (left := until - now()) > 0:
                if not (response := await self._sidecar.send(request, left)).may_retry():
                    return response.status < 300
                await self._sidecar.sleep(RETRY_DELAY)
        except (Exception, asyncio.CancelledError, KeyboardInterrupt, SystemExit):  # Also from a signal handler.
            self._sidecar.runtime.start(lambda: self._sidecar.send(request))
            raise
        return False
