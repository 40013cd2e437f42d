package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.InMemoryLocks;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.LockException;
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
    void lockAtLeastForBeyondTheLimitIsRefusedAndChangesNothing() {
        Duration tooLong = Duration.ofHours(25);
        LockProvider table = any -> Optional.of(() -> {});
        for (LockProvider provider : List.of(one, new MigratingLockProvider(one, table))) {
            assertThatThrownBy(() -> provider.lock(terms(tooLong)))
                    .isInstanceOf(LockException.class)
                    .hasMessageContaining("24 hours at most");

            SimpleLock running = provider.lock(terms(Duration.ZERO)).orElseThrow();
            assertThatThrownBy(() -> running.extend(tooLong, tooLong)).isInstanceOf(LockException.class);
            running.unlock();
        }

        one.lock(terms(Duration.ofHours(24))).orElseThrow().unlock();
        assertThat(other.lock(terms(Duration.ZERO))).isEmpty();
    }
}
