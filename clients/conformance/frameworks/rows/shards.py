"""The samples for shards. A step belongs to a customer where the sample asks who owns one, and otherwise to a shard."""

from harness import Workers, block, edit, statement

TWO_SHARDS = {"mode": "Shards", "shards": 2}
OUTBOX = {"outbox": TWO_SHARDS}
CUSTOMERS = ("ada", "bob", "eve")
NUMBERS = ("0", "1")

PYTHON = """
import holdfast, work

class outbox:
    def send(owns, token):
        for customer in filter(owns, ["ada", "bob", "eve"]):
            work.step(customer, token)

client = holdfast.Client()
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

class Main {
    static class Outbox {
        void sendAll(int number, int of, long token) {
            Work.step(Integer.toString(number), token);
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

ROWS = [
    Workers(
        name="page",
        files={
            "app.mjs": 'import { step } from "./work.mjs";\n'
            + edit(
                block("docs/shards.md", ".runShards("),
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
        files={"loop.sh": block("docs/shards.md", "finished=true"), "psql": PSQL, "send": SEND},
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
]
