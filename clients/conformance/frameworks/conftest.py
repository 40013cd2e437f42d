import contextlib
import itertools
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import time
import urllib.error
import urllib.request
from typing import NamedTuple

import pytest

ROOT = pathlib.Path(__file__).parents[3]


class Step(NamedTuple):
    start: float
    stop: float | None
    pod: int
    process: int
    token: int


class Pods:
    """Runs programs beside the sidecars of pods 0 and 1, and judges them by what work.py prints."""

    def __init__(self, folder):
        self.folder = shutil.copytree(ROOT / "examples/recipes", folder, dirs_exist_ok=True)
        self.urls = os.environ["HOLDFAST_URLS"].split()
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

    def next_step(self, pod=None):
        """Returns as soon as a report has begun."""
        now = time.time()
        return self.wait_for(lambda: [s for s in self.steps("reports") if s.start > now and pod in (None, s.pod)])[0]

    def assert_one_at_a_time(self, name):
        steps = self.steps(name)
        assert len(steps) > 1
        for earlier, later in itertools.pairwise(steps):
            assert earlier.stop and earlier.stop <= later.start and earlier.token <= later.token, steps

    def post(self, url):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(url, b"", timeout=30) as response:
            return response.read().decode()

    def resign(self, pod):
        with contextlib.suppress(urllib.error.HTTPError):  # It does not lead.
            self.post(f"{self.urls[pod]}/v1/locks/reports/resign")

    def wait_for_server(self, port):
        def is_listening():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        self.wait_for(is_listening)

    def free_port(self):
        with socket.create_server(("127.0.0.1", 0)) as server:
            return server.getsockname()[1]


@pytest.fixture
def pods(tmp_path):
    pods = Pods(tmp_path)
    yield pods
    for process in pods.processes:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


@pytest.fixture(scope="session")
def node_modules(tmp_path_factory):
    """Has the client as a package, beside Jest and node-cron."""
    folder = tmp_path_factory.mktemp("node")
    (folder / "package.json").write_text("{}")
    client = ROOT / "clients/node"
    subprocess.run([client / "build"], check=True)
    packages = [client, client / "node_modules/node-cron", "jest@29.7.0"]
    options = ["--install-links", "--ignore-scripts", "--no-audit", "--no-fund"]
    subprocess.run(["npm", "install", *options, *packages], cwd=folder, check=True)
    return folder / "node_modules"


@pytest.fixture(scope="session")
def holdfast_run(tmp_path_factory):
    binary = tmp_path_factory.mktemp("run") / "holdfast-run"
    command = ["go", "build", "-C", ROOT / "clients/go/cmd/holdfast-run", "-o", binary]
    subprocess.run(command, env=os.environ | {"CGO_ENABLED": "0"}, check=True)
    return binary
