package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.local.LiveTable.PodLockState;
import dev.holdfast.local.SidecarApiClient.LockStateResponse;
import dev.holdfast.local.TermLog.ObservedTerm;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class TermLogTest {
    private static final Duration PROMISE = Duration.ofSeconds(3);

    private final TermLog log = new TermLog(PROMISE);

    @Test
    void eachEndHasItsReason() {
        at(0, holds("a", 1), follows("b"));
        at(1, follows("a"), holds("b", 2));
        at(2, follows("a"), row("b", "Leading", 2L, null, true));
        at(3, holds("a", 3), follows("b"));
        at(4, row("a", "NoQuorum", null, null, false), follows("b"));

        assertThat(turns()).containsExactly("a 0-1 Released", "b 1-3 HandedOver", "a 3-4 LostQuorum");
        assertThat(log.currentTerms()).isEmpty();
    }

    @Test
    void silentHolderStaysUntilItsPromiseEndsAndThenVanishedAtItsLastAnswer() {
        at(1, holds("a", 1));
        at(4, silent("a"));
        assertThat(turns()).containsExactly("a 1-");

        at(5, silent("a"));
        assertThat(turns()).containsExactly("a 1-1 Vanished");
    }

    @Test
    void holderThatRestartsWithinItsPromiseHasVanished() {
        at(1, holds("a", 1));
        at(2, silent("a"));
        at(3, follows("a"));

        assertThat(turns()).containsExactly("a 1-1 Vanished");
    }

    @Test
    void slowHolderKeepsItsTurn() {
        at(0, holds("a", 1));
        at(9, silent("a"));
        at(10, holds("a", 1));

        assertThat(turns()).containsExactly("a 0-");
        assertThat(log.totalTermCount()).isOne();
    }

    /** The answers of one look are true at different instants. */
    @Test
    void greaterTokenEndsTheOtherTurnOfItsSlotOnly() {
        at(0, row("a", "Leading", 5L, 0, false), row("b", "Leading", 1L, 1, false), follows("c"));
        at(1, row("a", "Leading", 5L, 0, false), row("b", "Leading", 1L, 1, false), row("c", "Leading", 6L, 0, false));

        assertThat(turns()).containsExactly("a 0-1 Released", "b 0-", "c 1-");
    }

    @Test
    void keepsTwentyTurnsAndEveryHolder() {
        for (long token = 1; token <= 30; token++) {
            at(token, row("a", "Leading", 1L, 0, false), row("b", "Leading", token, 1, false));
        }

        assertThat(turns()).hasSize(20).startsWith("a 1-", "b 12-13 Released").endsWith("b 30-");
        assertThat(log.totalTermCount()).isEqualTo(31);
    }

    private void at(long second, PodLockState... rows) {
        log.updateFromPoll(List.of(rows), Instant.ofEpochSecond(second));
    }

    private List<String> turns() {
        return log.terms().stream().map(TermLogTest::text).toList();
    }

    private static String text(ObservedTerm turn) {
        var until = turn.until();
        return turn.pod() + " " + turn.since().getEpochSecond() + "-"
                + (until == null ? "" : until.getEpochSecond() + " " + turn.ended());
    }

    private static PodLockState holds(String pod, long token) {
        return row(pod, "Leading", token, null, false);
    }

    private static PodLockState follows(String pod) {
        return row(pod, "Following", null, null, false);
    }

    private static PodLockState silent(String pod) {
        return new PodLockState(pod, "payments", null);
    }

    private static PodLockState row(
            String pod, String state, @Nullable Long token, @Nullable Integer slot, boolean handingOver) {
        return new PodLockState(
                pod,
                "payments",
                new LockStateResponse("payments", state, token != null, token, PROMISE, null, 3, slot, handingOver));
    }
}
