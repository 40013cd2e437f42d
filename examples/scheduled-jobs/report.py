#!/usr/bin/env python3
"""Writes a report once for each due time, in one of all pods."""

import calendar
import logging
import os
import signal
import sys
import threading
import time

import holdfast

LOCK = "jobs"
JOB = "report"
PERIOD = 3600  # All durations are in seconds.
OFFSET = 0
WINDOW = 3 * 3600  # A run may start this long after its due time.
KEEP_FOR = 24 * 3600
RETRY_DELAY = 60
RUN_TIMEOUT = 3600  # Only an exit of the process stops a run that hangs.
UTC_FORMAT = "%Y-%m-%dT%H:%M:%SZ"

client = holdfast.Client()
is_stopping = False


def check(lease: holdfast.Lease) -> None:
    lease.check()
    if is_stopping:  # Closing the client does not stop work that holds a key.
        raise InterruptedError("the pod is stopping")


def write_report(due: str, lease: holdfast.Lease) -> None:
    """Must raise an exception unless it has finished."""
    print(f"report of {due} with token {lease.fencing_token}", flush=True)
    lease.sleep(1)  # Your work. Call check(lease) before each step.


def next_due(after: int) -> int:
    return after - (after - OFFSET) % PERIOD + PERIOD


def utc(seconds: int) -> str:
    return time.strftime(UTC_FORMAT, time.gmtime(seconds))


def run(due: int) -> None:
    """Returns when this pod or another one has finished the run."""

    def exit_process() -> None:
        logging.error("exiting, because %s of %s hangs", JOB, utc(due))
        os._exit(1)

    def work(due_lease: holdfast.Lease) -> None:
        if time.time() > due + WINDOW:
            raise TimeoutError("the run's window is over")
        with client.key(LOCK, JOB, wait=WINDOW) as lease:
            check(due_lease)  # It may have been lost during the wait.
            watchdog = threading.Timer(RUN_TIMEOUT, exit_process)
            watchdog.start()
            try:
                write_report(utc(due), lease)
            finally:
                watchdog.cancel()

    client.once(LOCK, f"{JOB}-{utc(due)}", work, keep_for=KEEP_FOR)


def stop(*_: object) -> None:
    global is_stopping
    is_stopping = True
    client.close()


try:
    start = calendar.timegm(time.strptime(os.getenv("JOB_START", ""), UTC_FORMAT))
except ValueError:
    sys.exit("set JOB_START to a time in UTC, such as 2027-01-31T00:00:00Z")
if WINDOW >= KEEP_FOR:
    sys.exit("make the window shorter than keepFor, or finished runs repeat")

signal.signal(signal.SIGTERM, stop)
due = next_due(max(start - 1, int(time.time()) - WINDOW))
retry_at = 0.0
while not is_stopping:
    if (delay := max(due, retry_at) - time.time()) > 0:
        time.sleep(min(delay, 1))
        continue
    try:
        run(due)
    except Exception:
        logging.exception("%s of %s has not finished", JOB, utc(due))
        if is_stopping or time.time() <= due + WINDOW:
            retry_at = time.time() + RETRY_DELAY
            continue
        logging.error("giving up on %s of %s", JOB, utc(due))
    due = next_due(due)
