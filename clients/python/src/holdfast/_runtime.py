"""What differs between threads and asyncio.

The protocol is written once, as coroutines. With ``Threads`` they block instead of suspending, and need no event loop.
"""

import asyncio
import contextlib
import os
import socket
import threading
import time
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar, cast

T = TypeVar("T")
Job = Callable[[], Coroutine[Any, Any, object]]
Event = threading.Event | asyncio.Event


def run_blocking(coroutine: Coroutine[Any, Any, T]) -> T:
    try:
        coroutine.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise AssertionError("a coroutine has suspended without an event loop")


async def pause(seconds: float, early: Event) -> None:
    """Sleeps until the event is set, and clears it."""
    if isinstance(early, threading.Event):
        early.wait(seconds)
    else:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await early.wait()
    early.clear()


class Threads:
    event = threading.Event

    def __init__(self) -> None:
        self._reset()
        if hasattr(os, "register_at_fork"):
            os.register_at_fork(after_in_child=self._reset)

    def _reset(self) -> None:
        self._mutex = threading.Lock()
        self._due: dict[Job, float] = {}
        self._has_timer = False

    def start(self, job: Job) -> None:
        threading.Thread(target=lambda: run_blocking(job()), name="holdfast", daemon=True).start()

    def start_after(self, seconds: float, job: Job) -> Callable[[], object]:
        """Returns a function that cancels the start. One timer polls for all, because most jobs never start."""
        with self._mutex:
            if not self._has_timer:
                self.start(self._run_timer)
                self._has_timer = True
            self._due[job] = time.monotonic() + seconds
        return lambda: self._due.pop(job, None)

    async def _run_timer(self) -> None:
        goes_on = True
        while goes_on:
            time.sleep(0.02)
            with self._mutex:
                self._has_timer = False  # If no thread can start, the next job gets a new timer.
                for job, due in self._due.copy().items():
                    if due <= time.monotonic() and self._due.pop(job, 0) > 0:
                        self.start(job)
                goes_on = self._has_timer = bool(self._due)

    async def send(self, sock: socket.socket, data: bytes, connect_to: tuple[str, int] | None, timeout: float) -> None:
        sock.settimeout(timeout)
        if connect_to:
            sock.connect(connect_to)
        sock.sendall(data)

    async def receive(self, sock: socket.socket, timeout: float) -> bytes:
        sock.settimeout(timeout)
        return sock.recv(65536)


class Tasks:
    event = asyncio.Event

    def __init__(self) -> None:
        self._running: set[asyncio.Task[object]] = set()  # An event loop keeps only weak references.

    def start(self, job: Job) -> None:
        task = asyncio.create_task(job(), name="holdfast")
        self._running.add(task)
        task.add_done_callback(self._running.discard)

    def start_after(self, seconds: float, job: Job) -> Callable[[], object]:
        return asyncio.get_running_loop().call_later(seconds, self.start, job).cancel

    async def send(self, sock: socket.socket, data: bytes, connect_to: tuple[str, int] | None, timeout: float) -> None:
        loop = asyncio.get_running_loop()
        if connect_to:
            sock.setblocking(False)
            async with asyncio.timeout(timeout):
                await loop.sock_connect(sock, connect_to)
        await loop.sock_sendall(sock, data)

    async def receive(self, sock: socket.socket, timeout: float) -> bytes:
        # A timeout around sock_recv could drop data that arrives at the same moment.
        loop, ready = asyncio.get_running_loop(), asyncio.Event()
        timer = loop.call_later(timeout, ready.set)
        loop.add_reader(sock.fileno(), ready.set)
        try:
            await ready.wait()
            return sock.recv(65536)
        except BlockingIOError:
            raise TimeoutError from None
        finally:
            loop.remove_reader(sock.fileno())
            timer.cancel()


THREADS = Threads()
TASKS = Tasks()
