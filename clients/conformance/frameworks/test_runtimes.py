"""The clients beside libraries that bring their own threads, clocks or module loaders."""

import asyncio
import contextlib
import datetime
import pathlib
import re
import subprocess
import time
from unittest import mock

import anyio.to_thread
import asgiref.sync
import freezegun
import pytest
import time_machine

import holdfast

NODE_CLIENT = pathlib.Path(__file__).parents[2] / "node"

JEST = """
const { Holdfast, HeldError } = require("@holdfast-dev/client");
const { InMemoryLocks } = require("@holdfast-dev/client/testing");
const { setTimeout } = require("node:timers/promises");

test("a rival holds the key", async () => {
  const locks = new InMemoryLocks();
  locks.hold("orders", 7);
  await expect((await locks.pod()).withKey("orders", 7, () => {})).rejects.toThrow(HeldError);
});

test("the lease follows the real clock", async () => {
  await new Holdfast().withKey("orders", "jest", async ({ check }) => {
    jest.advanceTimersByTime(3_600_000);
    await setTimeout(6000);
    check();
  });
}, 30_000);
"""

GEVENT = """
import gevent.monkey; gevent.monkey.patch_all()
import os, threading, time, holdfast, work

def write_reports(lease):
    while True:
        lease.check()
        work.write_report(lease.fencing_token)
        has_worked.set()
        lease.sleep(0.2)

has_worked = threading.Event()
threading.Thread(target=holdfast.Client().lead, args=["reports", write_reports], daemon=True).start()
has_worked.wait()
os.fork()
time.sleep(60)
"""

TYPESCRIPT = """
import { Holdfast } from "@holdfast-dev/client";
import { InMemoryLocks } from "@holdfast-dev/client/testing";

export const client: Promise<Holdfast> = new InMemoryLocks().pod();
"""


@pytest.mark.parametrize(
    "in_thread",
    [
        anyio.to_thread.run_sync,
        lambda step: asgiref.sync.sync_to_async(step)(),
        lambda step: asgiref.sync.sync_to_async(step, thread_sensitive=False)(),
    ],
    ids=["anyio", "asgiref", "asgiref-pool"],
)
def test_cancelled_key_is_renewed_until_its_thread_has_ended(pods, in_thread):
    events, (first, second) = [], map(holdfast.AsyncClient, pods.urls)

    def step():
        events.append("start")
        time.sleep(6)
        events.append("stop")

    async def hold():
        async with first.key("orders", "thread", wait=10):
            await in_thread(step)

    async def main():
        task = asyncio.create_task(hold())
        while not events:
            await asyncio.sleep(0.01)
        task.cancel()
        async with second.key("orders", "thread", wait=20):
            events.append("rival")
        await asyncio.wait([task])
        assert task.cancelled()

    asyncio.run(main())
    assert events == ["start", "stop", "rival"]


@contextlib.contextmanager
def frozen_time():
    with freezegun.freeze_time("2020-01-01") as clock, mock.patch("time.sleep"):
        yield lambda: clock.tick(datetime.timedelta(hours=1))


@contextlib.contextmanager
def time_travel():
    with time_machine.travel("2020-01-01", tick=False) as clock:
        yield lambda: clock.shift(datetime.timedelta(hours=1))


@pytest.mark.parametrize("patched", [frozen_time, time_travel])
def test_lease_follows_the_real_clock(pods, patched):
    first, second = map(holdfast.Client, pods.urls)
    with patched() as advance, first.key("orders", "clock", wait=10) as lease:
        before = lease.valid_for()
        advance()
        assert 0 < lease.valid_for() < before
        with pytest.raises(holdfast.HeldError), second.key("orders", "clock", wait=6):
            pass


def test_leader_that_gevent_copies_into_a_forked_process_stops_there(pods):
    parent = pods.start(0, "python", "-c", GEVENT)
    pods.wait_for(lambda: pods.resign(1) or pods.steps("reports"))

    pods.wait_for(lambda: len(pods.steps("reports")) >= 6)

    assert {(step.process, step.token) for step in pods.steps("reports")} == {
        (parent.pid, pods.steps("reports")[0].token)
    }
    assert "call it after the fork" in pods.log(0)


def test_jest_with_fake_timers(pods, node_modules):
    (pods.folder / "node_modules").symlink_to(node_modules)
    (pods.folder / "package.json").write_text('{"jest": {"fakeTimers": {"enableGlobally": true}}}')
    (pods.folder / "orders.test.js").write_text(JEST)
    readme = (NODE_CLIENT / "README.md").read_text()
    (pods.folder / "readme.test.js").write_text(re.search(r"```js\n(.*?)```", readme, re.S)[1])

    assert pods.start(0, node_modules / ".bin/jest", "--runInBand").wait(90) == 0, pods.log(0)


@pytest.mark.parametrize("file", ["app.cts", "app.mts"])
def test_typescript_finds_the_types(pods, node_modules, file):
    tools = NODE_CLIENT / "node_modules"
    (pods.folder / "node_modules").symlink_to(node_modules)
    (pods.folder / file).write_text(TYPESCRIPT)
    options = ["--noEmit", "--strict", "--module", "node16", "--typeRoots", tools / "@types", "--types", "node"]

    subprocess.run([tools / ".bin/tsc", *options, file], cwd=pods.folder, check=True)
