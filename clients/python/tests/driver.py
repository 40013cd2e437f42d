"""Connects this client to the conformance suite, whose README describes the protocol: driver.py threads|asyncio"""

import asyncio
import contextlib
import contextvars
import os
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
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
    SystemExit: "cancelled",
    ArithmeticError: "thrown",
}

terminated = threading.Event()
stray_tasks = []
calls = []


def on_sigterm(*_):
    """Shuts down as the README advises. During a step, it tests the other usual handler, which only exits."""
    terminated.set()
    if any(call.behavior.startswith("step-") for call in calls):
        sys.exit()
    if sys.argv[1] == "asyncio":
        loop = asyncio.get_running_loop()
        asyncio.run_coroutine_threadsafe(shut_down_tasks(), loop).add_done_callback(lambda _: loop.call_soon(sys.exit))
    else:
        for call in calls:
            call.client.close()
        for call in calls:
            call.thread.join()
        sys.exit()


async def shut_down_tasks():
    for call in calls:
        if call.kind in ("leader", "shards"):
            call.task.cancel()
    await asyncio.gather(*(call.task for call in calls), return_exceptions=True)


def read_validity_forever(lease, has_begun):
    while True:
        lease.valid_for()
        has_begun()
        time.sleep(0.1)


class Call:
    def __init__(self, words):
        self.id, self.kind, self.lock, self.behavior, millis, *self.keys = words
        calls.append(self)
        self.wait = int(millis) / 1000
        self.options = {"blocking": False} if self.kind == "try" else {}
        self.client_options = {"exit_on_overrun": False} if self.behavior.startswith("fenced-") else {}
        self.behavior = self.behavior.removeprefix("fenced-")
        if self.kind == "keep":
            self.wait, self.options = 0, {"keep_for": self.wait}

    def log(self, *words):
        line = " ".join(quote(str(word), safe="") for word in (time.time_ns() // 10**6, self.id, *words))
        os.write(1, f"{line}\n".encode())

    def report(self, action):
        try:
            self.log("result", "done" if action() is False else "ok")
        except BaseException as error:
            if type(error) is holdfast.HoldfastError:
                self.log("refusal", error)
            elif type(error) is holdfast.LeaseLostError:
                self.log("loss", error)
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
            if self.behavior == "stray":
                raise ArithmeticError("the work has failed")
        except holdfast.HoldfastError, asyncio.CancelledError:
            if self.behavior == "fail":
                raise ArithmeticError("the cleanup has gone wrong") from None
            raise
        finally:
            for lease in leases:
                self.log("stop", lease.fence, lease.fencing_token)

    def step(self, leases):
        with self.working(leases):
            try:
                while not terminated.is_set():
                    time.sleep(0.05)
            finally:  # In the main thread, sys.exit() has ended the wait.
                time.sleep(int(self.behavior.removeprefix("step-")) / 1000)


class ThreadCall(Call):
    def start(self):
        self.client, self.key_leases, self.is_cancelled = holdfast.Client(**self.client_options), [], False
        if self.behavior.startswith("step-"):  # Only the main thread learns of sys.exit().
            self.report(self.run)
            sys.exit()
        self.thread = threading.Thread(target=self.report, args=[self.run])
        self.thread.start()
        return self.cancel

    def cancel(self):
        """Closing the client lets the work of a key finish, so this also stands in for the application's stop flag."""
        self.is_cancelled = True
        self.client.close()
        for lease in self.key_leases:
            lease._term.stop()

    def cancellable(self, lease):
        self.key_leases.append(lease)
        if self.is_cancelled:
            self.cancel()

    def run(self):
        if self.kind in ("key", "try", "keep"):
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
        if self.kind not in ("leader", "shards"):
            self.cancellable(leases[0])
        if self.behavior.startswith("step-"):
            self.step(leases)
            return
        if self.behavior == "keyed":
            with self.client.key("lasting", repr(leases[0]), wait=self.wait), self.working(leases):
                leases[0].sleep(1000)
        with self.working(leases):
            if self.behavior == "nest":
                self.behavior = "return"
                self.run()
            elif self.behavior.startswith("finish-"):
                leases[0].sleep(int(self.behavior.removeprefix("finish-")) / 1000)
                self.kind, self.behavior, self.keys = "key", "return", ["inner"]
                self.run()
            elif self.behavior == "stray":
                has_begun = threading.Event()
                threading.Thread(
                    target=contextvars.copy_context().run, args=[read_validity_forever, leases[0], has_begun.set]
                ).start()
                has_begun.wait()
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
        self.task = task = asyncio.create_task(self.run())
        task.add_done_callback(lambda _: self.report(task.result))
        return task.cancel

    async def run(self):
        client = holdfast.AsyncClient(**self.client_options)
        if self.kind in ("key", "try", "keep"):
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
        if self.behavior.startswith("step-"):
            await asyncio.to_thread(self.step, leases)
            return
        if self.behavior == "keyed":
            async with holdfast.AsyncClient().key("lasting", repr(leases[0]), wait=self.wait):
                with self.working(leases):
                    await asyncio.sleep(1000)
        with self.working(leases):
            if self.behavior == "nest":
                self.behavior = "return"
                await self.run()
            elif self.behavior.startswith("finish-"):
                await asyncio.sleep(int(self.behavior.removeprefix("finish-")) / 1000)
                self.kind, self.behavior, self.keys = "key", "return", ["inner"]
                await self.run()
            elif self.behavior == "stray":
                has_begun = threading.Event()
                stray_tasks.append(
                    asyncio.create_task(asyncio.to_thread(read_validity_forever, leases[0], has_begun.set))
                )
                while not has_begun.is_set():
                    await asyncio.sleep(0.01)
            elif self.behavior == "busy":
                await asyncio.sleep(0.3)
            elif self.behavior in ("hold", "fail"):
                await asyncio.sleep(1000)
            elif self.behavior != "return":
                with contextlib.suppress(asyncio.CancelledError):
                    await asyncio.sleep(1000)
                await asyncio.sleep(int(self.behavior) / 1000)


def handle_command(line, kind, cancels):
    words = [unquote(word) for word in line.split()]
    if words[1] == "cancel":
        cancels[words[0]]()
    else:
        cancels[words[0]] = kind(words).start()


def serve_threads():
    cancels = {}
    for line in sys.stdin:
        handle_command(line, ThreadCall, cancels)
    os._exit(0)


async def serve_tasks():
    """Reads in no thread, because asyncio.run would wait for that thread at its end."""
    loop, lines, cancels = asyncio.get_running_loop(), asyncio.StreamReader(limit=2**24), {}
    loop.set_default_executor(ThreadPoolExecutor(100))  # Each stray task keeps a thread.
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    async for line in lines:
        handle_command(line.decode(), TaskCall, cancels)
    os._exit(0)


if sys.argv[2:]:
    locks = InMemoryLocks()
    locks.declare_shards(sys.argv[3], int(sys.argv[4]))
    print(locks.url(), locks.url(), flush=True)
signal.signal(signal.SIGTERM, on_sigterm)
if sys.argv[1] == "asyncio":
    asyncio.run(serve_tasks())
else:
    serve_threads()
