import atexit
import logging
import threading
import time

from work import write_report

import holdfast

client = holdfast.Client()


def write_reports(lease: holdfast.Lease) -> None:
    while True:
        lease.check()
        write_report(lease.fencing_token)


def lead() -> None:
    while True:
        try:
            client.lead("reports", write_reports)
        except holdfast.ClosedError:
            return
        except Exception:  # gunicorn keeps running, so nothing else would restart this thread.
            logging.exception("the reports have failed")
            time.sleep(1)


def post_worker_init(worker: object) -> None:
    leader = threading.Thread(target=lead, daemon=True)
    leader.start()
    atexit.register(leader.join)
    atexit.register(client.close)  # This runs first.
