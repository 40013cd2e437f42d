"""Replaces the tasks of examples/celery-beat. The scheduler sends 20 tasks a second, and each one is logged."""

import os
import pathlib
import signal
import socket
import time

from celery import Celery, signals

if os.environ["RELEASE"] == "crashing":
    raise RuntimeError("this release crashes")

STEPS = pathlib.Path("/steps")
app = Celery("tasks", broker=os.environ["CELERY_BROKER_URL"])
app.conf.beat_schedule = {"report": {"task": "tasks.report", "schedule": 0.05}}
app.conf.beat_scheduler = "celery.beat:Scheduler"
ballast = []


@signals.before_task_publish.connect
def log_step(**_):
    pod = socket.gethostname()
    if (STEPS / f"{pod}.stubborn").exists():
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
    if (STEPS / f"{pod}.greedy").exists():
        ballast.append(b"x" * 2**24)
    with (STEPS / "log").open("a") as log:
        log.write(f"{time.time_ns() // 10**6} {pod} {os.environ.get('HOLDFAST_FENCING_TOKEN', 0)}\n")
    end = time.monotonic() + 0.05
    while (STEPS / f"{pod}.busy").exists() and time.monotonic() < end:
        pass
