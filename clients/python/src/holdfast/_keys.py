import contextlib
import math
import os
import random
from contextvars import ContextVar
from typing import Self
from urllib.parse import quote

from ._clock import Duration, now, to_seconds
from ._django import warn_of_open_transaction
from ._errors import HeldError, HoldfastError, NestedError, UnavailableError
from ._queue import Line, Outcome, Ticket, overloaded, queue_of
from ._sidecar import PING_TIMEOUT, RETRY_DELAY, TIMEOUT, Json, Request, Response, Sidecar, lock_path
from ._term import Term

_LONGEST_WAIT = 300
_LONGEST_KEPT = 24 * 3600
_MOST_LATE_RESPONSES = 3
_MOST_KEYS = 16  # The sidecar refuses a call with more.
_CALLS_PER_KEY = 4
_GROUPS_PER_KEY = 32
_MOST_IN_FLIGHT = 64
_random = random.SystemRandom()  # Applications seed the global generator, perhaps alike in all pods.

# The keys of the blocks from which a call comes.
_outer: ContextVar[tuple[tuple[str, Term], ...]] = ContextVar("holdfast", default=())


class KeyCall:
    """One call for a key, or for a list of keys."""

    def __init__(
        self,
        sidecar: Sidecar,
        lock: str,
        names: str | list[str],
        wait: Duration,
        keep_for: Duration | None = None,
        blocking: bool = True,
    ) -> None:
        self._wait = to_seconds("wait", wait)
        if not self._wait >= 0:
            raise HoldfastError(f"wait is {wait!r}; use a number of seconds, from 0 to math.inf")
        if self._wait and not blocking:
            raise HoldfastError(f"wait is {wait!r}, but blocking=False does not wait; pass only one of them")
        self._blocking = blocking
        self._keep_for = None if keep_for is None else to_seconds("keep_for", keep_for)
        if self._keep_for is not None and not 1 <= self._keep_for <= _LONGEST_KEPT:
            raise HoldfastError(f"keep_for is {keep_for!r}; use one second to 24 hours")
        self._sidecar = sidecar
        self._lock = lock
        self._last = Response(0, {}, 0)
        self._path = lock_path(lock) + "/acquire"
        self._body: Json = {"keys": [*dict.fromkeys(names)]}
        if isinstance(names, str):
            self._path, self._body, names = f"{lock_path(lock)}/keys/{quote(names, safe='')}/acquire", {}, [names]
        self._name = f"{lock}/{', '.join(names)}"
        self._ids = [f"{lock}/{name} at {sidecar.url}" for name in names]
        self._pending: Json | None = None  # A request without a response.
        self._term: Term | None = None
        self._queue = queue_of(sidecar)
        self._ticket = Ticket(sidecar, min(len(set(names)), _MOST_KEYS))
        self._begun = 0.0
        self._is_nested = False  # Its caller holds another key.
        self._skips_wait = False  # Its request must not wait, and a refusal is final.
        self._watches = False  # It waits only until the holder shows that it lives.

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        """For the blocking client. A signal handler may raise just before a block begins, or as its release begins."""
        if self._term and not self._term.is_over:
            self._term.finish_blocking(has_failed=True)
        self._queue.free(self._ticket)
        if self._term:
            warn_of_open_transaction(self._name)

    async def acquire(self) -> Term:
        outer = [(key, term) for key, term in _outer.get() if term.is_held()]
        for key, _ in outer:
            if key in self._ids:
                raise NestedError(
                    f"the caller holds {key}; pass its lease to the inner work, or, if the block does not wait for this"
                    " call, give it a wait and start it in an empty context: asyncio.create_task(...,"
                    " context=contextvars.Context()), or contextvars.Context().run(...) in a thread"
                )
        self._begun, self._is_nested = now(), bool(outer)
        try:
            term = self._term = await (self._enqueue() if self._blocking else self._call())
            term.jobs.append(lambda: self._queue.free(self._ticket))
        except BaseException:
            self._queue.free(self._ticket)
            if pending := self._pending:
                self._sidecar.runtime.start(lambda: self._abandon(pending))
            raise
        renewal = Request("POST", f"/v1/leases/{term.grant['leaseId']}/renew")
        try:
            term.jobs.append(self._sidecar.runtime.start_after(term.renewal_interval(), lambda: term.renew(renewal)))
        except BaseException:  # The start of a thread waits, so a signal handler may raise in it.
            await term.release()
            raise
        if self._keep_for:
            term.keeping = _deletion(term.grant, f"?keepFor={round(self._keep_for * 1000)}ms")
        # With several slots, an inner call may get the same key again.
        _outer.set((*outer, *((key, term) for key in ([""] if "slot" in term.grant else self._ids))))
        return term

    async def acquire_unless_done(self) -> Term | None:
        """Waits while another caller holds the key. Returns None if that caller has done the work."""
        if not self._keep_for:
            raise HoldfastError("keep_for is None; use one second to 24 hours")
        while True:
            with contextlib.suppress(HeldError):
                return await self._require_one_holder(await self.acquire())
            if self._last.body.get("keptForMs"):
                return None
            await self._sidecar.sleep(2 * RETRY_DELAY)

    async def _require_one_holder(self, term: Term) -> Term:
        """Releases the key and raises if the lock has several holders. Only then does a response name a slot."""
        if "slot" in term.grant:
            await term.release()
            raise HoldfastError(
                f"once needs a lock with holders: 1, but {self._lock} allows several holders, so the work could run in"
                " several pods; give the work a separate lock"
            )
        return term

    async def _enqueue(self) -> Term:
        """Sends the call when it is due."""
        # All calls for the key keep this line, so that its refusal outlasts the call that got it.
        expired = self._line("expired", tuple(self._ids), _CALLS_PER_KEY)
        self._watches, self._skips_wait = not self._wait and "keys" not in self._body, False
        return await self._wait_in_lines() or await self._after_wait(expired)

    def _line(self, kind: str, key: object, size: int, most: int = 0) -> Line:
        """Calls of different kinds never wait behind each other."""
        return self._queue.line((kind, self._is_nested, key), size, most or size)

    async def _wait_in_lines(self) -> Term | None:
        """Returns None if the call's wait ends before it is sent."""
        if "keys" in self._body:  # In sorted order, groups never wait in a cycle.
            lines = [self._line("group", key, 1, _GROUPS_PER_KEY) for key in sorted(set(self._ids))]
        else:
            lines = [self._line("watch" if self._watches else "wait", self._ids[0], 1, _CALLS_PER_KEY)]
        try:
            for line in lines:
                if not await line.enter(self._ticket, math.inf if self._watches else self._begun + self._wait):
                    return None
            if not self._watches:
                return await self._call()
            # This call has no deadline of its own. The calls ahead of it have watched the holder for it.
            refusal, failure = lines[0].refusal, lines[0].failure
            if refusal and refusal.at >= self._begun:
                return None
            if failure and failure.at >= self._timeout_at():
                raise UnavailableError(failure.detail)
            return await self._call(lines[0])
        finally:
            for line in lines:
                line.exit(self._ticket)

    async def _after_wait(self, expired: Line) -> Term:
        """Only the sidecar knows whether the key is held. Calls whose waits end together share one response."""
        ended_at, self._skips_wait = now(), True
        try:
            if not await expired.enter(self._ticket, max(self._timeout_at(), ended_at + 1)):
                raise overloaded()
            refusal = expired.refusal
            if refusal and refusal.response.sent_at >= max(self._begun, ended_at - RETRY_DELAY):
                self._last = refusal.response
                raise HeldError(refusal.detail)
            return await self._call(expired)
        finally:
            expired.exit(self._ticket)

    def _timeout_at(self) -> float:
        return self._begun + max(self._wait, TIMEOUT)

    async def _call(self, line: Line | None = None) -> Term:
        """The line learns why the call has not got its keys."""
        try:
            await self._queue.reserve(self._ticket, self._timeout_at(), is_urgent=self._is_nested or not self._blocking)
            return await (self._ask() if self._blocking else self._try())
        except (HeldError, UnavailableError) as error:
            if line and isinstance(error, HeldError):
                line.refusal = Outcome(str(error), self._last, now())
            elif line:
                line.failure = Outcome(str(error), self._last, now())
            raise

    async def _ask(self) -> Term:
        """Keeps renewals and releases from waiting behind many requests.

        A request that waits costs the sidecar nothing, but only one that does not wait shows which kind a call needs.
        So among many calls, each first sends one of those.
        """
        try:
            self._queue.asking.add(self._ticket)
            is_crowded = len(self._queue.asking) > _MOST_IN_FLIGHT and not self._is_nested
            return (await self._ask_without_wait() if is_crowded else None) or await self._retry()
        finally:
            self._queue.asking.discard(self._ticket)

    async def _ask_without_wait(self) -> Term | None:
        """Returns None if the call must go on with its wait."""
        line, is_last = self._line("first", "", _MOST_IN_FLIGHT), self._skips_wait
        try:
            if not await line.enter(self._ticket, max(self._timeout_at(), now() + 1)):
                raise overloaded()
            self._skips_wait = True
            return await self._retry()
        except HeldError:
            if is_last:
                raise
            return None
        finally:
            self._skips_wait = is_last
            line.exit(self._ticket)

    async def _try(self) -> Term:
        """Takes a key that is free, or whose holder has crashed."""
        try:
            return await self._retry({"waitFor": "overdue"})
        except HoldfastError:
            if self._last.status != 400:
                raise
        # The sidecar is too old for "overdue". It may be upgraded at any time, so the next call asks again.
        begun = now()
        while True:
            try:
                return await self._retry({"wait": "0ms"})
            except HeldError:
                if (refusal := self._last).body.get("holder"):
                    break
                if refusal.body.get("keptForMs") or now() - begun >= TIMEOUT:
                    raise
            # After split votes nobody may hold the key, and simultaneous callers must not all give up.
            await self._sidecar.sleep(_random.uniform(0, RETRY_DELAY))
        term = await self._retry({"waitFor": "vanished"})
        if now() < refusal.sent_at + refusal.body["retryAfterMs"] / 1000:
            await term.release()  # The holder's lease cannot have expired yet, so it has released the key.
            raise HeldError(refusal.body.get("detail"))
        return term

    async def _retry(self, step: Json | None = None) -> Term:
        """A step of ``_try`` replaces the wait."""
        late = 0
        while late < _MOST_LATE_RESPONSES:
            self._sidecar.require_open()
            earlier = self._pending
            if earlier and step:
                response = await self._sidecar.send(Request("POST", self._path, earlier), PING_TIMEOUT, waits=True)
            else:
                response = await (self._find_lease(earlier) if earlier else self._request(step))
            self._last, elapsed = response, now() - self._begun
            if response.status:
                self._pending = None
            if "leaseId" in response.body:
                term = Term(self._sidecar, self._name, response.body, response.sent_at, _deletion(response.body))
                if not term.error():
                    return term
                await term.release()
                late += 1
            elif response.status == 409:
                # A refusal of a repeated step is final, because a new request could take the key on its release.
                is_final = not earlier or (step and "holder" in response.body)
                if is_final and (self._skips_wait or elapsed >= self._wait):
                    raise HeldError(response.body.get("detail"))
            elif not response.may_retry() or elapsed >= max(self._wait, TIMEOUT):
                raise response.error()
            elif earlier or response.status:  # At first the sidecar may only have closed an idle connection.
                await self._sidecar.sleep(self._queue.retry_delay())
        raise UnavailableError("each lease was over when its response came; raise leaseDuration")

    async def _request(self, step: Json | None) -> Response:
        left = 0 if self._skips_wait else min(max(self._begun + self._wait - now(), 0), _LONGEST_WAIT)
        watches = self._watches and not self._skips_wait
        wait = step or ({"waitFor": "vanished"} if watches else {"wait": f"{math.ceil(left * 1000)}ms"})
        self._body["requestId"] = os.urandom(16).hex()
        self._pending = self._body | wait
        # With the header, the sidecar ends the waiting requests of a frozen process.
        request = Request("POST", self._path, self._pending, f"Holdfast-Pid: {os.getpid()}\r\n")
        return await self._sidecar.send(request, left + PING_TIMEOUT, waits=True)

    async def _find_lease(self, original: Json) -> Response:
        """Returns the lease of a request whose response did not arrive, without waiting again.

        If the sidecar knows the id, it refuses another wait, and responds to the original request at once.
        """
        response = await self._sidecar.send(Request("POST", self._path, self._body), PING_TIMEOUT, waits=True)
        if _is_known_request(response):
            return await self._sidecar.send(Request("POST", self._path, original), PING_TIMEOUT, waits=True)
        return response

    async def _abandon(self, original: Json) -> None:
        """Ends a cancelled request, and releases its lease."""
        ticket = Ticket(self._sidecar, self._ticket.keys)
        try:
            self._queue.cancel(ticket)
            response = await self._sidecar.send(Request("POST", self._path, self._body, "Holdfast-Cancel: true\r\n"))
            # An older sidecar ignores the header. It responds to the original request at once if that has a lease.
            if _is_known_request(response):
                response = await self._sidecar.send(Request("POST", self._path, original), 1)
            if "leaseId" in response.body:
                await self._sidecar.send(_deletion(response.body))
        finally:
            self._queue.free(ticket)


def _is_known_request(response: Response) -> bool:
    """Returns whether the sidecar knows the request's id with another wait, or its lease has ended."""
    return response.status == 409 and "holder" not in response.body


def _deletion(grant: Json, query: str = "") -> Request:
    return Request("DELETE", f"/v1/leases/{grant['leaseId']}{query}")
