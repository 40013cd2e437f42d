"""Stands for the user's work in Python, in place of examples/recipes/work.py."""

import http.client
import os
import urllib.parse


def step(name: object, token: int | None = None, timeout: float | None = None) -> None:
    """Does one step. Raises RuntimeError if it fails, and TimeoutError after `timeout` seconds."""
    url = urllib.parse.urlsplit(os.environ["WORK_URL"])
    connection = http.client.HTTPConnection(url.netloc, timeout=timeout)
    try:
        connection.request("GET", f"{url.path}/{urllib.parse.quote(str(name))}?token={token or 0}")
        response = connection.getresponse()
    finally:
        connection.close()
    if response.status != 200:
        raise RuntimeError(response.reason)


def write_report(token: int) -> None:
    step("reports", token)


def charge(order: object, token: int) -> None:
    step(f"orders/{order}", token)
