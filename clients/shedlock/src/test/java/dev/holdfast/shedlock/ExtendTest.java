package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.client.InMemoryLocks;
import java.time.Duration;
import java.util.Optional;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.Test;

class ExtendTest {

    private static final Duration HOUR = Duration.ofHours(1);

    @Test
    void lockIsNotExtendedAfterLockAtMostFor() {
        HoldfastLockProvider provider = new HoldfastLockProvider(new InMemoryLocks().pod(), "orders");
        SimpleLock overrun = provider.lock(terms(Duration.ofNanos(1))).orElseThrow();
        SimpleLock next = await().until(() -> provider.lock(terms(HOUR)), Optional::isPresent)
                .orElseThrow();

        assertThat(overrun.extend(HOUR, Duration.ZERO)).isEmpty();
        assertThat(next.extend(HOUR, Duration.ZERO)).isPresent();
    }

    private static LockConfiguration terms(Duration atMost) {
        return new LockConfiguration(ClockProvider.now(), "nightly", atMost, Duration.ZERO);
    }
}
