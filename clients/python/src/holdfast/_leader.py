import contextlib
from collections.abc import Iterator

from ._lease import POLLS_PER_LEASE, Term
from ._runtime import Event, pause
from ._sidecar import RETRY_DELAY, Sidecar
from ._worker import Worker, new_worker


@contextlib.contextmanager
def campaign(sidecar: Sidecar, lock: str) -> Iterator[Worker]:
    with new_worker(sidecar, lock) as worker:
        worker.connect()
        yield worker


async def await_leadership(worker: Worker) -> Term:
    sidecar = worker.sidecar
    worker.changed = sidecar.runtime.event()  # The polls of the last term may still clear the old one.
    while True:
        # Only an older sidecar waits with its response.
        response = await worker.poll("Leader", "?until=held&timeout=30s", wait=30)
        if token := response.body.get("fencingToken"):
            term = Term(sidecar, response.body, response.sent_at, worker.resignation({"fencingToken": token}))
            if worker.may_start(0, term):
                break
            await term.release()
            await sidecar.sleep(RETRY_DELAY)
        else:
            await pause(worker.poll_after or RETRY_DELAY, worker.changed)
    changed = worker.changed
    term.cancel_renewal = changed.set
    sidecar.runtime.start(lambda: _keep_polling(worker, term, changed))
    return term


async def _keep_polling(worker: Worker, term: Term, changed: Event) -> None:
    """Goes on while the work stops, because a hand-over waits for that. An older sidecar does not wait."""
    delay = term.interval(POLLS_PER_LEASE, worker.poll_after)
    while not term.is_over:
        await pause(delay, changed)
        if term.is_over or not (worker.poll_after or term.is_held()):
            return
        response = await worker.sidecar.send(worker.get(running=[term]))
        if response.may_retry():
            delay = min(RETRY_DELAY, term.interval(POLLS_PER_LEASE))
            continue
        if response.status == 200:
            worker.on_poll(response)
        term.update(response.body, response.sent_at)
        delay = term.interval(POLLS_PER_LEASE, worker.poll_after)
