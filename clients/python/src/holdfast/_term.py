import asyncio
import contextlib
import logging
import math
from collections.abc import AsyncIterator, Callable, Iterator

from ._blocked_loop import CHECKS_DURING_TIME_TO_STOP, check_thread
from ._callbacks import EndCallbacks
from ._clock import now
from ._errors import ClosedError, HoldfastError, LeaseLostError
from ._fork import ForkDetector, after_fork
from ._overrun import MIN_TIME_TO_STOP, log_and_exit
from ._runtime import AsyncioRuntime, Wakeup, run_restarting_on_interrupt, sleep_or_wake
from ._sidecar import REQUEST_TIMEOUT, RETRY_DELAY, Json, Request, Sidecar, log
from ._threads import LeftoverWork, WorkThreadTracker
from ._validity import Validity

RENEWALS_PER_LEASE = 3
POLLS_PER_LEASE = 10  # Limits the delay before a failed poll is retried.
_HANDING_OVER_REASON = "this pod is handing over"
# Why a key's lease was lost, by the "ending" of the sidecar's last grant or the "reason" of its refusal to renew.
_LOSS_REASON_BY_ENDING = {
    "max-hold": "it has reached the lock's maxHold",
    "revoked": "it was revoked",
    "fewer-holders": "the lock now allows fewer holders",
}
# How many seconds renewals continue after async work was interrupted, if a busy thread only might belong to that work.
# This leaves time to find out. A thread counts as left over from the work only once nothing awaits its call any more,
# and an asyncio cancellation takes several event loop iterations to reach that await.
_CANCELLATION_GRACE_PERIOD = 0.1
# How many seconds the release of a key waits for its response even if an overrun is near.
_MIN_KEY_RELEASE_TIMEOUT = 0.2

# The unreleased terms whose overrun would exit the process.
_terms_that_exit_on_overrun: set[Term] = set()
after_fork(_terms_that_exit_on_overrun.clear)


def _tokens_of(grant: Json) -> object:
    """Returns what identifies a grant's term. A list of one key may get ``fencingToken`` in only some responses."""
    return grant.get("fencingTokens") or grant.get("fencingToken")


class Term:
    """Tracks one hold of a key, leadership or shard, from acquisition to release.

    It tells the work to stop shortly before the validity expires. Only a response from the sidecar can extend the
    validity.
    """

    def __init__(self, sidecar: Sidecar, name: str, grant: Json, sent_at: float, release: Request) -> None:
        self.name = name
        self.grant = grant
        self.token: int = grant.get("fencingToken", 0)
        self.validity = Validity()
        self.thread_tracker = WorkThreadTracker()
        self.fork_detector = ForkDetector()  # Identifies the process and thread that run the work.
        self.is_released = False
        self.is_renewing = True
        self.cleanups: list[Callable[[], object]] = []  # Called on release, mostly to cancel background jobs.
        # The release request with keepFor, which replaces the normal one if the work succeeds.
        self.keep_for_release_request: Request | None = None
        self._sidecar = sidecar
        self._release_request = release
        self._loss_reason = ""
        self._ending: str = grant.get("ending", "")
        self._is_key = "leaseId" in grant
        self._timeout_scope: asyncio.Timeout | None = None
        self._callbacks = EndCallbacks(sidecar.runtime, name)
        self._state_changed = sidecar.runtime.new_event()
        self._sleeper_wakeups: set[Wakeup] = set()
        self._has_watchdog = False
        self._is_block_running = False
        self._late_checks = 0  # How many checks in a row have seen the async work run after it had to stop.
        self._extend(grant, sent_at)
        if not self._is_key:  # Closing the client lets the work under a key finish.
            sidecar.close_callbacks.add(self.stop)

    def is_forked(self) -> bool:
        """Returns whether this is a forked child, which may read the lease but must neither renew nor release it."""
        return self.fork_detector.is_forked()

    def refresh_interval(self, requests_per_lease: int, poll_after: float = 0) -> float:
        """Returns the seconds until the next renewal or poll.

        That is ``poll_after``, or the lease duration divided by ``requests_per_lease`` if it is 0. The delay is at most
        half of the time until the work must stop, because a slow response has already used up part of the validity that
        it grants.
        """
        usual, left = poll_after or self.validity.max_validity / requests_per_lease, self.validity.work_time_left()
        return max(min(usual, left / 2) if left > 0 else usual, 0.01)

    def is_held(self) -> bool:
        """Returns whether the lease is still held, and records the reason if it has just been lost."""
        is_expired = self.validity.work_time_left() <= 0
        if self.fork_detector.is_duplicated_by_gevent():
            self._loss_reason = (
                self._loss_reason or "gevent has copied this work into a forked process, and it goes on in the parent"
            )
        elif self.is_forked() and (is_expired or self.validity.must_stop):
            self._loss_reason = self._loss_reason or "it has ended in the process from which this one was forked"
        elif is_expired:
            self._loss_reason = self._loss_reason or self._expiry_reason()
        return not self._loss_reason

    def _expiry_reason(self) -> str:
        return _LOSS_REASON_BY_ENDING.get(self._ending) or self.validity.expiry_reason()

    def stop_error(self) -> HoldfastError | None:
        """Returns the error that explains why the work must stop, or None if it may continue."""
        if not self.is_held():
            return self._new_loss_error()
        return ClosedError(f"{self.name}: {reason}") if (reason := self._stop_reason()) else None

    def _stop_reason(self) -> str:
        if self._loss_reason:
            return f"the lease was lost: {self._loss_reason}"
        if self._sidecar.is_closed and not self._is_key:
            return "the client was closed"
        return "the call was cancelled, has failed or has ended" if self.validity.must_stop else ""

    def _new_loss_error(self) -> LeaseLostError:
        return LeaseLostError(f"{self.name}: {self._stop_reason()}")

    def stop(self, loss_reason: str = "") -> None:
        """Tells the work to stop, and records the lease as lost if a ``loss_reason`` is given.

        Without one, the lease is still renewed, because the work may need time to stop. This method takes no mutex,
        because a signal handler may call it.
        """
        self._loss_reason = self._loss_reason or loss_reason
        if not self.is_forked():
            self.validity.mark_must_stop()
        for waiter in (self._state_changed, *self._sleeper_wakeups.copy()):
            waiter.set()
        self._reschedule_cancellation(0)

    def _reschedule_cancellation(self, seconds: float) -> None:
        """Reschedules the cancellation of the async block, if there is one. It is immediate if the work must stop."""
        if self._timeout_scope and not self._timeout_scope.expired():
            self._timeout_scope.reschedule(
                asyncio.get_running_loop().time() + (0 if self.validity.must_stop else seconds)
            )

    def sleep(self, seconds: float) -> None:
        until, wakeup = now() + seconds, Wakeup()
        self._sleeper_wakeups.add(wakeup)
        try:
            while not self.stop_error() and (left := until - now()) > 0:
                # A forked child must poll, because the parent's wakeups do not reach it.
                wakeup.wait(min(left, RETRY_DELAY if self.is_forked() else self.validity.work_time_left()))
        finally:
            self._sleeper_wakeups.discard(wakeup)

    def update(self, grant: Json, sent_at: float) -> None:
        """Applies a renewal or poll response. The term is lost if it has no validity or a different fencing token."""
        self.is_held()  # Check the local deadline first, so that a stall is reported as the cause.
        self._ending = grant.get("reason") or grant.get("ending") or self._ending
        if _tokens_of(grant) != _tokens_of(self.grant) or not grant.get("validForMs"):
            detail = grant.get("detail", "this pod no longer holds the lock")
            self.stop(_LOSS_REASON_BY_ENDING.get(self._ending) or detail)
            self.validity.expire_now()
        elif self.is_renewing:
            self._extend(grant, sent_at)

    def _extend(self, grant: Json, sent_at: float) -> None:
        """Extends the validity by a grant. If the grant announces a hand-over, also tells the work to stop."""
        self.validity.extend(sent_at + grant.get("waitedMs", 0) / 1000, grant.get("validForMs", 0) / 1000)
        self._reschedule_cancellation(0 if self._loss_reason else self.validity.work_time_left())
        if grant.get("handingOver"):
            self.stop(_HANDING_OVER_REASON)

    def renewal_interval(self) -> float:
        return self.refresh_interval(RENEWALS_PER_LEASE, self.grant.get("pollAfterMs", 0) / 1000)

    async def renew_until_lost(self, renewal: Request) -> None:
        """Renews a key's lease until the term is lost or released."""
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

    def start_watchdog(self, *, exit_on_overrun: bool = False) -> None:
        """Starts the job that runs the ``on_end`` callbacks when the work must stop. Later calls do nothing.

        If the work is still running after the validity has expired, the job exits the process or logs a warning.
        """
        if not self._has_watchdog:
            self._has_watchdog = True
            if exit_on_overrun:
                _terms_that_exit_on_overrun.add(self)
                if isinstance(self._sidecar.runtime, AsyncioRuntime):
                    loop = asyncio.get_running_loop()
                    self.cleanups.append(check_thread.add(lambda: self._check_outside_event_loop(loop)))
            self.cleanups.append(self._sidecar.runtime.start_shielded(self._run_watchdog))

    async def _run_watchdog(self) -> None:
        while not self.stop_error():
            await sleep_or_wake(self.validity.schedule_next_check(), self._state_changed)
        await self._sidecar.sleep(0)  # Lets the event loop deliver the cancellation, from which the time counts.
        earliest_overrun_at = now() + MIN_TIME_TO_STOP
        while not self.is_released:
            is_callback_running = self._callbacks.start_pending()
            # Read the validity again after each wait, because a hand-over keeps extending it while the work stops.
            left = max(self.validity.remaining(), earliest_overrun_at - now())
            if not left and (self._is_block_running or is_callback_running or self.thread_tracker.has_confirmed_work()):
                self._on_overrun()
                return
            await sleep_or_wake(min(left or RETRY_DELAY, RETRY_DELAY), self._state_changed)
            if self.is_held():
                self.validity.schedule_next_check()

    def _check_outside_event_loop(self, loop: asyncio.AbstractEventLoop) -> None:
        """Exits if the work overruns in a step that blocks the event loop, or in a ``Lease.to_thread`` call.

        Work that merely waits for an event loop that other code blocks does nothing, so it causes no exit.
        """
        is_running = bool(self.thread_tracker.to_thread_call_thread_ids) or (
            self._is_block_running and self.thread_tracker.is_task_of_work(asyncio.current_task(loop))
        )
        self._late_checks = self._late_checks + 1 if is_running and self.validity.work_time_left() <= 0 else 0
        is_overrun = self._late_checks > CHECKS_DURING_TIME_TO_STOP and not self.validity.remaining()
        if is_overrun and self in _terms_that_exit_on_overrun:
            self._on_overrun()

    def _on_overrun(self) -> None:
        overrun = (
            f"the work still runs, and another pod may do the same now ({self._stop_reason()}); call lease.check()"
            " before each step, or stop the work with lease.on_end"
        )
        if self in _terms_that_exit_on_overrun:
            advice = "if all its writes are fenced, create the client with exit_on_overrun=False"
            log_and_exit(f"{self.name}: exiting, because {overrun}; {advice}")
        log.warning("%s: %s", self.name, overrun)

    @contextlib.contextmanager
    def running_block(self) -> Iterator[None]:
        """Wraps the application's code, so that the client's own steps after it never count as an overrun."""
        self._is_block_running = True
        try:
            yield
        finally:
            self._is_block_running = False

    @contextlib.contextmanager
    def raise_if_lost(self) -> Iterator[None]:
        """Wraps the work, and raises ``LeaseLostError`` if the lease was lost before it finished, even on success."""
        try:
            with self.running_block():
                yield
        except Exception as error:
            if self.is_held() or isinstance(error, LeaseLostError):
                raise
            raise self._new_loss_error() from error
        if not self.is_held():
            raise self._new_loss_error()

    @contextlib.asynccontextmanager
    async def cancel_on_loss(self) -> AsyncIterator[None]:
        """Cancels the enclosed block when the work must stop, and raises the reason instead of ``TimeoutError``."""
        scope = self._timeout_scope = asyncio.timeout(self.validity.work_time_left())
        try:
            async with scope:
                yield
        except TimeoutError as error:
            if not scope.expired() or not isinstance(error.__context__, asyncio.CancelledError):
                raise
            self._on_timeout_scope_expired()
            raise self.stop_error() or error from None
        finally:
            self._timeout_scope = None
            if scope.expired():
                self._on_timeout_scope_expired()

    def _on_timeout_scope_expired(self) -> None:
        """Records the lease as lost after the block's timeout has fired, unless the work was already told to stop."""
        if not self.validity.must_stop:
            self.stop(self._expiry_reason())

    def log_stop_reason(self, error: BaseException | None) -> None:
        """Logs why a leader's or shard's work had to stop, and the work's error unless that only reflects the stop."""
        if not self.is_held():
            level = logging.INFO if self._loss_reason == _HANDING_OVER_REASON else logging.WARNING
            log.log(level, "this pod has stopped leading %s: %s", self.name, self._stop_reason())
        while isinstance(error, LeaseLostError | ClosedError) and self.stop_error():
            error = error.__cause__
        if error:
            log.error("%s: the work has failed", self.name, exc_info=error)

    def finish_blocking(self, *, has_failed: bool) -> None:
        """Runs ``finish`` for the blocking client, and resumes it if a signal handler interrupts it."""
        try:
            run_restarting_on_interrupt(lambda: self.finish(has_failed=has_failed))
        finally:
            if not self.is_released and not self.is_forked():
                self._mark_released()  # Work is still running, so let the lease expire instead of releasing it.

    async def finish(self, *, has_failed: bool) -> None:
        """Waits for the ``on_end`` callbacks and for threads that the work left running, and then releases the lock."""
        if self.is_released or self.is_forked():
            return
        is_async = isinstance(self._sidecar.runtime, AsyncioRuntime)
        is_interrupted = bool(self.stop_error() or (has_failed and is_async))
        if is_interrupted:
            self.stop()
        thread_checks, is_running = self._poll_leftover_threads(is_interrupted), True

        def is_work_running() -> bool:
            nonlocal is_running
            is_running = self._callbacks.start_pending() or next(thread_checks, False)
            return is_running

        try:
            await self._sidecar.wait_while(is_work_running)
        finally:
            keep_for_release_request = None if has_failed else self.keep_for_release_request
            if not is_running and not await self.release(keep_for_release_request) and keep_for_release_request:
                log.warning("%s is done, but the sidecar did not save that, so it may run again", self.name)
            elif is_running and is_async:  # A signal handler interrupted the wait, so let the lease expire.
                self._mark_released()

    def _poll_leftover_threads(self, is_interrupted: bool) -> Iterator[bool]:
        """Yields True for as long as another thread may still be running part of the work.

        For a thread that is known to belong to the work, the lease keeps being renewed. For a thread that only might
        belong to it, renewals stop, and the wait ends when the remaining validity expires.
        """
        self.stop()  # From now on, Lease.to_thread starts no new calls.
        work_seen_at, warn_at = now(), now() + REQUEST_TIMEOUT
        while (
            found := LeftoverWork.CONFIRMED
            if self.thread_tracker.to_thread_call_thread_ids
            else is_interrupted and self.thread_tracker.find_leftover_work()
        ):
            if found is LeftoverWork.CONFIRMED and self.is_renewing:
                work_seen_at = now()
                if work_seen_at > warn_at and self.validity.remaining():
                    warn_at = math.inf
                    log.warning("%s: this process keeps the lock until the work's step in a thread ends", self.name)
            elif not self.validity.remaining():
                break
            elif self.is_renewing and now() - work_seen_at > _CANCELLATION_GRACE_PERIOD:
                self.is_renewing = False
                log.warning(
                    "%s: a thread that may belong to the work is busy, so this process keeps the lock for up to %.1f s"
                    " more; run steps with lease.to_thread, and start background tasks outside the work",
                    self.name,
                    self.validity.remaining(),
                )
            yield True

    def _mark_released(self) -> None:
        """Ends the term locally and stops its background jobs, without notifying the sidecar."""
        _terms_that_exit_on_overrun.discard(self)
        self.is_released, self.is_renewing = True, False
        self.stop("its work has ended")
        self.validity.expire_now()
        self.thread_tracker.close()
        for cancel in self.cleanups:
            cancel()
        self.cleanups.clear()
        self._sidecar.close_callbacks.discard(self.stop)

    def _release_timeout(self) -> float:
        """Returns how many seconds the release may wait for the sidecar.

        The work of a leader or a shard may be the one that releases a key, so a key waits only until such work must
        stop. Otherwise an unresponsive sidecar would make that work overrun.
        """
        timeout = min(max(self.validity.remaining(), 1), REQUEST_TIMEOUT)
        if self._is_key:
            for term in _terms_that_exit_on_overrun.copy():
                timeout = min(timeout, max(term.validity.work_time_left(), _MIN_KEY_RELEASE_TIMEOUT))
        return timeout

    async def release(self, override: Request | None = None) -> bool:
        """Ends the term, sends the release request (or ``override``), and returns whether the sidecar confirmed it.

        It retries while the sidecar is unavailable, because a restarted sidecar resumes the lease. If all attempts
        fail, the lease expires.
        """
        request, until = override or self._release_request, now() + self._release_timeout()
        self._mark_released()
        try:
            while (left := until - now()) > 0:
                if not (response := await self._sidecar.send(request, left)).is_retryable():
                    return response.status < 300
                await self._sidecar.sleep(RETRY_DELAY)
        # If interrupted, for example by a signal handler, send the release once more in the background.
        except Exception, asyncio.CancelledError, KeyboardInterrupt, SystemExit:
            self._sidecar.runtime.start(lambda: self._sidecar.send(request))
            raise
        return False
