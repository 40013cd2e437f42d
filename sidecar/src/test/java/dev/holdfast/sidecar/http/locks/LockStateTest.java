package dev.holdfast.sidecar.http.locks;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition.Holder;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import org.junit.jupiter.api.Test;

class LockStateTest {

    private static Object since(Instant acquiredAt) {
        long token = ChronoUnit.MICROS.between(Instant.EPOCH, acquiredAt);
        return LockState.holderJson(new Holder("pod-a", token), false).getValue("since");
    }

    /** After one acquisition by a host whose clock shows 2099, all later tokens of the lock are from that year. */
    @Test
    void timeOfAnAcquisitionIsUnknownIfItsTokenIsFromTheFuture() {
        Instant anHourAgo = Instant.now().minus(Duration.ofHours(1)).truncatedTo(ChronoUnit.MILLIS);

        assertThat(since(anHourAgo)).isEqualTo(anHourAgo.toString());
        assertThat(since(Instant.parse("2099-01-01T00:00:00Z"))).isNull();
    }
}
