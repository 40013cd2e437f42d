"""One call of ``lead`` or ``run_shards``. The sidecar gives each term to one such worker of its pod."""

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
from ._process import Process
from ._sidecar import TIMEOUT, Json, Request, Response, Sidecar, lock_path, log
from ._stream import Stream
from ._term import Term


class _Candidate:
    """This process's part in a lock of mode Leader or Shards."""

    def __init__(self) -> None:
        self.running = threading.Lock()
        self.tokens: dict[int, int] = {}  # The last one of each shard.
        self.warnings: set[str] = set()
        self.runs_in_parent = False
        self.worker: Worker | None = None


# An older sidecar cannot tell two workers of a pod apart, so all clients share their candidates.
_candidates: dict[str, _Candidate] = {}


def _on_fork() -> None:
    for candidate in _candidates.values():
        candidate.runs_in_parent |= candidate.running.locked()
        candidate.running = threading.Lock()


after_fork(_on_fork)


@atexit.register
def _announce_exit() -> None:
    """Otherwise the sidecar takes the end of a process that is recycled for a crash, if a daemon thread still leads."""
    if not hasattr(sys, "last_value"):  # An exception has not ended the program.
        for candidate in _candidates.copy().values():
            if worker := candidate.worker:
                worker.announce_exit()


class Worker:
    def __init__(self, sidecar: Sidecar, lock: str, candidate: _Candidate) -> None:
        self.sidecar = sidecar
        self.lock = lock
        self.changed = sidecar.runtime.event()
        self.poll_after = 0.0  # In seconds, from the last response. It is 0 if the sidecar ignores ids.
        self._candidate = candidate
        self._id = os.urandom(16).hex()
        self._process: Process | None = None  # Only a worker of a Leader lock has one.
        # If the connection of the process replaces this dedicated one, the sidecar ends it.
        self._stream = Stream(sidecar, self.get("/events"), lambda: not self._is_shared(), lambda _: self.wake())
        self.origin = self._stream.origin

    def may_start(self, shard: int, term: Term) -> bool:
        """Allows each token once. Its resignation may be on its way, and would release the lock under new work."""
        is_new = self._candidate.tokens.get(shard) != term.token
        self._candidate.tokens[shard] = term.token
        return is_new and not term.error()

    def get(self, suffix: str = "", running: Iterable[Term] = ()) -> Request:
        """Names the terms under which work still runs, so that a hand-over waits for that work."""
        tokens = ",".join(str(term.token) for term in running)
        headers = f"Holdfast-Worker: {self._id}\r\n" + (f"Holdfast-Tokens: {tokens}\r\n" if tokens else "")
        return Request("GET", lock_path(self.lock) + suffix, headers=headers)

    def resignation(self, body: Json | None = None) -> Request:
        return self.get("/resign")._replace(method="POST", body=body)

    async def send(
        self, running: Collection[Term], query: str = "", wait: float = 0, *, waits: bool = False
    ) -> Response:
        """Polls once, together with the other workers of the process if it can. One that waits ends with the client."""
        if self.origin.is_inherited():  # Under the same id, both processes would get the term.
            raise HoldfastError(f"a fork has copied the call for {self.lock}; call it after the fork, or use os._exit")
        if self._process and self._process.is_shared():
            body: Json = {"lock": self.lock, "worker": self._id}
            for term in running:  # A leader has one term at most.
                body["fencingToken"] = term.token
            if response := await self._process.poll(body, self.sidecar.require_open if waits else lambda: None):
                return response
        self._stream.start()
        return await self.sidecar.send(self.get(query, running), wait + TIMEOUT, waits=waits)

    async def poll(self, mode: str, suffix: str = "", running: Collection[Term] = (), wait: float = 0) -> Response:
        """Retries until the sidecar responds.

        A term that arrives after the next poll is due has used up much of its validity, so new work would lose it at
        once. Unless work runs, one more poll replaces that response.
        """
        send = functools.partial(self.send, running, suffix, wait, waits=True)
        response = await self.sidecar.state(self.lock, mode, send)
        if self._candidate.runs_in_parent and not response.body.get("pollAfterMs"):
            raise NestedError(f"the parent of this process runs work for {self.lock}; upgrade the sidecar")
        self.on_poll(response)
        has_term = response.body.get("fencingToken") or response.body.get("shards")
        if has_term and not running and 0 < self.poll_after < now() - response.sent_at:
            response = await self.sidecar.state(self.lock, mode, send)
            self.on_poll(response)
        return response

    def on_poll(self, response: Response) -> None:
        self.poll_after = response.body.get("pollAfterMs", 0) / 1000
        if not self.poll_after:
            self.warn_once(
                "%s: the sidecar is too old to tell processes apart, so run this work in only one process of the pod,"
                " or upgrade the sidecar"
            )

    def warn_once(self, message: str) -> None:
        """Takes a format for the name of the lock."""
        if message not in self._candidate.warnings:
            self._candidate.warnings.add(message)
            log.warning(message, self.lock)

    def wake(self) -> None:
        self.changed.set()

    def join_process(self) -> None:
        while True:
            self._process = Process.of(self.sidecar)
            if self._process.join(self.lock, self.wake):
                return
            self._process.leave(self.lock, self._id)

    def _is_shared(self) -> bool:
        return bool(self._process and self._process.is_shared())

    def is_running(self) -> bool:
        return self._stream.is_running()

    def announce_exit(self) -> None:
        self._stream.announce_exit()
        if self._process and self.is_running():
            self._process.stream.announce_exit()

    def end(self) -> None:
        """Must come after all work."""
        self._stream.end()
        if self._process:
            self._process.leave(self.lock, self._id)


@contextlib.contextmanager
def new_worker(sidecar: Sidecar, lock: str) -> Iterator[Worker]:
    candidate = _candidates.setdefault(sidecar.url + lock_path(lock), _Candidate())
    running = candidate.running  # A forked process gets another one.
    if not running.acquire(blocking=False):
        raise NestedError(f"this process already runs work for {lock}; do both in the same call")
    worker = candidate.worker = Worker(sidecar, lock, candidate)
    sidecar.on_close.add(worker.wake)
    try:
        yield worker
    finally:
        sidecar.on_close.discard(worker.wake)
        worker.end()
        candidate.worker = None
        running.release()
