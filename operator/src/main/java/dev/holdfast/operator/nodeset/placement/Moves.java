package dev.holdfast.operator.nodeset.placement;

import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import org.jspecify.annotations.Nullable;

/**
 * How often the operator has moved nodes of a set lately. The scheduler may put a node back where it was, and each move
 * costs a vote for a while. So the pauses grow, and the moves end.
 *
 * @param count since the set was last at rest
 * @param last when the last move began
 */
record Moves(int count, Instant last) {

    /** On the StatefulSet of a set's first node, so that the next operator knows it too. */
    static final String ANNOTATION = "holdfast.dev/moves";

    static final Moves NONE = new Moves(0, Instant.EPOCH);

    private static final Duration FIRST_PAUSE = Duration.ofMinutes(2);
    private static final int MOST_DOUBLINGS = 5;
    private static final Duration REMEMBERED = Duration.ofHours(1);
    /** A set needs at most one move less than it has nodes. So at least three may be in vain. */
    private static final int MORE_THAN_NODES = 2;

    /** Reads the annotation. A text that this version does not understand counts as no move. */
    static Moves parse(@Nullable String text) {
        String[] words = text == null ? new String[0] : text.split(" ", -1);
        try {
            return words.length < 2
                    ? NONE
                    : new Moves(Math.max(0, Integer.parseInt(words[0])), Instant.parse(words[1]));
        } catch (NumberFormatException | DateTimeException _) {
            return NONE;
        }
    }

    String text() {
        return count + " " + last;
    }

    Moves andOneAt(Instant now) {
        return new Moves(count + 1, now.truncatedTo(ChronoUnit.SECONDS));
    }

    boolean areUsedUp(int nodes) {
        return count >= nodes + MORE_THAN_NODES;
    }

    /** No node moves before this time. */
    Instant pauseEnds() {
        return count == 0
                ? Instant.EPOCH
                : last.plus(FIRST_PAUSE.multipliedBy(1L << Math.min(count - 1, MOST_DOUBLINGS)));
    }

    /** Whether a set that needs no move starts anew. Not at once, because another program may pack the nodes again. */
    boolean mayBeForgotten(Instant now) {
        return count > 0 && !now.isBefore(last.plus(REMEMBERED));
    }
}
