package dev.holdfast.redlock.internal.election;

import dev.holdfast.redlock.election.ElectionEvent.Reason;
import java.time.Duration;
import java.util.Optional;

/** Implements {@link ActiveTerm}: a thread-safe handle to one term, for callers outside the election's event loop. */
record ActiveTermHandle(ElectionState state, Term term) implements ActiveTerm {

    @Override
    public long fencingToken() {
        return term.lease.fencingToken();
    }

    @Override
    public boolean isHandingOver() {
        return !isCurrentTerm() || !term.lease.isPromising();
    }

    @Override
    public String worker() {
        return term.workerId();
    }

    @Override
    public void assign(String worker) {
        term.assignWorker(worker);
    }

    @Override
    public Duration promise() {
        return isCurrentTerm() ? term.lease.promise(Term.DEFAULT_MAX_GRANTED_VALIDITY) : Duration.ZERO;
    }

    @Override
    public Duration promisedFor() {
        return term.lease.promisedFor();
    }

    @Override
    public boolean hasGrantedValidity() {
        return term.lease.hasGrantedValidity();
    }

    @Override
    public Duration extendValidity() {
        if (term.requestedEndReason().isPresent() && state.mayExtendValidityInHandOver(term)) {
            Duration left = state.remainingHandOverTime(term);
            term.lease.extendValidity(
                    left.compareTo(Term.DEFAULT_MAX_GRANTED_VALIDITY) < 0 ? left : Term.DEFAULT_MAX_GRANTED_VALIDITY);
        }
        return promise();
    }

    @Override
    public Duration handOverDuration() {
        return term.handOverDuration(state.redlock.now());
    }

    @Override
    public void reserveForWorker() {
        term.setWorkerReservationStart(Optional.of(state.redlock.now()));
    }

    @Override
    public void cancelWorkerReservation() {
        term.setWorkerReservationStart(Optional.empty());
    }

    @Override
    public Duration remainingWorkerReservation() {
        return term.remainingWorkerReservation(state.redlock.now());
    }

    @Override
    public Duration untilRenewal() {
        return term.lease.untilRenewal();
    }

    @Override
    public void handOver(boolean mayStillWork) {
        state.driver.submit(() -> {
            if (!isHandingOver()) {
                state.handOver(mayStillWork ? Reason.UNHEALTHY : Reason.RESIGNED, "", Duration.ZERO);
            }
        });
    }

    @Override
    public void restartAfterCrash() {
        state.driver.submit(() -> state.restartTerm(term));
    }

    private boolean isCurrentTerm() {
        return state.phase().term() == term;
    }
}
