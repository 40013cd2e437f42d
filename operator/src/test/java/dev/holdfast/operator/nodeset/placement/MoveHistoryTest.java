package dev.holdfast.operator.nodeset.placement;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.NullSource;
import org.junit.jupiter.params.provider.ValueSource;

class MoveHistoryTest {

    private static final Instant NOON = Instant.parse("2026-01-01T12:00:00Z");

    /** Moves as early as allowed, with a new operator each time. */
    private static List<Long> minutesOfAllMoves(int nodes) {
        List<Long> minutes = new ArrayList<>();
        Instant now = NOON;
        for (MoveHistory moveHistory = MoveHistory.NONE;
                !moveHistory.isLimitReached(nodes);
                now = moveHistory.backoffEndsAt()) {
            minutes.add(Duration.between(NOON, now).toMinutes());
            moveHistory = MoveHistory.parse(moveHistory.withMoveAt(now).toAnnotationValue());
        }
        return minutes;
    }

    @Test
    void thePausesDoubleAndTheMovesEnd() {
        assertThat(minutesOfAllMoves(3)).containsExactly(0L, 2L, 6L, 14L, 30L);
        assertThat(minutesOfAllMoves(9)).hasSize(11).endsWith(254L, 318L, 382L);
    }

    @Test
    void movesAreRememberedForAnHour() {
        MoveHistory one = MoveHistory.NONE.withMoveAt(NOON);

        assertThat(one.isExpired(NOON.plusSeconds(3599))).isFalse();
        assertThat(one.isExpired(NOON.plusSeconds(3600))).isTrue();
        assertThat(MoveHistory.NONE.isExpired(NOON)).isFalse();
    }

    @ParameterizedTest
    @NullSource
    @ValueSource(strings = {"", "3", "many 2026-01-01T12:00:00Z", "3 noon"})
    void anotherTextCountsAsNoMove(String text) {
        assertThat(MoveHistory.parse(text)).isEqualTo(MoveHistory.NONE);
    }
}
