package dev.holdfast.operator.api;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class LeaseExpiryWaitTest {

    @Test
    void forgetsOnlyTheWaitsThatNobodyChecks() {
        AtomicLong nanos = new AtomicLong(Long.MAX_VALUE);
        LeaseExpiryWait waits = new LeaseExpiryWait(nanos::get);
        waits.reset("deleted");
        waits.reset("waiting");
        nanos.addAndGet(Duration.ofHours(2).toNanos());
        waits.reset("waiting");

        waits.remove("another");

        assertThat(List.of("deleted", "waiting")).filteredOn(waits::contains).containsExactly("waiting");
    }

    @Test
    void beginsAgainAfterAnOutageOfTheCache() {
        AtomicLong nanos = new AtomicLong();
        AtomicLong outages = new AtomicLong();
        LeaseExpiryWait waits = new LeaseExpiryWait(nanos::get, outages::get);
        Duration lease = Duration.ofSeconds(10);
        assertThat(waits.hasElapsed("lock", lease)).isFalse();

        nanos.addAndGet(2 * lease.toNanos());
        outages.incrementAndGet();
        assertThat(waits.hasElapsed("lock", lease)).isFalse();

        nanos.addAndGet(2 * lease.toNanos());
        assertThat(waits.hasElapsed("lock", lease)).isTrue();
    }
}
