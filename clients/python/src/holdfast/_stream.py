"""The event stream of a worker or a poll batcher. The sidecar treats its closing as proof that the work has stopped."""

import contextlib
import socket
from collections.abc import Callable

from ._fork import ForkDetector
from ._runtime import ConnectionFailure, call_wrapping_socket_errors
from ._sidecar import REQUEST_TIMEOUT, Request, Sidecar


class EventStream:
    """Reads server-sent events from the sidecar, and reconnects while ``is_wanted`` returns True.

    It calls ``on_event`` with the data line of each event, and with an empty data line when a connection closes.
    """

    def __init__(
        self, sidecar: Sidecar, request: Request, is_wanted: Callable[[], bool], on_event: Callable[[bytes], object]
    ) -> None:
        self.fork_detector = ForkDetector()
        self._sidecar = sidecar
        # Without "Connection: close", the connection would stay open after an error response.
        self._request = request._replace(headers=request.headers + "Connection: close\r\n")
        self._is_wanted = is_wanted
        self._on_event = on_event
        self._socket: socket.socket | None = None
        self._start_once = iter([True])  # A lock-free once flag: only one thread can take the single item.
        self._is_closed = False

    def start(self) -> None:
        """Starts reading the stream in the background. Later calls do nothing."""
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
            # Keep the connection open if this task was merely cancelled, because the work may still be running.
            if self._is_closed or not is_open:
                connection.close()

    def announce_exit(self) -> None:
        """Writes a blank line to the stream, which tells the sidecar that this process is exiting cleanly."""
        if self._socket and self.is_running():
            with contextlib.suppress(ConnectionFailure):
                call_wrapping_socket_errors(self._socket.send, b"\r\n")

    def close(self) -> None:
        """Closes the stream, and must only be called after all work has returned.

        A forked child leaves the connection open, because it belongs to the parent.
        """
        self._is_closed = True
        if self._socket and not self.fork_detector.is_forked():
            with contextlib.suppress(ConnectionFailure):
                call_wrapping_socket_errors(self._socket.shutdown, socket.SHUT_RDWR)
