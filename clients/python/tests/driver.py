"""Connects this client to the conformance suite, whose README describes the protocol: driver.py threads|asyncio"""

import asyncio
import contextlib
import os
import sys
import threading
import time
from urllib.parse import quote, unquote

import holdfast
from holdfast.testing import InMemoryLocks

OUTCOMES = {
    holdfast.HeldError: "held",
    holdfast.LeaseLostError: "lost",
    holdfast.UnavailableError: "unavailable",
    holdfast.NestedError: "nested",
    holdfast.HoldfastError: "refused",
    holdfast.ClosedError: "cancelled",
    asyncio.CancelledError: "cancelled",
    ArithmeticError: "thrown",
}


class Call:
    def __init__(self, words):
        self.id, self.kind, self.lock, self.behavior, millis, *self.keys = words
        self.wait = int(millis) / 1000
        self.options = {"blocking": False} if self.kind == "try" else {}

    def log(self, *words):
        line = " ".join(quote(str(word), safe="") for word in (time.time_ns() // 10**6, self.id, *words))
        os.write(1, f"{line}\n".encode())

    def report(self, action):
        try:
            self.log("result", "done" if action() is False else "ok")
        except BaseException as error:
            self.log("result", OUTCOMES.get(type(error), repr(error)))

    @contextlib.contextmanager
    def working(self, leases):
        if self.kind == "shards":
            for key in filter(leases[0].owns, self.keys):
                self.log("owns", key, leases[0].number)
        for lease in leases:
            self.log("start", lease.fence, lease.fencing_token)
        try:
            if self.behavior == "throw":
                raise ArithmeticError("the work has failed")
            yield
        except (holdfast.HoldfastError, asyncio.CancelledError):
            if self.behavior == "fail":
                raise ArithmeticError("the cleanup has gone wrong") from None
            raise
        finally:
            for lease in leases:
                self.log("stop", lease.fence, lease.fencing_token)


class ThreadCall(Call):
    def start(self):
        self.client = holdfast.Client()
        threading.Thread(target=self.report, args=[self.run]).start()
        return self.client.close

    def run(self):
        if self.kind in ("key", "try"):
            with self.client.key(self.lock, self.keys[0], wait=self.wait, **self.options) as lease:
                self.work(lease)
        elif self.kind == "keys":
            with self.client.keys(self.lock, self.keys, wait=self.wait) as leases:
                self.work(*(leases[key] for key in dict.fromkeys(self.keys)))
        elif self.kind == "once":
            return self.client.once(self.lock, self.keys[0], self.work, keep_for=self.wait)
        elif self.kind == "leader":
            self.client.lead(self.lock, self.work)
        else:
            self.client.join_shards(self.lock)
            self.client.run_shards(self.lock, self.work)

    def work(self, *leases):
        with self.working(leases):
            if self.behavior == "nest":
                self.behavior = "return"
                self.run()
            elif self.behavior == "busy":
                time.sleep(0.3)
            elif self.behavior in ("hold", "fail"):
                leases[0].sleep(1000)
            elif self.behavior != "return":
                with contextlib.suppress(holdfast.HoldfastError):
                    leases[0].sleep(1000)
                time.sleep(int(self.behavior) / 1000)


class TaskCall(Call):
    def start(self):
        task = asyncio.create_task(self.run())
        task.add_done_callback(lambda _: self.report(task.result))
        return task.cancel

    async def run(self):
        client = holdfast.AsyncClient()
        if self.kind in ("key", "try"):
            async with client.key(self.lock, self.keys[0], wait=self.wait, **self.options) as lease:
                await self.work(lease)
        elif self.kind == "keys":
            async with client.keys(self.lock, self.keys, wait=self.wait) as leases:
                await self.work(*(leases[key] for key in dict.fromkeys(self.keys)))
        elif self.kind == "once":
            return await client.once(self.lock, self.keys[0], self.work, keep_for=self.wait)
        elif self.kind == "leader":
            await client.lead(self.lock, self.work)
        else:
            await client.join_shards(self.lock)
            await client.run_shards(self.lock, self.work)

    async def work(self, *leases):
        with self.working(leases):
            if self.behavior == "nest":
                self.behavior = "return"
                await self.run()
            elif self.behavior == "busy":
                await asyncio.sleep(0.3)
            elif self.behavior in ("hold", "fail"):
                await asyncio.sleep(1000)
            elif self.behavior != "return":
                with contextlib.suppress(asyncio.CancelledError):
                    await asyncio.sleep(1000)
                await asyncio.sleep(int(self.behavior) / 1000)


async def main():
    if sys.argv[2:]:
        locks = InMemoryLocks()
        locks.declare_shards(sys.argv[3], int(sys.argv[4]))
        print(locks.url(), locks.url(), flush=True)
    kind, cancels = {"threads": ThreadCall, "asyncio": TaskCall}[sys.argv[1]], {}
    while words := [unquote(word) for word in (await asyncio.to_thread(sys.stdin.readline)).split()]:
        if words[1] == "cancel":
            cancels[words[0]]()
        else:
            cancels[words[0]] = kind(words).start()
    os._exit(0)


asyncio.run(main())
