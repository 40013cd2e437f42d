"""Stands for your application. A leader's step must end within a second of the loss of its lease."""

import os
import time


def write_report(token: int) -> None:
    _step("reports", token)


def charge(order: object, token: int) -> None:
    """Stands for a database write that checks the token. For a call to a bank, see payment.py."""
    _step(f"orders/{order}", token)


def _step(name: str, token: int) -> None:
    for event, seconds in [("start", 0.5), ("stop", 0)]:
        os.write(1, f"{time.time():.3f} {event} {name} in process {os.getpid()} with token {token}\n".encode())
        time.sleep(seconds)
