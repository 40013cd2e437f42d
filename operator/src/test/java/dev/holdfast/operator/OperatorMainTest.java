package dev.holdfast.operator;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** {@code QuarantineBoundsTest} shows when a leader lacks a quorum. */
@Timeout(30)
class OperatorMainTest {

    private final AtomicInteger checks = new AtomicInteger();

    @Test
    void terminatingLeaderStaysUntilTheQuorumIsBack() throws InterruptedException {
        OperatorMain.awaitQuorum(() -> checks.incrementAndGet() < 4, Duration.ofDays(1));

        assertThat(checks).hasValue(4);
    }

    @Test
    void terminatingLeaderGivesUpAfterTheTimeout() throws InterruptedException {
        OperatorMain.awaitQuorum(() -> checks.incrementAndGet() < 50, Duration.ofMillis(1));

        assertThat(checks).hasValueLessThan(50);
    }
}
