import asyncio
import contextlib
import functools
from collections.abc import Awaitable, Callable
from typing import NoReturn

from ._clock import now
from ._fork import ForkDetector
from ._formats import fence_name
from ._lease import Shard
from ._rounds import LongRoundMonitor
from ._runtime import AsyncioRuntime, run_restarting_on_interrupt, sleep_or_wake
from ._sidecar import RETRY_DELAY, Response, log
from ._term import POLLS_PER_LEASE, Term
from ._worker import Worker

_MAX_SHARD_BACKOFF = 30

RoundRunner = Callable[[Term, Shard, float], Awaitable[None]]
"""A function that sleeps for the given number of seconds, and then calls the shard's work function once."""


class ShardRunner:
    """Implements one ``run_shards`` call: starts and stops each shard's work according to the sidecar's responses."""

    def __init__(self, worker: Worker, run_round: RoundRunner) -> None:
        self._worker = worker
        self._sidecar = worker.sidecar
        self._lock = worker.lock
        self._run_round = run_round
        self._state_changed = worker.state_changed
        self._running_terms_by_shard: dict[int, Term] = {}
        # The backoff and the time of the last failure, by shard number.
        self._last_failure_by_shard: dict[int, tuple[float, float]] = {}
        # When each shard's current round (one call of its work function) started. The time is in the future during the
        # delay before a round. The entry of a term's last round stays until the shard is released, because the release
        # waits for any threads that the round left running.
        self._round_start_time_by_shard: dict[int, float] = {}
        self._round_monitor = LongRoundMonitor(worker.lock)
        self._shard_count = 0
        self._accepts_shards = True

    async def run(self) -> NoReturn:
        # Check the lock's mode first. If it were a Leader lock, a poll with a worker ID could make this worker its
        # leader.
        await self._sidecar.read_lock_state(self._lock, "Shards")
        worker = self._worker
        try:
            while True:
                self._apply_response(
                    await worker.poll_with_retry("Shards", running=self._running_terms_by_shard.copy().values())
                )
                terms = self._running_terms_by_shard.copy().values()
                intervals = (term.refresh_interval(POLLS_PER_LEASE, worker.poll_after) for term in terms)
                await sleep_or_wake(min(intervals, default=worker.poll_after), self._state_changed)
        finally:
            self._stop()
            # Drain in a separate task, so that a second cancellation does not stop the renewals.
            if isinstance(self._sidecar.runtime, AsyncioRuntime):
                draining = self._sidecar.runtime.start_restarting_on_cancel(self._finish_work_and_resign)
                await self._sidecar.wait_while(lambda: draining.is_running)
            elif not worker.fork_detector.is_forked():
                run_restarting_on_interrupt(self._finish_work_and_resign)

    def _apply_response(self, response: Response) -> None:
        """Updates the terms of the running shards from a poll response, and starts work for newly granted shards."""
        if "of" not in response.body:
            return
        timeout = response.body.get("handOverTimeoutMs", 0) / 1000
        if warning := self._round_monitor.next_warning(self._round_start_time_by_shard.copy(), timeout, now()):
            log.warning("%s", warning)
        running = self._running_terms_by_shard.copy()
        grants = {grant["shard"]: grant for grant in response.body["shards"]}
        grants |= {grant["shard"]: grant | {"handingOver": True} for grant in response.body["leaving"]}
        if not running:
            self._shard_count = response.body["of"]
        elif self._shard_count != response.body["of"]:
            # The shard count has changed. An old shard can overlap with any new one, so stop all old work first.
            grants = {}
        for number, term in running.items():
            term.update(grants.pop(number, {}), response.sent_at)
        for number, grant in grants.items():
            resignation = self._worker.new_resign_request({"shard": number, "fencingToken": grant["fencingToken"]})
            name = f"shard {number} of {self._lock}"
            term = self._running_terms_by_shard[number] = Term(
                self._sidecar, name, grant, response.sent_at, resignation
            )
            fence = fence_name(self._lock, "", number)
            shard = Shard(term, term.token, fence, number, self._shard_count, grant["shardSelector"])
            exit_on_overrun = self._sidecar.exits_on_overrun(response)
            self._sidecar.runtime.start_shielded(functools.partial(self._run_term, term, shard, exit_on_overrun))

    async def _run_term(self, term: Term, shard: Shard, exit_on_overrun: bool) -> None:
        """Runs the work of a newly granted shard until it fails or must stop, and then releases the shard."""
        if self._running_terms_by_shard.get(shard.number) is not term:
            return  # The task was restarted after a cancellation, but its first run has already released the shard.
        try:
            if (
                self._worker.try_claim_fencing_token(shard.number, term)
                and self._accepts_shards
                and not term.is_forked()
            ):
                term.fork_detector = ForkDetector()
                term.start_watchdog(exit_on_overrun=exit_on_overrun)
                if isinstance(self._sidecar.runtime, AsyncioRuntime):
                    term.thread_tracker.enter()
                await self._run_rounds(term, shard)
        finally:
            with contextlib.suppress(asyncio.CancelledError):
                await term.finish(has_failed=True)
            self._round_start_time_by_shard.pop(shard.number, None)
            del self._running_terms_by_shard[shard.number]
            self._state_changed.set()

    async def _run_rounds(self, term: Term, shard: Shard) -> None:
        """Waits for the shard's backoff, and then calls the work function repeatedly until it fails or must stop."""
        backoff, failed_at = self._last_failure_by_shard.pop(shard.number, (0, 0))
        delay = max(0, failed_at + backoff - now())
        try:
            while not term.stop_error() and not term.is_forked():
                self._round_start_time_by_shard[shard.number] = now() + delay
                with term.running_block():
                    await self._run_round(term, shard, delay)
                backoff, delay = 0, 1
        # Also catch SystemExit and a CancelledError from another task, which would end this thread or task silently.
        except BaseException as error:
            if isinstance(self._sidecar.runtime, AsyncioRuntime) and _is_cancellation_or_exit(error):
                raise
            if term.stop_error():
                term.log_stop_reason(error)
            else:
                self._last_failure_by_shard[shard.number] = (min(max(2 * backoff, 1), _MAX_SHARD_BACKOFF), now())
                log.exception("the work has failed, so this pod gives up %s", term.name)
        else:
            term.log_stop_reason(None)

    def _stop(self) -> None:
        self._accepts_shards = False
        for term in self._running_terms_by_shard.copy().values():
            term.stop()

    async def _finish_work_and_resign(self) -> None:
        """Keeps renewing the shards until their work has returned, and then resigns from the lock.

        Resigning earlier would stop the renewals.
        """
        while self._running_terms_by_shard:
            self._apply_response(
                await self._sidecar.send(
                    self._worker.new_request("?more=false", self._running_terms_by_shard.copy().values()), 1
                )
            )
            await sleep_or_wake(RETRY_DELAY, self._state_changed)
        self._apply_response(await self._sidecar.send(self._worker.new_resign_request(), 1))
        while self._running_terms_by_shard:
            await sleep_or_wake(RETRY_DELAY, self._state_changed)


def _is_cancellation_or_exit(error: BaseException) -> bool:
    """Returns whether an exception is a cancellation of the current task or an exit, and not a failure of the work."""
    if isinstance(error, asyncio.CancelledError):
        task = asyncio.current_task()
        return bool(task and task.cancelling())
    return not isinstance(error, Exception)
