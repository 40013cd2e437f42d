package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class WorkLogTest {
    private static WorkLog log(String... lines) {
        return WorkLog.parse(Stream.of(lines), "till");
    }

    @Test
    void stepsOfTwoMachinesThatOverlapAreAViolation() {
        assertThat(log("100 till 1 a", "300 till 1 a", "200 till 2 b").leaders().violations())
                .hasSize(1);
        assertThat(log("400 till 2 b", "100 till 1 a", "300 till 1 a", "200 other 9 b")
                        .leaders()
                        .violations())
                .isEmpty();
    }

    @Test
    void gapBeginsAtTheLastStepBeforeAnEvent() {
        WorkLog log = log("0 till 1 a", "9000 till 1 a", "14000 till 2 b", "15000 till 2 b");

        assertThat(log.since(Instant.ofEpochMilli(10)).longestGap()).hasMillis(5);
        assertThat(log.goesOnAfter(Instant.ofEpochMilli(14))).isTrue();
        assertThat(log.goesOnAfter(Instant.ofEpochMilli(15))).isFalse();
    }
}
