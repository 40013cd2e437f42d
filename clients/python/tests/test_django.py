"""The warning about a key that is released inside a transaction of Django."""

import asyncio
import subprocess
import sys
import threading
import unittest

import django
import django.test
import pytest
from django.conf import settings
from django.db import connections, transaction

from holdfast import HeldError, _django

SQLITE = {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}
settings.configure(DATABASES={"default": SQLITE, "other": {**SQLITE}, "unused": {**SQLITE}})
django.setup()


@pytest.fixture
def warnings(monkeypatch, caplog):
    monkeypatch.setattr(_django, "_warn_once_lock", threading.Lock())
    return lambda: [message for message in caplog.messages if "non_atomic_requests" in message]


def key(client):
    with client.key("orders", "a"):
        pass


def keys(client):
    with client.keys("orders", ["a", "b"]):
        pass


def once(client):
    client.once("orders", "a", lambda _: None, keep_for=60)


@pytest.mark.parametrize("alias", ["default", "other"])
@pytest.mark.parametrize("call", [key, keys, once])
def test_release_inside_a_transaction_gets_one_warning(locks, warnings, call, alias):
    with transaction.atomic(using=alias):
        for _ in range(2):
            call(locks.pod())
        assert not transaction.get_rollback(using=alias)

    [warning] = warnings()
    assert warning.startswith("orders/a") and repr(alias) in warning
    assert connections["unused"].connection is None


def test_transaction_inside_the_key_gets_no_warning(locks, warnings):
    with locks.pod().key("orders", "a"), transaction.atomic():
        pass

    assert not warnings()


def test_call_that_gets_no_key_gets_no_warning(locks, warnings):
    locks.hold("orders", "a")
    with transaction.atomic(), pytest.raises(HeldError), locks.pod().key("orders", "a", blocking=False):
        pass

    assert not warnings()


def test_client_on_an_event_loop_is_in_no_transaction(locks, warnings):
    async def main():
        key(locks.pod())
        async with locks.async_pod().key("orders", "a"):
            pass

    asyncio.run(main())

    assert not warnings()


def test_backend_that_cannot_be_loaded_hides_no_other_database(locks, warnings, monkeypatch):
    monkeypatch.setattr(settings, "DATABASES", {"broken": {}, **settings.DATABASES})
    monkeypatch.setitem(connections.settings, "broken", {"ENGINE": "missing"})

    with transaction.atomic():
        key(locks.pod())

    assert len(warnings()) == 1


def test_transaction_of_a_test_case_is_ignored_but_one_inside_it_is_not(locks, warnings):
    class ApplicationTest(django.test.TestCase):
        def runTest(self):
            with self.assertNumQueries(0):
                key(locks.pod())
            assert not warnings()
            with transaction.atomic():
                key(locks.pod())

    result = unittest.TestResult()
    unittest.TestSuite([ApplicationTest()]).run(result)

    assert (result.testsRun, result.errors, result.failures) == (1, [], [])
    assert len(warnings()) == 1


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
