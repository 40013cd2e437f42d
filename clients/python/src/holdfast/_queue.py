"""Makes calls for keys wait here instead of in the sidecar, where each would need a connection and a key of the pod.

The README of the conformance suite explains the queues and their limits, which all clients share.

No mutex guards them, because its holder may be the same thread, under gevent or in a signal handler. Each call changes
only its own entries, and may repeat that. A race can only let a few more calls pass, which the sidecar then refuses.
"""

import asyncio
import contextlib
import random
from collections import OrderedDict
from collections.abc import Callable, Hashable
from itertools import islice
from typing import NamedTuple
from weakref import WeakKeyDictionary, WeakValueDictionary

from ._clock import now
from ._errors import UnavailableError
from ._fork import after_fork
from ._runtime import Tasks, pause
from ._sidecar import RETRY_DELAY, TIMEOUT, Response, Sidecar

_POD_KEYS = 1000  # The sidecar holds or awaits no more.
_RESERVED_KEYS = 100  # For tries, and for the further keys of holders.
_EXTRA_PLACES = 256  # Of all lines together, beyond those with which they begin.
_GROUP_PLACES = 64  # Of those, only for groups, which may otherwise wait for a key that they do not need.
_MOST_CANCELLING = 4
_random = random.SystemRandom()


class Outcome(NamedTuple):
    """How a call has ended without its keys."""

    detail: str
    response: Response
    at: float


class Ticket:
    """One call in the queues, for this many keys. Only its own thread or task waits with it."""

    def __init__(self, sidecar: Sidecar, keys: int) -> None:
        self.keys = keys
        self._sidecar = sidecar
        self._event = sidecar.runtime.event()
        self._is_waiting = False

    def wake(self) -> None:
        if self._is_waiting:
            self._event.set()

    async def wait(self, is_due: Callable[[], bool], until: float) -> bool:
        if is_due():
            return True
        try:
            self._is_waiting = True
            self._sidecar.on_close.add(self.wake)
            while not is_due():
                self._sidecar.require_open()
                if now() >= until:
                    return False
                # It checks again, because a signal handler may raise in the call that would wake it.
                await pause(min(until - now(), TIMEOUT), self._event)
            return True
        finally:
            self._is_waiting = False
            self._sidecar.on_close.discard(self.wake)


Tickets = OrderedDict[Ticket, None]


def _first(tickets: Tickets, count: int) -> list[Ticket]:
    while True:
        with contextlib.suppress(RuntimeError, KeyError):  # Without the GIL, another thread may change it meanwhile.
            return list(islice(tickets, count))


class Line:
    """The calls of one kind for one key, of which the first few are at the sidecar."""

    def __init__(self, size: int, most: int, extra_places: "dict[Line, int]") -> None:
        self.refusal: Outcome | None = None
        self.failure: Outcome | None = None
        self._size = size
        self._most = most
        self._extra_places = extra_places
        self._tickets: Tickets = OrderedDict()

    async def enter(self, ticket: Ticket, until: float) -> bool:
        """Returns whether the call has reached the front in time. Call ``exit`` in any case."""
        self._tickets[ticket] = None
        extra, limit = self._extra_places, _EXTRA_PLACES - (0 if ticket.keys > 1 else _GROUP_PLACES)
        if self._places() < min(len(self._tickets), self._most) and sum(extra.copy().values()) < limit:
            extra[self] = min(extra.get(self, 0) + 1, self._most - self._size)
            self._wake()
        return len(self._tickets) <= self._places() or await ticket.wait(
            lambda: ticket in _first(self._tickets, self._places()), until
        )

    def exit(self, ticket: Ticket) -> None:
        self._tickets.pop(ticket, None)
        if self._tickets:
            self._wake()
        else:
            self._extra_places.pop(self, None)

    def _places(self) -> int:
        return self._size + self._extra_places.get(self, 0)

    def _wake(self) -> None:
        for each in _first(self._tickets, self._places()):
            each.wake()


class Queue:
    """The calls to one sidecar, of all threads or of one event loop."""

    def __init__(self) -> None:
        self.asking: set[Ticket] = set()  # The calls that have room, and no outcome yet.
        self._lines: WeakValueDictionary[Hashable, Line] = WeakValueDictionary()
        self._extra_places: dict[Line, int] = {}
        self._used: dict[Ticket, int] = {}  # The keys that are held or requested.
        self._wanted: dict[Ticket, int] = {}  # Those, and the keys that wait for room.
        self._cancelling: set[Ticket] = set()
        self._urgent: Tickets = OrderedDict()
        self._ordinary: Tickets = OrderedDict()

    def line(self, name: Hashable, size: int, most: int) -> Line:
        """A line lasts while a call refers to it. It grows from ``size`` places to ``most`` while any are left."""
        return self._lines.setdefault(name, Line(size, most, self._extra_places))

    async def reserve(self, ticket: Ticket, until: float, *, is_urgent: bool) -> None:
        """Waits for room among the pod's keys. Call ``free`` in any case."""
        self._wanted[ticket] = ticket.keys
        if self._urgent or self._ordinary or not self._may_pass(ticket, is_urgent=is_urgent):
            if not is_urgent and not self._has_room(ticket, is_urgent=False) and self._fits_all():
                # Any call may use the reserve, unless more calls follow than the pod has room for.
                await ticket.wait(lambda: False, now() + RETRY_DELAY)
                is_urgent = self._fits_all()
            waiting = self._urgent if is_urgent else self._ordinary
            waiting[ticket] = None
            if not await ticket.wait(
                lambda: self._next() == [ticket] and self._may_pass(ticket, is_urgent=is_urgent), until
            ):
                raise overloaded()
        self._used[ticket] = ticket.keys
        self._stop_waiting(ticket)

    def cancel(self, ticket: Ticket) -> None:
        """Ending a request costs the sidecar more than a call, so further calls wait for ``free``."""
        self._cancelling.add(ticket)
        self._used[ticket] = self._wanted[ticket] = ticket.keys

    def free(self, ticket: Ticket) -> None:
        self._cancelling.discard(ticket)
        self._used.pop(ticket, None)
        self._wanted.pop(ticket, None)
        self._stop_waiting(ticket)

    def retry_delay(self) -> float:
        """Grows with the number of calls, so that together they retry about a thousand times a second at most."""
        return max(RETRY_DELAY, len(self._used) / 1000) * _random.uniform(0.5, 1.5)

    def _stop_waiting(self, ticket: Ticket) -> None:
        if self._urgent or self._ordinary:
            self._urgent.pop(ticket, None)
            self._ordinary.pop(ticket, None)
            for each in self._next():
                each.wake()

    def _next(self) -> list[Ticket]:
        return _first(self._urgent, 1) or _first(self._ordinary, 1)

    def _may_pass(self, ticket: Ticket, *, is_urgent: bool) -> bool:
        return (is_urgent or len(self._cancelling) < _MOST_CANCELLING) and self._has_room(ticket, is_urgent=is_urgent)

    def _has_room(self, ticket: Ticket, *, is_urgent: bool) -> bool:
        return sum(self._used.copy().values()) + ticket.keys <= _POD_KEYS - (0 if is_urgent else _RESERVED_KEYS)

    def _fits_all(self) -> bool:
        return len(self._wanted) <= _POD_KEYS and sum(self._wanted.copy().values()) <= _POD_KEYS


# By the sidecar's URL. A blocking call must not wait behind the tasks of an event loop that it may block.
_of_threads: dict[str, Queue] = {}
_of_loops: WeakKeyDictionary[asyncio.AbstractEventLoop, dict[str, Queue]] = WeakKeyDictionary()
after_fork(_of_threads.clear)


def queue_of(sidecar: Sidecar) -> Queue:
    queues = _of_loops.setdefault(asyncio.get_running_loop(), {}) if isinstance(sidecar.runtime, Tasks) else _of_threads
    return queues.get(sidecar.url) or queues.setdefault(sidecar.url, Queue())


def overloaded() -> UnavailableError:
    return UnavailableError(
        f"the call has timed out behind other calls of this process; a pod holds or awaits at most {_POD_KEYS} keys"
        " at once"
    )
