"""What all rows of the table have in common: how a sample is set up, and the rules that every journal must obey."""

from __future__ import annotations

import abc
import dataclasses
import itertools
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .trial import Trial

SCENARIOS = ("contention", "failing", "slow", "rollout")
LEASE_SECONDS = 5
SLOW_SECONDS = LEASE_SECONDS + 1.5
LEADER: Mapping[str, object] = {"mode": "Leader"}
MUTEX: Mapping[str, object] = {"mode": "Mutex"}


@dataclasses.dataclass(kw_only=True, eq=False)
class Row(abc.ABC):
    """A sample and the way to run it. A subclass defines the four scenarios for one kind of sample."""

    name: str
    files: Mapping[str, str]
    """The text of each file in the trial's folder. Go files are built as `./app`, and Java files are compiled."""
    command: str
    """Starts the sample in a pod. Bash runs it with `exec`, so that it gets the signals."""
    locks: Mapping[str, Mapping[str, object]]
    """The `spec` of each DistributedLock, by the name that the sample uses."""
    npm: Sequence[str] = ()
    """Packages beside the Node client, such as `express@5.1.0`."""
    environment: Mapping[str, str] = dataclasses.field(default_factory=dict)
    ready_log: str = ""
    """A regular expression that the log matches after the startup, during which gunicorn can miss a signal."""

    def prepare(self, trial: Trial) -> None:  # noqa: B027
        """Runs after the build and before each scenario, for example to create a database."""

    @abc.abstractmethod
    def contention(self, trial: Trial) -> None:
        """Several processes in both pods want the same work."""

    @abc.abstractmethod
    def failing(self, trial: Trial) -> None:
        """Steps of the work fail."""

    @abc.abstractmethod
    def slow(self, trial: Trial) -> None:
        """A step outlasts the lease."""

    @abc.abstractmethod
    def rollout(self, trial: Trial) -> None:
        """A process gets SIGTERM during a step, and later another one gets SIGKILL."""

    def judge(self, trial: Trial) -> None:
        """Runs after each scenario. Steps of one name must not overlap, and their tokens must not decrease."""
        steps = trial.work.steps()
        assert trial.work.steps(outcome="done"), "lost work: no step was done"
        for step in steps:
            assert step.name not in step.concurrent, f"overlap: {step} started while another such step ran"
        for name in {step.name for step in steps}:
            tokens = [step.token for step in steps if step.name == name and step.token]
            assert all(a <= b for a, b in itertools.pairwise(tokens)), f"overlap: a token of {name} decreased"
