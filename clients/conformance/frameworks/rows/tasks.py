"""The Celery recipe, on a Redis broker. The sender never repeats a task, so only the recipe can keep it from loss."""

import dataclasses
import json
import subprocess
from collections.abc import Sequence

import celery
import redis
from harness import MUTEX, SLOW_SECONDS, Row, Trial, source
from harness.ports import free_port, is_listening
from harness.trial import GRACE_PERIOD_SECONDS

WORKER = """
import ctypes, os, pathlib, signal, work

def step(name, token):
    if (fault := pathlib.Path("fault")).exists():
        kind = fault.read_text()
        fault.unlink()
        if kind == "crash":
            os.kill(os.getpid(), signal.SIGKILL)
        ctypes.PyDLL(None).sleep(6)  # This keeps the GIL, so the lease expires.
        raise RuntimeError("the database refuses the fencing token")
    perform(name, token)

perform, work.step = work.step, step
from tasks import app

app.conf.broker_url = app.conf.result_backend = os.environ["BROKER"]
app.conf.broker_transport_options = dict(unacked_restore_interval=1, unacked_restore_throttle=1, unacked_mutex_expire=2)
"""


@dataclasses.dataclass(kw_only=True, eq=False)
class Task(Row):
    """Each call sends the task of the row's name. Its result in the broker says whether it succeeded."""

    arguments: Sequence[object]
    runs_once: bool = False
    """Whether all tasks together do one step."""

    def prepare(self, trial: Trial) -> None:
        port = free_port()
        command = ["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", ""]
        broker = trial.cleanup.enter_context(subprocess.Popen(command, cwd=trial.folder, stdout=subprocess.DEVNULL))
        trial.cleanup.callback(broker.kill)
        trial.wait_for("the broker to listen", lambda: is_listening(port))
        trial.environment["BROKER"] = f"redis://127.0.0.1:{port}"
        workers = [trial.start(0), trial.start(1)]
        trial.wait_for("the workers to start", lambda: all(" ready." in worker.log() for worker in workers))

    def contention(self, trial: Trial) -> None:
        trial.work.default.seconds = 0.5
        assert all(self._await_results(trial, *[self._send(trial) for _ in range(4)])), "lost work: a task failed"

    def failing(self, trial: Trial) -> None:
        trial.work.plan(fails=True)
        assert self._await_results(trial, self._send(trial)) == [False], "hidden failure: the task succeeded"
        (trial.folder / "fault").write_text("stall")
        assert all(self._await_results(trial, self._send(trial))), "lost work: a task failed after a lost lease"
        assert "LeaseLostError" in trial.log()

    def slow(self, trial: Trial) -> None:
        plan = trial.work.plan(SLOW_SECONDS)
        first = self._send(trial)
        trial.started(plan)
        rival = self._send(trial, retries=3)  # It has used up Celery's default retries.
        assert all(self._await_results(trial, first, rival)), "lost work: a task failed"

    def rollout(self, trial: Trial) -> None:
        plan = trial.work.plan(SLOW_SECONDS)
        (trial.folder / "fault").write_text("crash")  # At first only the task's process dies, and then its whole pod.
        task = self._send(trial)
        killed = trial.processes[trial.started(plan).process]
        plan = trial.work.plan(2)
        killed.kill()
        with redis.Redis.from_url(trial.environment["BROKER"]) as broker:  # Skip the hour of the visibility timeout.
            unacknowledged = broker.zrange("unacked_index", 0, -1)
            assert unacknowledged, "lost work: the broker has forgotten the task"
            broker.zadd("unacked_index", dict.fromkeys(unacknowledged, 1))
        step = trial.started(plan)
        trial.processes[step.process].terminate()
        trial.processes[step.process].wait(GRACE_PERIOD_SECONDS)
        assert step.outcome == "done" and all(self._await_results(trial, task)), f"lost work: {step}"

    def judge(self, trial: Trial) -> None:
        super().judge(trial)
        done, expected = len(trial.work.steps(outcome="done")), 1 if self.runs_once else sum(trial.results)
        assert done == expected, f"lost or repeated work: {done} steps were done instead of {expected}"

    def _send(self, trial: Trial, retries: int = 0) -> str:
        with celery.Celery(broker=trial.environment["BROKER"], set_as_current=False) as sender:
            return str(sender.send_task(f"tasks.{self.name}", self.arguments, retries=retries).id)

    def _await_results(self, trial: Trial, *tasks: str) -> list[bool]:
        """Returns and records whether each task succeeded."""
        with redis.Redis.from_url(trial.environment["BROKER"]) as broker:

            def final_states() -> list[str]:
                states = [json.loads(broker.get(f"celery-task-meta-{task}") or "{}").get("status") for task in tasks]
                return states if {*states} <= {"SUCCESS", "FAILURE"} else []

            results = [state == "SUCCESS" for state in trial.wait_for("the tasks to end", final_states)]
        trial.results += results
        return results


FILES = {"tasks.py": source("examples/recipes/tasks.py"), "worker.py": WORKER}
COMMAND = "celery --app=worker worker --concurrency=2 --loglevel=info --without-mingle --without-gossip -n pod$POD"

ROWS = [
    Task(name="pay", arguments=[7], files=FILES, command=COMMAND, locks={"orders": MUTEX}),
    Task(
        name="report",
        arguments=["2030-01-31T03:00:00Z"],
        runs_once=True,
        files=FILES,
        command=COMMAND,
        locks={"orders": MUTEX},
    ),
]
