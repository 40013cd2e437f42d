package dev.holdfast.sidecar.http;

import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.sidecar.workers.Workers;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** What the routes need of a lock of mode Leader. */
record LeaderLock(Election election, LockEvents events, LockWorkers workers, Supplier<Optional<String>> whyUnhealthy) {

    /** The state for a response to a request without an id. Call it on the event loop. */
    Leadership promise() {
        return workers.promise(election);
    }

    /**
     * Serves a worker's poll, which comes alone or in a request of its process.
     *
     * @param tokens of the terms under which the worker still works
     * @param runsOnce whether the worker is a holdfast-run that ends after one term
     */
    Workers.Response poll(String worker, Set<Long> tokens, boolean runsOnce) {
        events.onRequest();
        return workers.state().poll(new Workers.Poll(worker, tokens, tokens.isEmpty(), runsOnce));
    }

    /**
     * Ends the term with this token, because its work has ended.
     *
     * @param worker empty for a request without an id
     * @param wasKilled whether the work has ended with SIGKILL, so that its requests may still be running
     * @param standDown how long this pod does not campaign afterwards; empty for the election's default
     * @return completes with false if the caller does not have that term
     */
    CompletableFuture<Boolean> resign(
            Optional<String> worker, long token, boolean wasKilled, Supplier<Optional<Duration>> standDown) {
        if (!workers.resign(worker, election, token)) {
            return CompletableFuture.completedFuture(false);
        }
        if (!wasKilled) {
            election.confirmStop(token);
        }
        return election.resign(token, standDown.get());
    }

    /** For a request without an id, a hand-over is over while it waits only for a worker. */
    boolean isHeld() {
        return election.leadership() instanceof Leadership.Leading leading
                && (!leading.handingOver() || promise() instanceof Leadership.Leading);
    }
}
