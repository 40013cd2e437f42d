import contextlib
import math
import os
from typing import Literal, Self
from urllib.parse import quote

from ._clock import Duration, now, to_seconds
from ._django import databases_in_atomic_block, is_writable
from ._errors import HeldError, HoldfastError, NestedError, UnavailableError
from ._holds import is_certainly_nested, is_held_by_process, is_inside_any_hold, record_hold
from ._queue import FailedOutcome, KeyQueue, Waiter, limiter_for, overload_error
from ._sidecar import PING_TIMEOUT, REQUEST_TIMEOUT, RETRY_DELAY, Json, Request, Response, Sidecar, lock_path
from ._term import Term

_MAX_KEY_WAIT_PER_REQUEST = 300  # The longest wait that the sidecar accepts in one request, in seconds.
_MAX_KEEP_FOR = 24 * 3600
_MAX_EXPIRED_GRANTS_PER_CALL = 3  # A call fails after this many leases that had expired when their response arrived.
_MAX_KEYS_PER_CALL = 16  # The sidecar has the same limit.
_MAX_CONCURRENT_CALLS_PER_KEY = 4
_MAX_CONCURRENT_MULTI_KEY_CALLS_PER_KEY = 32
# With more calls in flight than this, a new call first sends a request that does not wait (a probe). This is also the
# limit on concurrent probes.
_MAX_CALLS_IN_FLIGHT_WITHOUT_PROBE = 64
_NESTING_HINT = (
    "; this process holds the key, so if the call is nested in the work that holds it, pass that work's lease instead"
)
_QueueKind = Literal["timed_wait", "watch_holder", "multi_key", "final_attempt", "probe"]


class KeyCall:
    """One application call that acquires one or several keys. It waits in the local queues and sends the requests."""

    def __init__(
        self,
        sidecar: Sidecar,
        lock: str,
        names: str | list[str],
        wait: Duration,
        keep_for: Duration | None = None,
        blocking: bool = True,
        guards_rows: bool = True,
    ) -> None:
        self._wait = to_seconds("wait", wait)
        if not self._wait >= 0:
            raise HoldfastError(f"wait is {wait!r}; use a number of seconds, from 0 to math.inf")
        if self._wait and not blocking:
            raise HoldfastError(f"wait is {wait!r}, but blocking=False does not wait; pass only one of them")
        self._blocking = blocking
        self._keep_for = None if keep_for is None else to_seconds("keep_for", keep_for)
        if self._keep_for is not None and not 1 <= self._keep_for <= _MAX_KEEP_FOR:
            raise HoldfastError(f"keep_for is {keep_for!r}; use one second to 24 hours")
        if not isinstance(guards_rows, bool):
            raise HoldfastError(f"guards_rows is {guards_rows!r}; use True or False")
        self._guards_rows = guards_rows
        self._sidecar = sidecar
        self._lock = lock
        self._last_response = Response(0, {}, 0)
        is_single = isinstance(names, str)
        names = [names] if isinstance(names, str) else [*dict.fromkeys(names)]
        if not 1 <= len(names) <= _MAX_KEYS_PER_CALL:
            raise HoldfastError(f"the call names {len(names)} keys of {lock!r}; use 1 to {_MAX_KEYS_PER_CALL} keys")
        self._first_key_path = f"{lock_path(lock)}/keys/{quote(names[0], safe='')}"
        self._path = (self._first_key_path if is_single else lock_path(lock)) + "/acquire"
        self._body_without_wait: Json = {} if is_single else {"keys": names}
        self._name = f"{'keys' if len(names) > 1 else 'key'} {', '.join(map(repr, names))} of {lock}"
        self._qualified_key_ids = [f"{lock}/{name} at {sidecar.url}" for name in names]
        self._unanswered_request_body: Json | None = None  # The body of a sent request that has no response yet.
        self._term: Term | None = None
        self._limiter = limiter_for(sidecar)
        self._waiter = Waiter(sidecar, len(names))
        self._started_at = 0.0
        self._first_request_at: float | None = None
        self._holds_other_key = False  # The call comes from a block that holds another key.
        self._is_non_waiting_request = False  # The request does not wait for a held key, and is not retried.
        # True for a blocking single-key call with wait=0. If the key is held, such a call waits only to see whether the
        # holder is alive. It fails when the holder renews, and gets the key if the holder releases it or has crashed.
        self._watches_holder = False

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        """Releases the keys if an exception made the blocking ``Client`` skip its normal release.

        That happens if a signal handler raises just before the block begins, or as its release begins.
        """
        if self._term and not self._term.is_released:
            self._term.finish_blocking(has_failed=True)
        self._limiter.free_keys(self._waiter)

    async def acquire(self) -> Term:
        try:
            self._started_at, self._holds_other_key = now(), is_inside_any_hold()
            if self._holds_other_key and is_certainly_nested(self._qualified_key_ids):
                raise NestedError("the caller already holds the key; pass its lease to the inner work")
            if self._guards_rows and (aliases := databases_in_atomic_block()):
                await self._refuse_if_commit_follows_release(aliases)
            return await self._acquire_and_start_renewals()
        except HoldfastError as error:
            is_self_held = isinstance(error, HeldError) and is_held_by_process(self._qualified_key_ids)
            error.args = (f"{self._name}: {error}{_NESTING_HINT if is_self_held else ''}",)
            raise

    async def _refuse_if_commit_follows_release(self, aliases: list[str]) -> None:
        """Raises if one of these databases' open transactions can write, unless the lock is a semaphore."""
        if not await self._has_several_holders() and (alias := next(filter(is_writable, aliases), None)):
            raise HoldfastError(
                f"a transaction of the Django database {alias!r} is open, and would commit after the key's release, so"
                " the next holder could overwrite its update; begin it inside the key, as in `with client.key(...),"
                f" transaction.atomic(using={alias!r}):`, and with ATOMIC_REQUESTS decorate the view with"
                f" `@transaction.non_atomic_requests(using={alias!r})`; if the key guards no rows of that transaction,"
                " pass guards_rows=False"
            )

    async def _has_several_holders(self) -> bool:
        """Reads the state of a key, which lists slots only for such a lock. The state of the lock does not show it."""
        while True:
            self._waiter.require_open()
            response = await self._send(Request("GET", self._first_key_path))
            if response.status == 200:
                return "slots" in response.body
            if not response.is_retryable() or now() >= self._retry_deadline():
                raise response.error()
            await self._sidecar.sleep(self._limiter.retry_delay())

    async def _acquire_and_start_renewals(self) -> Term:
        try:
            term = self._term = await (self._acquire_through_queues() if self._blocking else self._reserve_and_send())
            term.cleanups.append(lambda: self._limiter.free_keys(self._waiter))
        except BaseException:
            self._limiter.free_keys(self._waiter)
            if self._unanswered_request_body:
                self._sidecar.runtime.start(self._cancel_request)
            raise
        renewal = Request("POST", f"/v1/leases/{term.grant['leaseId']}/renew")
        try:
            record_hold(self._qualified_key_ids, term)
            term.cleanups.append(
                self._sidecar.runtime.start_after(term.renewal_interval(), lambda: term.renew_until_lost(renewal))
            )
        except BaseException:  # Starting a thread blocks briefly, so a signal handler may raise here.
            await term.release()
            raise
        if self._keep_for:
            term.keep_for_release_request = _release_request(term.grant, f"?keepFor={round(self._keep_for * 1000)}ms")
        return term

    async def acquire_unless_work_already_done(self) -> Term | None:
        """Acquires the key for ``once``, however long that takes. Returns None if another caller has done the work."""
        if not self._keep_for:
            raise HoldfastError("keep_for is None; use one second to 24 hours")
        while True:
            with contextlib.suppress(HeldError):
                return await self._require_single_holder_lock(await self.acquire())
            if self._last_response.body.get("keptForMs"):
                return None
            await self._sidecar.sleep(2 * RETRY_DELAY)

    async def _require_single_holder_lock(self, term: Term) -> Term:
        """Releases the key and raises if the lock has several holders. Only such a lock's grants have a slot."""
        if "slot" in term.grant:
            await term.release()
            raise HoldfastError(
                f"{self._name}: once needs a lock with holders: 1, but {self._lock} allows several holders, so the work"
                " could run in several pods; give the work a separate lock"
            )
        return term

    async def _acquire_through_queues(self) -> Term:
        """Takes the call through the queues of its keys, and still tries once if it times out there."""
        # A call that times out in a local queue makes one final, non-waiting attempt, through this queue. Get it now,
        # although this call may never need it. The reference keeps the queue and its cached "key is held" response
        # alive while any call for these keys is in progress.
        final_queue = self._key_queue("final_attempt", tuple(self._qualified_key_ids), _MAX_CONCURRENT_CALLS_PER_KEY)
        self._watches_holder, self._is_non_waiting_request = (
            not self._wait and "keys" not in self._body_without_wait,
            False,
        )
        return await self._wait_in_queues_and_send() or await self._try_once_after_queue_timeout(final_queue)

    def _key_queue(self, kind: _QueueKind, key: object, initial_permits: int, max_permits: int = 0) -> KeyQueue:
        """Returns the in-process queue for the given ``_QueueKind`` and lock key.

        Calls from work that already holds another key use separate queues, to avoid deadlocks.
        """
        return self._limiter.queue((kind, self._holds_other_key, key), initial_permits, max_permits or initial_permits)

    async def _wait_in_queues_and_send(self) -> Term | None:
        """Takes a permit from the queue of each key, and then sends the call. Returns None if the wait ends first."""
        if "keys" in self._body_without_wait:  # The keys are sorted, so multi-key calls cannot deadlock on permits.
            key_ids = sorted(self._qualified_key_ids)
            queues = [self._key_queue("multi_key", key, 1, _MAX_CONCURRENT_MULTI_KEY_CALLS_PER_KEY) for key in key_ids]
        else:
            kind: _QueueKind = "watch_holder" if self._watches_holder else "timed_wait"
            queues = [self._key_queue(kind, self._qualified_key_ids[0], 1, _MAX_CONCURRENT_CALLS_PER_KEY)]
        try:
            for queue in queues:
                if not await queue.acquire_permit(
                    self._waiter, math.inf if self._watches_holder else self._started_at + self._wait
                ):
                    return None
            if not self._watches_holder:
                return await self._reserve_and_send()
            # A call with wait=0 waits only until the key's holder proves to be alive, so it has no deadline in the
            # queue. The results of the calls ahead of it end its wait instead. A "key is held" response since this call
            # began proves that the holder is alive. A failure after this call's retry deadline shows that the sidecar
            # has been unavailable for too long.
            refusal, failure = queues[0].last_refusal, queues[0].last_failure
            if refusal and refusal.ended_at >= self._started_at:
                return None
            if failure and failure.ended_at >= self._retry_deadline():
                raise UnavailableError(failure.detail)
            return await self._reserve_and_send(queues[0])
        finally:
            for queue in queues:
                queue.leave(self._waiter)

    async def _try_once_after_queue_timeout(self, final_queue: KeyQueue) -> Term:
        """Sends one non-waiting request for a call whose wait ran out in a local queue, or reuses a recent refusal.

        The call cannot simply fail, because only the sidecar knows whether the key is held. It has no deadline here,
        because the requests ahead of it stay open while the sidecar takes over from an overdue holder. If the sidecar
        is unavailable instead, those requests fail, and this call shares their failure.
        """
        ended_at, self._is_non_waiting_request = now(), True
        try:
            await final_queue.acquire_permit(self._waiter, math.inf)
            refusal, failure = final_queue.last_refusal, final_queue.last_failure
            if refusal and refusal.response.sent_at >= max(self._started_at, ended_at - RETRY_DELAY):
                self._last_response = refusal.response
                raise HeldError(refusal.detail)
            if failure and failure.ended_at >= max(self._retry_deadline(), ended_at):
                raise UnavailableError(failure.detail)
            return await self._reserve_and_send(final_queue)
        finally:
            final_queue.leave(self._waiter)

    def _retry_deadline(self) -> float:
        return self._started_at + max(self._wait, REQUEST_TIMEOUT)

    async def _reserve_and_send(self, queue: KeyQueue | None = None) -> Term:
        """Counts the call's keys toward the pod's key limit, and sends its acquire requests.

        If the key is held or the sidecar is unavailable, it records that in ``queue``, for later calls to reuse.
        """
        try:
            await self._limiter.reserve_keys(
                self._waiter, self._retry_deadline(), has_priority=self._holds_other_key or not self._blocking
            )
            if self._blocking:
                return await self._try_without_waiting_first_under_load()
            return await self._acquire_with_retries()
        except (HeldError, UnavailableError) as error:
            if queue and isinstance(error, HeldError):
                queue.last_refusal = FailedOutcome(str(error), self._last_response, now())
            elif queue:
                queue.last_failure = FailedOutcome(str(error), self._last_response, now())
            raise

    async def _try_without_waiting_first_under_load(self) -> Term:
        """Sends the call's request. If many calls are in flight, it first sends a non-waiting probe.

        A probe is an acquire request that does not wait. The waiting request follows only if the key turns out to be
        held. The number of concurrent probes is limited, so that renewals and releases never queue behind many
        acquisitions. Waiting requests are not limited here, because they cost the sidecar almost nothing.
        """
        try:
            self._limiter.calls_in_flight.add(self._waiter)
            needs_probe = (
                len(self._limiter.calls_in_flight) > _MAX_CALLS_IN_FLIGHT_WITHOUT_PROBE and not self._holds_other_key
            )
            return (await self._send_non_waiting_probe() if needs_probe else None) or await self._acquire_with_retries()
        finally:
            self._limiter.calls_in_flight.discard(self._waiter)

    async def _send_non_waiting_probe(self) -> Term | None:
        """Sends a non-waiting request. Returns None if the key is held and a waiting request must follow."""
        queue, is_final_attempt = (
            self._key_queue("probe", "", _MAX_CALLS_IN_FLIGHT_WITHOUT_PROBE),
            self._is_non_waiting_request,
        )
        try:
            deadline, has_permit = max(self._retry_deadline(), now() + 1), False
            while not has_permit:
                has_permit = await queue.acquire_permit(self._waiter, max(deadline, now() + 1))
                # If no request has failed, the probes ahead are taking over from overdue holders, so keep waiting.
                if now() >= deadline and self._limiter.last_failure_at >= self._started_at:
                    raise overload_error()
            self._is_non_waiting_request = True
            return await self._acquire_with_retries()
        except HeldError:
            if is_final_attempt:
                raise
            return None
        finally:
            self._is_non_waiting_request = is_final_attempt
            queue.leave(self._waiter)

    async def _acquire_with_retries(self) -> Term:
        """Sends acquire requests until the keys are granted, the wait is over, or the retry deadline passes."""
        expired_grants = 0
        while expired_grants < _MAX_EXPIRED_GRANTS_PER_CALL:
            self._waiter.require_open()
            earlier = self._unanswered_request_body
            if earlier and not self._blocking:
                response = await self._send_acquire_request(earlier)
            else:
                response = await (
                    self._fetch_lease_after_lost_response(earlier) if earlier else self._send_new_request()
                )
            self._last_response, elapsed = response, now() - self._started_at
            if response.status:
                self._unanswered_request_body = None
            if response.is_retryable():
                self._limiter.last_failure_at = now()
            if "leaseId" in response.body:
                term = Term(self._sidecar, self._name, response.body, response.sent_at, _release_request(response.body))
                if not term.stop_error() and not self._waiter.is_closed():
                    return term
                await term.release()
                expired_grants += 1
            elif response.status == 409:
                # Decide whether this 409 (key is held) fails the call. If it answers a request that was resent after a
                # lost response, the call normally tries again with a new request. With blocking=False it fails if the
                # 409 names a holder, because a new request could get the key when that holder releases it, and such a
                # call must not wait for a release.
                is_final = not earlier or (not self._blocking and "holder" in response.body)
                if is_final and (self._is_non_waiting_request or elapsed >= self._wait):
                    raise HeldError(response.body.get("detail"))
            elif not response.is_retryable() or elapsed >= max(self._wait, REQUEST_TIMEOUT):
                raise response.error()
            elif earlier or response.status:
                # Back off, except after a first connection error, which may only mean that an idle socket was closed.
                await self._sidecar.sleep(self._limiter.retry_delay())
        raise UnavailableError("each lease was over when its response came; raise leaseDuration")

    async def _send_new_request(self) -> Response:
        left = (
            0
            if self._is_non_waiting_request
            else min(max(self._started_at + self._wait - now(), 0), _MAX_KEY_WAIT_PER_REQUEST)
        )
        if not self._blocking:
            wait = {"waitFor": "overdue"}  # Wait only if the holder's lease has expired.
        elif self._watches_holder and not self._is_non_waiting_request:
            wait = {"waitFor": "vanished"}
        else:
            wait = {"wait": f"{math.ceil(left * 1000)}ms"}
        self._body_without_wait["requestId"] = os.urandom(16).hex()
        self._unanswered_request_body = self._body_without_wait | wait
        return await self._send_acquire_request(self._unanswered_request_body, left)

    async def _send_acquire_request(self, body: Json, wait: float = 0) -> Response:
        # Send this process's PID. If the process freezes, the sidecar can then drop its waiting requests.
        headers = f"Holdfast-Pid: {os.getpid()}\r\n"
        if self._first_request_at is None:
            self._first_request_at = now()
        else:  # The sidecar gives this request the first one's place in its queue.
            headers += f"Holdfast-Waited-Ms: {int((now() - self._first_request_at) * 1000)}\r\n"
        return await self._send(Request("POST", self._path, body, headers), wait)

    async def _send(self, request: Request, wait: float = 0) -> Response:
        """Waits for the response for as long as the sidecar is alive. A takeover can last long beyond ``wait``."""
        return await self._sidecar.send(request, wait + PING_TIMEOUT, check=self._waiter.require_open)

    async def _fetch_lease_after_lost_response(self, original: Json) -> Response:
        """Fetches the lease of a request whose response was lost, without waiting again.

        It first resends the request ID without a wait. If the sidecar rejects that as a duplicate, it resends the
        original request, which the sidecar then answers immediately.
        """
        response = await self._send_acquire_request(self._body_without_wait)
        return await self._send_acquire_request(original) if _is_duplicate_request(response) else response

    async def _cancel_request(self) -> None:
        """Cancels a request in the sidecar, and releases its lease if it has one."""
        waiter = Waiter(self._sidecar, self._waiter.key_count)
        try:
            self._limiter.track_cancellation(waiter)
            response = await self._sidecar.send(
                Request("POST", self._path, self._body_without_wait, "Holdfast-Cancel: true\r\n")
            )
            if "leaseId" in response.body:
                await self._sidecar.send(_release_request(response.body))
        finally:
            self._limiter.free_keys(waiter)


def _is_duplicate_request(response: Response) -> bool:
    """Returns whether the sidecar has rejected a request because its ID was used before.

    It does so if the original request had a different wait, or if its lease has ended.
    """
    return response.status == 409 and "holder" not in response.body


def _release_request(grant: Json, query: str = "") -> Request:
    return Request("DELETE", f"/v1/leases/{grant['leaseId']}{query}")
