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

class MovesTest {

    private static final Instant NOON = Instant.parse("2026-01-01T12:00:00Z");

    /** Moves as early as allowed, with a new operator each time. */
    private static List<Long> minutesOfAllMoves(int nodes) {
        List<Long> minutes = new ArrayList<>();
        Instant now = NOON;
        for (Moves moves = Moves.NONE; !moves.areUsedUp(nodes); now = moves.pauseEnds()) {
            minutes.add(Duration.between(NOON, now).toMinutes());
            moves = Moves.parse(moves.andOneAt(now).text());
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
        Moves one = Moves.NONE.andOneAt(NOON);

        assertThat(one.mayBeForgotten(NOON.plusSeconds(3599))).isFalse();
        assertThat(one.mayBeForgotten(NOON.plusSeconds(3600))).isTrue();
        assertThat(Moves.NONE.mayBeForgotten(NOON)).isFalse();
    }

    @ParameterizedTest
    @NullSource
    @ValueSource(strings = {"", "3", "many 2026-01-01T12:00:00Z", "3 noon"})
    void anotherTextCountsAsNoMove(String text) {
        assertThat(Moves.parse(text)).isEqualTo(Moves.NONE);
    }
}
