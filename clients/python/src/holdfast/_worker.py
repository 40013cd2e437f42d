"""One call of ``lead`` or ``run_shards``. The sidecar gives each term to one such worker of its pod."""

import atexit
import contextlib
import os
import socket
import sys
import threading
from collections.abc import Collection, Iterable, Iterator

from ._clock import now
from ._errors import HoldfastError, NestedError
from ._fork import Origin, after_fork
from ._runtime import ConnectionFailure, on_socket
from ._sidecar import TIMEOUT, Json, Request, Response, Sidecar, lock_path, log
from ._term import Term

# A chunk with a comment, which only keeps a stream alive.
_COMMENT = b"3\r\n:\n\n\r\n"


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
        self.origin = Origin()
        self.poll_after = 0.0  # In seconds, from the last response. It is 0 if the sidecar ignores ids.
        self._candidate = candidate
        self._id = os.urandom(16).hex()
        self._stream: socket.socket | None = None
        self._has_ended = False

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

    async def poll(self, mode: str, suffix: str = "", running: Collection[Term] = (), wait: float = 0) -> Response:
        """Retries until the sidecar responds.

        A term that arrives after the next poll is due has used up much of its validity, so new work would lose it at
        once. Unless work runs, one more poll replaces that response.
        """
        if self.origin.is_inherited():  # Under the same id, both processes would get the term.
            raise HoldfastError(f"a fork has copied the call for {self.lock}; call it after the fork, or use os._exit")
        response = await self.sidecar.state(self.lock, mode, self.get(suffix, running), wait)
        if self._candidate.runs_in_parent and not response.body.get("pollAfterMs"):
            raise NestedError(f"the parent of this process runs work for {self.lock}; upgrade the sidecar")
        self.on_poll(response)
        has_term = response.body.get("fencingToken") or response.body.get("shards")
        if has_term and not running and 0 < self.poll_after < now() - response.sent_at:
            response = await self.sidecar.state(self.lock, mode, self.get(suffix), wait)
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

    def connect(self) -> None:
        """Keeps the dedicated connection open, and sets ``changed`` after each event."""
        self.sidecar.runtime.start(self._follow)

    def is_running(self) -> bool:
        return not self._has_ended and not self.origin.is_inherited()

    async def _follow(self) -> None:
        request = self.get("/events")
        # Without this header, the connection would stay open after a refusal.
        request = request._replace(headers=request.headers + "Connection: close\r\n")
        while self.is_running():
            with contextlib.suppress(ConnectionFailure):
                await self._read(await self.sidecar.open(request, TIMEOUT))
            if not self._has_ended:
                await self.sidecar.sleep(1)

    async def _read(self, stream: socket.socket) -> None:
        self._stream, is_open = stream, True
        try:
            while is_open and self.is_running():
                try:
                    data = await self.sidecar.runtime.receive(stream, TIMEOUT)
                except ConnectionFailure:
                    data = b""
                is_open = data != b""
                if data not in (None, _COMMENT):
                    self.wake()
        finally:
            # The sidecar takes a close as proof that the work has ended, so a cancellation of this task is no reason.
            if self._has_ended or not is_open:
                stream.close()

    def announce_exit(self) -> None:
        if self._stream and self.is_running():
            with contextlib.suppress(ConnectionFailure):
                on_socket(self._stream.send, b"\r\n")

    def end(self) -> None:
        """Must come after all work. A forked process leaves the connection to its parent."""
        self._has_ended = True
        if self._stream and not self.origin.is_inherited():
            with contextlib.suppress(ConnectionFailure):
                on_socket(self._stream.shutdown, socket.SHUT_RDWR)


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
