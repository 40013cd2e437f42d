from datetime import timedelta

import celery
from work import charge, write_report

import holdfast

app = celery.Celery("tasks")
client = holdfast.Client()


@app.task(autoretry_for=[holdfast.HeldError, holdfast.UnavailableError], retry_backoff=True)
def pay(order: int) -> None:
    with client.key("orders", order, wait=5) as lease:
        charge(order, lease.fencing_token)


@app.task(acks_late=True)
def report(day: str) -> None:
    client.once("orders", f"report-{day}", lambda lease: write_report(lease.fencing_token), keep_for=timedelta(days=1))
