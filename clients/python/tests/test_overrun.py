"""The ways to overrun that only Python has. The conformance suite covers the others, with real sidecars."""

import subprocess
import sys

import pytest

from holdfast import Client, HoldfastError

PROGRAM = """
import asyncio, atexit, contextlib, logging, sys, time, holdfast
from holdfast._sidecar import Sidecar
from holdfast.testing import InMemoryLocks

locks = InMemoryLocks()
atexit.register(print, "the exit hook runs")
if sys.argv[1] == "as a sidecar":
    Sidecar.exits_on_overrun = lambda *_: True

class SlowHandler(logging.Handler):
    def emit(self, record):
        time.sleep(self.seconds)

def slow_down_log(seconds):
    SlowHandler.seconds = seconds
    logging.root.addHandler(SlowHandler())

@contextlib.contextmanager
def lost_lease():
    with contextlib.suppress(holdfast.LeaseLostError), locks.pod().leader("reports") as lease:
        locks.revoke("reports")
        yield lease
"""

SLOW_LOG_AFTER_THE_WORK = """
terms = []
def work(lease):
    terms.append(lease)
    if len(terms) == 1:
        locks.revoke("reports")
        lease.sleep(60)
    logging.root.handlers.clear()
slow_down_log(1.5)
locks.pod().lead("reports", work)
"""

BLOCKED_LOOP = """
async def main():
    with contextlib.suppress(holdfast.LeaseLostError):
        async with locks.async_pod().leader("reports"):
            locks.revoke("reports")
            time.sleep(1.5)
            try:
                await asyncio.sleep(60)
            finally:
                await asyncio.sleep(0.1)
asyncio.run(main())
"""

# The loop stays blocked for longer than the lease. The argument is the step that the work is in meanwhile.
LONG_BLOCK = """
holdfast._memory._LEASE_SECONDS = 1
async def block_when(event):
    await event.wait()
    time.sleep(4)
async def main():
    is_leading = asyncio.Event()
    other_task = asyncio.create_task(block_when(is_leading))
    with contextlib.suppress(holdfast.LeaseLostError):
        async with locks.async_pod().leader("reports") as lease:
            is_leading.set()
            %s
asyncio.run(main())
"""


def run(code: str, locks: str = "as a sidecar") -> subprocess.CompletedProcess[str]:
    return subprocess.run([sys.executable, "-c", PROGRAM + code, locks], capture_output=True, text=True, timeout=30)


@pytest.mark.parametrize(
    "code",
    [
        pytest.param("with lost_lease() as lease: lease.on_end(lambda: time.sleep(60))", id="callback"),
        pytest.param("slow_down_log(60)\nwith lost_lease(): time.sleep(60)", id="block with a blocked log"),
        pytest.param(LONG_BLOCK % "time.sleep(60)", id="step that blocks the loop"),
        pytest.param(LONG_BLOCK % "other_task.cancel(); await asyncio.gather(block_when(is_leading))", id="child task"),
        pytest.param(LONG_BLOCK % "await lease.to_thread(time.sleep, 3.8)", id="thread beside a blocked loop"),
    ],
)
def test_overrun_exits_without_hooks(code: str) -> None:
    result = run(code)

    assert (result.returncode, result.stdout) == (70, "")
    assert "holdfast: reports: exiting, because the work still runs" in result.stderr


@pytest.mark.parametrize(
    "code",
    [
        pytest.param(SLOW_LOG_AFTER_THE_WORK, id="slow log"),
        pytest.param(BLOCKED_LOOP, id="blocked loop"),
        pytest.param(LONG_BLOCK % "await asyncio.sleep(60)", id="loop that other code blocks"),
    ],
)
def test_work_that_returns_in_time_causes_no_exit(code: str) -> None:
    result = run(code)

    assert result.returncode == 0, result.stderr


def test_locks_in_memory_only_warn() -> None:
    result = run("with lost_lease(): time.sleep(2)", "in memory")

    assert result.returncode == 0
    assert "reports: the work still runs" in result.stderr


def test_option_must_be_a_bool() -> None:
    with pytest.raises(HoldfastError, match="exit_on_overrun is 'false'; use True or False"):
        Client(exit_on_overrun="false")
