"""The stand-in for the user's work: an HTTP server on which each request is one step.

A step lasts until its response is sent, or until its caller disconnects because it was cancelled or killed. So a
sample in any language needs only an HTTP request, and the journal needs no clocks of other processes.
"""

import contextlib
import dataclasses
import http.server
import select
import socket
import threading
import time
import urllib.parse
from collections.abc import Callable
from typing import Literal

FAILURE_MESSAGE = "the work failed on purpose"

Outcome = Literal["running", "done", "failed", "interrupted"]


@dataclasses.dataclass
class Step:
    """An entry of the journal. The times are those of `time.time()`, and `process` is an index of `Trial.processes`."""

    name: str
    token: int | None
    pod: int
    process: int
    started: float
    ended: float | None = None
    outcome: Outcome = "running"
    concurrent: tuple[str, ...] = ()  # The names of the steps that were running when this one started.


@dataclasses.dataclass
class Plan:
    """How a step behaves. `step` is set when it starts. A change of `seconds` also affects a running step."""

    seconds: float = 0.2
    fails: bool = False
    name: str | None = None
    step: Step | None = None


class Work:
    """Serves `/POD/PROCESS/NAME?token=TOKEN` for any method, and keeps the journal. It is thread-safe."""

    def __init__(self, normalize: Callable[[str], str]) -> None:
        self.default = Plan()
        self._normalize = normalize
        self._journal: list[Step] = []
        self._plans: list[Plan] = []
        self._running: dict[socket.socket, Step] = {}
        self._lock = threading.Lock()
        self._server = _Server(self)
        threading.Thread(target=self._server.serve_forever, daemon=True).start()

    def url(self, pod: int, process: int) -> str:
        return f"http://127.0.0.1:{self._server.server_port}/{pod}/{process}"

    def plan(self, seconds: float = 0.2, *, fails: bool = False, name: str | None = None) -> Plan:
        """Sets the behavior of the next step without a plan, or of the next one with this name."""
        plan = Plan(seconds, fails, name)
        with self._lock:
            self._plans.append(plan)
        return plan

    def steps(self, name: str | None = None, outcome: Outcome | None = None) -> list[Step]:
        """Returns the matching steps, in the order in which they started."""
        with self._lock:
            return [step for step in self._journal if name in (None, step.name) and outcome in (None, step.outcome)]

    def close(self) -> None:
        self._server.shutdown()
        self._server.server_close()

    def perform(self, connection: socket.socket, path: str, token: str | None) -> Outcome:
        _, pod, process, name = path.split("/", 3)
        step = Step(self._normalize(name), int(token or 0) or None, int(pod), int(process), time.time())
        with self._lock:
            # The thread of an interrupted step may not have noticed the disconnect yet.
            for closed in select.select(list(self._running), [], [], 0)[0]:
                self._end(closed, "interrupted")
            step.concurrent = tuple(other.name for other in self._running.values())
            self._journal.append(step)
            self._running[connection] = step
            plan = next((plan for plan in self._plans if not plan.step and plan.name in (None, step.name)), None)
            plan = plan or dataclasses.replace(self.default)
            plan.step = step
        outcome: Outcome = "failed" if plan.fails else "done"
        began = time.monotonic()
        while (left := began + plan.seconds - time.monotonic()) > 0:
            if select.select([connection], [], [], min(left, 0.2))[0]:
                outcome = "interrupted"
                break
        with self._lock:
            self._end(connection, outcome)
        return step.outcome

    def _end(self, connection: socket.socket, outcome: Outcome) -> None:
        if step := self._running.pop(connection, None):
            step.ended, step.outcome = time.time(), outcome


class _Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, work: Work) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.work = work


class _Handler(http.server.BaseHTTPRequestHandler):
    server: _Server

    def do_GET(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        url = urllib.parse.urlsplit(self.path)
        token = dict(urllib.parse.parse_qsl(url.query)).get("token") or self.headers.get("Fencing-Token")
        outcome = self.server.work.perform(self.connection, urllib.parse.unquote(url.path), token)
        with contextlib.suppress(OSError):
            self.send_response(*((200, "OK") if outcome == "done" else (500, FAILURE_MESSAGE)))
            self.send_header("Content-Length", "0")
            self.end_headers()

    do_POST = do_PUT = do_GET

    def log_message(self, format: str, *args: object) -> None:
        pass
