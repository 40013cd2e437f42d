"""The scenarios for samples that work for as long as they run: leaders and shards."""

import dataclasses
import time
from collections.abc import Sequence

from .row import SLOW_SECONDS, Row
from .trial import GRACE_PERIOD_SECONDS, Trial
from .work import FAILURE_MESSAGE, Step


@dataclasses.dataclass(kw_only=True, eq=False)
class Workers(Row):
    """A program that runs in each pod, and is restarted when it exits. After each event, all work must continue."""

    names: Sequence[str] = ("reports",)
    """The names of the steps that must keep getting done: one for a leader, and one for each shard."""
    failures: int = 2
    """How many steps fail in a row. With one for each worker, a sample that gives up after a failure loses work."""
    failure_message: str = FAILURE_MESSAGE
    finishes_step: bool = False
    """Whether the sample promises to finish its step in a hand-over and after SIGTERM."""
    limits_step: bool = False
    """Whether the sample promises to cancel a step that outlasts the validity with which it began."""
    sends_worker_id: bool = True
    """Without an id, the sidecar does not notice the program's exit, and hands over only because its pod ends."""

    def contention(self, trial: Trial) -> None:
        self._start(trial)
        step = trial.started(trial.work.plan(1.5))
        self._hand_over(trial, step.pod, stand_down="5m")
        self._await_work(trial, pod=1 - step.pod)
        self._assert_finished(step)

    def failing(self, trial: Trial) -> None:
        self._start(trial)
        plans = [trial.work.plan(fails=True, name=self.names[0]) for _ in range(self.failures)]
        trial.wait_for("a retry after a failure", lambda: self._restart(trial) and plans[-1].step)
        trial.ended(plans[-1])
        self._await_work(trial)
        assert self.failure_message in trial.log(), "hidden failure: no log has the error"
        assert all(process.status != 0 for process in trial.processes), "hidden failure: a process exited with 0"

        # A sample that retries must still stop if its last step fails.
        process = trial.processes[trial.started(trial.work.plan(1, fails=True)).process]
        process.terminate()
        process.wait(GRACE_PERIOD_SECONDS)

    def slow(self, trial: Trial) -> None:
        self._start(trial)
        step = trial.ended(trial.work.plan(SLOW_SECONDS))
        if len(self.names) > 1 and step.outcome == "interrupted":  # Shards move once, to the pod that came second.
            step = trial.ended(trial.work.plan(SLOW_SECONDS))
        assert step.outcome == ("interrupted" if self.limits_step else "done"), f"lost work: {step}"
        self._await_work(trial)

    def rollout(self, trial: Trial) -> None:
        self._start(trial)
        step = trial.started(trial.work.plan(1.5))
        trial.processes[step.process].terminate()
        trial.processes[step.process].wait(GRACE_PERIOD_SECONDS)
        self._assert_finished(step)
        self._await_successor(trial, step.pod)

        trial.start(step.pod)
        step = trial.started(trial.work.plan(SLOW_SECONDS))
        trial.processes[step.process].kill()
        self._await_successor(trial, step.pod)

    def _start(self, trial: Trial) -> None:
        for process in [trial.start(0), trial.start(1)]:
            trial.wait_until_ready(process)
        self._await_work(trial)

    def _hand_over(self, trial: Trial, pod: int, stand_down: str) -> None:
        for lock in trial.locks.values():
            trial.request(f"{trial.urls[pod]}/v1/locks/{lock}/resign", body=f'{{"standDown":"{stand_down}"}}'.encode())

    def _await_successor(self, trial: Trial, ended_pod: int) -> None:
        if not self.sends_worker_id:
            self._hand_over(trial, ended_pod, stand_down="3s")
        self._await_work(trial, pod=1 - ended_pod)

    def _await_work(self, trial: Trial, pod: int | None = None) -> None:
        """Waits until a new step of each name is done."""
        since = time.time()

        def is_done() -> bool:
            self._restart(trial)
            steps = trial.work.steps(outcome="done")
            return {step.name for step in steps if step.started > since and pod in (None, step.pod)} >= {*self.names}

        trial.wait_for("the work to continue" + ("" if pod is None else f" in pod {pod}"), is_done)

    def _restart(self, trial: Trial) -> bool:
        """Restarts each pod's program if it has exited by itself, as the kubelet does."""
        for process in {process.pod: process for process in trial.processes}.values():
            if process.status is not None and not process.is_signalled:
                assert trial.work.steps(outcome="failed"), "lost work: the program exited although no step had failed"
                trial.start(process.pod)
        return True

    def _assert_finished(self, step: Step) -> None:
        assert step.outcome == "done" or not self.finishes_step, f"lost work: {step}"
