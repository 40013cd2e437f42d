"""What differs between threads and asyncio.

The protocol is written once, as coroutines. With ``Threads`` they block instead of suspending, and need no event loop.
"""

import asyncio
import contextlib
import inspect
import socket
import threading
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar, cast

from ._clock import now
from ._fork import after_fork

T = TypeVar("T")
Job = Callable[[], Coroutine[Any, Any, object]]


class ConnectionFailure(Exception):
    """Replaces the errors of a socket, so that nothing catches the ``TimeoutError`` of the application's time limit."""

    def __init__(self, reason: Exception) -> None:
        self.reason = reason


def call_socket(call: Callable[..., T], *args: object) -> T:
    """Raises ``ConnectionFailure`` for an error of the call, and passes on that of a signal handler."""
    try:
        return call(*args)
    except (OSError, UnicodeError) as error:  # The latter is for the name of a host.
        # A handler adds its frame to the traceback. So does a method in Python, such as those of gevent.
        has_frames = getattr(error.__traceback__, "tb_next", None)
        if has_frames and isinstance(error, OSError) and (inspect.isbuiltin(call) or not _is_socket_error(error)):
            raise
        raise ConnectionFailure(error) from error


def _is_socket_error(error: OSError) -> bool:
    return error.errno is not None or error.args == ("timed out",)


class Wakeup:
    """An event for one waiter, which ``wait`` clears. Unlike with ``threading.Event``, a signal handler may set it."""

    def __init__(self) -> None:
        self._lock = threading.Lock()  # By now, gevent may have replaced that class.
        self._lock.acquire()

    def set(self) -> None:
        with contextlib.suppress(RuntimeError):  # It is set already.
            self._lock.release()

    def wait(self, seconds: float) -> None:
        self._lock.acquire(timeout=max(seconds, 0))


Event = Wakeup | asyncio.Event


def run_blocking(coroutine: Coroutine[Any, Any, T]) -> T:
    try:
        coroutine.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise AssertionError("a coroutine has suspended without an event loop")


def run_despite_signals(job: Job) -> None:
    """Runs a job that waits for work. Passes a signal handler's error on only afterwards, or at the third one."""
    errors: list[BaseException] = []
    while len(errors) < 3:
        try:
            run_blocking(job())
            break
        except BaseException as error:
            errors.append(error)
    if errors:
        raise errors[0]


async def pause(seconds: float, wake: Event) -> None:
    """Sleeps until the event is set, and clears it."""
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
    """Never waits for a mutex. Under gevent or in a signal handler, its holder may be the same thread."""

    new_event = Wakeup

    def __init__(self) -> None:
        self._reset()
        after_fork(self._reset)

    def _reset(self) -> None:
        self._scheduled_jobs: dict[Job, float] = {}
        self._timer_lock = threading.Lock()

    def start(self, job: Job) -> Callable[[], bool]:
        """Returns a function that says whether the job still runs."""
        thread = threading.Thread(target=lambda: run_blocking(job()), name="holdfast", daemon=True)
        thread.start()
        return thread.is_alive

    def start_persistent(self, job: Job) -> Callable[[], object]:
        """Nothing cancels a thread, so the job must end by itself."""
        self.start(job)
        return lambda: None

    def start_after(self, seconds: float, job: Job) -> Callable[[], object]:
        """Returns a function that cancels the start. One timer polls for all, because most jobs never start."""
        self._scheduled_jobs[job] = now() + seconds
        try:
            if not self._timer_lock.locked():
                self.start(self._run_timer)
        except BaseException:
            self._scheduled_jobs.pop(job, None)  # Otherwise the next timer would renew a key without work.
            raise
        return lambda: self._scheduled_jobs.pop(job, None)

    async def _run_timer(self) -> None:
        # The check of the jobs follows the release, because their callers may have seen this timer.
        while self._scheduled_jobs and (timer_lock := self._timer_lock).acquire(blocking=False):
            try:
                Wakeup().wait(0.02)  # Tests often replace time.sleep.
                for job, due in self._scheduled_jobs.copy().items():
                    if due <= now() and self._scheduled_jobs.pop(job, 0) > 0:
                        self.start(job)
            finally:
                timer_lock.release()  # Under gevent, this may have been forked meanwhile.

    async def send(self, sock: socket.socket, data: bytes, connect_to: tuple[str, int] | None, timeout: float) -> None:
        sock.settimeout(timeout)
        if connect_to:
            call_socket(sock.connect, connect_to)
        call_socket(sock.sendall, data)

    async def receive(self, sock: socket.socket, timeout: float) -> bytes | None:
        """Returns None after the timeout."""
        sock.settimeout(timeout)
        return _receive(sock)


class RestartingTask:
    """Starts its job again when others cancel it.

    At its end ``asyncio.run`` cancels all tasks, and then waits for them. Work may go on for long in that time.
    """

    def __init__(self, create: Callable[[], asyncio.Task[object]]) -> None:
        self.is_running = True
        self._create = create
        self._start()

    def _start(self) -> None:
        self._task = self._create()
        self._task.add_done_callback(self._on_done)

    def _on_done(self, task: asyncio.Task[object]) -> None:
        # A signal handler raises in whichever task runs.
        if not task.cancelled() and not isinstance(task.exception(), KeyboardInterrupt | SystemExit):
            self.is_running = False
            task.result()  # The event loop logs an error.
        elif self.is_running:
            self._start()

    def cancel(self) -> None:
        self.is_running = False
        self._task.cancel()


class AsyncioRuntime:
    new_event = asyncio.Event

    def __init__(self) -> None:
        self._tasks: set[asyncio.Task[object]] = set()  # An event loop keeps only weak references.

    def _create(self, job: Job) -> asyncio.Task[object]:
        task = asyncio.create_task(job(), name="holdfast")
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    def start(self, job: Job) -> Callable[[], bool]:
        task = self._create(job)
        return lambda: not task.done()

    def start_restarting(self, job: Job) -> RestartingTask:
        return RestartingTask(lambda: self._create(job))

    def start_persistent(self, job: Job) -> Callable[[], object]:
        """Starts a job that only the returned function cancels."""
        return self.start_restarting(job).cancel

    def start_after(self, seconds: float, job: Job) -> Callable[[], object]:
        """Like ``keep``, but later."""
        cancels: list[Callable[[], object]] = []
        cancels.append(
            asyncio.get_running_loop().call_later(seconds, lambda: cancels.append(self.start_persistent(job))).cancel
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
                raise  # From a signal handler.
            raise ConnectionFailure(error) from error

    async def receive(self, sock: socket.socket, timeout: float) -> bytes | None:
        # A timeout around sock_recv could drop data that arrives at the same moment.
        loop, ready = asyncio.get_running_loop(), asyncio.Event()
        loop.add_reader(sock.fileno(), ready.set)
        try:
            await pause(timeout, ready)
            return _receive(sock)
        finally:
            loop.remove_reader(sock.fileno())


def _receive(sock: socket.socket) -> bytes | None:
    try:
        return call_socket(sock.recv, 65536)
    except ConnectionFailure as failure:
        if isinstance(failure.reason, TimeoutError | BlockingIOError):
            return None
        raise


THREAD_RUNTIME = ThreadRuntime()
ASYNCIO_RUNTIME = AsyncioRuntime()
