"""The scripts of two complete examples. InvoiceWorkerExampleTest and OutboxE2eTest run them with their databases."""

import textwrap

from harness import LEADER, Workers, edit, source

# Each call of send.sql does one step for each shard in the sidecar's response.
OUTBOX_PSQL = """#!/bin/bash
[[ $* == *send.sql ]] || exec echo batch
for argument; do [[ $argument != answer=* ]] || state=${argument#answer=}; done
jq -r '.shards[] | "\\(.shard) \\(.fencingToken)"' <<<"$state" | xargs -r -L1 step
"""


def script(manifest: str, name: str) -> str:
    """Returns the last entry of a manifest's ConfigMap."""
    return textwrap.dedent(source(manifest).split(f"{name}: |\n")[1])


INVOICE_WORKER = script("examples/invoice-worker/worker.yaml", "worker.sh")
OUTBOX_SENDER = script("examples/outbox/sender.yaml", "sender.sh")

ROWS = [
    Workers(
        name="invoice-worker",
        files={
            "worker.sh": edit(INVOICE_WORKER, "while_held sleep 0.1", 'while_held step invoice "$token"'),
            "psql": "#!/bin/sh\necho 7 10.00\n",
        },
        command="bash worker.sh",
        locks={"invoices": LEADER},
        names=["invoice"],
        limits_step=True,
        sends_worker_id=False,
    ),
    Workers(
        name="outbox",
        files={"sender.sh": edit(OUTBOX_SENDER, "/tmp/asked", "asked"), "psql": OUTBOX_PSQL},
        command="bash sender.sh",
        locks={"orders": {"mode": "Shards", "shards": 2}},
        names=["0", "1"],
        limits_step=True,
        sends_worker_id=False,
    ),
]
