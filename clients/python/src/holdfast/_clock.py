"""The time of leases."""

import contextlib
import datetime
import functools
import time
from collections.abc import Callable
from typing import SupportsFloat

from ._errors import HoldfastError

Duration = float | datetime.timedelta
"""A number counts as seconds."""

now: Callable[[], float] = time.monotonic
if hasattr(time, "clock_gettime"):
    # A lease runs on while freezegun or a mock replaces time.monotonic, and while the machine is suspended.
    now = functools.partial(time.clock_gettime, getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC))


def to_seconds(name: str, duration: Duration) -> float:
    if isinstance(duration, datetime.timedelta):
        return duration.total_seconds()
    if isinstance(duration, SupportsFloat):
        with contextlib.suppress(TypeError):
            return float(duration)
    raise HoldfastError(f"{name} is {duration!r}; use a number of seconds, or a timedelta")
