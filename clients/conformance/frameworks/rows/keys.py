"""The samples for keys in docs/keys.md and in the READMEs of the four clients.

In each first example, the step is the commit of the transaction, so a commit after the release shows as an overlap.
Go's first example is in web.py, because it needs requests with a deadline.
"""

from harness import MUTEX, Command, Once, Row, block, edit, statement

PYTHON = """
from datetime import UTC, datetime
import contextlib, work
{setup}
due, source, target, tokens = datetime(2030, 1, 31, tzinfo=UTC), "a", "b", []
refresh_prices = lambda: work.step("prices")
write_report = lambda lease: work.step("report", lease.fencing_token)

class database:
    mark_paid = lambda order, token: tokens.append(token)
    transfer = lambda source, token, *_: work.step(source, token)

    @contextlib.contextmanager
    def transaction():
        yield
        work.step("commit", *tokens)

{sample}
"""

NODE = """
import { step } from "./work.mjs";
{setup}
const [due, from, to] = [new Date(0), "a", "b"];
const checkFence = (tx, fence, token) => void (tx.token ??= token);
const markPaid = () => {};
const moveBalance = () => {};
const database = {
  async transaction(body) {
    const tx = {};
    await body(tx);
    await step("commit", tx.token);
  },
};
const refreshPrices = ({ fencingToken, signal }) => step("prices", fencingToken, signal);
const writeReport = ({ fencingToken, signal }) => step("report", fencingToken, signal);
{sample}
"""

GO = """
package main

import ("context"; "log"; "time")
{setup}
var due, from, to = time.Unix(0, 0), "a", "b"
var ledger accounts

type accounts struct{}

func (accounts) Transfer(ctx context.Context, from string, token int64, _ string, _ int64) error {
    return step(ctx, from, token)
}
func refreshPrices(ctx context.Context, l holdfast.Lease) error { return step(ctx, "prices", l.FencingToken()) }
func writeReport(ctx context.Context, l holdfast.Lease) error { return step(ctx, "report", l.FencingToken()) }

func main() {
    ctx := context.Background()
    var err error
    {sample}
    if err != nil {
        log.Fatal(err)
    }
}
"""

GO_SHUTDOWN = f"""
package main

import ("context"; "log"; "os/signal"; "syscall"; "time")
{statement("clients/go/README.md", "import holdfast")}
func approveOrder(ctx context.Context, l holdfast.Lease) error {{ return step(ctx, "approve", l.FencingToken()) }}

func main() {{
    {statement("clients/go/README.md", "holdfast.New()")}
    {block("clients/go/README.md", "ignoreShutdown")}
    if err != nil {{
        log.Fatal(err)
    }}
}}
"""

JAVA = """
import dev.holdfast.client.*;
import java.time.*;

public class Main {
    interface Orders { void markShipped(String order, long token); }
    interface Database { void inTransaction(Runnable body); }
    interface Prices { void refresh(long token); }
    interface Reports { void write(long token); }
    static long writtenWith;

    public static void main(String[] args) throws Exception {
        Instant due = Instant.EPOCH;
        Orders orders = (order, token) -> writtenWith = token;
        Database database = body -> {
            body.run();
            Work.step("commit", writtenWith);
        };
        Prices prices = token -> Work.step("prices", token);
        Reports reports = token -> Work.step("report", token);
        {setup}
        {sample}
    }
}
"""


def python(containing: str) -> dict[str, str]:
    page = "clients/python/README.md"
    setup = statement(page, "from datetime") + "import holdfast\n" + statement(page, "holdfast.Client()")
    return {"app.py": fill(PYTHON, setup, statement(page, containing))}


def node(containing: str) -> dict[str, str]:
    page = "clients/node/README.md"
    setup = statement(page, "import { Holdfast }") + statement(page, "new Holdfast()")
    return {"app.mjs": fill(NODE, setup, statement(page, containing))}


def go(*containing: str, after: str = "") -> dict[str, str]:
    page = "clients/go/README.md"
    sample = "".join(statement(page, text) for text in ["holdfast.New()", *containing])
    return {"main.go": fill(GO, statement(page, "import holdfast"), sample + after)}


def java(containing: str, after: str = "") -> dict[str, str]:
    page = "clients/java/README.md"
    return {"Main.java": fill(JAVA, statement(page, "Holdfast.connect()"), statement(page, containing) + after)}


def fill(program: str, setup: str, sample: str) -> str:
    return edit(edit(program, "{setup}", setup), "{sample}", sample)


def row(kind: type[Command], name: str, files: dict[str, str], lock: str = "orders") -> Row:
    commands = {"app.py": "python app.py", "app.mjs": "node app.mjs", "main.go": "./app", "Main.java": "java Main"}
    return kind(name=name, files=files, command=commands[next(iter(files))], locks={lock: MUTEX})


MANUAL = edit(block("docs/keys.md", "HeldError"), "lease.sleep(10)", "work.step(lease.fence, lease.fencing_token)")

ROWS = [
    row(Command, "manual", {"app.py": "import work\n" + MANUAL}),
    row(Command, "python-key", python("database.mark_paid")),
    row(Command, "python-try", python("blocking=False")),
    row(Command, "python-keys", python("database.transfer"), lock="accounts"),
    row(Once, "python-once", python("client.once")),
    row(Command, "node-key", node("markPaid")),
    row(Command, "node-try", node("ifAvailable")),
    row(Command, "node-keys", node("moveBalance"), lock="accounts"),
    row(Once, "node-once", node("holdfast.once")),
    row(Command, "go-try", go("TryWithKey")),
    row(Command, "go-keys", go("ctx.Deadline()", "ledger.Transfer"), lock="accounts"),
    Command(
        name="go-shutdown", files={"main.go": GO_SHUTDOWN}, command="./app", locks={"orders": MUTEX}, finishes_step=True
    ),
    row(Once, "go-once", go("client.Once", after="log.Print(hasRun)")),
    row(Command, "java-key", java("orders.markShipped")),
    row(Command, "java-try", java("tryWithKey", after="System.exit(refreshed ? 0 : 1);")),
    row(Once, "java-once", java("holdfast.once")),
]
