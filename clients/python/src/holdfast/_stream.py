"""The connection of a worker or a process. The sidecar takes its close as proof that the work has ended."""

import contextlib
import socket
from collections.abc import Callable

from ._fork import ForkDetector
from ._runtime import ConnectionFailure, call_socket
from ._sidecar import REQUEST_TIMEOUT, Request, Sidecar


class EventStream:
    """Passes on the data of each event, and none at the end of a connection."""

    def __init__(
        self, sidecar: Sidecar, request: Request, is_wanted: Callable[[], bool], on_event: Callable[[bytes], object]
    ) -> None:
        self.fork_detector = ForkDetector()
        self._sidecar = sidecar
        # Without this header, the connection would stay open after a refusal.
        self._request = request._replace(headers=request.headers + "Connection: close\r\n")
        self._is_wanted = is_wanted
        self._on_event = on_event
        self._socket: socket.socket | None = None
        self._start_once = iter([True])  # Two threads cannot both take the one item.
        self._is_closed = False

    def start(self) -> None:
        """Opens the connection whenever it is wanted. Later calls do nothing."""
        if next(self._start_once, False):
            self._sidecar.runtime.start(self._reconnect_loop)

    def is_running(self) -> bool:
        return not self._is_closed and not self.fork_detector.is_forked()

    async def _reconnect_loop(self) -> None:
        while self.is_running():
            if self._is_wanted():
                with contextlib.suppress(ConnectionFailure):
                    await self._read_events(await self._sidecar.start_request(self._request, REQUEST_TIMEOUT))
            if not self._is_closed:
                await self._sidecar.sleep(1)

    async def _read_events(self, connection: socket.socket) -> None:
        self._socket, is_open, rest = connection, True, b""
        try:
            while is_open and self.is_running():
                try:
                    data = await self._sidecar.runtime.receive(connection, REQUEST_TIMEOUT)
                except ConnectionFailure:
                    data = b""
                is_open = data != b""
                *lines, rest = (rest + (data or b"")).split(b"\n")
                for line in lines if is_open else [b"data:"]:
                    if line.startswith(b"data:"):
                        self._on_event(line)
        finally:
            # A cancellation of this task does not end the work, so it is no reason to close.
            if self._is_closed or not is_open:
                connection.close()

    def announce_exit(self) -> None:
        if self._socket and self.is_running():
            with contextlib.suppress(ConnectionFailure):
                call_socket(self._socket.send, b"\r\n")

    def close(self) -> None:
        """Must come after all work. A forked process leaves the connection to its parent."""
        self._is_closed = True
        if self._socket and not self.fork_detector.is_forked():
            with contextlib.suppress(ConnectionFailure):
                call_socket(self._socket.shutdown, socket.SHUT_RDWR)
