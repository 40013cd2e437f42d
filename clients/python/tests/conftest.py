import queue
import types

import pytest

from holdfast._memory import LockStore
from holdfast.testing import InMemoryLocks


@pytest.fixture
def locks():
    with InMemoryLocks() as locks:
        yield locks


@pytest.fixture
def semaphores(locks, monkeypatch):
    """In-memory locks whose responses have the fields of a lock with several holders."""
    serve = LockStore.serve

    def add_slots(store, pod, method, *request):
        status, body = serve(store, pod, method, *request)
        return status, body | ({"slots": [{}, {}]} if method == "GET" else {"slot": 0})

    monkeypatch.setattr(LockStore, "serve", add_slots)
    return locks


@pytest.fixture
def requests(monkeypatch):
    """A queue of the requests that reach the in-memory locks."""
    serve, received = LockStore.serve, queue.SimpleQueue()

    def record(store, pod, method, target, headers, body):
        received.put(types.SimpleNamespace(method=method, target=target, headers=headers))
        return serve(store, pod, method, target, headers, body)

    monkeypatch.setattr(LockStore, "serve", record)
    return received
