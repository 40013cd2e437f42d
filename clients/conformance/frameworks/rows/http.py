"""The samples that hold keys over plain HTTP: examples/plain-http, and the scripts of two example Deployments."""

import dataclasses
import shutil
import textwrap

from harness import LEASE_SECONDS, MUTEX, SLOW_SECONDS, Command, Trial, Workers, edit, source

# Keys that break naive URL encoding, JSON quoting or parsing. The sidecar replaces the last one with its hash.
AWKWARD_KEYS = [
    *["Acme Ltd", "a+b", "a/b", '"O\'Neil" \\n & 100% Käfer?#', "validForMs", '":1}', "7"],
    *["two\nlines\t\x1b[31m\n", "x" * 300],
]

# Holds all keys with the Python client, which puts each into a path, until the file "release" exists.
RIVAL = f"""
import contextlib, os, time, holdfast
with contextlib.ExitStack() as stack:
    for key in {AWKWARD_KEYS!r}:
        stack.enter_context(holdfast.Client().key("orders", key, wait=60))
    print("holding", flush=True)
    while not os.path.exists("release"):
        time.sleep(0.05)
"""

# The step runs in a child process, which the sample has to stop too. GNU timeout moves it to another process group.
SHELL_WORK = """#!/bin/sh
read -r input && [ "$input" = details ] || exit
/usr/bin/timeout 60 ./step "${NAME:-order}" "$2" || exit
"""
# The work handles the errors that it does not know, which must not include the end of its validity.
RUBY_WORK = """
def reserve(_order, token)
  Net::HTTP.get_response(URI("#{ENV['WORK_URL']}/#{ENV.fetch('NAME', 'order')}?token=#{token}")).value
rescue StandardError => e
  e.is_a?(Net::HTTPExceptions) ? raise : retry
end
alias mark_paid reserve
"""
PHP_WORK = """<?php
function reserve($order, $token, $timeout) {
    $context = stream_context_create(['http' => ['timeout' => $timeout]]);
    $url = getenv('WORK_URL') . '/' . (getenv('NAME') ?: 'order') . "?token=$token";
    if (file_get_contents($url, false, $context) === false) throw new Exception('the step failed');
}
function markPaid($order, $token, $timeout) { reserve($order, $token, $timeout); }
"""
PERL_WORK = r"""
    my ($address, $path) = $ENV{WORK_URL} =~ m{^http://([^/]+)(.*)};
    my $work = IO::Socket::INET->new(PeerAddr => $address);
    print $work "GET $path/printer-1?token=$token HTTP/1.0\r\n\r\n";
    my $status = <$work>;
    $status =~ / 200 / or die $status;
"""


@dataclasses.dataclass(kw_only=True, eq=False)
class Pay(Command):
    """A program of examples/plain-http. It does two steps under the key $ORDER, each limited by the validity."""

    steps_per_call: int = 2

    def prepare(self, trial: Trial) -> None:
        trial.environment["ORDER"] = "order-7"
        (trial.folder / "rival.py").write_text(trial.rename_locks(RIVAL))

    def contention(self, trial: Trial) -> None:
        super().contention(trial)
        rival = trial.start(1, "python rival.py")
        trial.wait_for("the client to hold all keys", lambda: "holding" in rival.log())
        calls = [trial.start(0, ORDER=key, NAME=f"key-{index}") for index, key in enumerate(AWKWARD_KEYS)]
        # Each call is refused when its wait is over, unless it has asked for another key than the client's.
        for key, call in zip(AWKWARD_KEYS, calls, strict=True):
            assert call.wait() != 0 and "409" in call.log(), f"overlap: the sample got {key!r}, which a client holds"
        (trial.folder / "release").touch()
        assert rival.wait() == 0
        for call in [trial.start(0, ORDER=key, NAME=f"key-{index}") for index, key in enumerate(AWKWARD_KEYS)]:
            trial.results.append(call.wait() == 0)
            assert call.status == 0, f"lost work: {call.log()}"
        assert all(step.token and step.token > 2**32 for step in trial.work.steps()), "a step got a wrong token"

    def failing(self, trial: Trial) -> None:
        trial.work.plan(fails=True)
        assert not self.submit(trial, 0, retry=False).result(), "hidden failure"
        url = f"{trial.urls[1]}/v1/locks/{trial.locks['orders']}/keys/order-7/acquire"
        assert trial.request(url, body=b'{"leaseDuration":"500ms"}') == 201, "the failed call did not release its key"
        self.submit(trial, 1).result()

    def slow(self, trial: Trial) -> None:
        # Two steps together may outlast the lease.
        plans = [trial.work.plan(LEASE_SECONDS * 0.52) for _ in range(2)]
        first = self.submit(trial, 0, retry=False)
        trial.started(plans[0])
        self.submit(trial, 1).result()
        assert first.result() and trial.ended(plans[1]).pod == 0, "lost work: the key was lost between two steps"

        # A single step may not. It is stopped before the rival starts, and the call fails.
        plan = trial.work.plan(SLOW_SECONDS)
        first = self.submit(trial, 0, retry=False)
        trial.started(plan)
        self.submit(trial, 1).result()
        assert not first.result() and trial.ended(plan).outcome == "interrupted", "hidden failure"

    def rollout(self, trial: Trial) -> None:
        plan = trial.work.plan(2)
        call = trial.start(0)
        trial.started(plan)
        call.terminate()
        assert call.wait() == 0, "lost work: SIGTERM stopped the work before its last step"
        assert len(trial.work.steps(outcome="done")) == self.steps_per_call
        super().rollout(trial)


@dataclasses.dataclass(kw_only=True, eq=False)
class PayWithBusyBox(Pay):
    def prepare(self, trial: Trial) -> None:
        super().prepare(trial)
        for applet in ("awk", "cat", "sed", "setsid", "sh", "sleep", "timeout", "wget"):
            (trial.folder / applet).symlink_to(shutil.which("busybox") or "busybox")

    def failing(self, trial: Trial) -> None:
        super().failing(trial)
        # A pipe and a condition each change how "set -e" treats a failed step.
        trial.work.plan(SLOW_SECONDS, name="child")
        trial.work.plan(fails=True, name="child")  # It overlaps with the first one if that has survived its step.
        piped = "echo | step sh -c './step child & sleep 1; exit 7' | cat; step ./step child || exit 9; exit"
        script = edit(source("examples/plain-http/pay.sh"), 'step ./reserve "$order" "$token"', piped)
        (trial.folder / "piped.sh").write_text(trial.rename_locks(script))
        assert trial.start(0, "sh piped.sh other-order").wait() == 9, "hidden failure"


class OrderLoop(Workers):
    def judge(self, trial: Trial) -> None:
        super().judge(trial)
        assert trial.log().count(" done by ") <= len(trial.work.steps(outcome="done")), "hidden failure"


def literal(example: str, after: str) -> str:
    """Returns the block scalar that follows this line in an example's deployment.yaml."""
    lines = source(f"examples/{example}/deployment.yaml").split(after + "\n")[1].splitlines(keepends=True)
    margin = lines[0].removesuffix(lines[0].lstrip())
    end = next((index for index, line in enumerate(lines) if line.strip() and not line.startswith(margin)), None)
    return textwrap.dedent("".join(lines[:end]))


ROWS = [
    PayWithBusyBox(
        name="busybox",
        files={
            "pay.sh": source("examples/plain-http/pay.sh"),
            "reserve": SHELL_WORK,
            "mark-paid": SHELL_WORK,
            "input": "details\n" * 2,
        },
        command='sh pay.sh "$ORDER" <input',
        locks={"orders": MUTEX},
    ),
    Pay(
        name="ruby",
        files={"pay.rb": source("examples/plain-http/pay.rb"), "work.rb": RUBY_WORK},
        command='ruby pay.rb "$ORDER"',
        locks={"orders": MUTEX},
    ),
    Pay(
        name="php",
        files={"pay.php": source("examples/plain-http/pay.php"), "work.php": PHP_WORK},
        command='php pay.php "$ORDER"',
        locks={"orders": MUTEX},
    ),
    OrderLoop(
        name="keyed-mutex",
        files={
            "orders.sh": edit(
                edit(literal("keyed-mutex", "- |"), "step sleep 0.2", 'step ./step "$order" "$token"'),
                "order-2 order-3",
                """'"Acme" a+b\\c' validForMs $'a\\eb'""",
            )
        },
        command="bash orders.sh",
        locks={"orders": MUTEX},
        names=["order-1", '"Acme" a+b\\c', "validForMs", "a\x1bb"],
        finishes_step=True,
        limits_step=True,
    ),
    Workers(
        name="stream-bound-hold",
        files={
            "loop.sh": edit(literal("stream-bound-hold", "- |"), "/app/print.pl", "print.pl"),
            "print.pl": edit(literal("stream-bound-hold", "print.pl: |"), "sleep 3;", PERL_WORK),
        },
        command="bash loop.sh",
        locks={"printers": MUTEX},
        names=["printer-1"],
        limits_step=True,
    ),
]
