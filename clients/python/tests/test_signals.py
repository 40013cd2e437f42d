"""An error of the application's signal handler, such as that of a time limit, reaches the caller."""

import contextlib
import errno
import signal
import socket
import threading

import pytest

import holdfast
from holdfast._runtime import THREADS, Threads

ERRORS = [TimeoutError(), TimeoutError(errno.ETIMEDOUT, "too slow"), ConnectionResetError(), ValueError()]

CALLS = {
    "key": lambda client, work: client.key("orders", "a", wait=2)(work)(None),
    "keys": lambda client, work: client.keys("orders", ["a", "b"], wait=2)(work)(None),
    "once": lambda client, work: client.once("orders", "a", work, keep_for=1),
    "lead": lambda client, work: client.lead("reports", work),
    "shards": lambda client, work: client.run_shards("outbox", work),
}


@contextlib.contextmanager
def time_limit(error, client):
    """Expects the error. If the client swallows it, the second signal ends the wait."""
    errors = [error]

    def handle(*_):
        if errors:
            raise errors.pop().with_traceback(None)
        client.close()

    previous = signal.signal(signal.SIGALRM, handle)
    try:
        with pytest.raises(type(error)) as raised:
            signal.setitimer(signal.ITIMER_REAL, 0.05, 2)
            yield
        assert raised.value is error
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, previous)


@pytest.mark.parametrize("error", ERRORS, ids=repr)
@pytest.mark.parametrize("call", CALLS)
def test_error_ends_the_wait_for_a_response(call, error):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        client = holdfast.Client(f"http://127.0.0.1:{silent.getsockname()[1]}")
        with time_limit(error, client):
            CALLS[call](client, pytest.fail)


def test_key_that_is_granted_after_the_error_is_released(locks):
    client = locks.pod()
    locks.hold("orders", "a")
    with time_limit(TimeoutError(), client):
        CALLS["key"](client, pytest.fail)

    locks.revoke("orders", "a")

    with locks.pod().key("orders", "a", wait=5):  # That is less than the validity.
        pass


@pytest.mark.parametrize("call", ["key", "lead"])
def test_error_in_the_start_of_the_renewals_releases_the_lock(locks, monkeypatch, call):
    client, rival = locks.pod(), locks.pod()

    def start(job):
        if not client._sidecar.on_close or "_follow" in repr(job):
            return Threads.start(THREADS, job)
        raise TimeoutError

    with monkeypatch.context() as patch, pytest.raises(TimeoutError):
        patch.setattr(THREADS, "start", start)
        patch.setattr(THREADS, "_has_timer", threading.Lock())
        CALLS[call](client, pytest.fail)

    limit = threading.Timer(5, rival.close)  # That is less than the validity.
    limit.start()
    CALLS[call](rival, lambda _: limit.cancel())
