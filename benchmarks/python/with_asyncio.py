"""Runs a contestant of the row "clients" on asyncio. SubprocessPairLoop describes its input and output."""

import asyncio
import contextlib
import functools
import os
import sys
import time

import aiohttp
import redis.asyncio

import holdfast

CLIENT = holdfast.AsyncClient()
NODES = [redis.asyncio.Redis(host="127.0.0.1", port=int(port)) for port in sys.argv[2:]]


async def client(key: str) -> None:
    async with CLIENT.key("benchmark", key):
        pass


async def client_keys(key: str) -> None:
    async with CLIENT.keys("benchmark", [key + suffix for suffix in "abcd"]):
        pass


async def no_work(_: holdfast.Lease) -> None:
    pass


async def client_once(key: str) -> None:
    if not await CLIENT.once("benchmark", f"{key}-{time.time_ns()}", no_work, keep_for=1):
        raise AssertionError("the work has not run")


async def client_last_slot(_: str) -> None:
    async with CLIENT.key("semaphore", "nearly-full", blocking=False):
        pass


async def client_refusal(_: str) -> None:
    with contextlib.suppress(holdfast.HeldError):
        async with CLIENT.key("semaphore", "full", blocking=False):
            raise AssertionError("a slot was free")


@functools.cache
def session() -> aiohttp.ClientSession:
    return aiohttp.ClientSession(os.environ["HOLDFAST_URL"], raise_for_status=True)


async def bare_http(key: str) -> None:
    async with session().post(f"/v1/locks/benchmark/keys/{key}/acquire", json={}) as response:
        lease = await response.json()
    async with session().delete("/v1/leases/" + lease["leaseId"]):
        pass


async def library(key: str) -> None:
    locks = [node.lock(key, timeout=30) for node in NODES]
    await asyncio.gather(*(lock.acquire() for lock in locks))
    await asyncio.gather(*(lock.release() for lock in locks))


VARIANTS = [client, client_keys, client_once, client_last_slot, client_refusal, bare_http, library]
PAIR = next(variant for variant in VARIANTS if variant.__name__ == sys.argv[1].lower())


async def latencies(key: str, end: int) -> list[int]:
    nanos = []
    while (start := time.monotonic_ns()) < end:
        await PAIR(key)
        nanos.append(time.monotonic_ns() - start)
    return nanos


async def main() -> None:
    async with session():
        for line in sys.stdin:
            what, key, *numbers = line.split()
            begun = time.monotonic_ns()
            end = begun + int(numbers[-1]) * 10**6
            if what == "latency":
                print(await latencies(key, end), flush=True)
            else:
                callers = await asyncio.gather(*(latencies(f"{key}{i}", end) for i in range(int(numbers[0]))))
                print([sum(map(len, callers)), time.monotonic_ns() - begun], flush=True)


asyncio.run(main())
