package dev.holdfast.redlock.internal.election;

import dev.holdfast.redlock.internal.acquire.InternalContender;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The state of an election's state machine.
 *
 * <pre>
 * Idle ⇄ Watching ⇄ Campaigning → Leading → HandingOver → Releasing → (Idle, Watching, Campaigning or Stopped)
 * </pre>
 *
 * <p>A leader that resigns or loses its lease skips {@link HandingOver}. A resumed term starts in {@link Leading} or
 * {@link HandingOver}.
 */
sealed interface ElectionPhase {

    /** The term in which the application may work; null if there is none. */
    default @Nullable Term term() {
        return null;
    }

    /** The contender with which this process campaigns or watches the lock; null in all other phases. */
    default @Nullable InternalContender contender() {
        return null;
    }

    /** The election has not started yet, or it is for a shard that this pod is not contending for. */
    record Idle() implements ElectionPhase {}

    /**
     * This process may not lead, because it is suspended or a condition is not met. It only tracks who holds the lock.
     */
    record Watching(InternalContender contender) implements ElectionPhase {}

    /** This process waits in the lock's queue. It may still be in the backoff that follows its last term. */
    record Campaigning(InternalContender contender) implements ElectionPhase {}

    record Leading(Term term) implements ElectionPhase {}

    /** A hand-over is in progress: this process still leads, until the granted validity has expired. */
    record HandingOver(Term term) implements ElectionPhase {}

    /**
     * The term is over. The election waits for its listeners, and then for the Redis nodes to confirm the release.
     *
     * @param finished completes when the election has left this phase
     */
    record Releasing(Term endedTerm, CompletableFuture<Void> finished) implements ElectionPhase {}

    record Stopped() implements ElectionPhase {}
}
