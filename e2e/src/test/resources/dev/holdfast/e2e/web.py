"""A web application whose leader logs ten steps a second. Each process of gunicorn imports it."""

import os
import socket
import threading
import time

import holdfast

PROCESS = f"{socket.gethostname()}/{os.getpid()}"


def reports(lease):
    while True:
        now = time.time_ns() // 1000  # Before the check, so that a freeze after it logs no late step.
        lease.check()
        with open("/steps/log", "a") as log:
            log.write(f"{now} reports {lease.fencing_token} {PROCESS}\n")
        lease.sleep(0.1)


def app(_, respond):
    respond("200 OK", [])
    return []


threading.Thread(target=holdfast.Client().lead, args=("reports", reports), daemon=True).start()
