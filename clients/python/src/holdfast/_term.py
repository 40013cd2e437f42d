import asyncio
import contextlib
import logging
import math
from collections.abc import AsyncIterator, Callable, Iterator

from ._callbacks import EndCallbacks
from ._clock import now
from ._errors import ClosedError, HoldfastError, LeaseLostError
from ._fork import ForkDetector
from ._runtime import AsyncioRuntime, Wakeup, pause, run_despite_signals
from ._sidecar import REQUEST_TIMEOUT, RETRY_DELAY, Json, Request, Sidecar, log
from ._threads import LeftoverWork, WorkThreadTracker
from ._validity import Validity

RENEWALS_PER_LEASE = 3
POLLS_PER_LEASE = 10  # For an older sidecar, which does not say when to poll.
_HANDING_OVER_REASON = "this pod is handing over"
_CANCELLATION_GRACE_PERIOD = 0.1  # A cancellation takes several turns of the event loop to reach the wait for a thread.
_OVERRUN_GRACE_PERIOD = 1.0  # After a pause of the process, the lease is over before the work can notice that.


class Term:
    """Lasts from an acquisition to its release. Only a response of the sidecar extends its deadline."""

    def __init__(self, sidecar: Sidecar, name: str, grant: Json, sent_at: float, release: Request) -> None:
        self.name = name
        self.grant = grant
        self.token: int = grant.get("fencingToken", 0)
        self.validity = Validity()
        self.thread_tracker = WorkThreadTracker()
        self.fork_detector = ForkDetector()  # Of the work.
        self.is_released = False  # After the release.
        self.is_renewing = True
        self.cleanups: list[Callable[[], object]] = []  # Each cancels a job that serves this term.
        self.keep_for_release: Request | None = None  # Replaces the release after work that has succeeded.
        self._sidecar = sidecar
        self._release_request = release
        self._loss_reason = ""
        self._timeout_scope: asyncio.Timeout | None = None
        self._callbacks = EndCallbacks(sidecar.runtime, name)
        self._state_changed = sidecar.runtime.new_event()
        self._sleepers: set[Wakeup] = set()
        self._has_watchdog = False
        self._extend(grant, sent_at)
        sidecar.close_callbacks.add(self.stop)

    def is_forked(self) -> bool:
        """A forked process may read the lease, but must neither renew nor release it."""
        return self.fork_detector.is_forked()

    def refresh_interval(self, requests_per_lease: int, poll_after: float = 0) -> float:
        """Is shorter after a slow response, which has used up a part of its validity."""
        usual, left = poll_after or self.validity.max_validity / requests_per_lease, self.validity.work_time_left()
        return max(min(usual, left / 2) if left > 0 else usual, 0.01)

    def is_held(self) -> bool:
        is_expired = self.validity.work_time_left() <= 0
        if self.fork_detector.is_duplicated_by_gevent():
            self._loss_reason = (
                self._loss_reason or "gevent has copied this work into a forked process, and it goes on in the parent"
            )
        elif self.is_forked() and (is_expired or self.validity.must_stop):
            self._loss_reason = self._loss_reason or "it has ended in the process from which this one was forked"
        elif is_expired:
            self._loss_reason = self._loss_reason or self.validity.expiry_reason()
        return not self._loss_reason

    def stop_error(self) -> HoldfastError | None:
        """Says why the work must stop."""
        if not self.is_held():
            return self._new_loss_error()
        if self._sidecar.is_closed:
            return ClosedError("the client was closed")
        return ClosedError("the call was cancelled, has failed or has ended") if self.validity.must_stop else None

    def _new_loss_error(self) -> LeaseLostError:
        return LeaseLostError(f"the lease was lost: {self._loss_reason}")

    def stop(self, loss_reason: str = "") -> None:
        """Tells the work to stop. Unless the lease is lost, renewals go on, because stopping may take time.

        It takes no mutex, because a signal handler may call it.
        """
        self._loss_reason = self._loss_reason or loss_reason
        if not self.is_forked():
            self.validity.stop()
        for waiter in (self._state_changed, *self._sleepers.copy()):
            waiter.set()
        self._cancel_after(0)

    def _cancel_after(self, seconds: float) -> None:
        if self._timeout_scope and not self._timeout_scope.expired():
            self._timeout_scope.reschedule(
                asyncio.get_running_loop().time() + (0 if self.validity.must_stop else seconds)
            )

    def sleep(self, seconds: float) -> None:
        until, wakeup = now() + seconds, Wakeup()
        self._sleepers.add(wakeup)
        try:
            while not self.stop_error() and (left := until - now()) > 0:
                # Nothing wakes a forked process.
                wakeup.wait(min(left, RETRY_DELAY if self.is_forked() else self.validity.work_time_left()))
        finally:
            self._sleepers.discard(wakeup)

    def update(self, grant: Json, sent_at: float) -> None:
        """Applies a response. A grant without time or with another token ends the term."""
        self.is_held()  # Check the local deadline first, so that a stall is reported as the cause.
        if grant.get("fencingToken", 0) != self.token or not grant.get("validForMs"):
            self.stop(grant.get("detail", "this pod no longer holds the lock"))
            self.validity.end()
        elif self.is_renewing:
            self._extend(grant, sent_at)

    def _extend(self, grant: Json, sent_at: float) -> None:
        self.validity.extend(sent_at + grant.get("waitedMs", 0) / 1000, grant.get("validForMs", 0) / 1000)
        self._cancel_after(0 if self._loss_reason else self.validity.work_time_left())
        if grant.get("handingOver"):
            self.stop(_HANDING_OVER_REASON)

    def renewal_interval(self) -> float:
        return self.refresh_interval(RENEWALS_PER_LEASE, self.grant.get("pollAfterMs", 0) / 1000)

    async def renew_until_lost(self, renewal: Request) -> None:
        self.start_watchdog()
        while self.is_renewing and self.is_held() and not self.is_forked():
            response = await self._sidecar.send(renewal)
            if response.is_retryable():
                await self._sidecar.sleep(min(RETRY_DELAY, self.renewal_interval()))
            else:
                self.update(response.body, response.sent_at)
                await self._sidecar.sleep(self.renewal_interval())

    def on_end(self, callback: Callable[[], object]) -> None:
        if self.is_forked():
            raise HoldfastError("this process has inherited the lease by a fork; call on_end in its parent")
        self._callbacks.add(callback)
        if self.is_released:
            self._callbacks.start_pending()
        elif not isinstance(self._sidecar.runtime, AsyncioRuntime):
            self.start_watchdog()  # Only close() can end the work of a key before its first renewal.

    def start_watchdog(self) -> None:
        """Runs the callbacks in time, and reports work that outlives the lease."""
        if not self._has_watchdog:
            self._has_watchdog = True
            self.cleanups.append(self._sidecar.runtime.start_persistent(self._run_watchdog))

    async def _run_watchdog(self) -> None:
        while not self.stop_error():
            await pause(self.validity.schedule_next_check(), self._state_changed)
        valid_at = now()
        while not self.is_released and now() - valid_at < _OVERRUN_GRACE_PERIOD:
            self._callbacks.start_pending()
            await pause(RETRY_DELAY, self._state_changed)
            if self.is_held():
                self.validity.schedule_next_check()
            if self.validity.remaining():
                valid_at = now()
        if not self.is_released:
            log.warning(
                "%s: the work still runs, and another pod may do the same now (%s); call lease.check() before each"
                " step, or stop the work with lease.on_end",
                self.name,
                self.stop_error(),
            )

    @contextlib.contextmanager
    def raise_if_lost(self) -> Iterator[None]:
        """The end of a block counts as success only if the lease has lasted."""
        try:
            yield
        except Exception as error:
            if self.is_held() or isinstance(error, LeaseLostError):
                raise
            raise self._new_loss_error() from error
        if not self.is_held():
            raise self._new_loss_error()

    @contextlib.asynccontextmanager
    async def cancel_on_loss(self) -> AsyncIterator[None]:
        scope = self._timeout_scope = asyncio.timeout(self.validity.work_time_left())
        try:
            async with scope:
                yield
        except TimeoutError as error:
            if not scope.expired() or not isinstance(error.__context__, asyncio.CancelledError):
                raise
            self._on_cancelled()
            raise self.stop_error() or error from None
        finally:
            self._timeout_scope = None
            if scope.expired():
                self._on_cancelled()

    def _on_cancelled(self) -> None:
        if not self.validity.must_stop:
            self.stop(self.validity.expiry_reason())

    def log_stop_reason(self, error: BaseException | None) -> None:
        """Reports why the work of a leader or a shard had to stop, and its error if that says more."""
        if not self.is_held():
            level = logging.INFO if self._loss_reason == _HANDING_OVER_REASON else logging.WARNING
            log.log(level, "this pod has stopped leading %s: %s", self.name, self._new_loss_error())
        while isinstance(error, LeaseLostError | ClosedError) and self.stop_error():
            error = error.__cause__
        if error:
            log.error("%s: the work has failed", self.name, exc_info=error)

    def finish_blocking(self, *, has_failed: bool) -> None:
        try:
            run_despite_signals(lambda: self.finish(has_failed=has_failed))
        finally:
            if not self.is_released and not self.is_forked():
                self._mark_released()  # Work still runs, so the lease must expire.

    async def finish(self, *, has_failed: bool) -> None:
        """Waits for what the work has left running, and releases the lock."""
        if self.is_released or self.is_forked():
            return
        is_async = isinstance(self._sidecar.runtime, AsyncioRuntime)
        is_interrupted = bool(self.stop_error() or (has_failed and is_async))
        if is_interrupted:
            self.stop()
        thread_checks, is_running = self._wait_for_threads(is_interrupted), True

        def is_work_running() -> bool:
            nonlocal is_running
            is_running = self._callbacks.start_pending() or next(thread_checks, False)
            return is_running

        try:
            await self._sidecar.wait_while(is_work_running)
        finally:
            keep_for_release = None if has_failed else self.keep_for_release
            if not is_running and not await self.release(keep_for_release) and keep_for_release:
                log.warning("%s is done, but the sidecar did not save that, so it may run again", self.name)
            elif is_running and is_async:  # A signal handler has ended the wait, so the lease must expire.
                self._mark_released()

    def _wait_for_threads(self, is_interrupted: bool) -> Iterator[bool]:
        """Yields while a thread goes on with the work. One that only may do so gets no more than the last validity."""
        self.stop()  # Now no step can start.
        step_seen_at, warn_at = now(), now() + REQUEST_TIMEOUT
        while (
            found := LeftoverWork.STEP
            if self.thread_tracker.step_threads
            else is_interrupted and self.thread_tracker.find_leftover_work()
        ):
            if found is LeftoverWork.STEP and self.is_renewing:
                step_seen_at = now()
                if step_seen_at > warn_at and self.validity.remaining():
                    warn_at = math.inf
                    log.warning("%s: this process keeps the lock until the work's step in a thread ends", self.name)
            elif not self.validity.remaining():
                break
            elif self.is_renewing and now() - step_seen_at > _CANCELLATION_GRACE_PERIOD:
                self.is_renewing = False
                log.warning(
                    "%s: a thread that may belong to the work is busy, so this process keeps the lock for up to %.1f s"
                    " more; run steps with lease.to_thread, and start background tasks outside the work",
                    self.name,
                    self.validity.remaining(),
                )
            yield True

    def _mark_released(self) -> None:
        self.is_released, self.is_renewing = True, False
        self.stop("its work has ended")
        self.validity.end()
        self.thread_tracker.close()
        for cancel in self.cleanups:
            cancel()
        self.cleanups.clear()
        self._sidecar.close_callbacks.discard(self.stop)

    async def release(self, instead: Request | None = None) -> bool:
        """Retries, because a sidecar that restarts resumes the lease. If that fails, the lease expires."""
        request, until = (
            instead or self._release_request,
            now() + min(max(self.validity.remaining(), 1), REQUEST_TIMEOUT),
        )
        self._mark_released()
        try:
            while (left := until - now()) > 0:
                if not (response := await self._sidecar.send(request, left)).is_retryable():
                    return response.status < 300
                await self._sidecar.sleep(RETRY_DELAY)
        except (Exception, asyncio.CancelledError, KeyboardInterrupt, SystemExit):  # Also from a signal handler.
            self._sidecar.runtime.start(lambda: self._sidecar.send(request))
            raise
        return False
