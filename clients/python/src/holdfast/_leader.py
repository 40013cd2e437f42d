import contextlib
import threading
from collections.abc import Iterator

from ._errors import NestedError
from ._lease import POLLS_PER_LEASE, Term
from ._sidecar import RETRY_DELAY, Request, Sidecar, lock_path


class Candidate:
    """This process's part in a lock of mode Leader or Shards."""

    def __init__(self) -> None:
        self.running = threading.Lock()
        self._tokens: dict[int, int] = {}  # The last one of each shard.

    def may_start(self, shard: int, term: Term) -> bool:
        """Allows each token once. Its resignation may be on its way, and would release the lock under new work."""
        is_new = self._tokens.get(shard) != term.token
        self._tokens[shard] = term.token
        return is_new and not term.error()


# The sidecar cannot tell two clients of a pod apart, so they share their candidates.
_candidates: dict[str, Candidate] = {}


@contextlib.contextmanager
def campaign(sidecar: Sidecar, lock: str) -> Iterator[Candidate]:
    candidate = _candidates.setdefault(sidecar.url + lock_path(lock), Candidate())
    if not candidate.running.acquire(blocking=False):
        raise NestedError(f"this process already runs work for {lock}; do both in the same call")
    try:
        yield candidate
    finally:
        candidate.running.release()


async def await_leadership(sidecar: Sidecar, lock: str, candidate: Candidate) -> Term:
    while True:
        _, grant, sent_at = await sidecar.state(lock, "Leader")
        if token := grant.get("fencingToken"):
            term = Term(sidecar, grant, sent_at, Request("POST", lock_path(lock) + "/resign", {"fencingToken": token}))
            if candidate.may_start(0, term):
                break
            await term.release()
        await sidecar.sleep(RETRY_DELAY)
    sidecar.runtime.start(lambda: term.renew(Request("GET", lock_path(lock)), POLLS_PER_LEASE, events_of=lock))
    return term
