"""Runs a contestant of the row "clients" on asyncio. The class ProcessPairs describes its input and output."""

import asyncio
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


async def latencies(key: str, end: int) -> list[int]:
    pair, nanos = {"CLIENT": client, "BARE_HTTP": bare_http, "LIBRARY": library}[sys.argv[1]], []
    while (start := time.monotonic_ns()) < end:
        await pair(key)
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
