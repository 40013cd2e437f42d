"""In-memory locks for testing an application. They need no sidecar and no Redis."""

import contextlib
import http.server
import json
import socket
import socketserver
import threading
from typing import Any, Self

from ._clients import AsyncClient, Client
from ._errors import HoldfastError
from ._formats import Key, key_name
from ._memory import LockStore

__all__ = ["InMemoryLocks"]


class InMemoryLocks:
    """Simulates the sidecars of several pods, so that tests can use the real client. It is thread-safe.

    Each simulated pod listens on a port of 127.0.0.1. Locks are created on first use, with one holder and the mode that
    the first call implies. Only locks of mode Shards must be declared. Running work notices ``hold``, ``revoke`` and
    ``hand_over`` a few milliseconds after the call.
    """

    def __init__(self) -> None:
        self._locks = LockStore()
        self._pods: list[_FakeSidecar] = []
        self._is_closed = False

    def url(self) -> str:
        """Starts the fake sidecar of a new pod, and returns its address for use as ``HOLDFAST_URL``."""
        if self._is_closed:
            raise HoldfastError("these InMemoryLocks are closed; create new ones")
        pod = _FakeSidecar(self._locks)
        self._pods.append(pod)
        threading.Thread(target=pod.serve_forever, args=[0.02], name="holdfast-testing", daemon=True).start()
        return f"http://127.0.0.1:{pod.server_address[1]}"

    def pod(self) -> Client:
        """Starts the fake sidecar of a new pod, and returns a blocking client for it."""
        return Client(self.url())

    def async_pod(self) -> AsyncClient:
        """Starts the fake sidecar of a new pod, and returns an asyncio client for it."""
        return AsyncClient(self.url())

    def declare_shards(self, lock: str, shards: int) -> None:
        """Declares a lock of mode Shards with 2 to 64 shards, divided evenly among the pods that run work for it."""
        if not 2 <= shards <= 64:
            raise HoldfastError(f"shards is {shards}; use 2 to 64")
        self._locks.declare_shards(lock, shards)

    def hold(self, lock: str, key: Key | None = None) -> None:
        """Simulates another pod that holds the key until ``revoke`` is called.

        Without a key, that pod holds the leadership or all shards. Any current holder loses its lease.
        """
        self._locks.hold(lock, _key_name_or_empty(key))

    def revoke(self, lock: str, key: Key | None = None) -> None:
        """Revokes the lease of the key, or all leases of the lock if no key is given.

        It is free immediately, even if it was released with ``keep_for``.
        """
        self._locks.revoke(lock, _key_name_or_empty(key))

    def hand_over(self, lock: str) -> None:
        """Tells all holders of the lock to stop, as in a rollout. Others can acquire it once that work has returned."""
        self._locks.hand_over(lock)

    def close(self) -> None:
        """Stops the fake sidecars of all pods. Calls of their clients then raise ``UnavailableError``."""
        self._is_closed = True
        while self._pods:
            self._pods.pop().close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _key_name_or_empty(key: Key | None) -> str:
    return "" if key is None else key_name(key)


class _FakeSidecar(socketserver.ThreadingTCPServer):
    daemon_threads = True
    request_queue_size = 128

    def __init__(self, locks: LockStore) -> None:
        super().__init__(("127.0.0.1", 0), _RequestHandler)
        self.locks = locks
        self._connections: set[socket.socket] = set()

    def process_request(self, request: Any, client_address: Any) -> None:
        self._connections.add(request)
        super().process_request(request, client_address)

    def close_request(self, request: Any) -> None:
        self._connections.discard(request)
        super().close_request(request)

    def close(self) -> None:
        self.shutdown()
        self.server_close()
        for connection in self._connections.copy():
            with contextlib.suppress(OSError):  # Its thread has just closed it.
                connection.shutdown(socket.SHUT_RDWR)


class _RequestHandler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: _FakeSidecar

    def handle(self) -> None:
        try:
            super().handle()
        except ConnectionError:
            self.close_connection = True  # The client has cancelled its call.

    def do_GET(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        status, response = self.server.locks.serve(self.server, self.command, self.path, self.headers, body)
        text = json.dumps(response)
        self.wfile.write(f"HTTP/1.1 {status} \r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())

    do_POST = do_DELETE = do_GET
