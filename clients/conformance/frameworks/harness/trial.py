"""One row in one scenario, with its own folder, locks, processes and journal."""

import contextlib
import os
import pathlib
import re
import signal
import subprocess
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Mapping, Sequence
from typing import TypeVar

from .ports import free_port
from .row import LEASE_SECONDS, Row
from .toolchains import Toolchains
from .work import Plan, Step, Work

T = TypeVar("T")

WAIT_TIMEOUT_SECONDS = float(os.environ.get("SAMPLES_TIMEOUT", 60))
GRACE_PERIOD_SECONDS = 30


class Process:
    """A command that behaves like a container: when its first process exits, all its other processes are killed."""

    def __init__(self, pod: int, port: int, log: pathlib.Path, popen: subprocess.Popen[bytes]) -> None:
        self.pod = pod
        self.port = port
        self.is_signalled = False
        self.status: int | None = None
        """The exit status, or the negative number of a signal. It is None while the process runs."""
        self._log = log
        self._popen = popen
        self._reaper = threading.Thread(target=self._reap, daemon=True)
        self._reaper.start()

    def log(self) -> str:
        return self._log.read_text(errors="replace")

    def terminate(self) -> None:
        """Sends SIGTERM to the first process, as the kubelet does, and returns at once."""
        self.is_signalled = True
        self._popen.terminate()

    def kill(self) -> None:
        """Kills all processes, and waits for the exit."""
        self.is_signalled = True
        if self.status is None:
            self._kill_all()
        self._reaper.join()

    def wait(self, seconds: float = WAIT_TIMEOUT_SECONDS) -> int:
        """Waits for the exit, and returns the status."""
        self._reaper.join(seconds)
        assert self.status is not None, f"lost work: a process of pod {self.pod} did not exit within {seconds} s"
        return self.status

    def _reap(self) -> None:
        status = self._popen.wait()
        self._kill_all()
        self.status = status

    def _kill_all(self) -> None:
        """Kills the first process's session, and its descendants in other sessions, as holdfast-run starts them."""
        parents_and_sessions = {}
        for stat in pathlib.Path("/proc").glob("[0-9]*/stat"):
            with contextlib.suppress(OSError):
                _, parent, _, session = stat.read_text().rpartition(")")[2].split()[:4]
                parents_and_sessions[int(stat.parent.name)] = int(parent), int(session)
        own: set[int] = set()
        while found := {pid for pid, ids in parents_and_sessions.items() if {self._popen.pid, *own} & {*ids}} - own:
            own |= found
        for pid in sorted(own, key=lambda pid: pid != self._popen.pid):
            with contextlib.suppress(ProcessLookupError):
                os.killpg(os.getpgid(pid), signal.SIGKILL)


class Trial:
    """What a scenario acts on. The pods are 0 and 1."""

    folder: pathlib.Path
    urls: Sequence[str]
    """The sidecar of each pod."""

    def __init__(self, row: Row, scenario: str, number: int) -> None:
        self.row = row
        self.scenario = scenario
        self._suffix = f"-t{number:04}"
        self.locks = {name: name + self._suffix for name in row.locks}
        """The real name of each lock. Trials share the sidecars, so each has locks of its own."""
        self.environment = dict(row.environment)
        """Variables for the processes that start from now on."""
        self.processes: list[Process] = []
        self.results: list[bool] = []
        """Whether each finished call reported success."""
        self.cleanup = contextlib.ExitStack()
        """Is closed after the judgement, when all processes have exited."""
        self._lock = threading.Lock()
        self._is_over = False

    def lock_specs(self) -> dict[str, Mapping[str, object]]:
        lease = {"leaseDuration": f"{LEASE_SECONDS}s"}
        return {self.locks[name]: {**lease, **spec} for name, spec in self.row.locks.items()}

    def run(self, folder: pathlib.Path, urls: Sequence[str], toolchains: Toolchains) -> None:
        """Builds the sample, runs the scenario and judges it. A failure carries the journal and the logs."""
        self.folder, self.urls = folder, urls
        self.work = Work(lambda name: name.replace(self._suffix, ""))
        with self.cleanup:
            self.cleanup.callback(self.work.close)
            try:
                files = {name: self.rename_locks(text) for name, text in self.row.files.items()}
                self.environment = toolchains.build(folder, files, self.row, self._suffix) | self.environment
                self.row.prepare(self)
                getattr(self.row, self.scenario)(self)
                self.row.judge(self)
            except Exception as failure:
                failure.add_note(self._report())
                raise
            finally:
                self.abort()

    def abort(self) -> None:
        """Kills all processes, and refuses to start further ones."""
        with self._lock:
            self._is_over = True
        for process in self.processes:
            process.kill()

    def rename_locks(self, text: str) -> str:
        """Renames each lock where it is quoted, follows `/locks/` or `:-`, or precedes ` --`."""
        for name, real in self.locks.items():
            text = re.sub(
                rf"""(?<=["']){name}(?=["'])|(?:(?<=/locks/)|(?<=:-)){name}\b|(?<= ){name}(?= --)""", real, text
            )
        return text

    def start(self, pod: int, command: str | None = None, **variables: str) -> Process:
        """Starts the row's command, or another, with HOLDFAST_URL, WORK_URL, POD and a free PORT."""
        with self._lock:
            assert not self._is_over, "the trial is over"
            index, port = len(self.processes), free_port()
            own = {"HOLDFAST_URL": self.urls[pod], "WORK_URL": self.work.url(pod, index), "POD": pod, "PORT": port}
            log = self.folder / f"{index}.log"
            with log.open("w") as output:
                popen = subprocess.Popen(
                    ["bash", "-c", "exec " + self.rename_locks(command or self.row.command)],
                    cwd=self.folder,
                    env=os.environ | self.environment | {name: str(value) for name, value in own.items()} | variables,
                    stdin=subprocess.DEVNULL,
                    stdout=output,
                    stderr=output,
                    start_new_session=True,
                )
            self.processes.append(Process(pod, port, log, popen))
            return self.processes[-1]

    def wait_for(self, what: str, get: Callable[[], T | None], seconds: float = WAIT_TIMEOUT_SECONDS) -> T:
        """Polls until `get` returns something true, and returns that."""
        deadline = time.monotonic() + seconds
        while not (result := get()):
            assert not self._is_over, "the trial is over"
            assert time.monotonic() < deadline, f"lost work: waited {seconds} s for {what}"
            time.sleep(0.05)
        return result

    def wait_until_ready(self, process: Process) -> None:
        self.wait_for("the program to start", lambda: re.search(self.row.ready_log, process.log(), re.DOTALL))

    def started(self, plan: Plan) -> Step:
        """Waits until the planned step has started, and its process is in `processes`."""
        step = self.wait_for("a step to start", lambda: plan.step)
        # A fast program starts its step before `start` has recorded the process. `start` holds the lock until then.
        with self._lock:
            return step

    def ended(self, plan: Plan) -> Step:
        """Waits until the planned step has ended."""
        step = self.started(plan)
        self.wait_for("a step to end", lambda: step.ended)
        return step

    def request(self, url: str, method: str = "POST", body: bytes | None = None) -> int:
        """Returns the status of the response, or 0 if the connection failed."""
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with opener.open(
                urllib.request.Request(url, body, method=method), timeout=WAIT_TIMEOUT_SECONDS
            ) as response:
                response.read()
                return int(response.status)
        except urllib.error.HTTPError as error:
            return error.code
        except OSError:
            return 0

    def log(self) -> str:
        """Returns the output of all processes."""
        return "".join(process.log() for process in self.processes)

    def _report(self) -> str:
        steps = self.work.steps()
        lines = [f"folder: {self.folder}", f"results of the calls: {self.results}", "journal:"]
        for step in steps[-30:]:
            start, end = step.started - steps[0].started, (step.ended or time.time()) - steps[0].started
            who = f"pod {step.pod}, process {step.process}, token {step.token}"
            lines.append(f"  {start:6.2f} to {end:6.2f} {step.name}: {step.outcome} ({who})")
        for index, process in list(enumerate(self.processes))[-6:]:
            lines.append(f"process {index} of pod {process.pod}, status {process.status}:\n{process.log()[-1500:]}")
        return "\n".join(lines)
