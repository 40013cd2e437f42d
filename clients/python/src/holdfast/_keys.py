import math
import os
import time
from contextvars import ContextVar
from urllib.parse import quote

from ._errors import HeldError, HoldfastError, NestedError, UnavailableError
from ._lease import RENEWALS_PER_LEASE, Term
from ._sidecar import PING_TIMEOUT, RETRY_DELAY, TIMEOUT, Json, Request, Response, Sidecar, lock_path

_LONGEST_WAIT = 300
_MOST_LATE_RESPONSES = 3

# The keys of the blocks from which a call comes.
_outer: ContextVar[tuple[tuple[str, Term], ...]] = ContextVar("holdfast", default=())


class KeyCall:
    """One call for a key, or for a list of keys."""

    def __init__(self, sidecar: Sidecar, lock: str, names: str | list[str], wait: float) -> None:
        if not isinstance(wait, int | float) or not wait >= 0:
            raise HoldfastError(f"wait is {wait!r}; use a number of seconds, from 0 to math.inf")
        self._sidecar = sidecar
        self._wait = wait
        self._path = lock_path(lock) + "/acquire"
        self._body: Json = {"keys": names}
        if isinstance(names, str):
            self._path, self._body, names = f"{lock_path(lock)}/keys/{quote(names, safe='')}/acquire", {}, [names]
        self._ids = [f"{lock}/{name} at {sidecar.url}" for name in names]
        self._pending: Json | None = None  # A request without a response.

    async def acquire(self) -> Term:
        outer = [(key, term) for key, term in _outer.get() if term.is_held()]
        for key, _ in outer:
            if key in self._ids:
                raise NestedError(f"the caller holds {key}; pass its lease to the inner work")
        try:
            term = await self._retry()
        except BaseException:
            if pending := self._pending:
                self._sidecar.runtime.start(lambda: self._abandon(pending))
            raise
        renewal = Request("POST", f"/v1/leases/{term.grant['leaseId']}/renew")
        term.cancel_renewal = self._sidecar.runtime.start_after(
            term.interval(RENEWALS_PER_LEASE), lambda: term.renew(renewal)
        )
        if "slot" not in term.grant:
            _outer.set((*outer, *((key, term) for key in self._ids)))
        return term

    async def _retry(self) -> Term:
        begun, late = time.monotonic(), 0
        while late < _MOST_LATE_RESPONSES:
            self._sidecar.require_open()
            earlier = self._pending
            response = await (self._find_lease(earlier, waits=True) if earlier else self._request(begun))
            elapsed = time.monotonic() - begun
            if response.status:
                self._pending = None
            if "leaseId" in response.body:
                term = Term(self._sidecar, response.body, response.sent_at, _deletion(response))
                if not term.error():
                    return term
                await term.release()
                late += 1
            elif response.status == 409:
                if not earlier and elapsed >= self._wait:
                    raise HeldError(response.body.get("detail"))
            elif not response.may_retry() or elapsed >= max(self._wait, TIMEOUT):
                raise response.error()
            elif earlier or response.status:  # At first the sidecar may only have closed an idle connection.
                await self._sidecar.sleep(RETRY_DELAY)
        raise UnavailableError("each lease was over when its response came; raise leaseDuration")

    async def _request(self, begun: float) -> Response:
        left = min(max(begun + self._wait - time.monotonic(), 0), _LONGEST_WAIT)
        wait = (
            {"wait": f"{math.ceil(left * 1000)}ms"} if self._wait or "keys" in self._body else {"waitFor": "vanished"}
        )
        self._body["requestId"] = os.urandom(16).hex()
        self._pending = self._body | wait
        return await self._sidecar.send(Request("POST", self._path, self._pending), left + PING_TIMEOUT, waits=True)

    async def _find_lease(self, original: Json, *, waits: bool) -> Response:
        """Returns the lease of a request whose response did not arrive, without waiting again.

        If the sidecar knows the id, it refuses another wait, and responds to the original request at once.
        """
        response = await self._sidecar.send(Request("POST", self._path, self._body), PING_TIMEOUT, waits=waits)
        if response.status == 409 and "holder" not in response.body:
            return await self._sidecar.send(Request("POST", self._path, original), PING_TIMEOUT, waits=waits)
        return response

    async def _abandon(self, original: Json) -> None:
        response = await self._find_lease(original, waits=False)
        if "leaseId" in response.body:
            await self._sidecar.send(_deletion(response))


def _deletion(acquired: Response) -> Request:
    return Request("DELETE", f"/v1/leases/{acquired.body['leaseId']}")
