"""Closing a client lets the work of a key finish. Closing the in-memory locks ends their service."""

import contextvars
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import holdfast
from holdfast import _keys, _memory


def take(client, key, **options):
    with client.key("orders", key, **options):
        pass


def test_work_of_a_key_is_renewed_and_finishes(locks, monkeypatch):
    monkeypatch.setattr(_memory, "_LEASE_SECONDS", 2)
    client, has_ended = locks.pod(), threading.Event()

    def work(lease):
        lease.on_end(has_ended.set)
        client.close()
        lease.sleep(2.1)
        take(client, "nested")
        assert not has_ended.is_set()

    assert client.once("orders", "a", work, keep_for=60)
    assert has_ended.is_set()
    assert not locks.pod().once("orders", "a", pytest.fail, keep_for=60)
    with pytest.raises(holdfast.ClosedError, match="key 'b' of orders"):
        take(client, "b")


def test_only_calls_from_the_work_of_a_key_keep_waiting(locks, requests):
    client = locks.pod()
    locks.hold("orders", "held")
    with ThreadPoolExecutor(12) as pool, client.key("orders", "a"):
        nested = [pool.submit(contextvars.copy_context().run, take, client, "held", wait=30) for _ in range(6)]
        others = [pool.submit(contextvars.Context().run, take, client, "held", wait=30) for _ in range(6)]
        for _ in range(8):  # The other four calls wait in the client.
            while "/held/" not in requests.get(timeout=30).target:
                pass

        client.close()

        assert all(isinstance(call.exception(30), holdfast.ClosedError) for call in others)
        locks.revoke("orders", "held")
        assert [call.exception(30) for call in nested] == [None] * 6


def test_leader_must_stop_but_its_key_is_kept(locks):
    client = locks.pod()
    with client.leader("reports") as leadership, client.key("orders", "a") as lease:
        client.close()

        lease.check()
        with pytest.raises(holdfast.ClosedError):
            leadership.check()


def test_closed_locks_serve_no_open_connection(locks, monkeypatch):
    monkeypatch.setattr(_keys, "REQUEST_TIMEOUT", 0.2)
    client = locks.pod()
    take(client, "a")

    locks.close()

    with pytest.raises(holdfast.UnavailableError):
        take(client, "a")
    with pytest.raises(holdfast.HoldfastError, match="are closed"):
        locks.pod()
