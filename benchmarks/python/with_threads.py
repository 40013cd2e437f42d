"""Runs a contestant of the row "clients" on threads. SubprocessPairLoop describes its input and output."""

import contextlib
import functools
import http.client
import json
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import redis

import holdfast

CLIENT = holdfast.Client()
NODES = [redis.Redis("127.0.0.1", int(port)) for port in sys.argv[2:]]


def client(key: str) -> None:
    with CLIENT.key("benchmark", key):
        pass


def client_keys(key: str) -> None:
    with CLIENT.keys("benchmark", [key + suffix for suffix in "abcd"]):
        pass


def client_once(key: str) -> None:
    if not CLIENT.once("benchmark", f"{key}-{time.time_ns()}", lambda _: None, keep_for=1):
        raise AssertionError("the work has not run")


def client_last_slot(_: str) -> None:
    with CLIENT.key("semaphore", "nearly-full", blocking=False):
        pass


def client_refusal(_: str) -> None:
    with contextlib.suppress(holdfast.HeldError), CLIENT.key("semaphore", "full", blocking=False):
        raise AssertionError("a slot was free")


@functools.cache
def connection_of(key: str) -> http.client.HTTPConnection:
    return http.client.HTTPConnection(os.environ["HOLDFAST_URL"].removeprefix("http://"))


def bare_http(key: str) -> None:
    connection = connection_of(key)
    connection.request("POST", f"/v1/locks/benchmark/keys/{key}/acquire", "{}")
    connection.request("DELETE", "/v1/leases/" + json.load(connection.getresponse())["leaseId"])
    connection.getresponse().read()


def library(key: str) -> None:
    with contextlib.ExitStack() as locks:
        for node in NODES:
            locks.enter_context(node.lock(key, timeout=30))


VARIANTS = [client, client_keys, client_once, client_last_slot, client_refusal, bare_http, library]
PAIR = next(variant for variant in VARIANTS if variant.__name__ == sys.argv[1].lower())


def latencies(key: str, end: int) -> list[int]:
    nanos = []
    while (start := time.monotonic_ns()) < end:
        PAIR(key)
        nanos.append(time.monotonic_ns() - start)
    return nanos


with ThreadPoolExecutor(64) as threads:
    for line in sys.stdin:
        what, key, *numbers = line.split()
        begun = time.monotonic_ns()
        end = begun + int(numbers[-1]) * 10**6
        if what == "latency":
            print(latencies(key, end), flush=True)
        else:
            callers = [threads.submit(latencies, f"{key}{i}", end) for i in range(int(numbers[0]))]
            print([sum(len(caller.result()) for caller in callers), time.monotonic_ns() - begun], flush=True)
