"""The samples for shards. A step belongs to a customer where the sample asks who owns one, and otherwise to a shard."""

import re

from harness import Trial, Workers, block, edit, indent, statement

PAGE = "docs/shards.md"
TWO_SHARDS = {"mode": "Shards", "shards": 2}
OUTBOX = {"outbox": TWO_SHARDS}
CUSTOMERS = ("ada", "bob", "eve")
NUMBERS = ("0", "1")

PYTHON = """
import holdfast, work

class outbox:
    def send(owns, token, check):
        for customer in filter(owns, ["ada", "bob", "eve"]):
            check()
            work.step(customer, token)

client = holdfast.Client()
"""

PYTHON_WITH_TIMEOUTS = """
import time
import holdfast, work

class outbox:
    send = work.step

    def pending(owns, timeout):
        return filter(owns, ["ada", "bob", "eve"])

client = holdfast.Client()
"""

ASYNCIO = """
import asyncio, os, urllib.parse
import holdfast

class outbox:
    async def send(owns, token):
        url = urllib.parse.urlsplit(os.environ["WORK_URL"])
        for customer in filter(owns, ["ada", "bob", "eve"]):
            reader, writer = await asyncio.open_connection(url.hostname, url.port)
            try:
                writer.write(f"GET {url.path}/{customer}?token={token} HTTP/1.0\\r\\n\\r\\n".encode())
                status = await reader.readline()
            finally:
                writer.close()
                await writer.wait_closed()
            if b" 200 " not in status:
                raise RuntimeError(status)

async def main():
    client = holdfast.AsyncClient()
%s
asyncio.run(main())
"""

NODE = """
import { Holdfast } from "@holdfast-dev/client";
import { step } from "./work.mjs";

const holdfast = new Holdfast();
const outbox = {
  async send(owns, token, { signal }) {
    for (const customer of ["ada", "bob", "eve"].filter(owns)) await step(customer, token, signal);
  },
};
"""

GO = """
package main

import (
	"context"
	"log"

	holdfast "github.com/holdfast-dev/holdfast/clients/go"
)

type sender struct{}

func (sender) Send(ctx context.Context, owns func(string) bool, token any) (err error) {
	for _, customer := range []string{"ada", "bob", "eve"} {
		if err == nil && owns(customer) {
			err = step(ctx, customer, token)
		}
	}
	return err
}

func main() {
	var err error
	ctx, client, outbox := context.Background(), holdfast.New(), sender{}
%s
	log.Fatal(err)
}
"""

JAVA = """
import dev.holdfast.client.*;
import java.time.Duration;
import java.util.List;

class Main {
    static class Outbox {
        void sendAll(int number, int of, long token) {
            Work.step(Integer.toString(number), token);
        }

        List<String> pending(int number, int of, Duration timeout) {
            return List.of(Integer.toString(number));
        }

        void send(String message, long token, Duration timeout) {
            Work.step(message, token, timeout);
        }
    }

    public static void main(String[] arguments) throws Exception {
        var holdfast = Holdfast.connect();
        var outbox = new Outbox();
%s
    }
}
"""

# The query returns one row for each of its shards, and ./send does a step for each row.
PSQL = r"""#!/bin/sh
echo "$2" | sed 's/.*{\(.*\)}.*/\1/' | tr , '\n'
"""

SEND = """#!/bin/sh
for shard in $(cat); do
    step "$shard" "$(echo "$1" | jq ".shards[] | select(.shard == $shard) | .fencingToken")" || exit
done
"""


class TimedRounds(Workers):
    """A sample that gives each round a timeout. Its row shortens a long timeout to a few seconds."""

    def slow(self, trial: Trial) -> None:
        """A step hangs. Only one pod runs, so that no hand-over ends the step in place of the timeout."""
        trial.start(0)
        self._await_work(trial)
        step = trial.ended(trial.work.plan(3600))
        assert step.outcome == "interrupted", f"lost work: {step}"
        self._await_work(trial)
        assert re.search("timed out|TimeoutError|deadline exceeded", trial.log()), (
            "hidden failure: no timeout in the log"
        )


ROWS = [
    Workers(
        name="page",
        files={
            "app.mjs": 'import { step } from "./work.mjs";\n'
            + edit(
                block(PAGE, "stopping.signal"),
                "console.log(",
                "for (const customer of customers) await step(customer, fencingToken);\nconsole.log(",
            )
        },
        command="node app.mjs",
        locks=OUTBOX,
        names=CUSTOMERS,
        finishes_step=True,
    ),
    Workers(
        name="shell",
        files={"loop.sh": block("docs/plain-http.md", "finished=true"), "psql": PSQL, "send": SEND},
        command="bash loop.sh",
        locks={"orders": TWO_SHARDS},
        names=NUMBERS,
        limits_step=True,
        sends_worker_id=False,
    ),
    Workers(
        name="python",
        files={"app.py": PYTHON + statement("clients/python/README.md", ".run_shards(")},
        command="python app.py",
        locks=OUTBOX,
        names=CUSTOMERS,
    ),
    Workers(
        name="node",
        files={"app.mjs": NODE + statement("clients/node/README.md", ".runShards(")},
        command="node app.mjs",
        locks=OUTBOX,
        names=CUSTOMERS,
    ),
    Workers(
        name="go",
        files={"main.go": GO % statement("clients/go/README.md", ".RunShards(")},
        command="./app",
        locks=OUTBOX,
        names=CUSTOMERS,
    ),
    Workers(
        name="java",
        files={"Main.java": JAVA % block("clients/java/README.md", "shards.join()")},
        command="java Main",
        locks=OUTBOX,
        names=NUMBERS,
    ),
    TimedRounds(
        name="timeout-go",
        files={
            "main.go": edit(GO, '"log"', '"log"\n\t"time"') % edit(block(PAGE, "WithTimeout"), "20*time", "4*time"),
        },
        command="./app",
        locks=OUTBOX,
        names=CUSTOMERS,
    ),
    TimedRounds(
        name="timeout-node",
        files={"app.mjs": NODE + edit(block(PAGE, "round.abort("), "20_000", "4000")},
        command="node app.mjs",
        locks=OUTBOX,
        names=CUSTOMERS,
    ),
    TimedRounds(
        name="timeout-asyncio",
        files={"app.py": ASYNCIO % indent(edit(block(PAGE, "asyncio.timeout("), "(20)", "(4)"))},
        command="python app.py",
        locks=OUTBOX,
        names=CUSTOMERS,
    ),
    TimedRounds(
        name="timeout-threads",
        files={"app.py": PYTHON_WITH_TIMEOUTS + block(PAGE, "time.monotonic()")},
        command="python app.py",
        locks=OUTBOX,
        names=CUSTOMERS,
    ),
    TimedRounds(
        name="timeout-java",
        files={"Main.java": JAVA % block(PAGE, "callTimeout")},
        command="java Main",
        locks=OUTBOX,
        names=NUMBERS,
    ),
]
