"""The forms of docs/scheduled-jobs.md that run inside an application. CronJobE2eTest runs the CronJob."""

import dataclasses
import datetime
import itertools
import time

import psycopg
from harness import FAILURE_MESSAGE, LEADER, MUTEX, SLOW_SECONDS, Row, Step, Trial, Workers, block, edit, source

from .web import start_postgres

PERIOD = 2
MAX_HOLD = 12
FOREVER = 600

# Each process of the APScheduler recipe gets its schedule from the environment, as if it were another release.
SCHEDULE = 'second="*/2", year=os.getenv("YEAR")'
FAR_FUTURE = "2999"


@dataclasses.dataclass(kw_only=True, eq=False)
class StoredSchedule(Workers):
    """A leader whose scheduler stores its due times in PostgreSQL."""

    def prepare(self, trial: Trial) -> None:
        trial.environment["PGPORT"] = str(start_postgres(trial))

    def contention(self, trial: Trial) -> None:
        """Also, a changed schedule replaces a stored due time in the far future."""
        old = trial.start(0, YEAR=FAR_FUTURE)
        trial.wait_for("the stored job", lambda: self._next_due(trial))
        old.terminate()
        old.wait()
        super().contention(trial)

    def failing(self, trial: Trial) -> None:
        """Also, a leader whose store fails after a run has started must not keep the lock without a scheduler."""
        super().failing(trial)
        leader = trial.processes[trial.ended(trial.work.plan()).process]
        with self._connect(trial) as database:
            database.execute("ALTER TABLE apscheduler_jobs ADD CHECK (false) NOT VALID")
        assert leader.wait() != 0, "hidden failure: the leader exited with 0"

    def rollout(self, trial: Trial) -> None:
        self._miss_runs_in_a_failover(trial)
        super().rollout(trial)

    def _miss_runs_in_a_failover(self, trial: Trial) -> None:
        """The standby's own schedule is never due, so it can only run what the dead leader has left in the store."""
        leader = trial.start(0)
        before = trial.ended(trial.work.plan())
        leader.kill()
        due = self._next_due(trial)
        trial.wait_for("several missed runs", lambda: time.time() > due + 2 * PERIOD)

        standby = trial.start(1, YEAR=FAR_FUTURE)
        trial.wait_for("the new schedule", lambda: self._next_due(trial) > time.time() + FOREVER)
        standby.terminate()
        standby.wait()
        runs = [step for step in trial.work.steps(outcome="done") if step.pod == 1]
        assert len(runs) == 1, f"lost work: the next leader caught up with {len(runs)} runs instead of one"
        assert (runs[0].token or 0) > (before.token or 0), "overlap: the run has the old leader's token"

    def _connect(self, trial: Trial) -> psycopg.Connection[tuple[float]]:
        return psycopg.connect(f"postgresql://app@127.0.0.1:{trial.environment['PGPORT']}/postgres", autocommit=True)

    def _next_due(self, trial: Trial) -> float:
        """Returns the job's stored due time, or 0 if the store has no job yet."""
        with self._connect(trial) as database:
            try:
                row = database.execute("SELECT next_run_time FROM apscheduler_jobs").fetchone()
            except psycopg.errors.UndefinedTable:
                return 0
        return float(row[0]) if row else 0


@dataclasses.dataclass(kw_only=True, eq=False)
class Timer(Row):
    """A timer in each process, which calls `once`. The name of a step is its due time."""

    def contention(self, trial: Trial) -> None:
        """Processes with different time zones, whose timers fire at different offsets, agree on the keys."""
        for pod, zone, offset in [(0, "America/New_York", 100), (1, "Asia/Kolkata", 700), (1, "UTC", 1400)]:
            trial.start(pod, TZ=zone, OFFSET_MS=str(offset))
        self._await_all_timers(trial)
        for _ in range(3):
            step = self._await_later_run(trial)
        url = f"{trial.urls[0]}/v1/locks/{trial.locks['timers']}/keys/prices-{step.name}/acquire"
        assert trial.request(url, body=b"{}") == 409, "repeated work: the run's key is not kept"

        # The key of all runs can outlast a crashed run's own key by up to a lease. No due time may be lost to that.
        url = f"{trial.urls[0]}/v1/locks/{trial.locks['timers']}/keys/prices/acquire"
        assert trial.request(url, body=b'{"wait":"5s"}') == 201
        due = (time.time() // PERIOD + 1) * PERIOD
        trial.wait_for("the delayed run", lambda: any(_due_of(s) == due for s in trial.work.steps(outcome="done")))

    def failing(self, trial: Trial) -> None:
        """The work rejects after an await. The other pod retries, and a run that fails in both stops no later one."""
        self._start(trial)
        trial.work.default.fails = True

        def has_failed_in_both_pods() -> bool:
            attempts = {(step.name, step.pod) for step in trial.work.steps(outcome="failed")}
            return any((name, 1 - pod) in attempts for name, pod in attempts)

        trial.wait_for("a retry in the other pod", has_failed_in_both_pods)
        trial.work.default.fails = False
        self._await_later_run(trial)
        assert FAILURE_MESSAGE in trial.log(), "hidden failure: no log has the error"

    def slow(self, trial: Trial) -> None:
        """A run outlasts several periods. Another one hangs until maxHold."""
        self._start(trial)
        for seconds, outcome in [(SLOW_SECONDS, "done"), (FOREVER, "interrupted")]:
            step = trial.ended(trial.work.plan(seconds))
            assert step.outcome == outcome, f"lost work: {step}"
            self._await_later_run(trial)

    def rollout(self, trial: Trial) -> None:
        self._start(trial)
        for stop in ("terminate", "kill"):
            step = trial.started(trial.work.plan(SLOW_SECONDS))
            getattr(trial.processes[step.process], stop)()
            trial.processes[step.process].wait()
            self._await_run_of(trial, step.name)
            self._await_later_run(trial)
            trial.wait_until_ready(trial.start(step.pod))
            self._await_later_run(trial)

    def judge(self, trial: Trial) -> None:
        super().judge(trial)
        steps, done = trial.work.steps(), [step.name for step in trial.work.steps(outcome="done")]
        assert len(set(done)) == len(done), "repeated work: a due time has several runs"
        for step in steps:
            assert not step.concurrent, f"overlap: {step} started during another run"
            assert _due_of(step) % PERIOD == 0, f"repeated work: {step} is not due at the start of a period"
        assert all((a.token or 0) < (b.token or 0) for a, b in itertools.pairwise(steps)), "overlap: a token decreased"
        assert all(p.status is None or p.is_signalled for p in trial.processes), "lost work: a process exited"

    def _start(self, trial: Trial) -> None:
        for pod in (0, 1):
            trial.start(pod)
        self._await_all_timers(trial)
        self._await_later_run(trial)

    def _await_all_timers(self, trial: Trial) -> None:
        for process in trial.processes:
            trial.wait_until_ready(process)

    def _await_run_of(self, trial: Trial, due: str) -> None:
        trial.wait_for(f"the run of {due}", lambda: any(s.name == due for s in trial.work.steps(outcome="done")))

    def _await_later_run(self, trial: Trial) -> Step:
        """Waits until a run is done that is not due yet."""
        now = time.time()
        return trial.wait_for(
            "a later run", lambda: next((s for s in trial.work.steps(outcome="done") if _due_of(s) > now), None)
        )


def _due_of(step: Step) -> float:
    return datetime.datetime.fromisoformat(step.name).timestamp()


def _timer_program() -> str:
    sample = block("docs/scheduled-jobs.md", "setInterval(")
    sample = edit(sample, "PERIOD_MS = 60_000", f"PERIOD_MS = {PERIOD * 1000}")
    sample = edit(sample, "console.log(due, fencingToken);", "await step(due, fencingToken, signal);")
    delay = "PERIOD_MS - (Date.now() % PERIOD_MS) + Number(process.env.OFFSET_MS ?? 500)"
    sample = edit(sample, "setInterval(", f"await new Promise((start) => setTimeout(start, {delay}));\nsetInterval(")
    return f'import {{ step }} from "./work.mjs";\n{sample}console.log("started");\n'


ROWS = [
    StoredSchedule(
        name="apscheduler",
        files={"scheduler.py": edit(source("examples/recipes/scheduler.py"), 'second="*/2"', SCHEDULE)},
        command="python scheduler.py",
        environment={"DATABASE_URL": "postgresql+psycopg://app@127.0.0.1/postgres"},
        locks={"reports": LEADER},
        finishes_step=True,
    ),
    Timer(
        name="timer",
        files={"app.mjs": _timer_program()},
        command="node app.mjs",
        locks={"timers": {**MUTEX, "maxHold": f"{MAX_HOLD}s"}},
        ready_log="started",
    ),
]
