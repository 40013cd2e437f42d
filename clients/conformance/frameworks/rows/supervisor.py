"""The commands of docs/run.md."""

import json

from harness import LEADER, MUTEX, Command, Once, Workers, block, edit

PAGE = "docs/run.md"
ONE_STEP = '#!/bin/sh\nexec step job "$HOLDFAST_FENCING_TOKEN"\n'
STEPS = '#!/bin/sh -e\nwhile :; do step reports "$HOLDFAST_FENCING_TOKEN"; done\n'


def for_short_lease(command: str) -> str:
    """The default of --grace needs a longer lease than the trials have."""
    return edit(command, "holdfast-run", "holdfast-run --grace=0s")


ROWS = [
    Workers(
        name="entrypoint",
        files={"celery": STEPS},
        command=for_short_lease(" ".join(json.loads(block(PAGE, "ENTRYPOINT").split("ENTRYPOINT")[1]))),
        locks={"scheduler": LEADER},
    ),
    Command(
        name="migration",
        files={"migrate": ONE_STEP},
        command=for_short_lease(block(PAGE, "--once")),
        locks={"migrations": MUTEX},
    ),
    Once(
        name="keep-for",
        files={"report": ONE_STEP},
        command=for_short_lease(block(PAGE, "--keep-for")),
        locks={"jobs": MUTEX},
    ),
    Command(
        name="no-wait",
        files={"refresh": ONE_STEP},
        command=for_short_lease(block(PAGE, "--no-wait")),
        locks={"jobs": MUTEX},
    ),
]
