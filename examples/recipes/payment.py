"""Pays an invoice through a bank: python payment.py CUSTOMER INVOICE. After any error, run it again."""

import contextlib
import json
import os
import signal
import sys
import urllib.request
from collections.abc import Iterator

import psycopg

import holdfast

client = holdfast.Client()

TIMEOUTS = """
SET LOCAL lock_timeout = '5s';
SET LOCAL statement_timeout = '10s';
SET LOCAL idle_in_transaction_session_timeout = '10s'
"""
FENCE = """
INSERT INTO fence (lock, token) VALUES (%s, %s)
ON CONFLICT (lock) DO UPDATE SET token = excluded.token WHERE fence.token <= excluded.token
"""


@contextlib.contextmanager
def fenced_transaction(lease: holdfast.Lease) -> Iterator[psycopg.Connection]:
    with psycopg.connect(connect_timeout=5) as database:  # Reads PGHOST and so on, and commits at the end.
        database.execute(TIMEOUTS)
        if database.execute(FENCE, [lease.fence, lease.fencing_token]).rowcount == 0:
            raise RuntimeError("a newer holder has written")
        lease.check()  # The lease may have ended while the statement waited for the row.
        yield database


def charge(invoice: int, cents: int) -> str:
    """Returns the bank's receipt. Every attempt for an invoice sends the same idempotency key and the same body."""
    headers = {"Idempotency-Key": f"invoice-{invoice}", "Content-Type": "application/json"}
    body = json.dumps({"invoice": invoice, "cents": cents}).encode()
    with urllib.request.urlopen(urllib.request.Request(os.environ["BANK_URL"], body, headers), timeout=20) as response:
        return str(json.load(response)["receipt"])


def pay(customer: str, invoice: int) -> None:
    with client.key("customers", customer, wait=5) as lease:
        with fenced_transaction(lease) as database:
            query = "SELECT cents, receipt FROM invoice WHERE id = %s AND customer = %s"
            [(cents, receipt)] = database.execute(query, [invoice, customer])
        if receipt is None:
            lease.check()
            receipt = charge(invoice, cents)  # No transaction is open, so a slow bank locks no row.
            with fenced_transaction(lease) as database:
                database.execute("UPDATE invoice SET receipt = %s WHERE id = %s", [receipt, invoice])


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: client.close())  # A payment that holds its key finishes.
    pay(sys.argv[1], int(sys.argv[2]))
