package dev.holdfast.redlock.election;

import dev.holdfast.redlock.Contender;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * What an election does at the moment.
 *
 * <pre>
 * Idle ⇄ Watching ⇄ Campaigning → Leading → HandingOver → Releasing → (Idle, Watching, Campaigning or Stopped)
 * </pre>
 *
 * A leader that resigns or loses its lease skips {@link HandingOver}. A resumed term begins with {@link Leading} or
 * {@link HandingOver}.
 */
sealed interface ElectionPhase {

    /** The term in which the application may work; null if there is none. */
    default @Nullable Term term() {
        return null;
    }

    /** Null unless this process watches the lock or campaigns. */
    default @Nullable Contender contender() {
        return null;
    }

    /** The election has not started, or its shard is not wanted. */
    record Idle() implements ElectionPhase {}

    /** This process must not lead, so it only follows who does. */
    record Watching(Contender contender) implements ElectionPhase {}

    /** This process waits in the lock's queue. It may still stand down after its last term. */
    record Campaigning(Contender contender) implements ElectionPhase {}

    record Leading(Term term) implements ElectionPhase {}

    /** This process leads until its last promise has run out. */
    record HandingOver(Term term) implements ElectionPhase {}

    /** The term is over. The election waits for its listeners, and then for the nodes. */
    record Releasing(Term ended, CompletableFuture<Void> finished) implements ElectionPhase {}

    record Stopped() implements ElectionPhase {}
}
