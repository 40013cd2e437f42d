package dev.holdfast.redlock.redis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Request;
import dev.holdfast.redlock.Tick;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class TimeoutsTest {
    private static final Request REQUEST = new Request.Status("nonce");
    private static final long USUAL = REQUEST.timeout().toNanos();

    private final Timeouts timeouts = new Timeouts(at(0));

    private static Tick at(long seconds) {
        long nanos = Duration.ofSeconds(seconds).toNanos();
        return new Tick(nanos, nanos, nanos);
    }

    private long timeoutAt(long seconds) {
        timeouts.onCheck(at(seconds), at(seconds));
        return timeouts.of(REQUEST, true);
    }

    @Test
    void backoffIsBoundedAndEndsAMinuteAfterTheLastSilence() {
        for (int second = 1; second <= 5; second++) {
            timeouts.backOff(at(second));
        }

        assertThat(timeoutAt(64)).isEqualTo(4 * USUAL);
        assertThat(timeoutAt(65)).isEqualTo(USUAL);
    }

    @Test
    void requestWithoutAConnectionKeepsItsTimeout() {
        timeouts.backOff(at(1));

        assertThat(timeouts.of(REQUEST, false)).isEqualTo(USUAL);
    }
}
