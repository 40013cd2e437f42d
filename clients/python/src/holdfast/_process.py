"""Combines the polls of concurrent ``lead`` calls to one sidecar.

Batching starts with the second concurrent call. The workers then share one event stream and send their polls in shared
requests, because an HTTP request costs the sidecar far more than one more poll within it. Like ``ThreadRuntime``, this
module never blocks on a mutex.
"""

import asyncio
import os
from collections import deque
from collections.abc import Callable

from ._clock import now
from ._fork import after_fork
from ._runtime import AsyncioRuntime, sleep_or_wake
from ._sidecar import REQUEST_TIMEOUT, STOP_CHECK_INTERVAL, Json, Request, Response, Sidecar
from ._stream import EventStream

# How many seconds the batcher collects polls before it sends them. Workers whose polls are due at the same time all
# wake up within this delay.
_POLL_BATCHING_DELAY = 0.005

# The batchers, by sidecar URL and event loop (None for threads). Each loop has its own, so that a blocked loop does not
# delay the polls of others.
_batchers: dict[tuple[str, object], PollBatcher] = {}
after_fork(_batchers.clear)


class _BatchedPoll:
    """One worker's entry in a batch request.

    A batch contains only the workers that have submitted a poll themselves, so the sidecar still notices when one of
    them has finished or is blocked.
    """

    def __init__(self, sidecar: Sidecar, body: Json) -> None:
        self.body = body
        self.is_finished = False
        self.response: Response | None = None
        self.done = sidecar.runtime.new_event()


class PollBatcher:
    """Batches the leader polls to one sidecar, either of all threads or of one event loop."""

    def __init__(self, sidecar: Sidecar, key: tuple[str, object]) -> None:
        self._sidecar = sidecar
        self._batchers_key = key
        self._path = f"/v1/processes/{os.urandom(16).hex()}"
        self.stream = EventStream(sidecar, Request("GET", f"{self._path}/events"), self.is_batching, self._on_event)
        self._wake_callback_by_lock: dict[str, Callable[[], object]] = {}  # By lock name.
        self._start_once = iter([True])  # A lock-free once flag: only one thread can take the single item.
        self._cancel_send_loop: Callable[[], object] | None = None  # None until a second worker joins.
        self._is_batching_unsupported = False  # Set if the sidecar rejects batched polls, as the fake one does.
        self._is_closed = False
        self._pending: deque[_BatchedPoll] = deque()
        self._poll_added = sidecar.runtime.new_event()

    @staticmethod
    def get_or_create(sidecar: Sidecar) -> PollBatcher:
        key = (sidecar.url, asyncio.get_running_loop() if isinstance(sidecar.runtime, AsyncioRuntime) else None)
        return _batchers.setdefault(key, PollBatcher(sidecar, key))

    def join(self, lock: str, wake: Callable[[], object]) -> bool:
        """Registers a worker. The second worker starts the batching.

        Returns False if this batcher has just been closed. The caller must then call ``leave``, and join a new batcher.
        """
        self._wake_callback_by_lock[lock] = wake
        if self._is_closed:
            return False
        if len(self._wake_callback_by_lock) > 1 and next(self._start_once, False):
            self._cancel_send_loop = self._sidecar.runtime.start_shielded(self._send_loop)
            self.stream.start()
        return True

    def leave(self, lock: str, worker: str) -> None:
        """Unregisters a worker, and must only be called after its work has returned.

        Only the last worker closes the shared event stream.
        """
        self._wake_callback_by_lock.pop(lock, None)
        if not self._wake_callback_by_lock:
            self._is_closed = True
            if _batchers.get(self._batchers_key) is self:
                _batchers.pop(self._batchers_key, None)
        # Check again, because a worker may have joined concurrently, before _is_closed was set.
        if self._is_closed and not self._wake_callback_by_lock:
            self.stream.close()
            if self._cancel_send_loop:
                self._cancel_send_loop()
        elif self.is_batching():
            self._pending.append(_BatchedPoll(self._sidecar, {"lock": lock, "worker": worker, "ended": True}))
        self._poll_added.set()

    def is_batching(self) -> bool:
        return self._cancel_send_loop is not None and not self._is_batching_unsupported and self.stream.is_running()

    def _on_event(self, data: bytes) -> None:
        """Wakes the workers of the locks that a sidecar event lists, or all workers if it lists none."""
        names_any = b'"locks":["' in data
        for lock, wake in self._wake_callback_by_lock.copy().items():
            if not names_any or f'"{lock}"'.encode() in data:
                wake()

    async def poll(self, body: Json, check: Callable[[], object]) -> Response | None:
        """Adds a poll to the next batch and returns its response, or None if the worker must send its own request.

        While waiting, it periodically calls ``check``, which can raise to abort the wait.
        """
        entry = _BatchedPoll(self._sidecar, body)
        try:
            self._pending.append(entry)
            self._poll_added.set()
            while not entry.is_finished and self.stream.is_running():
                check()
                await sleep_or_wake(STOP_CHECK_INTERVAL, entry.done)
            return entry.response if entry.is_finished else Response(0, {}, now())
        finally:
            entry.is_finished = True

    async def _send_loop(self) -> None:
        """Sends the pending polls in batches until the batcher is closed.

        Only one request is in flight at a time, so a slow sidecar gets fewer and larger requests.
        """
        while self.stream.is_running():
            if not self._pending:
                await sleep_or_wake(REQUEST_TIMEOUT, self._poll_added)
                continue
            await self._sidecar.sleep(_POLL_BATCHING_DELAY)
            taken = [self._pending.popleft() for _ in range(len(self._pending))]
            if self.stream.is_running() and (polls := [each for each in taken if not each.is_finished]):
                await self._send_batch(polls)

    async def _send_batch(self, polls: list[_BatchedPoll]) -> None:
        batch = Response(0, {}, now())
        try:
            request = Request("POST", f"{self._path}/polls", {"polls": [each.body for each in polls]})
            batch = await self._sidecar.send(request)
        finally:
            bodies = batch.body.get("polls", ())
            is_complete = len(bodies) == len(polls)
            self._is_batching_unsupported |= not is_complete and not batch.is_retryable()
            for i, poll in enumerate(polls):
                if is_complete and bodies[i]:
                    poll.response = batch._replace(body=bodies[i])
                elif batch.is_retryable():
                    poll.response = batch
                poll.is_finished = True
                poll.done.set()
