"""Runs a contestant of the row "clients" on threads. The class ProcessPairs describes its input and output."""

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


def latencies(key: str, end: int) -> list[int]:
    pair, nanos = {"CLIENT": client, "BARE_HTTP": bare_http, "LIBRARY": library}[sys.argv[1]], []
    while (start := time.monotonic_ns()) < end:
        pair(key)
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
