package dev.holdfast.sidecar.http.locks;

import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.sidecar.workers.WorkerCoordinator;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** Bundles what the HTTP routes need for one Leader lock: its election, event dispatcher, workers and health check. */
public record LeaderLock(
        InternalElection election,
        ElectionEventDispatcher eventDispatcher,
        LockWorkers workers,
        Supplier<Optional<String>> unhealthyReason) {

    /**
     * Returns the leadership state for a request without a worker id. If this pod leads, a hand-over then waits until
     * the returned validity has expired. Call it on the event loop.
     */
    public Leadership grantValidityToRequestWithoutWorkerId() {
        return workers.grantValidityToRequestWithoutWorkerId(election);
    }

    /**
     * Handles a worker's poll, whether it was sent alone or in a batch.
     *
     * @param tokens the fencing tokens of the terms under which the worker is still working
     * @param isSingleTermRun whether the worker is {@code holdfast-run --once}, which exits after one term
     */
    public WorkerCoordinator.PollResponse poll(String worker, Set<Long> tokens, boolean isSingleTermRun) {
        return workers.coordinator()
                .poll(new WorkerCoordinator.PollRequest(worker, tokens, tokens.isEmpty(), isSingleTermRun));
    }

    /**
     * Ends the term with this fencing token, because the application has stopped its work.
     *
     * @param worker the worker id; empty if the request has none
     * @param wasKilled whether the work was killed with SIGKILL. Its requests to other systems may then still be in
     *     flight
     * @param standDown how long this pod does not campaign afterwards; empty for the election's default
     * @return completes with false if the caller does not hold that term
     */
    public CompletableFuture<Boolean> resign(
            Optional<String> worker, long token, boolean wasKilled, Supplier<Optional<Duration>> standDown) {
        if (!workers.endAssignmentOfResigningWorker(worker, election, token)) {
            return CompletableFuture.completedFuture(false);
        }
        if (!wasKilled) {
            election.confirmStop(token);
        }
        return election.resign(token, standDown.get());
    }

    /**
     * Whether a request without a worker id is told that this pod holds the lock. Outside a hand-over, this is true
     * whenever this pod leads. During a hand-over, it is true only while such a request can still be granted validity.
     * That ends by the hand-over's original deadline, even if a worker gets extra time to stop.
     */
    public boolean isHeldForRequestWithoutWorkerId() {
        return election.leadership() instanceof Leadership.Leading leading
                && (!leading.handingOver() || grantValidityToRequestWithoutWorkerId() instanceof Leadership.Leading);
    }
}
