package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.InMemoryLocks;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicInteger;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.KeepAliveLockProvider;
import net.javacrumbs.shedlock.support.LockException;
import net.javacrumbs.shedlock.util.TrackingLockProviderWrapper;
import org.junit.jupiter.api.Test;

/** Tests that a task has both locks or neither, whichever provider refuses or fails. */
class MigratingLockProviderTest {

    private static final Duration HOUR = Duration.ofHours(1);
    private static final Duration SHORT = Duration.ofSeconds(1);

    private final RuntimeException databaseDown = new IllegalStateException("the database is down");

    private final InMemoryLocks locks = new InMemoryLocks();
    private final Holdfast client = locks.pod();
    private final HoldfastLockProvider ours = new HoldfastLockProvider(client, "jobs");
    private final LockProvider otherPod = new HoldfastLockProvider(locks.pod(), "jobs");
    private final LockProvider old = new OldProvider(new HoldfastLockProvider(new InMemoryLocks().pod(), "table"));
    private final LockProvider both = new MigratingLockProvider(ours, old);

    /** Hides the type of a second set of locks in memory. */
    private record OldProvider(LockProvider locks) implements LockProvider {
        @Override
        public Optional<SimpleLock> lock(LockConfiguration terms) {
            return locks.lock(terms);
        }
    }

    @Test
    void lockAtLeastForKeepsBothLocks() {
        both.lock(terms(HOUR)).orElseThrow().unlock();

        assertThat(isFree(old)).isFalse();
        assertThat(isFree(otherPod)).isFalse();
    }

    @Test
    void refusalByHoldfastLeavesTheOldLockFree() {
        assertThat(otherPod.lock(terms(Duration.ZERO))).isPresent();

        assertThat(both.lock(terms(HOUR))).isEmpty();
        assertThat(isFree(old)).isTrue();
    }

    @Test
    void failureOfHoldfastLeavesTheOldLockFree() {
        client.close();

        assertThatThrownBy(() -> both.lock(terms(HOUR))).isInstanceOf(LockException.class);
        assertThat(isFree(old)).isTrue();
    }

    @Test
    void refusalByTheOldProviderFreesHoldfastsLockDespiteLockAtLeastFor() {
        assertThat(old.lock(terms(Duration.ZERO))).isPresent();

        assertThat(both.lock(terms(HOUR))).isEmpty();
        assertThat(isFree(otherPod)).isTrue();
    }

    @Test
    void failureOfTheOldProviderFreesHoldfastsLockDespiteLockAtLeastFor() {
        LockProvider failing = new MigratingLockProvider(ours, _ -> {
            throw databaseDown;
        });

        assertThatThrownBy(() -> failing.lock(terms(HOUR))).isSameAs(databaseDown);
        assertThat(isFree(otherPod)).isTrue();
    }

    @Test
    void taskDoesNotBeginIfHoldfastsLockIsLostWhileTheOldProviderIsSlow() {
        LockProvider slow = new MigratingLockProvider(ours, terms -> {
            locks.handOver("jobs");
            return old.lock(terms);
        });

        assertThatThrownBy(() -> slow.lock(terms(HOUR))).hasMessageContaining("has ended");
        assertThat(isFree(old)).isTrue();
        assertThat(isFree(otherPod)).isTrue();
    }

    @Test
    void failedExtensionKeepsBothLocksAndFailedUnlockStillFreesHoldfasts() {
        SimpleLock running = new MigratingLockProvider(
                        ours,
                        _ -> Optional.of(() -> {
                            throw databaseDown;
                        }))
                .lock(terms(Duration.ZERO))
                .orElseThrow();

        assertThatThrownBy(() -> running.extend(HOUR, HOUR)).isInstanceOf(UnsupportedOperationException.class);
        assertThat(isFree(otherPod)).isFalse();
        assertThatThrownBy(running::unlock).isSameAs(databaseDown);
        assertThat(isFree(otherPod)).isTrue();
    }

    @Test
    void extensionThatTheOldProviderRefusesFreesHoldfastsLock() {
        LockProvider expiring = new MigratingLockProvider(ours, _ -> old.lock(terms(Duration.ZERO, Duration.ZERO)));

        SimpleLock running = expiring.lock(terms(Duration.ZERO)).orElseThrow();
        await().until(() -> isFree(old));

        assertThat(running.extend(HOUR, HOUR)).isEmpty();
        assertThat(isFree(otherPod)).isTrue();
    }

    @Test
    void extensionThatHoldfastRefusesFreesTheOldLock() {
        SimpleLock running = both.lock(terms(Duration.ZERO)).orElseThrow();
        locks.handOver("jobs");

        assertThat(running.extend(HOUR, Duration.ZERO)).isEmpty();
        assertThat(isFree(old)).isTrue();
    }

    @Test
    void bothLocksOfATaskThatOverrunsEnd() {
        assertThat(both.lock(terms(SHORT, Duration.ZERO))).isPresent();

        await().until(() -> isFree(otherPod) && isFree(old));
    }

    /** A failure does not show that the old lock has expired. */
    @Test
    void holdfastsLockOfATaskThatOverrunsStaysWhileTheOldProviderFails() {
        AtomicInteger calls = new AtomicInteger();
        SimpleLock running = new MigratingLockProvider(ours, terms -> {
                    if (calls.incrementAndGet() > 1) {
                        throw databaseDown;
                    }
                    return old.lock(terms);
                })
                .lock(terms(SHORT, Duration.ZERO))
                .orElseThrow();

        await().until(() -> calls.get() > 3);

        assertThat(isFree(otherPod)).isFalse();
        running.unlock();
    }

    @Test
    void holdfastsLockOutlastsLockAtMostForIfAWrappedOldOneIsKeptAlive() {
        try (ScheduledExecutorService extender = Executors.newSingleThreadScheduledExecutor()) {
            // ShedLock's class refuses less than 30 s.
            LockProvider keptAlive = new KeepAliveLockProvider(old::lock, extender) {
                @Override
                public Optional<SimpleLock> lock(LockConfiguration ignored) {
                    return super.lock(terms(Duration.ZERO));
                }
            };
            TrackingLockProviderWrapper wrapped = new TrackingLockProviderWrapper(keptAlive);
            SimpleLock running = new MigratingLockProvider(ours, wrapped)
                    .lock(terms(SHORT, Duration.ZERO))
                    .orElseThrow();

            await().during(SHORT.multipliedBy(3)).until(() -> !isFree(otherPod));
            running.unlock();
            assertThat(wrapped.getActiveLocks()).isEmpty();
            assertThat(isFree(otherPod)).isTrue();
        }
    }

    @Test
    void holdfastsLockStaysIfAnOldOneThatShouldBeKeptAliveExpires() {
        try (ScheduledExecutorService extender = Executors.newSingleThreadScheduledExecutor()) {
            // It extends nothing, as during an outage of its database.
            LockProvider lapsing = new KeepAliveLockProvider(old::lock, extender) {
                @Override
                public Optional<SimpleLock> lock(LockConfiguration terms) {
                    return old.lock(terms);
                }
            };
            SimpleLock running = new MigratingLockProvider(ours, lapsing)
                    .lock(terms(SHORT, Duration.ZERO))
                    .orElseThrow();

            await().during(SHORT.multipliedBy(3)).until(() -> !isFree(otherPod));
            assertThat(isFree(old)).isTrue();
            running.unlock();
            assertThat(isFree(otherPod)).isTrue();
        }
    }

    @Test
    void providerThatWouldWaitForItselfIsRefused() {
        assertThatThrownBy(() -> new MigratingLockProvider(ours, ours)).hasMessageContaining("already uses Holdfast");
        assertThatThrownBy(() -> new MigratingLockProvider(ours, both)).hasMessageContaining("already uses Holdfast");
    }

    private static LockConfiguration terms(Duration atLeast) {
        return terms(HOUR, atLeast);
    }

    private static LockConfiguration terms(Duration atMost, Duration atLeast) {
        return new LockConfiguration(ClockProvider.now(), "nightly", atMost, atLeast);
    }

    private static boolean isFree(LockProvider provider) {
        Optional<SimpleLock> lock = provider.lock(terms(Duration.ZERO));
        lock.ifPresent(SimpleLock::unlock);
        return lock.isPresent();
    }
}
