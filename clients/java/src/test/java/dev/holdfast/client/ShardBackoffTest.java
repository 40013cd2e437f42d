package dev.holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class ShardBackoffTest {

    private static final long SECOND = 1_000_000_000;

    private final ShardBackoff backoff = new ShardBackoff();

    @Test
    void pauseDoublesUpToHalfAMinute() {
        long now = -100 * SECOND; // Readings of the clock may be negative.
        assertThat(backoff.remainingDelay(now)).isZero();
        for (int seconds : List.of(1, 2, 4, 8, 16, 30, 30)) {
            backoff.recordFailure(now);
            assertThat(backoff.remainingDelay(now)).isEqualTo(Duration.ofSeconds(seconds));
            now += (seconds + 1) * SECOND;
            assertThat(backoff.remainingDelay(now)).isZero();
        }
    }

    @Test
    void successOrALongTimeEndsTheRow() {
        backoff.recordFailure(0);
        backoff.recordSuccess();
        backoff.recordFailure(0);
        assertThat(backoff.remainingDelay(0)).isEqualTo(Duration.ofSeconds(1));

        backoff.recordFailure(301 * SECOND);
        assertThat(backoff.remainingDelay(301 * SECOND)).isEqualTo(Duration.ofSeconds(1));
    }
}
