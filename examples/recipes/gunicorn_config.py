import atexit
import contextlib
import threading

from work import write_report

import holdfast

client = holdfast.Client()


def write_reports(lease: holdfast.Lease) -> None:
    while True:
        lease.check()
        write_report(lease.fencing_token)


def lead() -> None:
    with contextlib.suppress(holdfast.ClosedError):
        client.lead("reports", write_reports)


def post_worker_init(worker: object) -> None:
    leader = threading.Thread(target=lead, daemon=True)
    leader.start()
    atexit.register(leader.join)
    atexit.register(client.close)  # This runs first.
