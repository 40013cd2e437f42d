"""Queues calls for keys inside this process.

Each call that waits in the sidecar occupies a connection and counts toward the pod's key limit. So a call takes a
permit from the queue of each of its keys, reserves its share of the pod's keys, and only then sends its requests. If
it times out in a queue, it still sends one request that does not wait (the final attempt). ``KeyCall`` performs these
steps. The design note is in the Java client's ``QueuedCall``, and clients/conformance/README.md has the rules and their
tests.

This module uses no mutex, because under gevent or in a signal handler the same thread may already hold it. Instead each
call changes only its own entries, idempotently. A race can only let a few extra calls through, which the sidecar then
refuses.
"""

import asyncio
import contextlib
import math
import random
from collections import OrderedDict
from collections.abc import Callable, Hashable
from itertools import islice
from typing import NamedTuple
from weakref import WeakKeyDictionary, WeakValueDictionary

from ._clock import now
from ._errors import UnavailableError
from ._fork import after_fork
from ._holds import is_inside_any_hold
from ._runtime import AsyncioRuntime, sleep_or_wake
from ._sidecar import REQUEST_TIMEOUT, RETRY_DELAY, Response, Sidecar

_MAX_KEYS_PER_POD = 1000  # The sidecar's limit on the keys that a pod holds or requests at once.
# The sidecar limits how many keys a pod holds or requests at once. This much of that limit is kept for calls with
# blocking=False and for callers that already hold another key.
_KEYS_RESERVED_FOR_PRIORITY_CALLS = 100
_MAX_SHARED_PERMITS = 256  # The pool of extra permits from which all key queues grow.
# Busy key queues borrow extra permits from a pool of _MAX_SHARED_PERMITS. This many of them are kept for multi-key
# calls, so that such calls seldom queue behind a call that waits for some other key.
_SHARED_PERMITS_RESERVED_FOR_MULTI_KEY_CALLS = 64
# With this many cancel requests in flight, new calls wait, except those with priority, such as non-blocking ones.
_MAX_PENDING_CANCELLATIONS = 4
_random = random.SystemRandom()


class FailedOutcome(NamedTuple):
    """The result of an acquire call that found the key held or the sidecar unavailable.

    Later calls in the same queue may reuse it instead of sending a request.
    """

    detail: str
    response: Response
    ended_at: float


class Waiter:
    """The entry of one call in the queues. Only the call's own thread or task waits on it; others wake it."""

    def __init__(self, sidecar: Sidecar, key_count: int) -> None:
        self.key_count = key_count
        self._sidecar = sidecar
        self._event = sidecar.runtime.new_event()
        self._is_waiting = False

    def is_closed(self) -> bool:
        """Returns whether the client's ``close`` ends this call. Work that holds a key may still acquire others."""
        return self._sidecar.is_closed and not is_inside_any_hold()

    def require_open(self) -> None:
        if self.is_closed():
            self._sidecar.require_open()

    def wake(self) -> None:
        if self._is_waiting:
            self._event.set()

    async def wait(self, is_ready: Callable[[], bool], deadline: float) -> bool:
        """Waits until ``is_ready`` is true, and returns False if the deadline comes first."""
        if is_ready():
            return True
        try:
            self._is_waiting = True
            self._sidecar.close_callbacks.add(self.wake)
            while not is_ready():
                self.require_open()
                if now() >= deadline:
                    return False
                # Wake up periodically, because the call that should wake this one may be aborted by an exception from a
                # signal handler.
                await sleep_or_wake(min(deadline - now(), REQUEST_TIMEOUT), self._event)
            return True
        finally:
            self._is_waiting = False
            self._sidecar.close_callbacks.discard(self.wake)


OrderedWaiters = OrderedDict[Waiter, None]


def _first_waiters(waiters: OrderedWaiters, count: int) -> list[Waiter]:
    while True:
        with contextlib.suppress(RuntimeError, KeyError):  # Without the GIL, the dict may change during iteration.
            return list(islice(waiters, count))


class KeyQueue:
    """A FIFO semaphore that limits how many acquire calls this process sends to the sidecar at once.

    Each lock key has a separate queue for each ``_QueueKind``, such as calls with a wait or multi-key calls. The
    exception is "probe", whose single queue serves all keys.
    """

    def __init__(self, initial_permits: int, max_permits: int, borrowed_by_queue: dict[KeyQueue, int]) -> None:
        self.last_refusal: FailedOutcome | None = None
        self.last_failure: FailedOutcome | None = None
        self._initial_permits = initial_permits
        self._max_permits = max_permits
        self._borrowed_permits_by_queue = borrowed_by_queue
        self._waiters: OrderedWaiters = OrderedDict()

    async def acquire_permit(self, waiter: Waiter, deadline: float) -> bool:
        """Joins the queue, and returns whether the call got a permit before the deadline. Call ``leave`` in any case.

        If the queue now has more calls than permits, it takes one more permit from the shared pool, if any is left.
        """
        self._waiters[waiter] = None
        shared = self._borrowed_permits_by_queue
        limit = _MAX_SHARED_PERMITS - (0 if waiter.key_count > 1 else _SHARED_PERMITS_RESERVED_FOR_MULTI_KEY_CALLS)
        if self._permit_count() < min(len(self._waiters), self._max_permits) and sum(shared.copy().values()) < limit:
            shared[self] = min(shared.get(self, 0) + 1, self._max_permits - self._initial_permits)
            self._wake_permit_holders()
        return len(self._waiters) <= self._permit_count() or await waiter.wait(
            lambda: waiter in _first_waiters(self._waiters, self._permit_count()), deadline
        )

    def leave(self, waiter: Waiter) -> None:
        self._waiters.pop(waiter, None)
        if self._waiters:
            self._wake_permit_holders()
        else:
            self._borrowed_permits_by_queue.pop(self, None)

    def _permit_count(self) -> int:
        return self._initial_permits + self._borrowed_permits_by_queue.get(self, 0)

    def _wake_permit_holders(self) -> None:
        for each in _first_waiters(self._waiters, self._permit_count()):
            each.wake()


class CallLimiter:
    """Limits the calls for keys that go to one sidecar. All threads share one, and each event loop has its own."""

    def __init__(self) -> None:
        self.calls_in_flight: set[Waiter] = set()  # Calls that have reserved their keys and have no outcome yet.
        self.last_failure_at = -math.inf  # When an acquire request last found the sidecar unavailable.
        self._queues: WeakValueDictionary[Hashable, KeyQueue] = WeakValueDictionary()
        self._borrowed_permits_by_queue: dict[KeyQueue, int] = {}
        self._keys_in_use: dict[Waiter, int] = {}  # For each call, how many keys it holds or has requested.
        # The number of keys of each call, like _keys_in_use, but including the calls that still wait in reserve_keys.
        self._keys_in_use_or_waiting: dict[Waiter, int] = {}
        self._pending_cancellations: set[Waiter] = set()
        self._priority_waiters: OrderedWaiters = OrderedDict()
        self._regular_waiters: OrderedWaiters = OrderedDict()

    def queue(self, name: Hashable, initial_permits: int, max_permits: int) -> KeyQueue:
        """Returns the queue with this name, and creates it if needed. It exists as long as any call refers to it."""
        return self._queues.setdefault(name, KeyQueue(initial_permits, max_permits, self._borrowed_permits_by_queue))

    async def reserve_keys(self, waiter: Waiter, deadline: float, *, has_priority: bool) -> None:
        """Waits until the call's keys fit into the pod's limit. Call ``free_keys`` in any case.

        ``has_priority`` is for nested and non-blocking calls, which go first and may use
        ``_KEYS_RESERVED_FOR_PRIORITY_CALLS``. Raises ``UnavailableError`` at the deadline.
        """
        self._keys_in_use_or_waiting[waiter] = waiter.key_count
        if (
            self._priority_waiters
            or self._regular_waiters
            or not self._can_grant_reservation(waiter, has_priority=has_priority)
        ):
            if (
                not has_priority
                and not self._fits_pod_key_limit(waiter, has_priority=False)
                and self._all_calls_fit_pod_key_limit()
            ):
                # This regular call fits into the pod's key limit only by using the reserve for priority calls
                # (non-blocking and nested ones). Wait briefly, and then give it priority too if the keys of all running
                # and waiting calls still fit into the limit.
                await waiter.wait(lambda: False, now() + RETRY_DELAY)
                has_priority = self._all_calls_fit_pod_key_limit()
            waiting = self._priority_waiters if has_priority else self._regular_waiters
            waiting[waiter] = None
            if not await waiter.wait(
                lambda: (
                    self._next_waiter() == [waiter] and self._can_grant_reservation(waiter, has_priority=has_priority)
                ),
                deadline,
            ):
                raise overload_error()
        self._keys_in_use[waiter] = waiter.key_count
        self._stop_waiting(waiter)

    def track_cancellation(self, waiter: Waiter) -> None:
        """Counts a pending cancellation and its keys until ``free_keys``.

        A cancellation costs the sidecar more than an acquisition, so too many pending ones hold up further calls.
        """
        self._pending_cancellations.add(waiter)
        self._keys_in_use[waiter] = self._keys_in_use_or_waiting[waiter] = waiter.key_count

    def free_keys(self, waiter: Waiter) -> None:
        self._pending_cancellations.discard(waiter)
        self._keys_in_use.pop(waiter, None)
        self._keys_in_use_or_waiting.pop(waiter, None)
        self._stop_waiting(waiter)

    def retry_delay(self) -> float:
        """Returns a random backoff in seconds, which grows by a millisecond with each call that holds or requests keys.

        So all calls together retry about a thousand times a second at most.
        """
        return max(RETRY_DELAY, len(self._keys_in_use) / 1000) * _random.uniform(0.5, 1.5)

    def _stop_waiting(self, waiter: Waiter) -> None:
        if self._priority_waiters or self._regular_waiters:
            self._priority_waiters.pop(waiter, None)
            self._regular_waiters.pop(waiter, None)
            for each in self._next_waiter():
                each.wake()

    def _next_waiter(self) -> list[Waiter]:
        return _first_waiters(self._priority_waiters, 1) or _first_waiters(self._regular_waiters, 1)

    def _can_grant_reservation(self, waiter: Waiter, *, has_priority: bool) -> bool:
        is_throttled = not has_priority and len(self._pending_cancellations) >= _MAX_PENDING_CANCELLATIONS
        return not is_throttled and self._fits_pod_key_limit(waiter, has_priority=has_priority)

    def _fits_pod_key_limit(self, waiter: Waiter, *, has_priority: bool) -> bool:
        limit = _MAX_KEYS_PER_POD - (0 if has_priority else _KEYS_RESERVED_FOR_PRIORITY_CALLS)
        return sum(self._keys_in_use.copy().values()) + waiter.key_count <= limit

    def _all_calls_fit_pod_key_limit(self) -> bool:
        demand = self._keys_in_use_or_waiting
        return len(demand) <= _MAX_KEYS_PER_POD and sum(demand.copy().values()) <= _MAX_KEYS_PER_POD


# The limiters by sidecar URL. Threads and event loops have separate ones, because a blocking call must not wait behind
# the tasks of an event loop that it may be blocking.
_thread_limiters: dict[str, CallLimiter] = {}
_event_loop_limiters: WeakKeyDictionary[asyncio.AbstractEventLoop, dict[str, CallLimiter]] = WeakKeyDictionary()
after_fork(_thread_limiters.clear)


def limiter_for(sidecar: Sidecar) -> CallLimiter:
    limiters = (
        _event_loop_limiters.setdefault(asyncio.get_running_loop(), {})
        if isinstance(sidecar.runtime, AsyncioRuntime)
        else _thread_limiters
    )
    return limiters.get(sidecar.url) or limiters.setdefault(sidecar.url, CallLimiter())


def overload_error() -> UnavailableError:
    return UnavailableError(
        f"the call has timed out behind other calls of this process; a pod holds or awaits at most {_MAX_KEYS_PER_POD}"
        " keys at once"
    )
