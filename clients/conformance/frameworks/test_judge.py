"""Plants bugs in samples, and checks that the harness names each."""

import pytest
from harness import LEADER, MUTEX, Command, Once, Workers

PRELUDE = "import contextlib, holdfast, sys, work\nclient = holdfast.Client()\n"
KEY = 'with client.key("orders", 7, wait=60): work.step(7)'
LEADER_WORK = "def write(lease):\n  while True: lease.check(); work.write_report(lease.fencing_token)\n"
LEAD = 'client.lead("reports", write)'


def planted(name, kind, scenario, verdict, code):
    locks = {"reports": LEADER} if kind is Workers else {"orders": MUTEX}
    row = kind(name=name, files={"app.py": PRELUDE + code}, command="python app.py", locks=locks)
    return pytest.param(row, scenario, verdict, id=name)


@pytest.mark.parametrize(
    ("row", "scenario", "verdict"),
    [
        planted("no-key", Command, "slow", "overlap", "work.step(7)"),
        planted("no-leader", Workers, "slow", "overlap", 'while True: work.step("reports")'),
        planted("step-runs-twice", Command, "contention", "repeated work", f"{KEY}; work.step(7)"),
        planted("key-instead-of-once", Once, "contention", "repeated work", KEY),
        planted(
            "swallowed-error", Command, "failing", "hidden failure", f"with contextlib.suppress(Exception):\n {KEY}"
        ),
        planted(
            "leader-exits-with-0",
            Workers,
            "failing",
            "hidden failure",
            f"{LEADER_WORK}try: {LEAD}\nexcept RuntimeError as error: print(error)",
        ),
        planted(
            "timeout-ends-slow-work",
            Command,
            "slow",
            "lost work",
            KEY.replace("step(7)", "step(7, timeout=4)"),
        ),
        planted(
            "sigterm-exits-with-0",
            Command,
            "rollout",
            "hidden failure",
            f"import signal; signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))\n{KEY}",
        ),
    ],
)
def test_planted_bug_is_found(row, scenario, verdict, outcome):
    assert str(outcome.exception()).startswith(verdict)
