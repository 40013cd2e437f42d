"""The scenarios for samples that do one step for each call: commands and request handlers that hold a key."""

import abc
import concurrent.futures
import dataclasses
import time
from concurrent.futures import Future

from .ports import is_listening
from .row import SLOW_SECONDS, Row
from .trial import GRACE_PERIOD_SECONDS, WAIT_TIMEOUT_SECONDS, Process, Trial


@dataclasses.dataclass(kw_only=True, eq=False)
class Calls(Row):
    """All calls want the same key. A caller repeats a call that reports a failure, and believes one that succeeds."""

    steps_per_call: int = 1
    finishes_step: bool = False
    """Whether the sample promises to finish its step after SIGTERM."""

    @abc.abstractmethod
    def call(self, trial: Trial, pod: int) -> bool:
        """Makes one call, and returns whether it reported success."""

    def replace(self, trial: Trial, pod: int) -> None:
        """Starts a pod's successor, after its process was stopped."""

    def submit(self, trial: Trial, pod: int, *, retry: bool = True) -> Future[bool]:
        """Calls in the background, and records each result for the judge."""

        def call() -> bool:
            deadline = time.monotonic() + WAIT_TIMEOUT_SECONDS
            while True:
                succeeded = self.call(trial, pod)
                trial.results.append(succeeded)
                if succeeded or not retry:
                    return succeeded
                assert time.monotonic() < deadline, f"lost work: no call in pod {pod} succeeded"
                time.sleep(1)

        executor = concurrent.futures.ThreadPoolExecutor(1)
        future = executor.submit(call)
        executor.shutdown(wait=False)
        return future

    def contention(self, trial: Trial) -> None:
        trial.work.default.seconds = 0.5
        for future in [self.submit(trial, pod) for pod in (0, 1, 0, 1)]:
            future.result()

    def failing(self, trial: Trial) -> None:
        plan = trial.work.plan(1, fails=True)
        first = self.submit(trial, 0, retry=False)
        trial.started(plan)
        self.submit(trial, 1).result()
        first.result()

    def slow(self, trial: Trial) -> None:
        plan = trial.work.plan(SLOW_SECONDS)
        first = self.submit(trial, 0, retry=False)
        step = trial.started(plan)
        self.submit(trial, 1).result()
        assert first.result() and step.outcome == "done", f"lost work: the slow call failed, with {step}"

    def rollout(self, trial: Trial) -> None:
        for pod, is_graceful in [(0, True), (1, False)]:
            plan = trial.work.plan(2 if is_graceful else SLOW_SECONDS)
            first = self.submit(trial, pod, retry=False)
            step = trial.started(plan)
            rival = self.submit(trial, 1 - pod)
            if is_graceful:
                trial.processes[step.process].terminate()
                trial.processes[step.process].wait(GRACE_PERIOD_SECONDS)
                assert step.outcome == "done" or not self.finishes_step, f"lost work: {step}"
                self.replace(trial, pod)
            else:
                trial.processes[step.process].kill()
            first.result()
            rival.result()

    def judge(self, trial: Trial) -> None:
        super().judge(trial)
        done, successes = len(trial.work.steps(outcome="done")), sum(trial.results)
        summary = f"{successes} calls succeeded, and {done} steps were done"
        assert done >= successes * self.steps_per_call, f"hidden failure: {summary}"
        # Only a process that is stopped may finish its work without reporting it.
        assert done == successes * self.steps_per_call or trial.scenario == "rollout", f"repeated work: {summary}"


@dataclasses.dataclass(kw_only=True, eq=False)
class Command(Calls):
    """Each call runs the command, and succeeds if that exits with 0."""

    def call(self, trial: Trial, pod: int) -> bool:
        return trial.start(pod).wait() == 0


@dataclasses.dataclass(kw_only=True, eq=False)
class Once(Command):
    """A command whose step must be done exactly once, however many calls there are."""

    def call(self, trial: Trial, pod: int) -> bool:
        succeeded = super().call(trial, pod)
        assert trial.work.steps(outcome="done") or not succeeded, "hidden failure: a call succeeded before the job did"
        return succeeded

    def rollout(self, trial: Trial) -> None:
        for pod, stop in enumerate([Process.terminate, Process.kill]):
            plan = trial.work.plan(SLOW_SECONDS)
            call = self.submit(trial, pod, retry=False)
            stop(trial.processes[trial.started(plan).process])
            if call.result() or trial.work.steps(outcome="done"):
                break
        self.submit(trial, 0).result()

    def judge(self, trial: Trial) -> None:
        Row.judge(self, trial)
        assert len(trial.work.steps(outcome="done")) == self.steps_per_call, "repeated work: the job ran again"


@dataclasses.dataclass(kw_only=True, eq=False)
class Server(Calls):
    """The command listens on 127.0.0.1 at $PORT. Each call is a request, and succeeds with a status of 2xx."""

    path: str
    method: str = "POST"

    def prepare(self, trial: Trial) -> None:
        trial.start(0)
        trial.start(1)
        for pod in (0, 1):
            self.server(trial, pod)

    def replace(self, trial: Trial, pod: int) -> None:
        trial.start(pod)

    def call(self, trial: Trial, pod: int) -> bool:
        return 200 <= trial.request(f"http://127.0.0.1:{self.server(trial, pod).port}{self.path}", self.method) < 300

    def server(self, trial: Trial, pod: int) -> Process:
        """Returns the pod's latest process, once that listens."""
        process = [process for process in trial.processes if process.pod == pod][-1]
        trial.wait_for("the server to listen", lambda: process.status is not None or is_listening(process.port))
        assert process.status is None, f"lost work: the server of pod {pod} has exited"
        trial.wait_until_ready(process)
        return process
