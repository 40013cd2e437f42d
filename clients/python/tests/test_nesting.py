"""A call that is certainly nested fails at once. Any other call waits for the key."""

import asyncio
import contextlib
import contextvars
import gc
import os
import weakref
from concurrent.futures import ThreadPoolExecutor

import pytest

import holdfast


def take(client, key="a", **options):
    with client.key("orders", key, **options) as lease:
        return lease.fencing_token


async def take_async(client, **options):
    async with client.key("orders", "a", **options) as lease:
        return lease.fencing_token


@pytest.mark.parametrize("fixture", ["locks", "semaphores"])
def test_same_thread_task_or_step_is_refused(request, fixture):
    url = request.getfixturevalue(fixture).url()
    client, async_client = holdfast.Client(url), holdfast.AsyncClient(url)
    refused = pytest.raises(holdfast.NestedError, match="key 'a' of orders: the caller already holds")

    async def main():
        async with async_client.key("orders", "a") as lease:
            with refused:
                await take_async(async_client)
            with refused:
                take(client)
            with refused:
                await lease.to_thread(take, client)

    asyncio.run(main())
    with client.keys("orders", ["b", "a"]):
        with refused:
            take(client)
        with refused:
            asyncio.run(take_async(async_client))
        take(client, "c")


def test_task_that_the_block_has_started_gets_the_key_after_the_block(locks):
    client = locks.async_pod()

    async def main():
        async with client.key("orders", "a") as lease:
            follower = asyncio.create_task(take_async(client, wait=30))
            with pytest.raises(holdfast.HeldError, match="if the call is nested"):
                await asyncio.create_task(take_async(client, wait=0.01))
        assert await follower > lease.fencing_token

    asyncio.run(main())


def test_thread_that_has_inherited_the_context_gets_the_key_after_the_block(locks):
    client = locks.pod()
    with ThreadPoolExecutor() as pool:
        with client.key("orders", "a") as lease:
            follower = pool.submit(contextvars.copy_context().run, take, client, wait=30)
            with pytest.raises(holdfast.HeldError, match="if the call is nested"):
                pool.submit(contextvars.copy_context().run, take, client, wait=0.01).result()
        assert follower.result() > lease.fencing_token


def test_other_request_on_the_thread_that_entered_the_block_is_not_refused(locks):
    """As with a FastAPI dependency that yields inside its key."""
    client = locks.pod()
    with contextlib.ExitStack() as first_request:
        contextvars.Context().run(first_request.enter_context, client.key("orders", "a"))
        with pytest.raises(holdfast.HeldError):
            take(client, blocking=False)


@pytest.mark.filterwarnings("ignore:.*fork")
def test_forked_child_is_not_refused(locks):
    client = locks.pod()
    with client.key("orders", "a"):
        if (child := os.fork()) == 0:
            try:
                take(client, blocking=False)
            except holdfast.HeldError:
                os._exit(0)
            finally:
                os._exit(1)
        assert os.waitpid(child, 0)[1] == 0


def test_refusal_because_of_another_pod_does_not_mention_nesting(locks):
    client = locks.pod()
    take(client)
    locks.hold("orders", "a")
    with client.key("orders", "b"), pytest.raises(holdfast.HeldError) as refusal:
        take(client, blocking=False)

    assert str(refusal.value) == "key 'a' of orders: another caller holds the key"


def test_poller_that_starts_its_next_run_inside_its_work_keeps_no_earlier_runs(locks):
    client, terms, tasks = locks.async_pod(), [], set()

    async def run(number, has_begun, count_of_live_terms):
        async with client.key("orders", number) as lease:
            terms.append(weakref.ref(lease._term))
            lease.on_end(lambda: None)
            has_begun.set()
            if number == 30:
                await asyncio.wait(tasks - {asyncio.current_task()})
                gc.collect()
                count_of_live_terms.set_result(sum(term() is not None for term in terms))
                return
            task = asyncio.create_task(run(number + 1, has_next_begun := asyncio.Event(), count_of_live_terms))
            tasks.add(task)
            task.add_done_callback(tasks.discard)
            await has_next_begun.wait()

    async def main():
        await run(0, asyncio.Event(), count_of_live_terms := asyncio.Future())
        assert await count_of_live_terms <= 3

    asyncio.run(main())
