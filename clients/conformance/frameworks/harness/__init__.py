"""Runs the manual's samples on real sidecars, and judges them by the work that got done. See ../README.md."""

from .calls import Calls, Command, Once, Server
from .manual import ROOT, block, edit, indent, source, statement
from .row import LEADER, LEASE_SECONDS, MUTEX, SLOW_SECONDS, Row
from .trial import Process, Trial
from .work import FAILURE_MESSAGE, Step
from .workers import Workers

__all__ = [
    "FAILURE_MESSAGE",
    "LEADER",
    "LEASE_SECONDS",
    "MUTEX",
    "ROOT",
    "SLOW_SECONDS",
    "Calls",
    "Command",
    "Once",
    "Process",
    "Row",
    "Server",
    "Step",
    "Trial",
    "Workers",
    "block",
    "edit",
    "indent",
    "source",
    "statement",
]
