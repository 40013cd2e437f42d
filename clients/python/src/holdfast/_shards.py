import asyncio
import contextlib
import functools
from collections.abc import Awaitable, Callable
from typing import NoReturn

from ._clock import now
from ._fork import Origin
from ._formats import fence_name
from ._lease import Shard
from ._rounds import DEFAULT_HAND_OVER_TIMEOUT, LongRounds
from ._runtime import Tasks, pause, run_to_end
from ._sidecar import RETRY_DELAY, Response, log
from ._term import POLLS_PER_LEASE, Term
from ._worker import Worker

_LONGEST_BACKOFF = 30

Round = Callable[[Term, Shard, float], Awaitable[None]]
"""Sleeps for some seconds, and then runs the work once."""


class ShardRun:
    """Starts and stops the work of each shard, as the sidecar's responses say."""

    def __init__(self, worker: Worker, run_round: Round) -> None:
        self._worker = worker
        self._sidecar = worker.sidecar
        self._lock = worker.lock
        self._run_round = run_round
        self._changed = worker.changed
        self._running: dict[int, Term] = {}
        self._failures: dict[int, tuple[float, float]] = {}  # The backoff, and the time of the failure.
        # A start lies in the future during the pause before its round. The last round of a term lasts until the
        # release, which waits for any step that the round has left running in a thread.
        self._round_starts: dict[int, float] = {}
        self._long_rounds = LongRounds(worker.lock)
        self._of = 0
        self._goes_on = True

    async def run(self) -> NoReturn:
        # This checks the mode first, because a poll with an id would take the term of a Leader lock.
        await self._sidecar.state(self._lock, "Shards")
        worker = self._worker
        try:
            while True:
                self._update(await worker.poll("Shards", running=self._running.copy().values()))
                terms = self._running.copy().values()
                intervals = (term.interval(POLLS_PER_LEASE, worker.poll_after) for term in terms)
                await pause(min(intervals, default=worker.poll_after or 1), self._changed)
        finally:
            self._stop()
            if isinstance(self._sidecar.runtime, Tasks):  # A second cancellation must not end the renewals.
                draining = self._sidecar.runtime.lasting(self._drain)
                await self._sidecar.wait_while(lambda: draining.is_running)
            elif not worker.origin.is_inherited():
                run_to_end(self._drain)

    def _update(self, response: Response) -> None:
        if "of" not in response.body:
            return
        timeout = response.body.get("handOverTimeoutMs", 0) / 1000 or DEFAULT_HAND_OVER_TIMEOUT
        if warning := self._long_rounds.warning(self._round_starts.copy(), timeout, now()):
            log.warning("%s", warning)
        running = self._running.copy()
        grants = {grant["shard"]: grant for grant in response.body["shards"]}
        grants |= {grant["shard"]: grant | {"handingOver": True} for grant in response.body["leaving"]}
        if not running:
            self._of = response.body["of"]
        elif self._of != response.body["of"]:
            grants = {}  # Any old shard may have rows of a new one, so all old work ends first.
        for number, term in running.items():
            term.update(grants.pop(number, {}), response.sent_at)
        for number, grant in grants.items():
            resignation = self._worker.resignation({"shard": number, "fencingToken": grant["fencingToken"]})
            name = f"shard {number} of {self._lock}"
            term = self._running[number] = Term(self._sidecar, name, grant, response.sent_at, resignation)
            fence = fence_name(self._lock, "", number)
            shard = Shard(term, term.token, fence, number, self._of, grant["shardSelector"])
            self._sidecar.runtime.keep(functools.partial(self._own, term, shard))

    async def _own(self, term: Term, shard: Shard) -> None:
        if self._running.get(shard.number) is not term:
            return  # Only a task that was cancelled before its start has something left to do.
        try:
            if self._worker.may_start(shard.number, term) and self._goes_on and not term.is_inherited():
                term.origin = Origin()
                term.watch()
                if isinstance(self._sidecar.runtime, Tasks):
                    term.threads.enter()
                await self._repeat(term, shard)
        finally:
            with contextlib.suppress(asyncio.CancelledError):
                await term.finish(has_failed=True)
            self._round_starts.pop(shard.number, None)
            del self._running[shard.number]
            self._changed.set()

    async def _repeat(self, term: Term, shard: Shard) -> None:
        backoff, failed_at = self._failures.pop(shard.number, (0, 0))
        delay = max(0, failed_at + backoff - now())
        try:
            while not term.error() and not term.is_inherited():
                self._round_starts[shard.number] = now() + delay
                await self._run_round(term, shard, delay)
                backoff, delay = 0, 1
        except BaseException as error:  # In a thread or a task, SystemExit and a foreign cancellation would vanish.
            if isinstance(self._sidecar.runtime, Tasks) and _ends_task(error):
                raise
            if term.error():
                term.log_end(error)
            else:
                self._failures[shard.number] = (min(max(2 * backoff, 1), _LONGEST_BACKOFF), now())
                log.exception("the work has failed, so this pod gives up %s", term.name)
        else:
            term.log_end(None)

    def _stop(self) -> None:
        self._goes_on = False
        for term in self._running.copy().values():
            term.stop()

    async def _drain(self) -> None:
        """Renews the shards until their work has ended. Only then does the pod leave, which ends all renewals."""
        while self._running:
            self._update(await self._sidecar.send(self._worker.get("?more=false", self._running.copy().values()), 1))
            await pause(RETRY_DELAY, self._changed)
        self._update(await self._sidecar.send(self._worker.resignation(), 1))
        while self._running:
            await pause(RETRY_DELAY, self._changed)


def _ends_task(error: BaseException) -> bool:
    if isinstance(error, asyncio.CancelledError):
        task = asyncio.current_task()
        return bool(task and task.cancelling())
    return not isinstance(error, Exception)
