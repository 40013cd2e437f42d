package dev.holdfast.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class StepLogTest {
    @Test
    void gapCountsFromTheLastStepBeforeTheEvent() {
        var log = StepLog.parse("0 x a\n9000 x a\n11520 x b\n11500 x b\n99000 y incomple");

        assertThat(log.longestGapAfter(10_000)).isEqualTo(2.5);
        assertThat(log.countAfter(10_000)).isEqualTo(2);
        assertThat(log.elections()).isEqualTo(1);
    }
}
