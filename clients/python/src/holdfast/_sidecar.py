"""A client for the sidecar's HTTP API.

It uses raw sockets, because the standard library has no HTTP client for asyncio.
"""

import asyncio
import contextlib
import json
import logging
import os
import re
import socket
import weakref
from collections.abc import Awaitable, Callable
from typing import Any, NamedTuple
from urllib.parse import quote

from ._clock import now
from ._errors import ClosedError, HoldfastError, UnavailableError
from ._runtime import AsyncioRuntime, ConnectionFailure, ThreadRuntime, call_wrapping_socket_errors, sleep_or_wake

REQUEST_TIMEOUT = 10.0
RETRY_DELAY = 0.1
PING_TIMEOUT = 5.0
STOP_CHECK_INTERVAL = 0.25  # How often, in seconds, a waiting call checks whether it should stop.
_RESPONSE_HEAD_PATTERN = re.compile(rb"HTTP/1\.[01] (\d{3})(?:.*\r\n)+?\r\n")
_CONTENT_LENGTH_PATTERN = re.compile(rb"(?i)\ncontent-length: *(\d+)")

log = logging.getLogger("holdfast")
Json = dict[str, Any]


class Request(NamedTuple):
    method: str
    path: str
    body: Json | None = None
    headers: str = ""  # Raw header lines, each ending with CRLF.


class Response(NamedTuple):
    status: int  # The HTTP status, or 0 if no response arrived.
    body: Json
    # The value of now() just before the request was sent. Validity is counted from this time.
    sent_at: float

    def is_retryable(self) -> bool:
        return self.status in (0, 408, 429) or self.status >= 500

    def error(self) -> HoldfastError:
        detail = self.body.get("detail", f"the status {self.status} is not that of a sidecar; check HOLDFAST_URL")
        if self.body.get("code") == "NoSuchPath":
            detail = "the sidecar is too old for this call; upgrade Holdfast, and restart the pod"
        return UnavailableError(detail) if self.is_retryable() else HoldfastError(detail)


def lock_path(lock: str) -> str:
    """Returns the path of a lock. A name that passes this check needs no quoting in logs and errors."""
    if not isinstance(lock, str) or not lock or not lock.isprintable():
        raise HoldfastError(f"the name of the lock is {lock!r}; name a DistributedLock of this pod")
    return "/v1/locks/" + quote(lock, safe="")


def parse_response(data: bytes) -> tuple[int, Json] | None:
    """Parses an HTTP response into its status and JSON body, or returns None if it is still incomplete.

    The sidecar sends a Content-Length with every body except an event stream.
    """
    head = _RESPONSE_HEAD_PATTERN.match(data)
    if not head:
        return None
    length, body = _CONTENT_LENGTH_PATTERN.search(head[0]), data[head.end() :]
    if not length and head[1] != b"204":
        raise ConnectionFailure(ValueError("the response has no Content-Length"))
    if length and len(body) < int(length[1]):
        return None
    try:
        return int(head[1]), json.loads(body) if body else {}
    except (json.JSONDecodeError, UnicodeError) as error:
        raise ConnectionFailure(error) from error


def _close_all(idle: list[socket.socket]) -> None:
    with contextlib.suppress(IndexError):
        while True:
            idle.pop().close()


class Sidecar:
    """The connection pool of one client, with the methods that send requests to the sidecar."""

    def __init__(self, url: str | None, runtime: ThreadRuntime | AsyncioRuntime, exit_on_overrun: bool = True) -> None:
        self.url = (url or os.environ.get("HOLDFAST_URL", "").strip() or "http://127.0.0.1:4040").rstrip("/")
        address = re.fullmatch(r"http://([\w.-]+)(?::(\d{1,5}))?", self.url)
        if not address:
            raise HoldfastError(f"the sidecar's URL is {self.url!r}; write it as http://127.0.0.1:4040")
        if not isinstance(exit_on_overrun, bool):
            raise HoldfastError(f"exit_on_overrun is {exit_on_overrun!r}; use True or False")
        self.runtime = runtime
        self._exit_on_overrun = exit_on_overrun
        self.is_closed = False
        self.close_callbacks: set[Callable[[], object]] = set()
        self._address = (address[1], int(address[2] or 80))
        self._idle_sockets: list[socket.socket] = []
        self._pool_pid_and_socket_class = (os.getpid(), socket.socket)
        weakref.finalize(self, _close_all, self._idle_sockets)

    def exits_on_overrun(self, poll: Response) -> bool:
        """Returns whether an overrun exits the process, for work under a term that this response grants."""
        return self._exit_on_overrun and not poll.body.get("inMemory")

    def require_open(self) -> None:
        if self.is_closed:
            raise ClosedError("the client was closed")

    async def sleep(self, seconds: float) -> None:
        await sleep_or_wake(seconds, self.runtime.new_event())

    async def wait_while(self, is_busy: Callable[[], bool]) -> None:
        """Polls until ``is_busy`` returns False. Like a TaskGroup, it defers a cancellation until then."""
        cancellation, started_at = None, now()
        while is_busy():
            try:
                await self.sleep(min(0.01 + (now() - started_at) / 50, RETRY_DELAY))
            except asyncio.CancelledError as error:
                cancellation = error
        if cancellation:
            raise cancellation

    async def start_request(self, request: Request, timeout: float) -> socket.socket:
        """Writes a request to an idle or new connection, and returns the socket from which to read the response."""
        # Discard the pooled connections after a fork, so that the child does not read its parent's responses. Also
        # discard them after gevent has patched the socket class, because an unpatched socket would block all greenlets.
        if self._pool_pid_and_socket_class != (identity := (os.getpid(), socket.socket)):
            _close_all(self._idle_sockets)
            self._pool_pid_and_socket_class = identity
        try:
            sock, address = self._idle_sockets.pop(), None
        except IndexError:
            sock, address = call_wrapping_socket_errors(socket.socket), self._address
        body = json.dumps(request.body) if request.body else ""
        head = f"{request.method} {request.path} HTTP/1.1\r\nHost: {self._address[0]}\r\nContent-Length: {len(body)}"
        try:
            await self.runtime.send(sock, f"{head}\r\n{request.headers}\r\n{body}".encode(), address, timeout)
        except BaseException:
            sock.close()
            raise
        return sock

    async def send(
        self, request: Request, timeout: float = REQUEST_TIMEOUT, *, check: Callable[[], object] | None = None
    ) -> Response:
        """Sends a request and returns its response, which has the status 0 if the connection failed or timed out.

        With ``check``, it keeps waiting after the timeout as long as the sidecar responds to health checks. It calls
        ``check`` regularly, which ends the wait by raising ``ClosedError``.
        """
        sent_at, data, sock = now(), b"", None
        try:
            sock = await self.start_request(request, min(timeout, REQUEST_TIMEOUT))
            while not (parsed := parse_response(data)):
                if part := await self.runtime.receive(sock, STOP_CHECK_INTERVAL):
                    data += part
                    continue
                if part is not None:
                    raise ConnectionFailure(ConnectionError("the connection has ended"))
                if check:
                    check()
                if now() - sent_at > timeout:
                    if not check or not await self._is_alive():
                        raise ConnectionFailure(TimeoutError("timed out"))
                    timeout += PING_TIMEOUT
            self._idle_sockets.append(sock)
            sock = None
            return Response(*parsed, sent_at)
        except ConnectionFailure as failure:
            _close_all(self._idle_sockets)
            error, advice = failure.reason, "does this pod have the label holdfast.dev/inject?"
            if isinstance(error, TimeoutError):
                advice = "it may lack CPU, see kubectl holdfast why"
            return Response(0, {"detail": f"no sidecar responds at {self.url} ({error!r}); {advice}"}, sent_at)
        finally:
            if sock:
                sock.close()

    async def _is_alive(self) -> bool:
        return (await self.send(Request("GET", "/v1.0/healthz/outbound"), PING_TIMEOUT)).status > 0

    async def read_lock_state(
        self, lock: str, mode: str, poll: Callable[[], Awaitable[Response]] | None = None
    ) -> Response:
        """Reads the state of a lock and checks that it has the given mode. Retries until the sidecar responds."""
        logged_at = now()
        while True:
            self.require_open()
            response = await (poll() if poll else self.send(Request("GET", lock_path(lock)), check=self.require_open))
            if response.body.get("mode") == mode:
                return response
            if response.status in (200, 400):
                raise HoldfastError(f"{lock} must be a DistributedLock with mode: {mode}")
            if not response.is_retryable():
                raise response.error()
            if now() - logged_at > REQUEST_TIMEOUT:
                logged_at = now()
                log.warning("%s: %s", lock, response.error())
            await self.sleep(RETRY_DELAY)
