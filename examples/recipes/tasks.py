from datetime import timedelta

import celery
from work import charge, write_report

import holdfast

app = celery.Celery("tasks")
client = holdfast.Client()

AT_LEAST_ONCE = {
    "acks_late": True,  # The broker delivers the task again if its pod is killed.
    "reject_on_worker_lost": True,  # The same if only its process is killed.
    "autoretry_for": [holdfast.HeldError, holdfast.UnavailableError, holdfast.LeaseLostError],
    "retry_backoff": True,
    "max_retries": None,  # By default, Celery drops the task after three retries.
}


@app.task(**AT_LEAST_ONCE)
def pay(order: int) -> None:
    with client.key("orders", order, wait=5) as lease:
        charge(order, lease.fencing_token)  # In a transaction of its own, which skips an order that is already paid.


@app.task(**AT_LEAST_ONCE)
def report(due: str) -> None:
    """The sender passes the due time, such as 2030-01-31T03:00:00Z, so a retry has the same key."""
    client.once("orders", f"report-{due}", lambda lease: write_report(lease.fencing_token), keep_for=timedelta(days=1))
