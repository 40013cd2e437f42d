"""An error of the application's signal handler, such as that of a time limit, reaches the caller."""

import contextlib
import errno
import gc
import signal
import socket
import sys
import threading
import time

import pytest

import holdfast
from holdfast._runtime import THREAD_RUNTIME, ThreadRuntime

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
    # Python discards an exception that is raised in a finalizer. A full collection takes longer than this time limit,
    # so the signal handler would run in the finalizer of an earlier test's garbage.
    gc.disable()
    try:
        with pytest.raises(type(error)) as raised:
            signal.setitimer(signal.ITIMER_REAL, 0.05, 2)
            yield
        assert raised.value is error
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, previous)
        gc.enable()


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
        if not (client._sidecar.close_callbacks or "_run_timer" in repr(job)) or "_reconnect_loop" in repr(job):
            return ThreadRuntime.start(THREAD_RUNTIME, job)
        raise TimeoutError

    with monkeypatch.context() as patch, pytest.raises(TimeoutError):
        patch.setattr(THREAD_RUNTIME, "start", start)
        patch.setattr(THREAD_RUNTIME, "_timer_running_lock", threading.Lock())
        CALLS[call](client, pytest.fail)

    limit = threading.Timer(5, rival.close)  # That is less than the validity.
    limit.start()
    CALLS[call](rival, lambda _: limit.cancel())


@pytest.mark.parametrize("call", CALLS)
def test_error_during_the_wait_for_a_callback_does_not_release_early(locks, call):
    locks.declare_shards("outbox", 2)
    client, has_ended, main = locks.pod(), threading.Event(), threading.get_ident()

    def shut_down():
        for _ in range(2):
            time.sleep(0.1)
            signal.pthread_kill(main, signal.SIGUSR1)
        time.sleep(0.1)
        has_ended.set()

    def work(lease):
        lease = lease["a"] if call == "keys" else lease
        if lease.slot == 0:
            lease.on_end(shut_down)
            if call == "shards":
                client.close()

    previous = signal.signal(signal.SIGUSR1, lambda *_: sys.exit())
    try:
        with pytest.raises(SystemExit):
            if call in ("key", "keys"):
                with client.key("orders", "a") if call == "key" else client.keys("orders", ["a"]) as lease:
                    work(lease)
            else:
                CALLS[call](client, work)
        assert has_ended.is_set()
    finally:
        has_ended.wait(5)
        signal.signal(signal.SIGUSR1, previous)


@pytest.mark.parametrize("where", ["holdfast._clients._hold_term", "holdfast._term.Term.finish_blocking"])
@pytest.mark.parametrize("call", ["key", "keys", "once"])
def test_error_just_before_or_after_the_block_releases_the_key(locks, monkeypatch, call, where):
    def fail_once(*_, **__):
        monkeypatch.undo()
        raise TimeoutError

    monkeypatch.setattr(where, fail_once)
    with pytest.raises(TimeoutError):
        CALLS[call](locks.pod(), lambda _: None)

    with locks.pod().key("orders", "a", blocking=False):
        pass
