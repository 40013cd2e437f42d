"""The programs of docs/scheduled-jobs.md.

A run has two steps, `prepare-DUE` and `commit-DUE`, with the program's own check for cancellation between them. So
SIGTERM interrupts a run during the first step, and lets it finish during the second.
"""

import calendar
import dataclasses
import itertools
import re
import time
from collections.abc import Mapping

from harness import FAILURE_MESSAGE, MUTEX, SLOW_SECONDS, Process, Row, Step, Trial, edit, source
from harness.work import Plan

PERIOD = 2
OFFSET = 1
LONG_WINDOW = 600
SHORT_WINDOW = 3
UNTIL_RELEASED = 600
UTC_FORMAT = "%Y-%m-%dT%H:%M:%SZ"


def utc(seconds: int) -> str:
    return time.strftime(UTC_FORMAT, time.gmtime(seconds))


def due_of(step: Step) -> int:
    return calendar.timegm(time.strptime(step.name.partition("-")[2], UTC_FORMAT))


def next_due() -> int:
    return (int(time.time()) - OFFSET) // PERIOD * PERIOD + OFFSET + PERIOD


def finished(trial: Trial) -> list[int]:
    """Returns the due time of each finished run."""
    return [due_of(step) for step in trial.work.steps(outcome="done") if step.name.startswith("commit")]


def _latest(trial: Trial) -> list[Process]:
    """Returns the last process of each pod."""
    return [*{process.pod: process for process in trial.processes}.values()]


@dataclasses.dataclass(kw_only=True, eq=False)
class Schedule(Row):
    """A program that runs in each pod. Each scenario is a first deployment, with earlier due times in its window."""

    locks: Mapping[str, Mapping[str, object]] = dataclasses.field(default_factory=lambda: {"jobs": MUTEX})
    single_command: str = ""
    """Starts the program once, if `command` starts it repeatedly."""

    def contention(self, trial: Trial) -> None:
        self._configure(trial, next_due())
        for variables, message in [
            ({"JOB_START": ""}, "set JOB_START"),
            ({"JOB_START": "2027-01-31T00:00:00"}, "set JOB_START"),
            ({"JOB_START": "2027-02-30T00:00:00Z"}, "set JOB_START"),
            ({"JOB_START": utc(next_due()), "WINDOW": str(24 * 3600)}, "shorter than keepFor"),
        ]:
            refused = trial.start(0, self.single_command or None, **variables)
            assert refused.wait() != 0 and message in refused.log(), f"hidden failure: {variables} was accepted"

        first = self._configure(trial, next_due() + PERIOD)
        for pod, zone in [(0, "EST5"), (1, "IST-5:30"), (1, "UTC0")]:
            trial.start(pod, TZ=zone)
        self._await_runs(trial, first, first + 2 * PERIOD)
        url = f"{trial.urls[0]}/v1/locks/{trial.locks['jobs']}/keys/report-{utc(first)}/acquire"
        assert trial.request(url, body=b"{}") == 409, "repeated work: the run's key is not the one in the manual"
        self.hang(trial)

    def hang(self, trial: Trial) -> None:
        """A run ignores its cancellation. Its process must exit, so that later runs are done."""
        for process in trial.processes:
            process.terminate()
            process.wait()
        self._configure(trial, next_due(), SHORT_WINDOW)
        plan = trial.work.plan(UNTIL_RELEASED)
        pods = [trial.start(pod, RUN_TIMEOUT=str(SHORT_WINDOW + 3)) for pod in (0, 1)]
        step = trial.started(plan)
        hung, waiting = pods[step.pod], pods[1 - step.pod]

        trial.wait_for("the end of the window", lambda: time.time() > due_of(step) + SHORT_WINDOW + 0.5)
        waiting.terminate()
        waiting.wait()
        # Pods that start slowly miss the window of an earlier run, and rightly report that one.
        false_alarm = re.search(f"giving up .* {utc(due_of(step))}", waiting.log())
        assert not false_alarm, "false alarm: a pod that only stopped waiting reported a missed run"

        assert hung.wait() != 0 and f"{utc(due_of(step))} hangs" in hung.log(), "hidden failure: the run still hangs"
        trial.start(step.pod, WINDOW=str(LONG_WINDOW), JOB_START=utc(next_due()))
        trial.wait_for("a later run", lambda: max(finished(trial)) > due_of(step))

    def failing(self, trial: Trial) -> None:
        first = self._configure(trial, next_due())
        for _ in range(3):  # More failures than pods, so that a pod has to retry.
            trial.work.plan(fails=True)
        for pod in (0, 1):
            trial.start(pod)
        self._await_runs(trial, first, first + PERIOD)
        assert FAILURE_MESSAGE in trial.log(), "hidden failure: no log has the error"
        for process in _latest(trial):
            process.terminate()
            process.wait()
        self._miss_a_run(trial)

    def _miss_a_run(self, trial: Trial) -> None:
        """A run outlasts the window of the next one. That one must be reported and dropped, and later ones must run."""
        self._configure(trial, next_due(), SHORT_WINDOW)
        plan = trial.work.plan(SHORT_WINDOW + PERIOD + 0.5)
        trial.start(0)
        missed = due_of(trial.wait_for("a run to start", lambda: plan.step)) + PERIOD
        trial.wait_for("a later run", lambda: max(finished(trial)) >= missed)
        assert missed not in finished(trial), "repeated work: a run started after its window"
        assert re.search(f"giving up .* {utc(missed)}", trial.log()), "hidden failure: no log has the missed run"

    def slow(self, trial: Trial) -> None:
        first = self._configure(trial, next_due())
        plan = trial.work.plan(SLOW_SECONDS)
        trial.start(0)
        trial.wait_for("a run to start", lambda: plan.step)
        # This pod does not know of the slow run, so only the key of the whole job holds it back.
        trial.start(1, JOB_START=utc(first + PERIOD))
        self._await_runs(trial, first, first + 3 * PERIOD)
        assert len(trial.work.steps(f"prepare-{utc(first)}")) == 1, "repeated work: the slow run started again"

    def rollout(self, trial: Trial) -> None:
        first = self._configure(trial, next_due() - 2 * PERIOD)
        second, third = first + PERIOD, first + 2 * PERIOD
        interrupted = trial.work.plan(UNTIL_RELEASED, name=f"prepare-{utc(second)}")
        finishing = trial.work.plan(UNTIL_RELEASED, name=f"commit-{utc(third)}")

        # Both pods end during the second run, before any new pod has started.
        for pod in (0, 1):
            trial.start(pod)
        step = trial.wait_for("the second run", lambda: interrupted.step)
        self.stop_both_pods(trial, step, interrupted)
        assert finished(trial) == [first], "hidden failure: the interrupted run went on"

        # A new pod catches up. It gets SIGTERM in the last step of the third run, while a surge pod is starting.
        trial.start(0)
        step = trial.wait_for("the third run", lambda: finishing.step)
        trial.start(1)
        self._terminate_during(trial, step, finishing)
        self._await_runs(trial, first, third + PERIOD)

    def judge(self, trial: Trial) -> None:
        super().judge(trial)
        steps, runs = trial.work.steps(), finished(trial)
        assert len(set(runs)) == len(runs), "repeated work: a finished run was repeated"
        for step in steps:
            assert not step.concurrent, f"overlap: {step} started during another run"
            assert step.started >= due_of(step), f"{step} started before it was due"
        assert all((a.token or 0) <= (b.token or 0) for a, b in itertools.pairwise(steps)), "overlap: a token decreased"

    def stop_both_pods(self, trial: Trial, step: Step, plan: Plan) -> None:
        """Stops the waiting pod, and then the one that runs this step."""
        for process in _latest(trial):
            if process.pod != step.pod:
                process.terminate()
                process.wait()
        self._terminate_during(trial, step, plan)

    def _terminate_during(self, trial: Trial, step: Step, plan: Plan) -> None:
        """Sends SIGTERM to the step's process, lets the step end soon afterwards, and waits for the exit."""
        trial.processes[step.process].terminate()
        plan.seconds = time.time() - step.started + 1.5
        trial.processes[step.process].wait()

    def _configure(self, trial: Trial, first: int, window: int = LONG_WINDOW) -> int:
        trial.environment |= {"JOB_START": utc(first), "WINDOW": str(window), "RUN_TIMEOUT": str(UNTIL_RELEASED)}
        return first

    def _await_runs(self, trial: Trial, first: int, last: int) -> None:
        expected = {*range(first, last + 1, PERIOD)}
        trial.wait_for(f"the runs up to {utc(last)}", lambda: expected <= {*finished(trial)})
        started = {due_of(step) for step in trial.work.steps()}
        assert min(started) == first, "repeated work: a run was due before JOB_START"
        assert all((due - first) % PERIOD == 0 for due in started), "repeated work: a run was not on the schedule"


@dataclasses.dataclass(kw_only=True, eq=False)
class Script(Schedule):
    """A script that exits when nothing more is due. CRON starts it again and again, and logs each result."""

    def hang(self, trial: Trial) -> None:
        """The script leaves a run that hangs to holdfast-run and maxHold."""

    def stop_both_pods(self, trial: Trial, step: Step, plan: Plan) -> None:
        """The script lets its run continue after SIGTERM, so only the end of the grace period interrupts it."""
        for process in sorted(_latest(trial), key=lambda process: process.pod == step.pod):
            process.terminate()
            process.kill()

    def judge(self, trial: Trial) -> None:
        super().judge(trial)
        failures = len(trial.work.steps(outcome="failed"))
        trial.wait_for("an exit with the job's status", lambda: trial.log().count(" with 7\n") == failures)
        if failures:
            commit = next(step for step in trial.work.steps() if step.name.startswith("commit"))
            for started, exited in re.findall(r"started at (\d+), exited at ([\d.]+) with 0", trial.log()):
                is_early = int(started) >= due_of(commit) and float(exited) < commit.started
                assert not is_early, "hidden failure: the script exited with 0 before the run was done"


def program(name: str, edits: Mapping[str, str]) -> str:
    text = source(f"examples/scheduled-jobs/{name}")
    for old, new in edits.items():
        text = edit(text, old, new)
    return text


GO_SETTINGS = """package main

import (
	"os"
	"time"
)

var window, _ = time.ParseDuration(os.Getenv("WINDOW") + "s")
var runTimeout, _ = time.ParseDuration(os.Getenv("RUN_TIMEOUT") + "s")
"""

# Work.step would end at an interrupt, so it runs on another thread.
JAVA_STEP = 'CompletableFuture.runAsync(() -> Work.step("{}-" + due, lease.fencingToken())).join();'

SHELL_JOB = """#!/bin/sh
step "prepare-$JOB_DUE" "$HOLDFAST_FENCING_TOKEN" && step "commit-$JOB_DUE" "$HOLDFAST_FENCING_TOKEN"
"""

CRON = """#!/bin/bash
trap 'kill $!; wait $!; exit' TERM
while true; do
    started=$EPOCHSECONDS
    ./report.sh ./job &
    wait $!
    echo "started at $started, exited at $EPOCHREALTIME with $?"
    sleep 1 &
    wait $!
done
"""

ROWS = [
    Schedule(
        name="go",
        files={
            "report.go": program(
                "report.go",
                {
                    "period     = time.Hour": f"period = {PERIOD} * time.Second",
                    "0 * time.Hour": f"{OFFSET} * time.Second",
                    "window     = 3 * time.Hour": "",
                    "runTimeout = 60 * time.Minute": "",
                    "time.Minute": "time.Second",
                    "select {": 'if err := step(context.Background(), "prepare-"+due, lease.FencingToken()); err != nil'
                    " { return err }\nselect {",
                    "time.Second): // Your work.\n\t\treturn nil": "time.Second / 20):\n"
                    'return step(context.Background(), "commit-"+due, lease.FencingToken())',
                },
            ),
            "settings.go": GO_SETTINGS,
            "go.mod": source("examples/scheduled-jobs/go.mod"),
        },
        command="./app",
    ),
    Schedule(
        name="python",
        files={
            "report.py": program(
                "report.py",
                {
                    "import holdfast": "import holdfast, work as user",
                    "PERIOD = 3600": f"PERIOD = {PERIOD}",
                    "OFFSET = 0": f"OFFSET = {OFFSET}",
                    "WINDOW = 3 * 3600": 'WINDOW = int(os.environ["WINDOW"])',
                    "RETRY_DELAY = 60": "RETRY_DELAY = 1",
                    "RUN_TIMEOUT = 3600": 'RUN_TIMEOUT = int(os.environ["RUN_TIMEOUT"])',
                    "lease.sleep(1)": 'user.step(f"prepare-{due}", lease.fencing_token); lease.sleep(0.05); '
                    'check(lease); user.step(f"commit-{due}", lease.fencing_token)',
                },
            )
        },
        command="python report.py",
    ),
    Schedule(
        name="node",
        files={
            "report.mjs": program(
                "report.mjs",
                {
                    "const LOCK": 'import { step } from "./work.mjs";\nconst LOCK',
                    "PERIOD_MS = 3_600_000": f"PERIOD_MS = {PERIOD * 1000}",
                    "OFFSET_MS = 0": f"OFFSET_MS = {OFFSET * 1000}",
                    "WINDOW_MS = 3 * 3_600_000": "WINDOW_MS = process.env.WINDOW * 1000",
                    "RETRY_DELAY_MS = 60_000": "RETRY_DELAY_MS = 1000",
                    "RUN_TIMEOUT_MS = 3_600_000": "RUN_TIMEOUT_MS = process.env.RUN_TIMEOUT * 1000",
                    "await setTimeout(1000,": "await step(`prepare-${due}`, lease.fencingToken); await setTimeout(50,",
                    "// Your work.": "await step(`commit-${due}`, lease.fencingToken);",
                },
            )
        },
        command="node report.mjs",
    ),
    Schedule(
        name="java",
        files={
            "Report.java": program(
                "Report.java",
                {
                    "Duration.ofHours(1)": f"Duration.ofSeconds({PERIOD})",
                    "Duration.ZERO": f"Duration.ofSeconds({OFFSET})",
                    "Duration.ofHours(3)": 'Duration.ofSeconds(Long.parseLong(System.getenv("WINDOW")))',
                    "Duration.ofMinutes(1)": "Duration.ofSeconds(1)",
                    "Duration.ofMinutes(60)": 'Duration.ofSeconds(Long.parseLong(System.getenv("RUN_TIMEOUT")))',
                    "Thread.sleep(1000);": f"{JAVA_STEP.format('prepare')} Thread.sleep(50);",
                    "// Your work.": JAVA_STEP.format("commit"),
                },
            )
        },
        command="java Report",
    ),
    Script(
        name="shell",
        files={
            "report.sh": program(
                "report.sh",
                {
                    "period=3600": f"period={PERIOD}",
                    "offset=0": f"offset={OFFSET}",
                    "window=$((3 * 3600))": "window=$WINDOW",
                    "holdfast-run --once": "holdfast-run --grace=0s --once",  # The trials have short leases.
                },
            ),
            "job": SHELL_JOB,
            "cron": CRON,
        },
        command="./cron",
        single_command="./report.sh ./job",
    ),
]
