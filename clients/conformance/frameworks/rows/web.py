"""The samples that hold a key in a request handler, and Go's first example."""

import concurrent.futures
import dataclasses
import os
import pathlib
import shutil
import socket
import subprocess
import tempfile
import uuid

import psycopg
from harness import LEADER, MUTEX, Server, Trial, edit, source, statement
from harness.ports import free_port


@dataclasses.dataclass(kw_only=True, eq=False)
class Handler(Server):
    """Under contention, a caller also disconnects during its step, and retries in the other pod."""

    def contention(self, trial: Trial) -> None:
        super().contention(trial)
        plan = trial.work.plan(2)
        with socket.create_connection(("127.0.0.1", self.server(trial, 0).port)) as caller:
            caller.sendall(f"POST {self.path} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 0\r\n\r\n".encode())
            trial.started(plan)
        self.submit(trial, 1).result()
        trial.results.append(trial.ended(plan).outcome == "done")  # The response that the caller has missed.


@dataclasses.dataclass(kw_only=True, eq=False)
class Payments(Handler):
    """Each payment reads and increments a row in PostgreSQL, whose commits are slow. No increment may be lost."""

    def prepare(self, trial: Trial) -> None:
        trial.environment["PGPORT"] = str(start_postgres(trial))
        with self._connect(trial) as database:
            database.execute(SCHEMA)
        super().prepare(trial)

    def contention(self, trial: Trial) -> None:
        super().contention(trial)
        trial.work.default.seconds = 0
        for future in [self.submit(trial, pod) for pod in (0, 1) * 10]:
            future.result()

    def judge(self, trial: Trial) -> None:
        super().judge(trial)
        with self._connect(trial) as database:
            [(payments,)] = database.execute("SELECT paid_cents FROM sales_order")
        assert payments == sum(trial.results), f"lost work: {sum(trial.results)} payments succeeded, {payments} remain"

    def _connect(self, trial: Trial) -> psycopg.Connection[tuple[int]]:
        return psycopg.connect(host="127.0.0.1", port=trial.environment["PGPORT"], user="app", dbname="postgres")


@dataclasses.dataclass(kw_only=True, eq=False)
class Django(Payments):
    """Other views acquire the key inside the transaction of ATOMIC_REQUESTS. Only a read-only one may do that."""

    def contention(self, trial: Trial) -> None:
        super().contention(trial)
        assert "non_atomic_requests" not in trial.log(), "the client refuses the recipe"
        url = f"http://127.0.0.1:{self.server(trial, 0).port}"
        assert [trial.request(f"{url}/{mode}") for mode in ("read-only", "writable")] == [200, 500]
        assert "non_atomic_requests(using='default')" in trial.log()


def start_postgres(trial: Trial) -> int:
    """Starts a server that lasts as long as the trial, and returns its port."""
    initdb = shutil.which("initdb") or max(pathlib.Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=None)
    assert initdb, "install PostgreSQL, or put its initdb on the PATH"
    # PostgreSQL refuses to run as root, and another user cannot enter the trial's folder.
    user = "nobody" if os.geteuid() == 0 else None
    data = trial.cleanup.enter_context(tempfile.TemporaryDirectory(dir="/tmp"))
    if user:
        shutil.chown(data, user)

    def run(program: str, *arguments: str) -> None:
        command = [str(pathlib.Path(initdb).resolve().with_name(program)), "--pgdata", data, *arguments]
        result = subprocess.run(command, user=user, cwd=data, capture_output=True, text=True)
        assert result.returncode == 0, result.stdout + result.stderr

    port = free_port()
    run("initdb", "--username=app", "--auth=trust", "--no-sync", "--no-locale", "--encoding=UTF8")
    run("pg_ctl", "start", "--log=log", "-o", f"-F -h 127.0.0.1 -p {port} -k ''")
    trial.cleanup.callback(run, "pg_ctl", "stop", "--mode=immediate")
    return port


@dataclasses.dataclass(kw_only=True, eq=False)
class Deadlines(Handler):
    """Under contention, requests with a deadline overload the key. Each must finish or be refused, and not time out."""

    def contention(self, trial: Trial) -> None:
        super().contention(trial)
        trial.work.default.seconds = 0.3
        urls = [f"http://127.0.0.1:{self.server(trial, pod).port}/?timeout=4s" for pod in (0, 1) * 10]
        with concurrent.futures.ThreadPoolExecutor(len(urls)) as callers:
            statuses = list(callers.map(trial.request, urls))
        trial.results += [status == 200 for status in statuses]
        assert set(statuses) == {200, 409}, f"lost work: the statuses are {statuses}"
        assert "context's deadline" not in trial.log(), "the client warns of the example"


SCHEMA = """
CREATE TABLE sales_order AS SELECT 7 AS number, 0 AS paid_cents;
CREATE FUNCTION delay() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.1); RETURN NULL; END';
CREATE CONSTRAINT TRIGGER slow AFTER UPDATE ON sales_order INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION delay();
"""

DJANGO_PROJECT = """
import views, work
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import connection
from django.http import HttpResponse
from django.urls import path

database = {"ENGINE": "django.db.backends.postgresql", "HOST": "127.0.0.1", "USER": "app", "NAME": "postgres"}
settings.configure(ROOT_URLCONF=__name__, DEBUG=True, DATABASES={"default": database | {"ATOMIC_REQUESTS": True}})
urlpatterns = [path("orders/<int:order>/payment", views.pay)]
application = get_wsgi_application()

def charge(order, token):
    with connection.cursor() as cursor:
        [(payments,)] = cursor.execute("SELECT paid_cents FROM sales_order")
        cursor.execute("UPDATE sales_order SET paid_cents = %s", [payments + 1])
    work.charge(order, token)

views.charge = charge

def inside_transaction(request, mode):
    if mode == "read-only":
        connection.cursor().execute("SET TRANSACTION READ ONLY")
    with views.client.key("orders", 7, wait=5):
        return HttpResponse()

urlpatterns.append(path("<mode>", inside_transaction))
"""

# The step is the start of the commit.
SQLALCHEMY_PROJECT = """
import sqlalchemy, work
from orders import app, sessions

sqlalchemy.event.listen(sessions, "before_commit", lambda session: work.step("commit"))
"""

GEVENT = """
import holdfast, work

client = holdfast.Client()
with client.key("orders", "at-import", wait=30):  # In gunicorn's master, whose client the workers inherit.
    pass

def application(environ, respond):
    with client.key("orders", 7, wait=5) as lease:
        work.charge(7, lease.fencing_token)
    respond("200 OK", [])
    return []
"""

# The recipe's leader has rows in leaders.py. Here it does no steps.
FASTAPI_WITHOUT_REPORTS = """
import time, work
work.write_report = lambda token: time.sleep(0.2)
from api import app
"""

GO_PAGE = "clients/go/README.md"
GO_SERVER = f"""
package main

import ("context"; "errors"; "log"; "net/http"; "os"; "time")
{statement(GO_PAGE, "import holdfast")}

// A store stands for the database. The step is the commit.
type store struct {{ ctx context.Context; token int64 }}

var db store

func (store) BeginTx(ctx context.Context, _ any) (*store, error) {{ return &store{{ctx: ctx}}, nil }}
func (tx *store) QueryRowContext(_ context.Context, _ string, token int64) *store {{ tx.token = token; return tx }}
func (*store) Scan(any) error {{ return nil }}
func (tx *store) Commit() error {{ return step(tx.ctx, "commit", tx.token) }}
func (*store) Rollback() {{}}

func main() {{
    {statement(GO_PAGE, "holdfast.New()")}
    http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {{
        ctx := r.Context()
        if timeout, err := time.ParseDuration(r.FormValue("timeout")); err == nil {{
            var cancel func()
            ctx, cancel = context.WithTimeout(ctx, timeout)
            defer cancel()
        }}
        {statement(GO_PAGE, "ctx.Deadline()")}
        {statement(GO_PAGE, "db.BeginTx")}
        if errors.Is(err, holdfast.ErrHeld) {{
            w.WriteHeader(http.StatusConflict)
        }} else if err != nil {{
            log.Print(err)
            w.WriteHeader(http.StatusInternalServerError)
        }}
    }})
    log.Fatal(http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), nil))
}}
"""

EXPRESS = source("examples/recipes/express.mjs") + 'import { step } from "./work.mjs";'
EXPRESS = edit(EXPRESS, "setTimeout(1000, null, { signal })", "step(order, fencingToken, signal)")
EXPRESS = edit(EXPRESS, "?? 3000)", '), "127.0.0.1"')

ROWS = [
    Django(
        name="django",
        files={"views.py": source("examples/recipes/views.py"), "project.py": DJANGO_PROJECT},
        command="gunicorn --no-control-socket --threads=4 --bind=127.0.0.1:$PORT project",
        path="/orders/7/payment",
        locks={"orders": MUTEX},
        finishes_step=True,
    ),
    Handler(
        name="express",
        files={"express.mjs": EXPRESS},
        npm=["express@5.3.0"],
        command="node express.mjs",
        path="/orders/7/payment",
        locks={"orders": MUTEX},
        finishes_step=True,
    ),
    Handler(
        name="fastapi",
        files={"api.py": source("examples/recipes/api.py"), "main.py": FASTAPI_WITHOUT_REPORTS},
        command="uvicorn --port=$PORT main:app",
        path=f"/orders/{uuid.UUID(int=7)}/payment",
        locks={"orders": MUTEX, "reports": LEADER},
        finishes_step=True,
    ),
    Handler(
        name="gevent",
        files={"web.py": GEVENT, "gunicorn.conf.py": 'def post_worker_init(worker): worker.log.info("initialized")'},
        ready_log="initialized.*initialized",
        command="gunicorn --no-control-socket --workers=2 --worker-class=gevent --preload --bind=127.0.0.1:$PORT web",
        path="/",
        locks={"orders": MUTEX},
        finishes_step=True,
    ),
    Payments(
        name="sqlalchemy",
        files={"orders.py": source("examples/recipes/orders.py"), "main.py": SQLALCHEMY_PROJECT},
        environment={"DATABASE_URL": "postgresql+psycopg://app@127.0.0.1/postgres"},
        command="uvicorn --port=$PORT main:app",
        path="/orders/7/payment?cents=1",
        locks={"orders": MUTEX},
        finishes_step=True,
    ),
    Deadlines(name="go", files={"main.go": GO_SERVER}, command="./app", path="/", locks={"orders": MUTEX}),
]
