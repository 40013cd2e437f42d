"""A worker represents one call of ``lead`` or ``run_shards``.

The sidecar assigns each term to one worker in its pod.
"""

import atexit
import contextlib
import functools
import os
import sys
import threading
from collections.abc import Collection, Iterable, Iterator

from ._clock import now
from ._errors import HoldfastError, NestedError
from ._fork import after_fork
from ._process import PollBatcher
from ._sidecar import Json, Request, Response, Sidecar, lock_path, log
from ._stream import EventStream
from ._term import Term


class _ProcessWideLockState:
    """The process-wide state for one lock of mode Leader or Shards."""

    def __init__(self) -> None:
        # Held by the worker that is using the lock, so that a second call raises NestedError.
        self.single_worker_guard = threading.Lock()
        self.last_token_by_shard: dict[
            int, int
        ] = {}  # The most recent fencing token of each shard. A leader uses the key 0.
        self.logged_warnings: set[str] = set()
        self.worker: Worker | None = None


# The state of each lock, by URL. All clients of the process share it, because a second call from inside the work
# would wait forever for the term that its caller holds.
_process_wide_lock_states: dict[str, _ProcessWideLockState] = {}


def _on_fork() -> None:
    for lock_state in _process_wide_lock_states.values():
        lock_state.single_worker_guard = threading.Lock()


after_fork(_on_fork)


@atexit.register
def _announce_exit() -> None:
    """Tells the sidecar that this process is exiting cleanly.

    Otherwise, if a server such as gunicorn recycles the process while a daemon thread is still the leader, the sidecar
    would count the exit as a crash.
    """
    if not hasattr(sys, "last_value"):  # sys.last_value is set if an uncaught exception ended the program.
        for lock_state in _process_wide_lock_states.copy().values():
            if worker := lock_state.worker:
                worker.announce_exit()


class Worker:
    def __init__(self, sidecar: Sidecar, lock: str, lock_state: _ProcessWideLockState) -> None:
        self.sidecar = sidecar
        self.lock = lock
        self.state_changed = sidecar.runtime.new_event()
        # The poll interval in seconds from the last response.
        self.poll_after = 0.0
        self._lock_state = lock_state
        self._id = os.urandom(16).hex()
        self._batcher: PollBatcher | None = None  # None for run_shards, whose polls are not batched.
        # This worker's own stream of server-sent events, which wake it. When the worker switches to the shared stream
        # of the PollBatcher, the sidecar closes this one.
        self._stream = EventStream(
            sidecar, self.new_request("/events"), lambda: not self._is_batching(), lambda _: self.wake()
        )
        self.fork_detector = self._stream.fork_detector

    def try_claim_fencing_token(self, shard: int, term: Term) -> bool:
        """Records the term's fencing token, and returns whether work may start under it.

        Each token is accepted only once, because the resign request for a used token may still be in flight, and would
        release the lock while new work runs.
        """
        is_new = self._lock_state.last_token_by_shard.get(shard) != term.token
        self._lock_state.last_token_by_shard[shard] = term.token
        return is_new and not term.stop_error()

    def new_request(self, suffix: str = "", running: Iterable[Term] = ()) -> Request:
        """Builds a GET request for the lock with this worker's ID.

        It lists the fencing tokens of the terms whose work is still running, so that a hand-over waits for that work.
        """
        tokens = ",".join(str(term.token) for term in running)
        headers = f"Holdfast-Worker: {self._id}\r\n" + (f"Holdfast-Tokens: {tokens}\r\n" if tokens else "")
        return Request("GET", lock_path(self.lock) + suffix, headers=headers)

    def new_resign_request(self, body: Json | None = None) -> Request:
        return self.new_request("/resign")._replace(method="POST", body=body)

    async def poll_once(self, running: Collection[Term], query: str = "", *, is_long_running: bool = False) -> Response:
        """Sends one poll, in a batch with the polls of the process's other workers if possible.

        With ``is_long_running``, it raises ``ClosedError`` when the client is closed.
        """
        if self.fork_detector.is_forked():  # Parent and child share the worker ID, so both would get the term.
            raise HoldfastError(f"a fork has copied the call for {self.lock}; call it after the fork, or use os._exit")
        check = self.sidecar.require_open if is_long_running else None
        if self._batcher and self._batcher.is_batching():
            body: Json = {"lock": self.lock, "worker": self._id}
            for term in running:  # A leader has one term at most.
                body["fencingToken"] = term.token
            if response := await self._batcher.poll(body, check or (lambda: None)):
                return response
        self._stream.start()
        return await self.sidecar.send(self.new_request(query, running), check=check)

    async def poll_with_retry(self, mode: str, suffix: str = "", running: Collection[Term] = ()) -> Response:
        """Polls until the sidecar responds.

        If a response grants a term but took longer than the poll interval, much of its validity is used up, and new
        work would lose the lease almost immediately. In that case it polls once more, unless work is already running.
        """
        response = await self._poll_until_response(mode, suffix, running)
        has_term = response.body.get("fencingToken") or response.body.get("shards")
        if has_term and not running and now() - response.sent_at > self.poll_after:
            return await self._poll_until_response(mode, suffix, running)
        return response

    async def _poll_until_response(self, mode: str, suffix: str, running: Collection[Term]) -> Response:
        """Polls until the sidecar responds, and refuses a sidecar that ignores worker IDs.

        Only such a sidecar omits ``pollAfterMs``. It reports its pod's terms to every process, so all of them would
        work at once.
        """
        send = functools.partial(self.poll_once, running, suffix, is_long_running=True)
        response = await self.sidecar.read_lock_state(self.lock, mode, send)
        if "pollAfterMs" not in response.body:
            raise HoldfastError(
                f"{self.lock}: the sidecar is too old to tell processes apart; upgrade Holdfast, and restart the pod"
            )
        self.record_poll_interval(response)
        return response

    def record_poll_interval(self, response: Response) -> None:
        self.poll_after = response.body.get("pollAfterMs", 0) / 1000

    def warn_once(self, message: str) -> None:
        """Logs a warning once per lock and process. ``message`` has one ``%s`` for the lock's name."""
        if message not in self._lock_state.logged_warnings:
            self._lock_state.logged_warnings.add(message)
            log.warning(message, self.lock)

    def wake(self) -> None:
        self.state_changed.set()

    def join_batcher(self) -> None:
        while True:
            self._batcher = PollBatcher.get_or_create(self.sidecar)
            if self._batcher.join(self.lock, self.wake):
                return
            self._batcher.leave(self.lock, self._id)

    def _is_batching(self) -> bool:
        return bool(self._batcher and self._batcher.is_batching())

    def is_running(self) -> bool:
        return self._stream.is_running()

    def announce_exit(self) -> None:
        self._stream.announce_exit()
        if self._batcher and self.is_running():
            self._batcher.stream.announce_exit()

    def close(self) -> None:
        """Closes the event stream and leaves the batcher. It must only be called after all work has returned."""
        self._stream.close()
        if self._batcher:
            self._batcher.leave(self.lock, self._id)


@contextlib.contextmanager
def new_worker(sidecar: Sidecar, lock: str) -> Iterator[Worker]:
    """Provides a worker and closes it on exit. Raises ``NestedError`` if this process already has one for the lock."""
    lock_state = _process_wide_lock_states.setdefault(sidecar.url + lock_path(lock), _ProcessWideLockState())
    mutex = lock_state.single_worker_guard  # Keep a reference, because a fork replaces the attribute in the child.
    if not mutex.acquire(blocking=False):
        raise NestedError(f"this process already runs work for {lock}; do both in the same call")
    worker = lock_state.worker = Worker(sidecar, lock, lock_state)
    sidecar.close_callbacks.add(worker.wake)
    try:
        yield worker
    finally:
        sidecar.close_callbacks.discard(worker.wake)
        worker.close()
        lock_state.worker = None
        mutex.release()
