"""Abstracts over threads and asyncio, so that both clients share one implementation of the protocol.

The protocol is written as coroutines. With ``ThreadRuntime`` they block instead of suspending, so they run without an
event loop.
"""

import asyncio
import contextlib
import inspect
import socket
import threading
from collections.abc import Callable, Coroutine
from typing import Any, cast

from ._clock import now
from ._fork import after_fork

# A background activity, which a runtime runs in a thread or in a task.
Job = Callable[[], Coroutine[Any, Any, object]]


class ConnectionFailure(Exception):
    """Wraps a socket error.

    The client catches only this type, so that it never swallows a ``TimeoutError`` or another ``OSError`` that the
    application raises from a signal handler.
    """

    def __init__(self, reason: Exception) -> None:
        self.reason = reason


def call_wrapping_socket_errors[T](call: Callable[..., T], *args: object) -> T:
    """Calls a socket function and wraps its errors in ``ConnectionFailure``. Errors from signal handlers propagate."""
    try:
        return call(*args)
    except (OSError, UnicodeError) as error:  # An invalid host name causes a UnicodeError.
        # Re-raise an error that a signal handler has raised during the call. A handler is Python code, so it adds a
        # frame to the traceback, whereas a built-in socket method adds none. gevent's socket methods are Python code
        # too, so for those, also check whether the error looks like a socket error.
        has_frames = getattr(error.__traceback__, "tb_next", None)
        if has_frames and isinstance(error, OSError) and (inspect.isbuiltin(call) or not _is_socket_error(error)):
            raise
        raise ConnectionFailure(error) from error


def _is_socket_error(error: OSError) -> bool:
    """Returns whether an error looks like one from a socket, as opposed to one raised by a signal handler."""
    return error.errno is not None or error.args == ("timed out",)


class Wakeup:
    """An auto-reset event for one waiter. Unlike ``threading.Event``, it is safe to set from a signal handler."""

    def __init__(self) -> None:
        self._lock = threading.Lock()  # Look up threading.Lock here, because gevent may patch it after import.
        self._lock.acquire()

    def set(self) -> None:
        with contextlib.suppress(RuntimeError):  # Releasing an unlocked lock means that the event is set already.
            self._lock.release()

    def wait(self, seconds: float) -> None:
        self._lock.acquire(timeout=max(seconds, 0))


Event = Wakeup | asyncio.Event


def run_blocking[T](coroutine: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine that never suspends, as under ``ThreadRuntime``, and returns its result."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise AssertionError("a coroutine has suspended without an event loop")


def run_restarting_on_interrupt(job: Job) -> None:
    """Runs a job that waits for work to stop, and restarts it if a signal handler interrupts it with an exception.

    The first exception is re-raised when the job has completed, or after the third interruption.
    """
    errors: list[BaseException] = []
    while len(errors) < 3:
        try:
            run_blocking(job())
            break
        except BaseException as error:
            errors.append(error)
    if errors:
        raise errors[0]


async def sleep_or_wake(seconds: float, wake: Event) -> None:
    """Sleeps until the time has passed or ``wake`` is set, and then clears ``wake``."""
    if isinstance(wake, Wakeup):
        wake.wait(seconds)
    else:
        timer = asyncio.get_running_loop().call_later(seconds, wake.set)
        try:
            await wake.wait()
        finally:
            timer.cancel()
        wake.clear()


class ThreadRuntime:
    """Runs jobs in daemon threads and uses blocking sockets, for ``Client``.

    It never blocks on a mutex, because under gevent or in a signal handler, the current thread may be the one that
    holds it.
    """

    new_event = Wakeup

    def __init__(self) -> None:
        self._reset()
        after_fork(self._reset)

    def _reset(self) -> None:
        self._scheduled_jobs: dict[Job, float] = {}
        self._timer_running_lock = threading.Lock()

    def start(self, job: Job) -> Callable[[], bool]:
        """Runs a job in a new thread, and returns a function that reports whether it is still running."""
        thread = threading.Thread(target=lambda: run_blocking(job()), name="holdfast", daemon=True)
        thread.start()
        return thread.is_alive

    def start_shielded(self, job: Job) -> Callable[[], object]:
        """Runs a job in a new thread. The returned cancel function does nothing, so the job must exit by itself."""
        self.start(job)
        return lambda: None

    def start_after(self, seconds: float, job: Job) -> Callable[[], object]:
        """Schedules a job, and returns a function that cancels it if it has not started yet.

        All scheduled jobs share one polling timer thread, because most of them are cancelled before they start.
        """
        self._scheduled_jobs[job] = now() + seconds
        try:
            if not self._timer_running_lock.locked():
                self.start(self._run_timer)
        except BaseException:
            # Starting the timer thread failed or was interrupted, so the caller gets no cancel function. Unschedule the
            # job. Otherwise a later timer thread would run it, and start renewing a key that is not in use.
            self._scheduled_jobs.pop(job, None)
            raise
        return lambda: self._scheduled_jobs.pop(job, None)

    async def _run_timer(self) -> None:
        # Check for jobs again after releasing the lock. A caller that added one while the lock was held has not started
        # another timer.
        while self._scheduled_jobs and (timer_lock := self._timer_running_lock).acquire(blocking=False):
            try:
                Wakeup().wait(0.02)  # Avoid time.sleep, which applications often mock in tests.
                for job, due in self._scheduled_jobs.copy().items():
                    if due <= now() and self._scheduled_jobs.pop(job, 0) > 0:
                        self.start(job)
            finally:
                # Release the same lock object that was acquired above. A fork under gevent may have replaced
                # self._timer_running_lock since then.
                timer_lock.release()

    async def send(self, sock: socket.socket, data: bytes, connect_to: tuple[str, int] | None, timeout: float) -> None:
        sock.settimeout(timeout)
        if connect_to:
            call_wrapping_socket_errors(sock.connect, connect_to)
        call_wrapping_socket_errors(sock.sendall, data)

    async def receive(self, sock: socket.socket, timeout: float) -> bytes | None:
        """Returns the received bytes, empty bytes if the connection was closed, or None after the timeout."""
        sock.settimeout(timeout)
        return _receive(sock)


class RestartingTask:
    """An asyncio task that restarts its job if anything other than ``cancel`` cancels it.

    On shutdown, ``asyncio.run`` cancels all tasks and then waits for them. The application's work can take long to
    stop, and its lease must be renewed meanwhile.
    """

    def __init__(self, create: Callable[[], asyncio.Task[object]]) -> None:
        self.is_running = True
        self._create_task = create
        self._start()

    def _start(self) -> None:
        self._task = self._create_task()
        self._task.add_done_callback(self._on_done)

    def _on_done(self, task: asyncio.Task[object]) -> None:
        # The job restarts after an outside cancellation, KeyboardInterrupt or SystemExit. The last two do not mean
        # that it failed, because a signal handler raises them in whichever task happens to be running.
        if not task.cancelled() and not isinstance(task.exception(), KeyboardInterrupt | SystemExit):
            self.is_running = False
            task.result()  # Re-raise the job's exception, if any, so that the event loop logs it.
        elif self.is_running:
            self._start()

    def cancel(self) -> None:
        self.is_running = False
        self._task.cancel()


class AsyncioRuntime:
    """Runs jobs as asyncio tasks and uses non-blocking sockets, for ``AsyncClient``."""

    new_event = asyncio.Event

    def __init__(self) -> None:
        # Keeps tasks alive, because the event loop only has weak references to them.
        self._tasks: set[asyncio.Task[object]] = set()

    def _create_task(self, job: Job) -> asyncio.Task[object]:
        task = asyncio.create_task(job(), name="holdfast")
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    def start(self, job: Job) -> Callable[[], bool]:
        task = self._create_task(job)
        return lambda: not task.done()

    def start_restarting_on_cancel(self, job: Job) -> RestartingTask:
        return RestartingTask(lambda: self._create_task(job))

    def start_shielded(self, job: Job) -> Callable[[], object]:
        """Starts a job that survives outside cancellation, and returns the function that cancels it."""
        return self.start_restarting_on_cancel(job).cancel

    def start_after(self, seconds: float, job: Job) -> Callable[[], object]:
        """Starts a job after a delay, shielded from outside cancellation, and returns the function that cancels it."""
        cancels: list[Callable[[], object]] = []
        cancels.append(
            asyncio.get_running_loop().call_later(seconds, lambda: cancels.append(self.start_shielded(job))).cancel
        )
        return lambda: cancels[-1]()

    async def send(self, sock: socket.socket, data: bytes, connect_to: tuple[str, int] | None, timeout: float) -> None:
        loop = asyncio.get_running_loop()
        limit = asyncio.timeout(timeout)
        try:
            if connect_to:
                sock.setblocking(False)
                async with limit:
                    await loop.sock_connect(sock, connect_to)
            await loop.sock_sendall(sock, data)
        except (OSError, UnicodeError) as error:
            if isinstance(error, OSError) and not _is_socket_error(error) and not limit.expired():
                raise  # This error comes from a signal handler, not from the socket.
            raise ConnectionFailure(error) from error

    async def receive(self, sock: socket.socket, timeout: float) -> bytes | None:
        # Wait for readability instead of putting a timeout around sock_recv, which could lose data that arrives just as
        # the timeout fires.
        loop, ready = asyncio.get_running_loop(), asyncio.Event()
        loop.add_reader(sock.fileno(), ready.set)
        try:
            await sleep_or_wake(timeout, ready)
            return _receive(sock)
        finally:
            loop.remove_reader(sock.fileno())


def _receive(sock: socket.socket) -> bytes | None:
    try:
        return call_wrapping_socket_errors(sock.recv, 65536)
    except ConnectionFailure as failure:
        if isinstance(failure.reason, TimeoutError | BlockingIOError):
            return None
        raise


THREAD_RUNTIME = ThreadRuntime()
ASYNCIO_RUNTIME = AsyncioRuntime()
