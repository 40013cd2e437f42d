import asyncio
import contextlib
import threading
import time
from collections.abc import AsyncIterator, Callable, Iterator
from dataclasses import dataclass, field

from ._errors import ClosedError, HoldfastError, LeaseLostError
from ._formats import fence_name, shard_of
from ._sidecar import RETRY_DELAY, TIMEOUT, Json, Request, Sidecar

RENEWALS_PER_LEASE = 3
POLLS_PER_LEASE = 10  # For an older sidecar, which does not say when to poll.
_EXPIRED = "the sidecar or most Redis nodes did not respond in time, or maxHold is over"


class Term:
    """Lasts from an acquisition to its release. Only a response of the sidecar extends its deadline."""

    def __init__(self, sidecar: Sidecar, grant: Json, sent_at: float, release: Request) -> None:
        self.grant = grant
        self.token: int = grant.get("fencingToken", 0)
        self.stopped = threading.Event()
        self.is_over = False  # After the release.
        self.cancel_renewal: Callable[[], object] = lambda: None
        self._sidecar = sidecar
        self._release = release
        self._deadline = 0.0
        self._longest = 0.0  # Of all validForMs, because the first one may be short.
        self._lost = ""
        self._scope: asyncio.Timeout | None = None
        self.update(grant, sent_at)
        sidecar.on_close.add(self.stop)

    def valid_for(self) -> float:
        return max(0, self._deadline - time.monotonic())

    def time_to_work(self) -> float:
        return self.valid_for() - self._longest / 10  # The last tenth is for stopping.

    def interval(self, per_lease: int, poll_after: float = 0) -> float:
        """Is shorter after a slow response, which has used up a part of its validity."""
        usual, left = poll_after or self._longest / per_lease, self.time_to_work()
        return max(min(usual, left / 2) if left > 0 else usual, 0.01)

    def is_held(self) -> bool:
        if self.time_to_work() <= 0:
            self._lost = self._lost or _EXPIRED
        return not self._lost

    def error(self) -> HoldfastError | None:
        """Says why the work must stop."""
        if not self.is_held():
            return LeaseLostError(f"the lease was lost: {self._lost}")
        return ClosedError("the client was closed") if self.stopped.is_set() or self._sidecar.is_closed else None

    def stop(self, lost: str = "") -> None:
        """Tells the work to stop. Unless the lease is lost, renewals go on, because stopping may take time."""
        self._lost = self._lost or lost
        self.stopped.set()
        self._cancel_after(0)

    def _cancel_after(self, seconds: float) -> None:
        if self._scope and not self._scope.expired():
            self._scope.reschedule(asyncio.get_running_loop().time() + (0 if self.stopped.is_set() else seconds))

    def update(self, grant: Json, sent_at: float) -> None:
        """Applies a response. A grant without time or with another token ends the term."""
        valid_for = grant.get("validForMs", 0) / 1000
        if grant.get("fencingToken", 0) != self.token or not valid_for:
            self.stop(grant.get("detail", "this pod no longer holds the lock"))
            self._deadline = 0
        elif not self.is_over:
            self._deadline = max(self._deadline, sent_at + grant.get("waitedMs", 0) / 1000 + valid_for)
            self._longest = max(self._longest, valid_for)
            self._cancel_after(0 if self._lost else self.time_to_work())
            if grant.get("handingOver"):
                self.stop("this pod is handing over")

    async def renew(self, renewal: Request) -> None:
        while self.is_held():
            response = await self._sidecar.send(renewal)
            if response.may_retry():
                await self._sidecar.sleep(min(RETRY_DELAY, self.interval(RENEWALS_PER_LEASE)))
            else:
                self.update(response.body, response.sent_at)
                await self._sidecar.sleep(self.interval(RENEWALS_PER_LEASE))

    @contextlib.contextmanager
    def guard(self) -> Iterator[None]:
        """The end of a block counts as success only if the lease has lasted."""
        try:
            yield
        except Exception as error:
            if self.is_held() or isinstance(error, LeaseLostError):
                raise
            raise LeaseLostError(f"the lease was lost: {self._lost}") from error
        if not self.is_held():
            raise LeaseLostError(f"the lease was lost: {self._lost}")

    @contextlib.asynccontextmanager
    async def cancel_in_time(self) -> AsyncIterator[None]:
        scope = self._scope = asyncio.timeout(self.time_to_work())
        try:
            async with scope:
                yield
        finally:
            self._scope = None
            if scope.expired() and not self.stopped.is_set():
                self.stop(_EXPIRED)

    async def release(self) -> None:
        """Retries, because a sidecar that restarts resumes the lease. If that fails, the lease expires."""
        until = time.monotonic() + min(max(self.valid_for(), 1), TIMEOUT)
        self.stop("its work has ended")
        self.is_over, self._deadline = True, 0
        self.cancel_renewal()
        self._sidecar.on_close.discard(self.stop)
        try:
            while (left := until - time.monotonic()) > 0:
                if not (await self._sidecar.send(self._release, left)).may_retry():
                    return
                await self._sidecar.sleep(RETRY_DELAY)
        except asyncio.CancelledError:
            self._sidecar.runtime.start(lambda: self._sidecar.send(self._release))
            raise

    def lease(self, lock: str, name: str = "") -> "Lease":
        slot = self.grant.get("slot", 0)
        return Lease(self, self.token or self.grant["fencingTokens"][name], fence_name(lock, name, slot), slot)


@dataclass(frozen=True)
class Lease:
    """A key or a leadership that this process holds. Any thread may use it."""

    _term: Term = field(repr=False)
    fencing_token: int
    """Greater than that of every earlier holder. Send it with each write, so the resource can refuse late writes."""
    fence: str
    """The name under which a resource stores the token. Compare only tokens of the same name."""
    slot: int
    """Tells several holders of one lock apart, from 0."""

    def valid_for(self) -> float:
        """Returns for how many seconds no other process can hold the lock, even if the work must already stop.

        If this process or its pod ends, that time may be cut short.
        """
        return self._term.valid_for()

    def check(self) -> None:
        """Raises ``LeaseLostError`` or ``ClosedError`` if the work must stop. It reads the clock, and never blocks."""
        if error := self._term.error():
            raise error

    def sleep(self, seconds: float) -> None:
        """Blocks this thread, and raises as soon as ``check`` would. On an event loop, use ``asyncio.sleep``."""
        until = time.monotonic() + seconds
        self.check()
        while (left := until - time.monotonic()) > 0:
            self._term.stopped.wait(min(left, self._term.time_to_work()))
            self.check()


@dataclass(frozen=True)
class Shard(Lease):
    """One part of a lock's work, which this process owns under one fencing token."""

    of: int
    """The number of shards. Use it instead of a constant, because the lock's number can change."""
    selector: str
    """The ``shardSelector`` with which a controller lists and watches the objects of this shard."""

    @property
    def number(self) -> int:
        """From 0 to ``of - 1``."""
        return self.slot

    def owns(self, key: str | int) -> bool:
        """Returns whether a key or an id belongs to this shard, by ``shard_of``."""
        return shard_of(key, self.of) == self.slot
