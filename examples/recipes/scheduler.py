import contextlib
import math
import signal

from apscheduler.schedulers.background import BackgroundScheduler
from work import write_report

import holdfast


def run_scheduler(lease: holdfast.Lease) -> None:
    scheduler = BackgroundScheduler()  # One that was shut down cannot start again.
    scheduler.add_job(write_report, "interval", seconds=2, args=[lease.fencing_token])
    scheduler.start()
    lease.on_end(scheduler.shutdown)  # The release waits for this, and this waits for running jobs.
    lease.sleep(math.inf)


client = holdfast.Client()
signal.signal(signal.SIGTERM, lambda *_: client.close())
with contextlib.suppress(holdfast.ClosedError):
    client.lead("reports", run_scheduler)
