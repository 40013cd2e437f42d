"""Which threads keep the lock of an asyncio block. clients/check also runs this on the newest Pythons."""

import asyncio
import concurrent.futures
import contextlib
import contextvars
import functools
import gc
import math
import queue
import signal
import subprocess
import sys
import threading
import time

import anyio.to_thread
import asgiref.sync
import pytest

import holdfast
from holdfast._runtime import ASYNCIO_RUNTIME

KINDS = ["key", "keys", "once", "leader", "shards"]
THREAD_LISTING_FUNCTION = (
    "_current_frames" if getattr(sys, "_is_gil_enabled", lambda: True)() else "_current_exceptions"
)


async def run_under_lock(locks, kind, work):
    """Runs the work under the lock that has the name of its kind."""
    client = locks.async_pod()
    if kind == "key":
        async with client.key(kind, "a", wait=5) as lease:
            await work(lease)
    elif kind == "keys":
        async with client.keys(kind, ["a", "b"], wait=5) as leases:
            await work(leases["b"])
    elif kind == "once":
        await client.once(kind, "a", work, keep_for=60)
    elif kind == "leader":
        await client.lead(kind, work)
    else:
        await client.run_shards(kind, lambda shard: asyncio.sleep(100) if shard.number else work(shard))


async def assert_rival_acquires(locks, kind):
    works = asyncio.Event()

    async def work(_):
        works.set()

    rival = asyncio.create_task(run_under_lock(locks, kind, work))
    async with asyncio.timeout(5):  # That is less than the usual validity.
        await works.wait()
    rival.cancel()
    await asyncio.wait([rival])


async def wait_until(condition):
    async with asyncio.timeout(5):
        while not condition():
            await asyncio.sleep(0.005)


@pytest.fixture(autouse=True)
def shards(locks):
    locks.declare_shards("shards", 2)


@pytest.fixture
def short_leases(monkeypatch):
    monkeypatch.setattr("holdfast._memory._LEASE_SECONDS", 1)


@pytest.fixture
def stuck_call():
    """A call that lasts for the whole test. Unlike the loop's own executor, its pool lets asyncio.run return."""
    end = threading.Event()

    class Pool(concurrent.futures.ThreadPoolExecutor):
        def shutdown(self, *_, **__):
            super().shutdown(wait=False)

    def use_pool():
        asyncio.get_running_loop().set_default_executor(Pool(10))

    call = functools.partial(end.wait, 20)
    call.use_pool = use_pool
    yield call
    end.set()


class Step:
    """Outlasts its block, and then sees whether the lease is still renewed."""

    def __init__(self):
        self.has_begun = self.was_renewed = False

    def __call__(self, lease):
        self.has_begun = True
        with contextlib.suppress(holdfast.HoldfastError):
            lease.sleep(5)
        time.sleep(0.2)
        left, limit = lease._term.validity.remaining, time.monotonic() + 2  # valid_for would make this thread known.
        while not self.was_renewed and time.monotonic() < limit:
            before = left()
            time.sleep(0.01)
            self.was_renewed = left() > before

    async def fail(self):
        await wait_until(lambda: self.has_begun)
        raise ArithmeticError


IN_THREAD = {
    "lease": lambda step, lease: lease.to_thread(step, lease),
    "to_thread": asyncio.to_thread,
    "anyio": lambda step, lease: anyio.to_thread.run_sync(step, lease, abandon_on_cancel=True),
    "asgiref": lambda step, lease: asgiref.sync.sync_to_async(step)(lease),
}


async def timeout(step, call):
    async with asyncio.timeout(None) as limit:
        asyncio.ensure_future(wait_until(lambda: step.has_begun)).add_done_callback(lambda _: limit.reschedule(0))
        await call


async def caught_timeout(step, call):
    with contextlib.suppress(TimeoutError):
        await timeout(step, asyncio.wait_for(call, 100))
    await step.fail()


async def task_group(step, call):
    async with asyncio.TaskGroup() as group:
        group.create_task(asyncio.wait_for(call, 100))
        group.create_task(step.fail())


async def gather(step, call):
    await asyncio.gather(call, step.fail())  # This does not cancel the other call.


@pytest.mark.parametrize("way", IN_THREAD)
@pytest.mark.parametrize("failure", [timeout, caught_timeout, task_group, gather])
def test_failed_block_is_renewed_while_its_step_runs(locks, way, failure):
    step = Step()

    async def main():
        with pytest.raises((TimeoutError, ArithmeticError, ExceptionGroup)):
            await run_under_lock(locks, "key", lambda lease: failure(step, IN_THREAD[way](step, lease)))
        assert step.was_renewed

    asyncio.run(main())


def interrupt_twice():
    signal.raise_signal(signal.SIGINT)
    asyncio.get_running_loop().call_later(0.05, signal.raise_signal, signal.SIGINT)


@pytest.mark.parametrize(
    ("kind", "way", "end"),
    [
        *((kind, "to_thread", sys.exit) for kind in KINDS),
        *((kind, "lease", interrupt_twice) for kind in ("key", "leader", "shards")),
    ],
)
def test_lease_is_renewed_while_the_program_exits(locks, kind, way, end):
    step = Step()

    async def work(lease):
        await asyncio.sleep(0.05)  # By now the renewals of a key have begun.
        asyncio.ensure_future(wait_until(lambda: step.has_begun)).add_done_callback(lambda _: end())
        await IN_THREAD[way](step, lease)

    previous, earlier = signal.signal(signal.SIGINT, signal.default_int_handler), ASYNCIO_RUNTIME._tasks.copy()
    with pytest.raises((SystemExit, KeyboardInterrupt)):
        asyncio.run(run_under_lock(locks, kind, work))
    signal.signal(signal.SIGINT, previous)

    assert step.was_renewed
    assert ASYNCIO_RUNTIME._tasks <= earlier
    asyncio.run(assert_rival_acquires(locks, kind))


def test_work_is_told_of_a_loss_while_the_program_exits(locks):
    told = []

    async def work(lease):
        lease.on_end(lambda: told.append(True))
        asyncio.get_running_loop().call_later(0.05, sys.exit)
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(100)
        locks.revoke("leader")
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(5)
        await wait_until(lambda: told)
        told.append("in time")
        raise asyncio.CancelledError

    with pytest.raises(SystemExit):
        asyncio.run(run_under_lock(locks, "leader", work))

    assert told == [True, "in time"]


@pytest.mark.parametrize("kind", ["key", "leader", "shards"])
def test_task_that_outlives_the_work_gets_only_the_last_validity(locks, kind, short_leases, stuck_call, caplog):
    leases, tasks = [], []

    async def work(lease):
        if not leases:
            leases.append(lease)
            tasks.append(asyncio.create_task(asyncio.to_thread(stuck_call)))
            await asyncio.sleep(0.05)
        raise ArithmeticError

    async def main():
        stuck_call.use_pool()
        first = asyncio.create_task(run_under_lock(locks, kind, work))
        await wait_until(lambda: "may belong to the work" in caplog.text)
        valid_until = time.monotonic() + leases[0].valid_for()
        if kind == "shards":
            first.cancel()  # In memory, a shard returns to the same worker.

        await assert_rival_acquires(locks, kind)

        assert time.monotonic() >= valid_until
        if kind != "shards":
            await wait_until(first.done)
            assert isinstance(first.exception(), ArithmeticError)

    asyncio.run(main())


def test_anyio_job_of_an_unknown_shape_keeps_the_lock(locks, monkeypatch, caplog):
    begun, end = threading.Event(), threading.Event()

    def step():
        begun.set()
        end.wait(5)

    async def main():
        first = asyncio.create_task(
            run_under_lock(locks, "key", lambda _: anyio.to_thread.run_sync(step, abandon_on_cancel=True))
        )
        await wait_until(begun.is_set)
        rename_all_variables(monkeypatch)
        monkeypatch.setattr("holdfast._heap._anyio_calls", lambda _: [])
        monkeypatch.setattr("holdfast._heap._ANYIO_JOB_VARIABLES", frozenset({"renamed"}))
        first.cancel()
        await wait_until(lambda: "may belong to the work" in caplog.text)
        assert not first.done()
        end.set()
        await assert_rival_acquires(locks, "key")

    asyncio.run(main())


def rename_contexts(monkeypatch):
    monkeypatch.setattr("holdfast._stacks._find_receiver_of_bound_method", lambda _: None)


def rename_futures(monkeypatch):
    monkeypatch.setattr("holdfast._stacks.objects_captured_by", lambda _: [])


def rename_all_variables(monkeypatch):
    describe = holdfast._stacks.describe_call
    monkeypatch.setattr("holdfast._stacks.describe_call", lambda _, is_pool: describe([], is_pool=is_pool))
    monkeypatch.setattr("holdfast._heap._work_item_values", lambda _: [])


@pytest.mark.parametrize("change", [None, rename_contexts, rename_futures, rename_all_variables])
def test_thread_of_an_unknown_owner_keeps_the_lock(locks, change, monkeypatch, caplog):
    begun, end = threading.Event(), threading.Event()

    def step():
        begun.set()
        end.wait(5)

    async def work(_):
        if change:
            change(monkeypatch)
        await (asyncio.to_thread(step) if change else asyncio.get_running_loop().run_in_executor(None, step))

    async def main():
        first = asyncio.create_task(run_under_lock(locks, "key", work))
        await wait_until(begun.is_set)
        first.cancel()
        await wait_until(lambda: "may belong to the work" in caplog.text)
        assert not first.done()
        end.set()
        await assert_rival_acquires(locks, "key")

    asyncio.run(main())


def test_threads_of_others_hold_up_no_block(locks, stuck_call, caplog):
    async def others(inside):
        await inside.wait()
        loop = asyncio.get_running_loop()
        threading.Thread(target=stuck_call).start()
        concurrent.futures.ThreadPoolExecutor().submit(stuck_call)
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(asyncio.to_thread(stuck_call), 0.02)
        calls = [asyncio.to_thread(stuck_call), anyio.to_thread.run_sync(stuck_call, abandon_on_cancel=True)]
        await asyncio.gather(loop.run_in_executor(None, stuck_call), *calls)

    async def main():
        stuck_call.use_pool()
        task = asyncio.create_task(others(inside := asyncio.Event()))
        with pytest.raises(TimeoutError):
            async with locks.async_pod().key("key", "a"), asyncio.timeout(0.2):
                inside.set()
                await asyncio.sleep(100)
        assert not task.done()

    asyncio.run(main())
    assert not caplog.text


def test_cancelled_call_without_a_context_holds_up_no_later_block(locks, short_leases, stuck_call, caplog):
    async def main():
        stuck_call.use_pool()
        for has_call in (True, False):
            with pytest.raises(TimeoutError):
                async with locks.async_pod().key("key", "a"), asyncio.timeout(0.05):
                    await (
                        asyncio.get_running_loop().run_in_executor(None, stuck_call) if has_call else asyncio.sleep(100)
                    )

    asyncio.run(main())
    assert caplog.text.count("may belong to the work") == 1


def test_only_a_failed_block_reads_stacks_and_the_collector_stays_on(locks, monkeypatch):
    seen, read = [], getattr(sys, THREAD_LISTING_FUNCTION)
    monkeypatch.setattr(sys, THREAD_LISTING_FUNCTION, lambda: seen.append(gc.isenabled()) or read())

    async def main():
        for kind in ("key", "leader"):
            await run_under_lock(locks, kind, lambda lease: asyncio.to_thread(lease.valid_for))
        assert not seen
        with pytest.raises(ZeroDivisionError):
            await run_under_lock(locks, "key", lambda _: 1 / 0)

    asyncio.run(main())
    assert seen and all(seen)


def test_no_frame_of_another_thread_is_read_without_the_gil(locks, monkeypatch):
    monkeypatch.setattr(sys, "_is_gil_enabled", lambda: False, raising=False)
    monkeypatch.delattr(sys, "_current_frames")

    with pytest.raises(ZeroDivisionError):
        asyncio.run(run_under_lock(locks, "key", lambda _: 1 / 0))


BUSY_COLLECTOR = """
import concurrent.futures, gc, os, threading, time
from holdfast._threads import WorkThreadTracker

class Garbage:
    def __init__(self): self.cycle = self
    def __del__(self): time.sleep(0)

def job(depth):
    return job(depth - 1) if depth else time.sleep(0)

def feed(pool=concurrent.futures.ThreadPoolExecutor(6)):
    while True:
        [*pool.map(job, [20] * 30)]
        threading.Thread(target=job, args=[3]).start()

threading.Thread(target=feed, daemon=True).start()
gc.set_threshold(100)
end, reads = time.monotonic() + 2, 0
while time.monotonic() < end or reads < 100:
    Garbage(), time.sleep(0)
    reads += bool(WorkThreadTracker().busy_threads())
os._exit(0)
"""


def test_stacks_can_be_read_while_finalizers_let_other_threads_run():
    subprocess.run([sys.executable, "-c", BUSY_COLLECTOR], check=True, timeout=30)


class TestToThread:
    def test_it_passes_arguments_context_and_errors(self, locks):
        variable = contextvars.ContextVar("variable")

        async def work(lease):
            variable.set("value")
            assert await lease.to_thread(lambda *args, **kwargs: (args, kwargs), 1, step=2) == ((1,), {"step": 2})
            assert await lease.to_thread(variable.get) == "value"
            with pytest.raises(queue.Empty):
                await lease.to_thread(queue.Queue().get_nowait)

        asyncio.run(run_under_lock(locks, "key", work))

    @pytest.mark.parametrize("kind", ["key", "once", "leader"])
    def test_block_that_succeeds_waits_for_its_step(self, locks, kind, monkeypatch):
        step = Step()
        monkeypatch.delattr(sys, THREAD_LISTING_FUNCTION)

        async def work(lease):
            with contextlib.suppress(TimeoutError):
                await timeout(step, lease.to_thread(step, lease))

        async def main():
            await run_under_lock(locks, kind, work)
            assert step.was_renewed

        asyncio.run(main())
        assert kind != "once" or not locks.pod().once(kind, "a", pytest.fail, keep_for=60)

    def test_blocking_client_waits_for_its_step(self, locks):
        step = Step()
        with asyncio.Runner() as runner:
            with locks.pod().key("key", "a") as lease, contextlib.suppress(TimeoutError):
                runner.run(timeout(step, lease.to_thread(step, lease)))
            assert step.was_renewed

    def test_third_signal_ends_the_wait_for_the_step_and_releases_nothing(self, locks):
        def step(lease):
            step.has_begun = True
            with contextlib.suppress(holdfast.ClosedError):
                lease.sleep(math.inf)
            for _ in range(3):
                time.sleep(0.2)
                signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
            end.wait(5)

        step.has_begun, end = False, threading.Event()
        previous = signal.signal(signal.SIGUSR1, lambda *_: sys.exit())
        with asyncio.Runner() as runner:
            with pytest.raises(SystemExit), locks.pod().key("key", "a") as lease, contextlib.suppress(TimeoutError):
                runner.run(timeout(step, lease.to_thread(step, lease)))
            signal.signal(signal.SIGUSR1, previous)
            with pytest.raises(holdfast.HeldError), locks.pod().key("key", "a", wait=0.01):
                pass
            end.set()

    def test_no_step_starts_once_the_work_must_stop(self, locks):
        with pytest.raises(holdfast.LeaseLostError, match="handing over"), locks.pod().leader("leader") as lease:
            locks.hand_over("leader")
            with pytest.raises(holdfast.LeaseLostError):
                lease.sleep(5)
            asyncio.run(lease.to_thread(pytest.fail))

    def test_queued_step_neither_delays_the_release_nor_runs_after_it(self, locks):
        end = threading.Event()

        async def main():
            asyncio.get_running_loop().set_default_executor(concurrent.futures.ThreadPoolExecutor(1))
            other = asyncio.create_task(asyncio.to_thread(end.wait, 5))
            async with locks.async_pod().key("key", "a") as lease:
                queued = asyncio.create_task(lease.to_thread(pytest.fail))
                await asyncio.sleep(0)
            assert not other.done()
            end.set()
            for late in (queued, lease.to_thread(pytest.fail)):
                with pytest.raises(holdfast.LeaseLostError, match="its work has ended"):
                    await late

        asyncio.run(main())
