"""The calls of ``lead`` on one sidecar, of all threads or of one event loop.

From the second call on, they share one connection, and their polls share requests, because a request costs the sidecar
many times as much as a poll in it. Like the runtime of threads, this module never waits for a mutex.
"""

import asyncio
import os
from collections import deque
from collections.abc import Callable

from ._clock import now
from ._fork import after_fork
from ._runtime import Tasks, pause
from ._sidecar import POLL, TIMEOUT, Json, Request, Response, Sidecar
from ._stream import Stream

_BATCH_DELAY = 0.005  # Workers that are due together wake up within this time.

# By the URL and the event loop. A loop that is blocked must not delay the polls of others.
_processes: dict[tuple[str, object], "Process"] = {}
after_fork(_processes.clear)


class _Poll:
    """It comes from the worker itself, so a worker that has ended or is blocked does not live on through others."""

    def __init__(self, sidecar: Sidecar, body: Json) -> None:
        self.body = body
        self.is_over = False
        self.response: Response | None = None
        self.done = sidecar.runtime.event()


class Process:
    def __init__(self, sidecar: Sidecar, key: tuple[str, object]) -> None:
        self._sidecar = sidecar
        self._key = key
        self._path = f"/v1/processes/{os.urandom(16).hex()}"
        self.stream = Stream(sidecar, Request("GET", f"{self._path}/events"), self.is_shared, self._on_event)
        self._wakers: dict[str, Callable[[], object]] = {}  # By lock.
        self._starts = iter([True])  # Two threads cannot both take the one item.
        self._stop_sending: Callable[[], object] | None = None  # None until the second call.
        self._is_refused = False  # By an older sidecar.
        self._is_retired = False
        self._pending: deque[_Poll] = deque()
        self._has_polls = sidecar.runtime.event()

    @staticmethod
    def of(sidecar: Sidecar) -> "Process":
        key = (sidecar.url, asyncio.get_running_loop() if isinstance(sidecar.runtime, Tasks) else None)
        return _processes.setdefault(key, Process(sidecar, key))

    def join(self, lock: str, wake: Callable[[], object]) -> bool:
        """Returns False if the last worker has just left. Then leave, and join the next process."""
        self._wakers[lock] = wake
        if self._is_retired:
            return False
        if len(self._wakers) > 1 and next(self._starts, False):
            self._stop_sending = self._sidecar.runtime.keep(self._send_all)
            self.stream.start()
        return True

    def leave(self, lock: str, worker: str) -> None:
        """Must come after all work of the worker. Only the last one closes the connection."""
        self._wakers.pop(lock, None)
        if not self._wakers:
            self._is_retired = True
            if _processes.get(self._key) is self:
                _processes.pop(self._key, None)
        # This second check sees each worker that has joined without noticing the retirement.
        if self._is_retired and not self._wakers:
            self.stream.end()
            if self._stop_sending:
                self._stop_sending()
        elif self.is_shared():
            self._pending.append(_Poll(self._sidecar, {"lock": lock, "worker": worker, "ended": True}))
        self._has_polls.set()

    def is_shared(self) -> bool:
        return self._stop_sending is not None and not self._is_refused and self.stream.is_running()

    def _on_event(self, data: bytes) -> None:
        """Wakes all workers if the data names no lock."""
        names_any = b'"locks":["' in data
        for lock, wake in self._wakers.copy().items():
            if not names_any or f'"{lock}"'.encode() in data:
                wake()

    async def poll(self, body: Json, check: Callable[[], object]) -> Response | None:
        """Returns None if the worker must poll alone. Calls ``check`` now and then, which may raise."""
        own = _Poll(self._sidecar, body)
        try:
            self._pending.append(own)
            self._has_polls.set()
            while not own.is_over and self.stream.is_running():
                check()
                await pause(POLL, own.done)
            return own.response if own.is_over else Response(0, {}, now())
        finally:
            own.is_over = True

    async def _send_all(self) -> None:
        """Has one request under way at a time, so a slow sidecar gets fewer and larger requests."""
        while self.stream.is_running():
            if not self._pending:
                await pause(TIMEOUT, self._has_polls)
                continue
            await self._sidecar.sleep(_BATCH_DELAY)
            taken = [self._pending.popleft() for _ in range(len(self._pending))]
            if self.stream.is_running() and (polls := [each for each in taken if not each.is_over]):
                await self._send(polls)

    async def _send(self, polls: list[_Poll]) -> None:
        batch = Response(0, {}, now())
        try:
            request = Request("POST", f"{self._path}/polls", {"polls": [each.body for each in polls]})
            batch = await self._sidecar.send(request)
        finally:
            bodies = batch.body.get("polls", ())
            is_served = len(bodies) == len(polls)
            self._is_refused |= not is_served and not batch.may_retry()
            for i, poll in enumerate(polls):
                if is_served and bodies[i]:
                    poll.response = batch._replace(body=bodies[i])
                elif batch.may_retry():
                    poll.response = batch
                poll.is_over = True
                poll.done.set()
