package dev.holdfast.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class StepLogTest {
    @Test
    void wholeLinesCountInTheOrderOfTheirTimes() {
        var log = StepLog.parse("0 x 1 a\n11500000 x 2 b\n9000000 x 1 a\n11520000 z 3 b\n99000000 y 4 incomple");

        assertThat(log.countAfter(10_000)).isEqualTo(2);
        assertThat(log.elections()).isEqualTo(2);
        assertThat(log.electionsWithOneStep()).isEqualTo(1);
        assertThat(log.countElectionsLedBy("b")).isEqualTo(2);
    }
}
