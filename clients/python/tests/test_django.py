"""A key is refused inside a Django transaction. The frameworks' row web-django adds ATOMIC_REQUESTS and PostgreSQL."""

import asyncio
import subprocess
import sys
import unittest

import django
import django.test
import pytest
from asgiref.sync import sync_to_async
from django.conf import settings
from django.db import connections, transaction

from holdfast import HoldfastError, UnavailableError, _keys
from holdfast._memory import LockStore

SQLITE = {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}
settings.configure(DATABASES={"default": SQLITE, "other": {**SQLITE}, "unused": {**SQLITE}})
django.setup()


def refused(alias="default"):
    return pytest.raises(HoldfastError, match=rf"keys? 'a'.* of orders: .*non_atomic_requests\(using='{alias}'\)")


def key(client, **options):
    with client.key("orders", "a", **options):
        pass


def keys(client, **options):
    with client.keys("orders", ["a", "b"], **options):
        pass


def once(client, **options):
    assert client.once("orders", "a", lambda _: None, keep_for=60, **options)


def methods(requests):
    return [requests.get().method for _ in range(requests.qsize())]


@pytest.mark.parametrize("alias", ["default", "other"])
@pytest.mark.parametrize("call", [key, keys, once])
def test_call_inside_a_transaction_is_refused_before_it_acquires(locks, requests, call, alias):
    with transaction.atomic(using=alias):
        with refused(alias):
            call(locks.pod())
        assert not transaction.get_rollback(using=alias)

    assert methods(requests) == ["GET"]
    assert connections["unused"].connection is None


@pytest.mark.parametrize("call", [key, keys, once])
def test_key_that_guards_no_rows_is_acquired_without_another_request(locks, requests, call):
    with transaction.atomic():
        call(locks.pod(), guards_rows=False)

    assert methods(requests) == ["POST", "DELETE"]


def test_transaction_inside_the_key_needs_no_other_request(locks, requests):
    with locks.pod().key("orders", "a"), transaction.atomic():
        pass

    assert methods(requests) == ["POST", "DELETE"]


def test_inner_key_is_refused_in_the_transaction_of_an_outer_key(locks):
    client = locks.pod()
    with client.key("orders", "outer"), transaction.atomic(), refused():
        key(client)


def test_semaphore_is_acquired_inside_a_transaction(semaphores):
    with transaction.atomic():
        key(semaphores.pod())


def test_unknown_number_of_holders_is_neither_a_refusal_nor_a_grant(locks, monkeypatch):
    monkeypatch.setattr(_keys, "REQUEST_TIMEOUT", 0.2)
    monkeypatch.setattr(LockStore, "serve", lambda *_: (503, {}))
    with transaction.atomic(), pytest.raises(UnavailableError):
        key(locks.pod())


def test_key_is_acquired_after_the_commit_and_in_a_transaction_that_must_roll_back(locks):
    with transaction.atomic():
        transaction.on_commit(lambda: once(locks.pod()))
    locks.revoke("orders")
    with transaction.atomic():
        transaction.set_rollback(True)
        key(locks.pod())


def test_async_view_is_refused_only_inside_a_transaction_of_its_step(locks):
    async def view():
        async with locks.async_pod().key("orders", "a"):
            await sync_to_async(transaction.atomic(lambda: None))()
        await sync_to_async(key)(locks.pod())
        with refused():
            await sync_to_async(transaction.atomic(key))(locks.pod())

    asyncio.run(view())


def test_backend_that_cannot_be_loaded_hides_no_other_database(locks, monkeypatch):
    monkeypatch.setitem(connections.settings, "broken", {"ENGINE": "missing"})

    with transaction.atomic(), refused():
        key(locks.pod())


def test_transaction_of_a_test_case_is_ignored_but_one_inside_it_is_not(locks):
    class ApplicationTest(django.test.TestCase):
        def runTest(self):
            with self.assertNumQueries(0):
                key(locks.pod())
            with transaction.atomic(), refused():
                key(locks.pod())

    result = unittest.TestResult()
    unittest.TestSuite([ApplicationTest()]).run(result)

    assert (result.testsRun, result.errors, result.failures) == (1, [], [])


def test_client_neither_imports_nor_configures_django(locks):
    program = f"""
import sys, holdfast
call = holdfast.Client({locks.url()!r}).key("orders", "a")(lambda: None)
call()
assert "django" not in sys.modules
import django.conf, django.db.transaction, os
os.environ["DJANGO_SETTINGS_MODULE"] = "this"  # Its import prints a text.
call()
"""
    result = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True)

    assert (result.returncode, result.stdout, result.stderr) == (0, "", "")
