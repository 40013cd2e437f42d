import contextlib
from collections.abc import Iterator

from ._clock import now
from ._errors import LeaseLostError
from ._runtime import Event, pause
from ._sidecar import RETRY_DELAY, Sidecar, log
from ._term import POLLS_PER_LEASE, Term
from ._worker import Worker, new_worker

_EARLY_RETURN_THRESHOLD = 1.0


@contextlib.contextmanager
def campaign(sidecar: Sidecar, lock: str) -> Iterator[Worker]:
    with new_worker(sidecar, lock) as worker:
        worker.join_batcher()
        yield worker


async def await_leadership(worker: Worker) -> Term:
    sidecar = worker.sidecar
    worker.state_changed = sidecar.runtime.new_event()  # The polls of the last term may still clear the old one.
    while True:
        # Only an older sidecar waits with its response.
        response = await worker.poll_with_retry("Leader", "?until=held&timeout=30s", wait=30)
        if token := response.body.get("fencingToken"):
            resignation = worker.resign_request({"fencingToken": token})
            term = Term(sidecar, worker.lock, response.body, response.sent_at, resignation)
            if worker.admit_term(0, term):
                break
            await term.release()
            await sidecar.sleep(RETRY_DELAY)
        else:
            await pause(worker.poll_after or RETRY_DELAY, worker.state_changed)
    changed = worker.state_changed
    term.cleanups.append(changed.set)
    first_poll_at = now() + term.refresh_interval(POLLS_PER_LEASE, worker.poll_after)
    try:
        term.cleanups.append(
            sidecar.runtime.start_persistent(lambda: _poll_during_term(worker, term, changed, first_poll_at))
        )
        term.start_watchdog()
    except BaseException:  # The start of a thread waits, so a signal handler may raise in it.
        await term.release()
        raise
    return term


@contextlib.contextmanager
def warn_on_early_return(worker: Worker, term: Term) -> Iterator[None]:
    started_at = now()
    yield
    if now() - started_at < _EARLY_RETURN_THRESHOLD and not term.stop_error():
        worker.warn_once(
            "%s: the work has returned at once, so this process no longer leads; if it starts a scheduler or another"
            " task in the background, stop that with lease.on_end, and wait in the work until the lease ends"
        )


@contextlib.contextmanager
def log_failure(term: Term) -> Iterator[None]:
    """Also logs what reaches the caller, because nobody may await the task or the future of ``lead``."""
    try:
        yield
    except LeaseLostError as lost:
        term.log_stop_reason(lost)
        raise
    except Exception as error:
        if not term.stop_error():
            log.warning("%s: this process gives up the lead, because the work has raised %r", term.name, error)
        raise


async def _poll_during_term(worker: Worker, term: Term, changed: Event, first_poll_at: float) -> None:
    """Goes on while the work stops, because a hand-over waits for that. An older sidecar does not wait."""
    delay = first_poll_at - now()  # After a restart of this job, the next poll may be due.
    while term.is_renewing:
        await pause(delay, changed)
        if not term.is_renewing or not worker.is_running() or not (worker.poll_after or term.is_held()):
            return
        response = await worker.poll_once([term])
        if response.is_retryable():
            delay = min(RETRY_DELAY, term.refresh_interval(POLLS_PER_LEASE))
            continue
        if response.status == 200:
            worker.record_poll_interval(response)
        term.update(response.body, response.sent_at)
        delay = term.refresh_interval(POLLS_PER_LEASE, worker.poll_after)
