"""A lock is never released while a part of its work still runs."""

import asyncio
import concurrent.futures
import contextlib
import functools
import math
import os
import sys
import threading
import time

import pytest

import holdfast
from holdfast._runtime import THREAD_RUNTIME


def is_free(locks, key):
    try:
        with locks.pod().key("orders", key, wait=0.01):
            return True
    except holdfast.HeldError:
        return False


async def in_own_thread(step):
    threading.Thread(target=step).start()
    await asyncio.sleep(100)


WAYS = {
    "to_thread": asyncio.to_thread,
    "run_in_executor": lambda step: asyncio.get_running_loop().run_in_executor(None, step),
    "gather": lambda step: asyncio.gather(asyncio.to_thread(step), asyncio.sleep(100)),
    "wait_for": lambda step: asyncio.wait_for(asyncio.to_thread(step), 100),
    "thread": in_own_thread,
}


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("kind", ["key", "cancelled key", "leader", "shards"])
def test_release_waits_for_a_thread_beneath_asyncio(locks, kind, way):
    locks.declare_shards("shards", 2)
    lock, events = kind.split()[-1], []

    def step(lease):
        if way == "thread":
            lease.valid_for()
        events.append("start")
        time.sleep(0.25)
        events.append("stop")

    async def work(lease):
        await (asyncio.sleep(100) if lease.slot else WAYS[way](functools.partial(step, lease)))

    async def rival(lease):
        if not lease.slot:
            events.append("rival")
        await asyncio.sleep(100)

    async def hold(work):
        client = locks.async_pod()
        if lock == "key":
            async with client.key(lock, "a", wait=5) as lease:
                await work(lease)
        await (client.lead if lock == "leader" else client.run_shards)(lock, work)

    async def main():
        first = asyncio.create_task(hold(work))
        while not events:
            await asyncio.sleep(0.005)
        second = asyncio.create_task(hold(rival))
        if "cancelled" not in kind:
            locks.hand_over(lock)
            await asyncio.sleep(0.1)
        for _ in range(2):
            first.cancel()
            await asyncio.sleep(0.01)
        async with asyncio.timeout(5):  # That is less than the validity.
            while "rival" not in events:
                await asyncio.sleep(0.005)
        second.cancel()
        await asyncio.gather(first, second, return_exceptions=True)

    asyncio.run(main())
    assert events == ["start", "stop", "rival"]


def test_threads_of_other_work_delay_nothing(locks):
    end = threading.Event()

    async def main():
        inside = asyncio.Event()

        async def other():
            await inside.wait()
            await asyncio.to_thread(end.wait, 5)

        calls = [asyncio.create_task(other()), asyncio.get_running_loop().run_in_executor(None, end.wait, 5)]
        await asyncio.sleep(0.05)
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(0.2), locks.async_pod().key("orders", "a"):
                inside.set()
                await asyncio.sleep(100)
        assert not any(call.done() for call in calls)
        end.set()

    asyncio.run(main())


def test_thread_of_a_cancelled_block_is_told_to_stop(locks):
    async def main():
        async with asyncio.timeout(0.2), locks.async_pod().key("orders", "a") as lease:
            await asyncio.to_thread(lease.sleep, math.inf)

    with pytest.raises(TimeoutError):
        asyncio.run(main())


def test_release_waits_for_a_thread_that_relies_on_the_validity(locks):
    def step(lease):
        lease.valid_for()
        locks.hand_over("orders")
        time.sleep(0.3)
        return is_free(locks, "a")

    with concurrent.futures.ThreadPoolExecutor() as pool:
        with pytest.raises(holdfast.LeaseLostError), locks.pod().key("orders", "a") as lease:
            was_free = pool.submit(step, lease)
            lease.sleep(math.inf)
        assert not was_free.result()


async def coroutine():
    pass


def generator():
    yield


async def async_generator():
    yield


def wrap_in_decorator(function):
    return functools.wraps(function)(lambda: function())


@pytest.mark.parametrize("wrap", [lambda function: function, wrap_in_decorator])
@pytest.mark.parametrize("function", [coroutine, generator, async_generator, contextlib.contextmanager(generator)])
def test_decorator_refuses_a_body_that_would_run_after_the_release(locks, function, wrap):
    client = locks.pod()
    for block in (client.key("orders", "a"), client.keys("orders", ["a"]), client.leader("reports")):
        with pytest.raises(holdfast.HoldfastError, match="; use "):
            block(wrap(function))()


def test_decorator_guards_each_call_of_a_plain_function(locks):
    @locks.pod().key("orders", "a")
    def check(key):
        return (free for free in [is_free(locks, key)])

    assert [*check("a"), *check("a"), is_free(locks, "a")] == [False, False, True]


def test_lambda_cannot_hide_a_coroutine(locks):
    with pytest.raises(holdfast.HoldfastError, match="use AsyncClient"):
        locks.pod().once("orders", "a", lambda _: coroutine(), keep_for=60)
    assert is_free(locks, "a")


@contextlib.contextmanager
def fork():
    """Gives a function that forks. The child may leave the enclosed blocks, and must end with SystemExit(0)."""
    parent, children = os.getpid(), []
    try:
        yield lambda: children.append(os.fork()) or children[-1] == 0
    except SystemExit as end:
        os._exit(end.code)
    finally:
        if os.getpid() != parent:
            os._exit(1)
    assert [os.waitpid(child, 0)[1] for child in children] == [0]


@pytest.mark.filterwarnings("ignore:.*fork")
class TestFork:
    def test_child_that_leaves_the_block_releases_nothing(self, locks):
        client = locks.pod()
        with fork() as is_child, client.key("orders", "a") as lease:
            if is_child():
                client.close()
                sys.exit(0)
            lease.sleep(0.3)
            assert not is_free(locks, "a")

    def test_child_sees_the_renewals_and_the_release(self, locks):
        with fork() as is_child, locks.pod().key("orders", "a") as lease:
            if is_child():
                lease.sleep(0.6)
                is_renewed = lease.valid_for() > 9.5
                with pytest.raises(holdfast.LeaseLostError, match="forked"):
                    lease.sleep(5)
                sys.exit(0 if is_renewed else 1)
            lease.sleep(1.2)

    def test_child_is_a_worker_of_its_own(self, locks):
        client = locks.pod()

        def work(lease):
            if is_child():
                sys.exit(0 if client.lead("reports", lambda later: later.fencing_token) > lease.fencing_token else 1)
            lease.sleep(0.2)

        with fork() as is_child:
            client.lead("reports", work)

    def test_child_does_not_campaign_under_the_id_of_its_parent(self, locks):
        client = locks.pod()

        def work(lease):
            if is_child():
                lease.sleep(5)

        with fork() as is_child:
            try:
                client.lead("reports", work)
            except holdfast.HoldfastError as error:
                sys.exit(0 if "os._exit" in str(error) else 1)


@pytest.mark.parametrize("end", ["return", "hand_over"])
def test_release_waits_for_the_callback(locks, end, caplog):
    client, seen = locks.pod(), []

    def shutdown():
        seen.append("called")
        time.sleep(0.1)
        seen.append(is_free(locks, "a"))

    with contextlib.suppress(holdfast.LeaseLostError), client.key("orders", "a") as lease:
        lease.on_end(lambda: 1 / 0)
        lease.on_end(shutdown)
        if end != "return":
            locks.hand_over("orders")
            while not seen:
                time.sleep(0.01)

    assert seen == ["called", False]
    assert "ZeroDivisionError" in caplog.text


def test_callback_runs_although_no_thread_can_start(locks, monkeypatch):
    seen = []

    def refuse(_):
        raise RuntimeError("can't create new thread at interpreter shutdown")

    with locks.pod().key("orders", "a") as lease:
        lease.on_end(lambda: seen.append("called"))
        monkeypatch.setattr(THREAD_RUNTIME, "start", refuse)

    assert seen == ["called"]


def test_callback_may_be_a_coroutine_function(locks):
    seen = []

    async def shutdown():
        seen.append(await asyncio.to_thread(is_free, locks, "a"))

    async def main():
        async with locks.async_pod().key("orders", "a") as lease:
            lease.on_end(shutdown)

    asyncio.run(main())
    assert seen == [False]
