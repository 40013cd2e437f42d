"""The monotonic clock for lease deadlines, and the conversion of durations."""

import contextlib
import datetime
import functools
import time
from collections.abc import Callable
from typing import SupportsFloat

from ._errors import HoldfastError

Duration = float | datetime.timedelta
"""A ``timedelta``, or a number of seconds."""

now: Callable[[], float] = time.monotonic
if hasattr(time, "clock_gettime"):
    # Avoid time.monotonic, which freezegun and mocks replace, and which stops while the host is suspended. A lease
    # keeps expiring in both cases.
    now = functools.partial(time.clock_gettime, getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC))


def to_seconds(name: str, duration: Duration) -> float:
    if isinstance(duration, datetime.timedelta):
        return duration.total_seconds()
    if isinstance(duration, SupportsFloat):
        with contextlib.suppress(TypeError):
            return float(duration)
    raise HoldfastError(f"{name} is {duration!r}; use a number of seconds, or a timedelta")
