package dev.holdfast.operator.nodeset.placement;

import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import org.jspecify.annotations.Nullable;

/**
 * Counts the recent evictions that were made to spread a set's Redis nodes. The scheduler may put a pod back where it
 * was, and each move takes a Redis node out of the quorum for a while, so moves use exponential backoff and are limited
 * in number.
 *
 * @param count the number of moves since the placement was last stable
 * @param lastMoveAt when the last move began
 */
record MoveHistory(int count, Instant lastMoveAt) {

    /**
     * The annotation that stores the move history on the set's first StatefulSet, so that it survives an operator
     * restart.
     */
    static final String ANNOTATION = "holdfast.dev/moves";

    static final MoveHistory NONE = new MoveHistory(0, Instant.EPOCH);

    private static final Duration INITIAL_BACKOFF = Duration.ofMinutes(2);
    private static final int MAX_BACKOFF_DOUBLINGS = 5;
    private static final Duration RETENTION_PERIOD = Duration.ofHours(1);
    /**
     * The number of Redis nodes plus this value is the maximum number of evictions to spread them. Spreading n nodes
     * takes at most n - 1 evictions, so the limit tolerates at least three that do not help.
     */
    private static final int EVICTIONS_ALLOWED_BEYOND_REDIS_NODE_COUNT = 2;

    /** Parses the annotation. A missing or unrecognized value is treated as no moves. */
    static MoveHistory parse(@Nullable String text) {
        String[] words = text == null ? new String[0] : text.split(" ", -1);
        try {
            return words.length < 2
                    ? NONE
                    : new MoveHistory(Math.max(0, Integer.parseInt(words[0])), Instant.parse(words[1]));
        } catch (NumberFormatException | DateTimeException _) {
            return NONE;
        }
    }

    String toAnnotationValue() {
        return count + " " + lastMoveAt;
    }

    MoveHistory withMoveAt(Instant now) {
        return new MoveHistory(count + 1, now.truncatedTo(ChronoUnit.SECONDS));
    }

    boolean isLimitReached(int nodeCount) {
        return count >= nodeCount + EVICTIONS_ALLOWED_BEYOND_REDIS_NODE_COUNT;
    }

    /** Returns the earliest time for the next move. */
    Instant backoffEndsAt() {
        return count == 0
                ? Instant.EPOCH
                : lastMoveAt.plus(INITIAL_BACKOFF.multipliedBy(1L << Math.min(count - 1, MAX_BACKOFF_DOUBLINGS)));
    }

    /**
     * Whether the last eviction is so long ago that this history can be reset. It is not reset as soon as the pods are
     * spread, because another controller may put them on one Kubernetes node again.
     */
    boolean isExpired(Instant now) {
        return count > 0 && !now.isBefore(lastMoveAt.plus(RETENTION_PERIOD));
    }
}
