#!/usr/bin/env python3
"""Works only while this pod holds the lock. Needs Python 3.8 or later, and only the standard library."""
import contextlib
import http.client
import json
import os
import socket
import threading
import time
import urllib.parse
import urllib.request

HOLDFAST = os.environ.get("HOLDFAST_URL", "http://127.0.0.1:4040")
LOCK = os.environ.get("LOCK", "reports")
RESOURCE = os.environ.get("RESOURCE_URL", "http://127.0.0.1:8080/report")
ME = os.environ.get("HOSTNAME", "worker")
FAILURES = (OSError, http.client.HTTPException)

# Ignores http_proxy, because the sidecar is in this pod.
sidecar = urllib.request.build_opener(urllib.request.ProxyHandler({}))
may_work = threading.Event()


def follow():
    """Sets may_work from the events. Clears it when the stream ends, or is silent for ten seconds.

    The sidecar sends at least a comment every five seconds.
    """
    while True:
        try:
            with sidecar.open(f"{HOLDFAST}/v1/locks/{LOCK}/events", timeout=10) as stream:
                event = ""
                for line in stream:
                    field, _, value = line.decode().rstrip("\n").partition(": ")
                    if field == "event":
                        event = value
                    elif field == "data" and json.loads(value)["held"] and event != "at-risk":
                        may_work.set()
                    elif field == "data":
                        may_work.clear()
        except FAILURES as failure:
            print(f"no events: {failure}", flush=True)
        may_work.clear()
        time.sleep(1)


def ask():
    """Returns the fencing token and the deadline. The token is None if this pod does not hold the lock."""
    asked = time.monotonic()  # read before the request, so that a slow answer cannot extend the deadline
    with sidecar.open(f"{HOLDFAST}/v1/locks/{LOCK}", timeout=5) as answer:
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


def work():
    step = 0
    while True:
        may_work.wait()
        try:
            token, until = ask()
            if token is not None:
                step += 1
                write(token, until, f"{ME} {step}")
                print(f"step {step} with token {token}", flush=True)
        except FAILURES as failure:
            print(f"step {step} failed: {failure}", flush=True)
        time.sleep(1)


threading.Thread(target=follow, daemon=True).start()
work()
