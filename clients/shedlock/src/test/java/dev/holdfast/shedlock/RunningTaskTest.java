package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.InMemoryLocks;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.logging.Logger;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.Test;

class RunningTaskTest {

    private final InMemoryLocks locks = new InMemoryLocks();
    private final Holdfast client = locks.pod();
    private final HoldfastLockProvider one = new HoldfastLockProvider(client, "jobs");
    private final HoldfastLockProvider other = new HoldfastLockProvider(locks.pod(), "jobs");

    private static LockConfiguration terms(Duration atLeast) {
        return new LockConfiguration(ClockProvider.now(), "nightly", Duration.ofDays(7), atLeast);
    }

    @Test
    void taskIsSkippedEvenIfItEndsSoon() {
        SimpleLock running = one.lock(terms(Duration.ZERO)).orElseThrow();
        CompletableFuture.delayedExecutor(2, TimeUnit.SECONDS).execute(running::unlock);

        assertThat(other.lock(terms(Duration.ZERO))).isEmpty();
    }

    @Test
    void taskKeepsItsLockWhenTheClientIsClosed() {
        SimpleLock running = one.lock(terms(Duration.ZERO)).orElseThrow();

        client.close();

        running.extend(Duration.ofHours(1), Duration.ZERO).orElseThrow().unlock();
        assertThat(other.lock(terms(Duration.ZERO))).isPresent();
    }

    @Test
    void lockAtLeastForBeyondTheLimitGetsAWarning() {
        Logger logger = Logger.getLogger(HoldfastLockProvider.class.getName());
        List<String> warnings = new ArrayList<>();
        logger.setFilter(entry -> !warnings.add(entry.getMessage()));
        try {
            one.lock(terms(Duration.ofDays(6))).orElseThrow().unlock();
        } finally {
            logger.setFilter(null);
        }

        assertThat(warnings).anyMatch(text -> text.contains("24 more hours"));
    }
}
