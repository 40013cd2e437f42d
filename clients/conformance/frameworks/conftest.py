import concurrent.futures
import contextlib
import os
import re
import shutil
import signal
import subprocess
import time
import urllib.error
import urllib.request
from typing import NamedTuple

import pytest
from harness import ROOT, Trial
from harness.sidecars import sidecars
from harness.toolchains import Toolchains

CONCURRENT_TRIALS = int(os.environ.get("SAMPLES_AT_ONCE", 12))


class Step(NamedTuple):
    start: float
    stop: float | None
    pod: int
    process: int
    token: int


class Pods:
    """Runs programs beside the sidecars of pods 0 and 1, and judges them by what work.py prints."""

    def __init__(self, folder, urls):
        self.folder = shutil.copytree(ROOT / "examples/recipes", folder, dirs_exist_ok=True)
        self.urls = urls
        self.processes = []

    def start(self, pod, *command, **variables):
        with open(self.folder / f"{pod}.log", "a") as log:
            environment = os.environ | {"HOLDFAST_URL": self.urls[pod]} | variables
            options = {"cwd": self.folder, "env": environment, "stdout": log, "stderr": log, "start_new_session": True}
            self.processes.append(subprocess.Popen(command, **options))
        return self.processes[-1]

    def log(self, pod):
        file = self.folder / f"{pod}.log"
        return file.read_text() if file.exists() else ""

    def steps(self, name):
        steps = []
        for pod in (0, 1):
            running = {}
            for at, event, *who in re.findall(
                rf"([\d.]+) (\w+) {name} in process (\d+) with token (\d+)", self.log(pod)
            ):
                if event == "start":
                    running[*who] = len(steps)
                    steps.append(Step(float(at), None, pod, *map(int, who)))
                else:
                    steps[running[*who]] = steps[running[*who]]._replace(stop=float(at))
        return sorted(steps, key=lambda step: step.start)

    def wait_for(self, get):
        until = time.monotonic() + 60
        while not (result := get()):
            assert time.monotonic() < until, self.log(0) + self.log(1)
            time.sleep(0.02)
        return result

    def post(self, url):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(url, b"", timeout=30) as response:
            return response.read().decode()

    def resign(self, pod):
        with contextlib.suppress(urllib.error.HTTPError):  # It does not lead.
            self.post(f"{self.urls[pod]}/v1/locks/reports/resign")


def pytest_configure():
    """Treats SIGTERM like Ctrl-C, so that the fixtures stop their processes after a timeout."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)


def pytest_collection_modifyitems(items):
    """Moves the tests that patch this process's clock to the front, because trials later run in the background."""
    items.sort(key=lambda test: "patched" not in test.fixturenames)


@pytest.fixture
def pods(tmp_path, urls):
    pods = Pods(tmp_path, urls)
    yield pods
    for process in pods.processes:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


@pytest.fixture(scope="session")
def toolchains(tmp_path_factory):
    return Toolchains(tmp_path_factory.mktemp("toolchains"))


@pytest.fixture(scope="session")
def node_modules(toolchains):
    return toolchains.node_modules(["jest@29.7.0"])


@pytest.fixture(scope="session")
def trials(request):
    """A trial for each selected test that has the parameters `row` and `scenario`, by the test's id."""
    tests = [test for test in request.session.items if "outcome" in test.fixturenames]
    return {
        test.nodeid: Trial(test.callspec.params["row"], test.callspec.params["scenario"], number)
        for number, test in enumerate(tests)
    }


@pytest.fixture(scope="session")
def urls(tmp_path_factory, trials):
    """The sidecars of two pods, with the locks of all trials and those of the fixture `pods`."""
    locks = {"reports": {"mode": "Leader", "leaseDuration": "5s"}, "orders": {"mode": "Mutex", "leaseDuration": "5s"}}
    locks["customers"] = {"mode": "Mutex", "leaseDuration": "5s", "maxHold": "12s"}
    for trial in trials.values():
        locks |= trial.lock_specs()
    with sidecars(tmp_path_factory.mktemp("sidecars"), locks) as urls:
        yield urls


@pytest.fixture(scope="session")
def outcomes(tmp_path_factory, trials, urls, toolchains):
    """Runs the trials concurrently, because they mostly wait."""
    pool = concurrent.futures.ThreadPoolExecutor(CONCURRENT_TRIALS)
    yield {
        test: pool.submit(trial.run, tmp_path_factory.mktemp("trial"), urls, toolchains)
        for test, trial in trials.items()
    }
    pool.shutdown(wait=False, cancel_futures=True)
    for trial in trials.values():
        trial.abort()
    pool.shutdown()


@pytest.fixture
def outcome(request, outcomes):
    """The future of this test's trial."""
    return outcomes[request.node.nodeid]
