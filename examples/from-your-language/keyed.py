#!/usr/bin/env python3
"""Works on one order, as the only process in all pods. Usage: keyed.py ORDER [STEPS]"""
import contextlib
import http.client
import json
import os
import socket
import sys
import threading
import time
import urllib.parse
import urllib.request

HOLDFAST = os.environ.get("HOLDFAST_URL", "http://127.0.0.1:4040")
LOCK = os.environ.get("LOCK", "orders")
RESOURCE = os.environ.get("RESOURCE_URL", "http://127.0.0.1:8080/order")
ME = os.environ.get("HOSTNAME", "worker")

sidecar = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def acquired(stream):
    """Reads the id of the lease from the first event."""
    for line in stream:
        if line.startswith(b"data: "):
            return json.loads(line[len("data: "):])["leaseId"]
    raise http.client.HTTPException("the stream ended before the key was acquired")


def ask(lease):
    """Returns the fencing token and the deadline. Fails with 410 Gone if the key is lost."""
    asked = time.monotonic()  # read before the request, so that a slow answer cannot extend the deadline
    with sidecar.open(f"{HOLDFAST}/v1/leases/{lease}", timeout=5) as answer:
        state = json.load(answer)
    return state["fencingToken"], asked + state["validForMs"] / 1000


def left(until):
    """Returns the seconds until the deadline. Fails if it has passed."""
    seconds = until - time.monotonic()
    if seconds <= 0:
        raise TimeoutError("the deadline has passed")
    return seconds


def write(token, until, text):
    """Replace this with your work. It must send nothing after the deadline, and send the fencing token to the resource.

    A timeout is not enough. Python applies it to each operation of the socket anew, and not to the lookup of the name.
    """
    url = urllib.parse.urlsplit(RESOURCE)
    kind = http.client.HTTPSConnection if url.scheme == "https" else http.client.HTTPConnection
    with contextlib.closing(kind(url.netloc, timeout=left(until))) as connection:
        connection.connect()
        with socket.fromfd(connection.sock.fileno(), connection.sock.family, socket.SOCK_STREAM) as line:
            cut = threading.Timer(left(until), line.shutdown, [socket.SHUT_RDWR])
            cut.start()
            try:
                path = url._replace(scheme="", netloc="").geturl()
                connection.request("PUT", path, text.encode(), {"Fencing-Token": str(token)})
                with connection.getresponse() as answer:
                    if answer.status >= 300:
                        raise http.client.HTTPException(f"the resource returned {answer.status}")
            finally:
                cut.cancel()


def work(order, steps):
    key = urllib.parse.quote(order, safe="")
    # The sidecar holds the key while this stream is open, and releases it as soon as this process ends or crashes.
    with sidecar.open(f"{HOLDFAST}/v1/locks/{LOCK}/keys/{key}/hold?wait=60s", timeout=70) as stream:
        lease = acquired(stream)
        for step in range(1, steps + 1):
            token, until = ask(lease)
            write(token, until, f"{ME} {step}")
            print(f"step {step} of {order} with token {token}", flush=True)
            time.sleep(1)


try:
    work(sys.argv[1], int(sys.argv[2]) if len(sys.argv) > 2 else 3)
except (OSError, http.client.HTTPException) as failure:
    sys.exit(f"stopped: {failure}")
