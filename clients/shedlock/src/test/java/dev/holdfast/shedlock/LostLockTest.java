package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.InMemoryLocks;
import dev.holdfast.client.Lease;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** Tests what a reacquisition does if another pod has taken the key, and what ends it. */
class LostLockTest {

    private static final Duration HOUR = Duration.ofHours(1);

    private final InMemoryLocks locks = new InMemoryLocks();
    private final Holdfast client = locks.pod();
    private final Holdfast otherPod = locks.pod();

    @AutoClose
    private final ProviderLog log = new ProviderLog();

    @Test
    void taskWaitsForAnotherPodsRunAndItsLockAtLeastFor() throws Exception {
        SimpleLock running = begin(HOUR, Duration.ZERO);
        Lease otherRun = loseToOtherPod();
        assertThat(otherRun.isHeld()).isTrue();

        long released = System.nanoTime();
        otherRun.release(Duration.ofSeconds(1));
        log.awaitMessage("held again");

        assertThat(Duration.ofNanos(System.nanoTime() - released)).isGreaterThanOrEqualTo(Duration.ofSeconds(1));
        assertThat(isFree()).isFalse();
        running.unlock();
        assertThat(isFree()).isTrue();
    }

    @Test
    void endOfTheTaskCancelsTheReacquisition() throws Exception {
        SimpleLock running = begin(HOUR, Duration.ZERO);
        Lease otherRun = loseToOtherPod();

        running.unlock();

        assertNoReacquisitionAfter(otherRun);
    }

    @Test
    void lockAtMostForCancelsTheReacquisition() throws Exception {
        begin(Duration.ofSeconds(2), Duration.ZERO);
        Lease otherRun = loseToOtherPod();

        log.awaitMessage("lockAtMostFor has passed");

        assertNoReacquisitionAfter(otherRun);
    }

    @Test
    void taskThatEndsWithoutItsLockReacquiresItForTheRestOfLockAtLeastFor() throws Exception {
        SimpleLock running = begin(HOUR, Duration.ofSeconds(3));
        Lease otherRun = loseToOtherPod();

        running.unlock();
        otherRun.close();

        log.awaitMessage("held again");
        assertThat(isFree()).isFalse();
        await().until(this::isFree);
    }

    @Test
    void extensionWaitsForTheReacquisition() throws Exception {
        SimpleLock running = begin(HOUR, Duration.ZERO);
        Lease otherRun = loseToOtherPod();
        FutureTask<Optional<SimpleLock>> extension = startAndAwaitBlocking(() -> running.extend(HOUR, Duration.ZERO));

        otherRun.close();

        SimpleLock extended = extension.get().orElseThrow();
        assertThat(isFree()).isFalse();
        extended.unlock();
        assertThat(isFree()).isTrue();
    }

    /** ShedLock cannot unlock after an extension, so a key that came back later would stay held for ever. */
    @Test
    void refusedExtensionCancelsTheReacquisition() throws Exception {
        SimpleLock running = begin(HOUR, Duration.ZERO);
        Lease otherRun = loseToOtherPod();

        Thread.currentThread().interrupt(); // Ends the extension's wait.
        Optional<SimpleLock> extended = running.extend(HOUR, Duration.ZERO);

        assertThat(Thread.interrupted()).isTrue();
        assertThat(extended).isEmpty();
        assertNoReacquisitionAfter(otherRun);
    }

    private SimpleLock begin(Duration atMost, Duration atLeast) {
        return new HoldfastLockProvider(client, "jobs")
                .lock(new LockConfiguration(ClockProvider.now(), "nightly", atMost, atLeast))
                .orElseThrow();
    }

    private Lease loseToOtherPod() throws Exception {
        FutureTask<Optional<Lease>> waiter = startAndAwaitBlocking(() -> otherPod.acquire("jobs", "nightly", HOUR));
        locks.handOver("jobs");
        return waiter.get().orElseThrow();
    }

    private static <T> FutureTask<T> startAndAwaitBlocking(Callable<T> call) {
        FutureTask<T> result = new FutureTask<>(call);
        Thread thread = Thread.ofPlatform().daemon().start(result);
        await().until(() -> thread.getState() == Thread.State.TIMED_WAITING);
        return result;
    }

    /** Tokens in memory are consecutive, so they would show even a brief acquisition. */
    private void assertNoReacquisitionAfter(Lease otherRun) throws Exception {
        await().atMost(Duration.ofSeconds(5))
                .until(() -> Thread.getAllStackTraces().keySet().stream()
                        .noneMatch(thread -> thread.getName().equals("holdfast-shedlock")));
        otherRun.close();
        try (Lease next = otherPod.tryAcquire("jobs", "nightly").orElseThrow()) {
            assertThat(next.fencingToken()).isEqualTo(otherRun.fencingToken() + 1);
        }
    }

    private boolean isFree() throws InterruptedException {
        return otherPod.tryWithKey("jobs", "nightly", _ -> {});
    }
}
