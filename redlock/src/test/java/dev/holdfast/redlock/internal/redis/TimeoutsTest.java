package dev.holdfast.redlock.internal.redis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.Request;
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
        timeouts.detectProcessStallNanos(at(seconds), 0, at(seconds));
        return timeouts.requestTimeoutNanos(REQUEST, true);
    }

    @Test
    void timeoutIsTwiceTheSlowestRecentResponse() {
        timeouts.onResponse(USUAL / 2, at(1));
        assertThat(timeoutAt(1)).isEqualTo(USUAL);

        timeouts.onResponse(2 * USUAL, at(2));
        timeouts.onResponse(USUAL, at(3));
        assertThat(timeoutAt(21)).isEqualTo(4 * USUAL);
        assertThat(timeoutAt(22)).isEqualTo(USUAL);
    }

    @Test
    void backoffIsBoundedAndNeedsAConnection() {
        timeouts.onResponse(100 * USUAL, at(1));

        assertThat(timeouts.requestTimeoutNanos(REQUEST, true)).isEqualTo(8 * USUAL);
        assertThat(timeouts.requestTimeoutNanos(REQUEST, false)).isEqualTo(USUAL);
    }
}
