import contextlib
import os
import signal
from datetime import UTC, datetime

from apscheduler.events import EVENT_SCHEDULER_STARTED
from apscheduler.jobstores.sqlalchemy import SQLAlchemyJobStore
from apscheduler.schedulers.blocking import BlockingScheduler
from apscheduler.triggers.cron import CronTrigger
from work import write_report

import holdfast

SCHEDULE = CronTrigger(second="*/2", timezone=UTC)
token = 0  # Not an argument of the job, because all leaders share the stored arguments.


def report() -> None:
    write_report(token)


def run_scheduler(lease: holdfast.Lease) -> None:
    global token
    token = lease.fencing_token
    store = SQLAlchemyJobStore(os.environ["DATABASE_URL"])
    scheduler = BlockingScheduler(jobstores={"default": store})  # One that was shut down cannot start again.
    store.start(scheduler, "default")
    now = datetime.now(UTC)
    overdue = {job.id: job.next_run_time for job in store.get_due_jobs(now)}
    scheduler.add_job(
        report,
        SCHEDULE,
        id="report",
        replace_existing=True,  # Applies a changed schedule. Without the next line, it would drop an overdue run.
        next_run_time=overdue.get("report") or SCHEDULE.get_next_fire_time(None, now),
        misfire_grace_time=None,  # Catches up however late it is,
        coalesce=True,  # with one run for all missed times.
    )
    # The release waits for shutdown, which waits for running jobs. Only a started scheduler can shut down.
    scheduler.add_listener(lambda _: lease.on_end(scheduler.shutdown), EVENT_SCHEDULER_STARTED)
    scheduler.start()


client = holdfast.Client()
signal.signal(signal.SIGTERM, lambda *_: client.close())
with contextlib.suppress(holdfast.ClosedError):
    client.lead("reports", run_scheduler)
