"""Implements the subset of the sidecar's HTTP API that clients use, for ``holdfast.testing``.

The conformance suite tests it.
"""

import itertools
import math
import threading
import time
from dataclasses import dataclass
from email.message import Message
from urllib.parse import parse_qs, unquote, urlsplit

from ._clock import now
from ._errors import HoldfastError
from ._sidecar import Json

# The lease duration matches the real default, which is long enough that a slow test does not lose its lock.
_LEASE_SECONDS = 10
# How long one acquire request blocks at most. A real sidecar takes about as long to find out whether a key's holder is
# still alive (waitFor "vanished").
_MAX_ACQUIRE_WAIT_SECONDS = 3
# How long after its last poll a worker is dropped, by lock mode.
_WORKER_TIMEOUT_SECONDS = {"Leader": 1, "Shards": _LEASE_SECONDS}
_MAX_KEYS_PER_REQUEST = 16
_POLL_AFTER_FIELD: Json = {"pollAfterMs": 20}

# Fencing tokens are seeded from the clock, so that they exceed any that earlier test runs stored in a database.
_fencing_tokens = itertools.count(time.time_ns() // 1000)

Response = tuple[int, Json]


@dataclass
class _Holder:
    id: str  # The request ID or worker ID. Empty for the holder that hold() simulates.
    pod: object
    token: int
    expires_at: float
    is_handing_over: bool = False

    def renew(self) -> Json:
        self.expires_at = now() + _LEASE_SECONDS
        return {"fencingToken": self.token, "validForMs": _LEASE_SECONDS * 1000, "handingOver": self.is_handing_over}


class LockStore:
    """The lock state and the request handling that all fake sidecars of one ``InMemoryLocks`` share."""

    def __init__(self) -> None:
        self._mutex = threading.Condition()
        self._modes: dict[str, str] = {}
        self._shard_counts: dict[str, int] = {}
        # The current holders, by (lock, key) or (lock, shard number). A leader uses (lock, "").
        self._holders: dict[tuple[str, str], _Holder] = {}
        # For keys that were released with keepFor, the time until which they cannot be acquired.
        self._keep_for_end_by_key: dict[tuple[str, str], float] = {}
        # The time of each worker's last poll, by lock and worker ID, in the order in which the workers arrived.
        self._poll_times_by_lock: dict[str, dict[str, float]] = {}
        # Why each request has ended, by its ID. Such a request may no longer acquire or renew a key.
        self._ending_by_request_id: dict[str, str] = {}

    def declare_shards(self, lock: str, shards: int) -> None:
        with self._mutex:
            if lock in self._modes:
                raise HoldfastError(f"{lock} is in use; declare each lock once, before its first call")
            self._modes[lock], self._shard_counts[lock] = "Shards", shards

    def hold(self, lock: str, key: str) -> None:
        with self._mutex:
            if (self._modes.setdefault(lock, "Mutex" if key else "Leader") == "Mutex") != bool(key):
                raise HoldfastError(f"{lock} has mode {self._modes[lock]}; name a key only for mode Mutex")
            for name in map(str, range(self._shard_counts[lock])) if lock in self._shard_counts else [key]:
                self._evict((lock, name), "lost")
                self._holders[lock, name] = _Holder("", None, next(_fencing_tokens), math.inf)

    def revoke(self, lock: str, key: str) -> None:
        with self._mutex:
            for entry in [*self._holders, *self._keep_for_end_by_key]:
                if entry[0] == lock and key in ("", entry[1]):
                    self._evict(entry, "revoked")

    def _evict(self, entry: tuple[str, str], ending: str) -> None:
        self._keep_for_end_by_key.pop(entry, None)
        if holder := self._holders.pop(entry, None):
            self._ending_by_request_id[holder.id] = ending  # Losing one key ends the whole multi-key lease.

    def hand_over(self, lock: str, pod: object = None, worker: str = "") -> None:
        with self._mutex:
            for entry, holder in self._holders.items():
                if entry[0] == lock and pod in (None, holder.pod) and worker in ("", holder.id):
                    holder.is_handing_over = True

    def serve(self, pod: object, method: str, target: str, headers: Message, body: Json) -> Response:
        url, worker = urlsplit(target), headers.get("Holdfast-Worker", "")
        query = {name: values[0] for name, values in parse_qs(url.query).items()}
        with self._mutex:
            self._remove_expired_holders()
            match [method, *map(unquote, url.path.split("/")[2:])]:
                case ["POST", "locks", lock, "keys", key, "acquire"]:
                    return self._acquire(pod, lock, [key], body)
                case ["GET", "locks", lock, "keys", key]:
                    return 200, {"held": (lock, key) in self._holders}
                case ["POST", "locks", lock, "acquire"]:
                    return self._acquire(pod, lock, body["keys"], body)
                case ["POST", "leases", lease, "renew"]:
                    return self._renew(lease)
                case ["DELETE", "leases", lease]:
                    return self._release(lease, _parse_seconds(query.get("keepFor", "0")))
                case ["GET", "leases"]:
                    held = [(key, holder) for (lock, key), holder in self._holders.items() if lock == query.get("lock")]
                    return 200, {"leases": [{"key": key, "fencingToken": holder.token} for key, holder in held]}
                case ["GET", "locks", lock] if "until" in query and lock in self._shard_counts:
                    return 400, {"detail": f"{lock} has mode Shards, and no leader"}
                case ["GET", "locks", lock]:
                    wants_more = lock in self._shard_counts or not headers.get("Holdfast-Tokens")
                    return self._poll(pod, lock, worker, wants_more and "more" not in query)
                case ["POST", "locks", lock, "resign"]:
                    return self._resign(pod, lock, worker, body.get("fencingToken"))
        return 404, {"detail": "the locks in memory serve only the calls of the clients"}

    def _remove_expired_holders(self) -> None:
        self._holders = {entry: holder for entry, holder in self._holders.items() if holder.expires_at > now()}

    def _acquire(self, pod: object, lock: str, keys: list[str], body: Json) -> Response:
        if self._modes.setdefault(lock, "Mutex") != "Mutex":
            return 404, {"detail": f"{lock} has mode {self._modes[lock]}, and no keys"}
        if not 1 <= len(keys) <= _MAX_KEYS_PER_REQUEST:
            return 400, {"detail": f"the request names {len(keys)} keys; allowed: 1 to {_MAX_KEYS_PER_REQUEST}"}
        lease, started_at = body["requestId"], now()
        while lease not in self._ending_by_request_id and not self._entries_held_by(lease):
            holders = [self._holders[lock, key] for key in keys if (lock, key) in self._holders]
            kept = max(0, *(self._keep_for_end_by_key.get((lock, key), 0) - now() for key in keys))
            waits_for_vanished = body.get("waitFor") == "vanished" and holders and holders[0].id
            if not holders and not kept:
                self._holders |= {(lock, key): _Holder(lease, pod, next(_fencing_tokens), math.inf) for key in keys}
            elif now() - started_at >= (
                _MAX_ACQUIRE_WAIT_SECONDS
                if waits_for_vanished
                else min(_parse_seconds(body.get("wait", "0")), _MAX_ACQUIRE_WAIT_SECONDS)
            ):
                self._ending_by_request_id[lease] = "abandoned"
                return 409, {"detail": "another caller holds the key", "holder": None, "keptForMs": kept * 1000}
            else:
                self._mutex.wait(0.005)
                self._remove_expired_holders()
        if lease in self._ending_by_request_id:
            return 409, {"detail": "this request has ended"}
        return 200, self._renew(lease)[1] | {"waitedMs": int((now() - started_at) * 1000)}

    def _entries_held_by(self, holder_id: str) -> list[tuple[str, str]]:
        return [entry for entry, holder in self._holders.items() if holder.id == holder_id]

    def _renew(self, lease: str) -> Response:
        entries = self._entries_held_by(lease)
        if not entries or lease in self._ending_by_request_id:
            return self._gone(lease)
        grants = {key: self._holders[lock, key].renew() for lock, key in entries}
        tokens = {key: grant["fencingToken"] for key, grant in grants.items()}
        grant = grants[entries[0][1]] | _POLL_AFTER_FIELD | {"leaseId": lease, "fencingTokens": tokens}
        return 200, grant | ({"fencingToken": 0} if len(entries) > 1 else {})

    def _gone(self, lease: str) -> Response:
        reason = self._ending_by_request_id.get(lease, "expired")
        return 410, {"detail": "the test has taken the lease away, or it has ended", "reason": reason}

    def _release(self, lease: str, keep_for: float) -> Response:
        self._ending_by_request_id.setdefault(lease, "released")
        entries = self._entries_held_by(lease)
        for entry in entries:
            del self._holders[entry]
            self._keep_for_end_by_key[entry] = now() + keep_for
        return (200, {}) if entries else self._gone(lease)

    def _poll(self, pod: object, lock: str, worker: str, wants_more: bool) -> Response:
        """Handles a worker's poll. The worker only gets a new shard or the leadership if ``wants_more`` is true.

        Shards are assigned round-robin to the workers in their order of arrival, and the leadership to the first one.
        """
        if not worker and lock not in self._modes:
            return 404, {"detail": f'{lock} has no shards; call declare_shards("{lock}", 16) first'}
        mode = self._modes.setdefault(lock, "Leader")
        if mode == "Mutex" or not worker:
            return 200, {"mode": mode}
        workers = {
            each: at
            for each, at in self._poll_times_by_lock.get(lock, {}).items()
            if now() - at < _WORKER_TIMEOUT_SECONDS[mode]
        }
        if wants_more:
            workers[worker] = now()
        self._poll_times_by_lock[lock], order = workers, [*workers]
        grants = []
        for number, name in enumerate(map(str, range(self._shard_counts[lock])) if mode == "Shards" else [""]):
            is_assigned = worker in order and order[number % len(order)] == worker
            if is_assigned and wants_more and (lock, name) not in self._holders:
                self._holders[lock, name] = _Holder(worker, pod, next(_fencing_tokens), math.inf)
            if (holder := self._holders.get((lock, name))) and holder.id == worker:
                holder.is_handing_over |= mode == "Shards" and not is_assigned
                grants.append(holder.renew() | {"shard": number})
        if mode == "Leader":
            if grants:
                workers.pop(worker, None)  # After this term, the worker rejoins at the back of the queue.
            return 200, {"mode": mode, "inMemory": True} | _POLL_AFTER_FIELD | (grants[0] if grants else {})
        shard_count = self._shard_counts[lock]
        shards = [grant | {"shardSelector": _shard_selector(grant["shard"], shard_count)} for grant in grants]
        staying, leaving = ([each for each in shards if each["handingOver"] == leaves] for leaves in (False, True))
        assignment = {"of": shard_count, "shards": staying, "leaving": leaving}
        return 200, {"mode": mode, "inMemory": True} | _POLL_AFTER_FIELD | assignment

    def _resign(self, pod: object, lock: str, worker: str, token: int | None) -> Response:
        if token:
            self._holders = {entry: holder for entry, holder in self._holders.items() if holder.token != token}
        else:
            self._poll_times_by_lock.get(lock, {}).pop(worker, None)
            self.hand_over(lock, pod, worker)
        return self._poll(pod, lock, worker, wants_more=False)


def _parse_seconds(duration: str) -> float:
    return int(duration.removesuffix("ms")) / 1000


def _shard_selector(shard: int, shard_count: int) -> str:
    start, end = (f"'0x{(number << 64) // shard_count:016x}'" for number in (shard, shard + 1))
    return f"shardRange(object.metadata.uid, {start}, {end})"
