"""The samples for leader election."""

from harness import LEADER, Command, Workers, block, edit, indent, source, statement

REPORTS = {"reports": LEADER}

PYTHON = """
import holdfast, work

client = holdfast.Client()

def write_reports(lease):
    while True:
        lease.check()
        work.write_report(lease.fencing_token)

"""

PYTHON_ASYNC = """
import asyncio, holdfast
from work import write_report

async def main():
%s
asyncio.run(main())
"""

WSGI = """
print("loaded", flush=True)

def app(environ, respond):
    respond("200 OK", [])
    return []
"""

NODE = """
import events from "node:events";
import { Holdfast } from "@holdfast-dev/client";
import { step } from "./work.mjs";

const holdfast = new Holdfast();

async function writeReports({ fencingToken, signal }) {
  for (;;) await step("reports", fencingToken, signal);
}

const consumer = {
  start() {
    this.isRunning = true;
    this.loop = (async () => {
      while (this.isRunning) await step("reports").catch(console.error);
    })();
  },
  async stop() {
    this.isRunning = false;
    await this.loop;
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

func writeReports(ctx context.Context, lease holdfast.Lease) (err error) {
	for err == nil {
		err = step(ctx, "reports", lease.FencingToken())
	}
	return err
}

type background struct{ stop chan struct{} }

func (b background) Start() {
	go func() {
		for {
			select {
			case <-b.stop:
				return
			default:
				log.Print(step(context.Background(), "reports", 0))
			}
		}
	}()
}

func (b background) Stop() error {
	b.stop <- struct{}{}
	return nil
}

var consumer = background{make(chan struct{})}

func main() {
	var err error
	ctx, client := context.Background(), holdfast.New()
%s
	log.Fatal(err)
}
"""

JAVA = """
import dev.holdfast.client.Holdfast;

class Main {
    static class Reports {
        void write(long token) {
            Work.step("reports", token);
        }
    }

    public static void main(String[] arguments) throws Exception {
        var holdfast = Holdfast.connect();
        var reports = new Reports();
%s
    }
}
"""


def python_program(name: str, program: str, lock: str) -> Workers:
    """Returns the row of a complete program, with a step of work before its sleep."""
    program = edit(program, "lease.sleep(1)", "work.write_report(lease.fencing_token); lease.sleep(1)")
    return Workers(
        name=name, files={"app.py": "import work\n" + program}, command="python app.py", locks={lock: LEADER}
    )


def gunicorn(name: str, options: str, workers: int) -> Workers:
    return Workers(
        name=name,
        files={"gunicorn_config.py": source("examples/recipes/gunicorn_config.py"), "web.py": WSGI},
        command=f"gunicorn -c gunicorn_config.py --no-control-socket -b 127.0.0.1:$PORT -w {workers} {options} web:app",
        locks=REPORTS,
        ready_log="loaded.*" * workers,
        failures=2 * workers,
        finishes_step=True,
    )


ROWS = [
    python_program("readme", block("README.md", ".lead("), "payments"),
    python_program("first-steps", block("docs/first-steps.md", ".lead(").split("'")[1], "payments"),
    python_program("applications", block("docs/applications.md", ".lead("), "reports"),
    Workers(
        name="leader-page",
        files={
            "main.go": edit(
                block("docs/leader.md", ".Lead("),
                "<-ctx.Done() // Your work runs until here.",
                """for ctx.Err() == nil {
                    if err := step(ctx, "reports", lease.FencingToken()); err != nil {
                        return err
                    }
                }""",
            )
        },
        command="./app",
        locks=REPORTS,
    ),
    Workers(
        name="fastapi",
        files={"api.py": source("examples/recipes/api.py")},
        command="uvicorn --port $PORT api:app",
        locks=REPORTS,
        finishes_step=True,
    ),
    gunicorn("gunicorn", "", workers=2),
    gunicorn("gunicorn-gevent", "--worker-class=gevent --preload", workers=1),
    Workers(
        name="python",
        files={"app.py": PYTHON + statement("clients/python/README.md", "client.lead(")},
        command="python app.py",
        locks=REPORTS,
    ),
    Command(
        name="python-one-term",
        files={"app.py": PYTHON_ASYNC % indent(block("clients/python/README.md", "AsyncClient().leader("))},
        command="python app.py",
        locks=REPORTS,
    ),
    Workers(
        name="node",
        files={"app.mjs": NODE + statement("clients/node/README.md", 'lead("reports", writeReports)')},
        command="node app.mjs",
        locks=REPORTS,
    ),
    Workers(
        name="node-consumer",
        files={"app.mjs": NODE + block("clients/node/README.md", "consumer.start()")},
        command="node app.mjs",
        locks=REPORTS,
    ),
    Workers(
        name="go",
        files={"main.go": GO % statement("clients/go/README.md", '"reports", writeReports)')},
        command="./app",
        locks=REPORTS,
    ),
    Workers(
        name="go-consumer",
        files={"main.go": GO % block("clients/go/README.md", "consumer.Start()")},
        command="./app",
        locks=REPORTS,
    ),
    Workers(
        name="java",
        files={"Main.java": JAVA % statement("clients/java/README.md", "holdfast.leader(")},
        command="java Main",
        locks=REPORTS,
    ),
]
