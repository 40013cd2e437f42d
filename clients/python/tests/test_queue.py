"""Runs the queue cases that all clients share. clients/conformance/README.md describes their syntax."""

import asyncio
import contextvars
import os
import pathlib
import re
import selectors
import sys

import pytest

from holdfast import HeldError, UnavailableError, _clock
from holdfast._keys import KeyCall
from holdfast._runtime import ASYNCIO_RUNTIME
from holdfast._sidecar import REQUEST_TIMEOUT, Response, Sidecar

TABLE = (pathlib.Path(__file__).parents[2] / "conformance/queue-cases.txt").read_text()
CASES = [case.splitlines() for case in TABLE.split("\n== ")[1:]]
STEP = re.compile(r"(?:\[(.*)\])? *([a-z].*?) *(?:-> (.*))?")
RESPONSES = {
    "refuse": (409, {"holder": {"pod": "other"}}),
    "fail": (503, {}),
    "confirm-cancel": (204, {}),
}
current_call = contextvars.ContextVar("current_call")


class FakeClock(selectors.SelectSelector):
    """A selector that skips the time for which the event loop would sleep."""

    loop_time = 0.0
    readings = 0

    def now(self):
        """The client's time, in whole milliseconds. Each reading adds a little, to outweigh rounding errors."""
        self.readings += 1
        return round(self.loop_time, 3) + self.readings * 1e-12

    def select(self, timeout=None):
        self.loop_time += timeout
        return []


class Scenario(Sidecar):
    """Performs the actions of one case, and is the fake sidecar of its calls."""

    def __init__(self, clock):
        super().__init__("http://sidecar.invalid", ASYNCIO_RUNTIME)
        self.clock = clock
        self.events = []
        self.tasks = {}
        self.responses = {}
        self.releases = {}
        self.work_contexts = {}

    async def perform(self, action, target, args):
        if action == "advance":
            await asyncio.sleep(int(target) / 1000)
        elif action in ("acquire", "acquire-all", "try"):
            context = self.work_contexts[args[3]].copy() if len(args) == 4 else None
            self.tasks[target] = asyncio.create_task(self.call(action, target, args), context=context)
        elif action == "release":
            self.releases[target].set()
        elif action == "cancel":
            self.tasks[target].cancel()
        elif action == "grant":
            self.responses[target].set_result((200, {"leaseId": target, "validForMs": 3_600_000}))
        else:
            self.responses[target].set_result(RESPONSES[action])
        await asyncio.sleep(1e-7)  # The clock moves only when all other tasks are blocked.

    async def call(self, action, name, args):
        current_call.set(name)
        keys = expand_ranges(args[0].replace("$", name))
        wait = 0 if action == "try" else int(args[1]) / 1000
        call = KeyCall(self, "lock", keys if action == "acquire-all" else keys[0], wait, blocking=action != "try")
        try:
            term = await call.acquire()
        except HeldError:
            self.events.append(f"{name} refused")
        except UnavailableError:
            self.events.append(f"{name} unavailable")
        except asyncio.CancelledError:
            self.events.append(f"{name} cancelled")
        else:
            self.events.append(f"{name} acquired")
            self.work_contexts[name], self.releases[name] = contextvars.copy_context(), asyncio.Event()
            try:
                await self.releases[name].wait()
            finally:
                await term.release()

    async def send(self, request, timeout=REQUEST_TIMEOUT, *, check=None):
        """Answers a release at once, and other requests when a step says so."""
        name, sent_at = current_call.get(), self.clock.now()
        if request.method == "DELETE":
            self.events.append(f"{request.path.rpartition('/')[2]} send release")
            return Response(204, {}, sent_at)
        if check and f"Holdfast-Pid: {os.getpid()}\r\n" not in request.headers:
            self.events.append(f"{name} omits Holdfast-Pid")
        if "Holdfast-Cancel: true\r\n" in request.headers:
            kind = "cancel"
        elif "waitFor" in request.body:
            kind = {"vanished": "watch", "overdue": "try"}[request.body["waitFor"]]
        else:
            kind = "wait=" + request.body["wait"].removesuffix("ms")
        self.events.append(f"{name} send {kind}")
        response = self.responses[name] = asyncio.Future()
        try:
            async with asyncio.timeout(None if check else timeout):
                return Response(*await response, sent_at)
        except TimeoutError:
            return Response(0, {}, sent_at)

    async def run(self, steps):
        try:
            for line in steps:
                step = STEP.fullmatch(line)
                if not step or "python" not in (step[1] or "python"):
                    continue
                expected = [event.split(" ", 1) for event in step[3].split("; ")] if step[3] else []
                action, targets, *args = step[2].split()
                for target in expand_ranges(targets):
                    await self.perform(action, target, args)
                wanted = [f"{call} {what}" for calls, what in expected for call in expand_ranges(calls)]
                assert sorted(self.events) == sorted(wanted), line
                self.events.clear()
        finally:
            for task in self.tasks.values():
                task.cancel()
            await asyncio.sleep(60)  # Lets the cancellations time out.


def expand_ranges(text):
    names = []
    for item in text.split(","):
        match = re.fullmatch(r"(.*?)(\d+)\.\.(\d+)", item)
        names += [f"{match[1]}{i}" for i in range(int(match[2]), int(match[3]) + 1)] if match else [item]
    return names


@pytest.mark.parametrize("steps", [case[1:] for case in CASES], ids=[case[0] for case in CASES])
def test_queue_case(steps, monkeypatch):
    clock, real_now = FakeClock(), _clock.now
    for name, module in sys.modules.copy().items():
        if name.startswith("holdfast.") and getattr(module, "now", None) is real_now:
            monkeypatch.setattr(module, "now", clock.now)
    loop = asyncio.SelectorEventLoop(clock)
    loop.time = lambda: clock.loop_time
    with asyncio.Runner(loop_factory=lambda: loop) as runner:
        runner.run(Scenario(clock).run(steps))
