"""The samples for leaders and shards, the programs of examples/from-your-language, and holdfast-run."""

from harness import LEADER, MUTEX, Command, Workers, edit, source

EXAMPLES = "examples/from-your-language"


def with_step(path: str, placeholder: str, step: str) -> str:
    """Returns an example with a step of work before its placeholder."""
    return edit(source(f"{EXAMPLES}/{path}"), placeholder, step + placeholder)


ROWS = [
    Workers(
        name="apscheduler",
        files={"scheduler.py": source("examples/recipes/scheduler.py")},
        command="python scheduler.py",
        locks={"reports": LEADER},
        finishes_step=True,
    ),
    Command(
        name="keyed-python",
        files={
            "keyed.py": "import work\n"
            + with_step("keyed.py", "print(", "work.step(lease.fence, lease.fencing_token); ")
        },
        command="python keyed.py order-7",
        locks={"orders": MUTEX},
    ),
    Command(
        name="keyed-node",
        files={
            "keyed.mjs": with_step("keyed.mjs", "console.log(", "await step(fence, fencingToken, signal); ")
            + 'import { step } from "./work.mjs";'
        },
        command="node keyed.mjs order-7",
        locks={"orders": MUTEX},
    ),
    Command(
        name="keyed-go",
        files={
            "keyed.go": with_step(
                "keyed.go",
                "fmt.Println(",
                "if err := step(ctx, lease.Fence(), lease.FencingToken()); err != nil { return err }\n",
            ).removeprefix("//go:build ignore")
        },
        command="./app order-7",
        locks={"orders": MUTEX},
    ),
    Command(
        name="keyed-java",
        files={
            "Keyed.java": with_step("Keyed.java", "System.out.", "Work.step(lease.fence(), lease.fencingToken()); ")
        },
        command="java Keyed order-7",
        locks={"orders": MUTEX},
    ),
]
