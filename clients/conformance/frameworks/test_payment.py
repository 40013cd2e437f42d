"""The recipe for a payment, with PostgreSQL and a bank that honors idempotency keys."""

import contextlib
import http.server
import json
import signal
import threading
import types

import psycopg
import pytest
from harness.manual import blocks
from rows.web import start_postgres

[SCHEMA] = [block for block in blocks("docs/recipes.md") if "CREATE TABLE invoice" in block]

# Runs the recipe, and calls FAULT after the statement that contains AFTER, inside that statement's transaction.
FAULTY = """
import os, runpy, signal, time, psycopg

def hang():
    print("hanging", flush=True)
    while not os.path.exists("continue"):
        time.sleep(0.05)

def crash():
    os.kill(os.getpid(), signal.SIGKILL)

def execute(connection, statement, *parameters, execute=psycopg.Connection.execute):
    cursor = execute(connection, statement, *parameters)
    if os.environ["AFTER"] in statement:
        globals()[os.environ["FAULT"]]()
    return cursor

psycopg.Connection.execute = execute
runpy.run_path("payment.py", run_name="__main__")
"""


class Bank(http.server.HTTPServer):
    """Pays for each request, unless it has seen the request's idempotency key."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), BankHandler)
        self.requests = 0
        self.paid = []
        self.receipts = {}
        self.before_response = lambda: None


class BankHandler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        bank, payment = self.server, json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        bank.requests += 1
        key = self.headers["Idempotency-Key"] or bank.requests
        if key not in bank.receipts:
            bank.paid.append(payment["invoice"])
            bank.receipts[key] = f"receipt-{len(bank.paid)}"
        bank.before_response()
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({"receipt": bank.receipts[key]}).encode())


@pytest.fixture(scope="module")
def postgres():
    with contextlib.ExitStack() as cleanup:
        port = start_postgres(types.SimpleNamespace(cleanup=cleanup))
        yield {"PGHOST": "127.0.0.1", "PGPORT": str(port), "PGUSER": "app", "PGDATABASE": "postgres"}


class Shop:
    """One customer with the unpaid invoices 1 and 2."""

    def __init__(self, pods, bank, database, customer, environment):
        self.pods, self.bank, self.database, self.customer = pods, bank, database, customer
        self.environment = environment | {"BANK_URL": f"http://127.0.0.1:{bank.server_port}", "no_proxy": "127.0.0.1"}
        database.execute("DROP TABLE IF EXISTS invoice, fence;" + SCHEMA)
        database.execute("INSERT INTO invoice SELECT id, %s, 100 FROM generate_series(1, 2) AS id", [customer])

    def start(self, pod, invoice, **fault):
        program = ["-c", FAULTY] if fault else ["payment.py"]
        return self.pods.start(pod, "python", *program, self.customer, str(invoice), **self.environment, **fault)

    def retry_until_paid(self, pod, invoice):
        self.pods.wait_for(lambda: self.start(pod, invoice).wait(60) == 0)

    def receipts(self):
        return [receipt for (receipt,) in self.database.execute("SELECT receipt FROM invoice ORDER BY id")]


@pytest.fixture
def shop(pods, postgres, request):
    address = f"host=127.0.0.1 port={postgres['PGPORT']} user=app dbname=postgres"
    with Bank() as bank, psycopg.connect(address, autocommit=True) as database:
        threading.Thread(target=bank.serve_forever, daemon=True).start()
        yield Shop(pods, bank, database, request.node.name, postgres)
        bank.shutdown()


def test_paid_invoice_is_not_sent_to_the_bank_again(shop):
    shop.retry_until_paid(0, 1)
    requests = shop.bank.requests

    shop.retry_until_paid(1, 1)

    assert (shop.bank.requests, shop.bank.paid, shop.receipts()) == (requests, [1], ["receipt-1", None])


def test_crash_between_the_payment_and_the_commit_pays_once(shop):
    shop.pods.wait_for(lambda: shop.start(0, 1, AFTER="UPDATE invoice", FAULT="crash").wait(60) == -signal.SIGKILL)
    assert (shop.bank.paid, shop.receipts()) == ([1], [None, None])

    shop.retry_until_paid(1, 1)

    assert shop.bank.requests > 1
    assert (shop.bank.paid, shop.receipts()) == ([1], ["receipt-1", None])


def test_hung_transaction_heals_by_itself(shop):
    hung = shop.start(0, 1, AFTER="UPDATE invoice", FAULT="hang")
    shop.pods.wait_for(lambda: "hanging" in shop.pods.log(0))

    shop.retry_until_paid(1, 1)
    shop.retry_until_paid(1, 2)

    assert hung.poll() is None
    (shop.pods.folder / "continue").touch()
    assert hung.wait(60) == 1
    assert (shop.bank.paid, shop.receipts()) == ([1, 2], ["receipt-1", "receipt-2"])


def test_holder_does_not_queue_behind_a_locked_row(shop):
    with shop.database.transaction(force_rollback=True):
        shop.database.execute("INSERT INTO fence VALUES (%s, 0)", [f"customers/{shop.customer}"])

        assert shop.start(0, 1).wait(60) == 1

    assert "LockNotAvailable" in shop.pods.log(0)
    assert shop.bank.requests == 0


def test_holder_with_an_old_token_does_not_call_the_bank(shop):
    shop.database.execute("INSERT INTO fence VALUES (%s, %s)", [f"customers/{shop.customer}", 2**53 - 1])

    assert shop.start(0, 1).wait(60) == 1

    assert "a newer holder has written" in shop.pods.log(0)
    assert shop.bank.requests == 0


def test_sigterm_during_the_call_to_the_bank_lets_the_payment_finish(shop):
    shop.bank.before_response = lambda: shop.pods.processes[-1].terminate()

    assert shop.start(0, 1).wait(60) == 0, shop.pods.log(0)

    assert (shop.bank.paid, shop.receipts()) == ([1], ["receipt-1", None])
