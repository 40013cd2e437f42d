"""The types that calls take, their errors, and the locks in memory."""

import asyncio
import contextlib
import decimal
import enum
import faulthandler
import math
import pathlib
import random
import re
import signal
import threading
import uuid
from datetime import timedelta

import pytest

import holdfast


class Account(str, enum.Enum):  # noqa: UP042 (its str() is its name)
    MAIN = "main"


ID = uuid.UUID("12345678-1234-5678-1234-567812345678")


@pytest.mark.parametrize(("key", "text"), [(7, "7"), (ID, str(ID)), (Account.MAIN, "main")])
@pytest.mark.parametrize("duration", [timedelta(seconds=1), decimal.Decimal(1)])
def test_each_call_takes_the_same_types(locks, key, text, duration):
    client, fences = locks.pod(), []
    with client.key("orders", key, wait=duration) as lease:
        lease.sleep(duration / 1000)
        fences.append(lease.fence)
    with client.keys("orders", {key, text}, wait=duration) as leases:
        fences.append(leases[key].fence)
    client.once("orders", key, lambda lease: fences.append(lease.fence), keep_for=duration)

    assert fences == [f"orders/{text}"] * 3
    assert holdfast.shard_of(key, 63) == holdfast.shard_of(7 if key == 7 else text, 63)


def test_key_is_kept_only_after_success(locks):
    client = locks.pod()
    with pytest.raises(ArithmeticError), client.key("orders", "a", keep_for=60):
        raise ArithmeticError
    with client.key("orders", "a", keep_for=60):
        pass

    assert not client.once("orders", "a", print, keep_for=60)


def test_work_that_was_not_kept_is_reported(locks, caplog):
    assert locks.pod().once("orders", "a", lambda _: None, keep_for=60)
    assert not caplog.text

    with contextlib.suppress(holdfast.LeaseLostError), locks.pod().key("orders", "b", keep_for=60) as lease:
        lease.on_end(lambda: locks.revoke("orders"))

    assert "key 'b' of orders is done, but the sidecar did not save that" in caplog.text


def test_signal_handler_may_close_the_client_and_take_a_key(locks):
    url, seeded = locks.url(), random.Random(45)
    faulthandler.dump_traceback_later(60, exit=True)
    for _ in range(300):
        client = holdfast.Client(url)

        def handle(*_, client=client):
            client.close()
            with holdfast.Client(url).key("orders", "handler"):
                pass

        previous = signal.signal(signal.SIGALRM, handle)
        with pytest.raises(holdfast.ClosedError), client.leader("reports") as lease, client.key("orders", "a"):
            signal.setitimer(signal.ITIMER_REAL, seeded.uniform(0.0001, 0.002))
            while True:
                lease.sleep(0.00001)
        signal.signal(signal.SIGALRM, previous)
    faulthandler.cancel_dump_traceback_later()


def test_error_of_a_leader_is_logged_although_nobody_awaits_its_task(locks, caplog):
    async def work(_):
        raise ConnectionError("the database has restarted")

    async def main():
        task = asyncio.create_task(locks.async_pod().lead("reports", work))
        await asyncio.wait([task])
        assert "the database has restarted" in caplog.text
        assert isinstance(task.exception(), ConnectionError)

    asyncio.run(main())


def test_exit_in_the_thread_of_a_shard_is_logged(locks, caplog):
    locks.declare_shards("outbox", 2)
    client = locks.pod()

    def work(shard):
        if shard.number == 0:
            raise SystemExit("no database")
        while "no database" not in caplog.text:
            shard.sleep(0.01)
        client.close()

    with pytest.raises(holdfast.ClosedError):
        client.run_shards("outbox", work)


@pytest.mark.parametrize("kind", ["leader", "shards"])
def test_rival_takes_the_lock_until_it_is_revoked(locks, kind):
    locks.declare_shards("shards", 2)
    client, tokens, returned = locks.pod(), [], threading.Event()

    def work(lease):
        if lease.slot == 0:
            tokens.append((lease.fencing_token, returned.is_set()))
            if len(tokens) == 1:
                locks.hold(kind)
                threading.Timer(0.3, lambda: (returned.set(), locks.revoke(kind))).start()
            else:
                client.close()
        lease.sleep(math.inf)

    with pytest.raises(holdfast.ClosedError):
        (client.lead if kind == "leader" else client.run_shards)(kind, work)

    assert [was_returned for _, was_returned in tokens] == [False, True]
    assert tokens[0][0] < tokens[1][0]


def test_loss_of_one_key_is_the_loss_of_all(locks):
    with pytest.raises(holdfast.LeaseLostError), locks.pod().keys("orders", ["a", "b"]) as leases:
        locks.revoke("orders", "b")
        leases["a"].sleep(5)


def test_readme_tests_an_application():
    readme = (pathlib.Path(__file__).parents[1] / "README.md").read_text()
    scope = {}
    exec(re.search(r"## Test your application.*?```python\n(.*?)```", readme, re.S)[1], scope)

    tests = [test for name, test in scope.items() if name.startswith("test_")]

    assert tests
    for test in tests:
        test()
