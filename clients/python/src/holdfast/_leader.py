import contextlib
from collections.abc import Iterator

from ._clock import now
from ._errors import LeaseLostError
from ._runtime import Event, sleep_or_wake
from ._sidecar import RETRY_DELAY, Sidecar, log
from ._term import POLLS_PER_LEASE, Term
from ._worker import Worker, new_worker

# A leader's work that returns within this many seconds causes a warning. It has probably started a background task and
# returned, which gives up the leadership.
_MIN_EXPECTED_LEADER_WORK_SECONDS = 1.0
# The query of a standby's poll. The sidecar responds to a worker at once, whatever the query. But with "until", a lock
# of mode Shards rejects the poll, instead of moving shards to a caller that will never work on them. The timeout keeps
# a sidecar that ignores worker IDs from delaying its response, and so its refusal.
_CAMPAIGN_QUERY = "?until=held&timeout=1ms"


@contextlib.contextmanager
def campaign(sidecar: Sidecar, lock: str) -> Iterator[Worker]:
    """Provides the worker for one ``lead`` or ``leader`` call, registered for batched polls."""
    with new_worker(sidecar, lock) as worker:
        worker.join_batcher()
        yield worker


async def await_leadership(worker: Worker) -> Term:
    """Polls until the worker is the leader, and returns the term with its background polling already started."""
    sidecar = worker.sidecar
    # Replace the event that wakes this worker. The polling job of the previous leadership term may still be running. If
    # it shared the event, it could clear it, and this call would miss a wakeup.
    worker.state_changed = sidecar.runtime.new_event()
    while True:
        response = await worker.poll_with_retry("Leader", _CAMPAIGN_QUERY)
        if token := response.body.get("fencingToken"):
            resignation = worker.new_resign_request({"fencingToken": token})
            term = Term(sidecar, worker.lock, response.body, response.sent_at, resignation)
            if worker.try_claim_fencing_token(0, term):
                break
            await term.release()
            await sidecar.sleep(RETRY_DELAY)
        else:
            await sleep_or_wake(worker.poll_after, worker.state_changed)
    changed = worker.state_changed
    term.cleanups.append(changed.set)
    first_poll_at = now() + term.refresh_interval(POLLS_PER_LEASE, worker.poll_after)
    try:
        term.cleanups.append(
            sidecar.runtime.start_shielded(lambda: _poll_during_term(worker, term, changed, first_poll_at))
        )
        term.start_watchdog(exit_on_overrun=sidecar.exits_on_overrun(response))
    except BaseException:  # Thread.start blocks, so a signal handler may raise an exception during it.
        await term.release()
        raise
    return term


@contextlib.contextmanager
def warn_on_early_return(worker: Worker, term: Term) -> Iterator[None]:
    """Warns once if a leader's work returns almost immediately, although it was not told to stop."""
    started_at = now()
    yield
    if now() - started_at < _MIN_EXPECTED_LEADER_WORK_SECONDS and not term.stop_error():
        worker.warn_once(
            "%s: the work has returned at once, so this process no longer leads; if it starts a scheduler or another"
            " task in the background, stop that with lease.on_end, and wait in the work until the lease ends"
        )


@contextlib.contextmanager
def log_work_failure(term: Term) -> Iterator[None]:
    """Logs why a leader's work ended with an exception, and re-raises it.

    The exception might otherwise go unnoticed, because applications often never await the task or future of ``lead``.
    """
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
    """Polls the sidecar to extend the leader's validity until the term is released.

    It continues after the work was told to stop, because the polls make a hand-over wait until the work has returned.
    """
    delay = first_poll_at - now()  # If this job was cancelled and restarted, the poll may already be due.
    while term.is_renewing:
        await sleep_or_wake(delay, changed)
        if not term.is_renewing or not worker.is_running():
            return
        response = await worker.poll_once([term])
        if response.is_retryable():
            delay = min(RETRY_DELAY, term.refresh_interval(POLLS_PER_LEASE))
            continue
        if response.status == 200:
            worker.record_poll_interval(response)
        term.update(response.body, response.sent_at)
        delay = term.refresh_interval(POLLS_PER_LEASE, worker.poll_after)
