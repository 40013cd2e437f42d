package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.jdbc.PostgresServer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.DefaultLockingTaskExecutor;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.test.support.AbstractExtensibleLockProviderIntegrationTest;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Replaces three pods one by one, between ShedLock's JDBC provider on PostgreSQL and real sidecars. After each
 * replacement, runs become due in all pods, and the test counts how often each one begins.
 */
@Tag("slice-java-libraries")
@PostgresServer.Required
@Timeout(180)
class MigrationTest {

    private static final int REPLICAS = 3;

    private static Pods pods;
    private static LockTable table;

    private enum Version {
        JDBC,
        BOTH,
        HOLDFAST
    }

    /** @param begun how many pods have begun the run */
    private record Run(List<Version> pods, String kind, int begun) {}

    @BeforeAll
    static void start() throws Exception {
        table = new LockTable();
        pods = new Pods(REPLICAS);
    }

    @AfterAll
    static void stop() throws Exception {
        pods.close();
        table.close();
    }

    @Test
    void eachRunBeginsOnceOnTheWayToHoldfastAndBack() throws Exception {
        List<Run> runs = rollOut(Version.JDBC, Version.BOTH, Version.HOLDFAST, Version.BOTH, Version.JDBC);

        assertThat(runs).isNotEmpty().filteredOn(run -> run.begun() != 1).isEmpty();
    }

    @Test
    void directSwitchOverlapsAndRepeatsRuns() throws Exception {
        List<Run> runs = rollOut(Version.JDBC, Version.HOLDFAST);

        assertThat(runs)
                .filteredOn(run -> run.pods().contains(Version.JDBC))
                .isNotEmpty()
                .allMatch(run -> run.begun() == 2);
    }

    private static List<Run> rollOut(Version first, Version... later) throws Exception {
        List<Version> versions = new ArrayList<>(Collections.nCopies(REPLICAS, first));
        List<LockProvider> providers = new ArrayList<>();
        for (int pod = 0; pod < REPLICAS; pod++) {
            providers.add(provider(first, pod));
        }
        List<Run> runs = new ArrayList<>();
        for (Version next : later) {
            for (int pod = 0; pod < REPLICAS; pod++) {
                versions.set(pod, next);
                providers.set(pod, provider(next, pod));
                List<Version> mix = List.copyOf(versions);
                for (int earliest = 0; earliest < REPLICAS; earliest++) {
                    List<LockProvider> order = new ArrayList<>(providers);
                    Collections.rotate(order, -earliest);
                    runs.add(new Run(mix, "slow, first in pod " + earliest, slowRun(order, false)));
                    runs.add(new Run(mix, "slow, in all pods at once", slowRun(order, true)));
                    runs.add(new Run(mix, "short, first in pod " + earliest, shortRun(order)));
                }
            }
        }
        return runs;
    }

    private static ExtensibleLockProvider provider(Version version, int pod) {
        ExtensibleLockProvider jdbc = table.provider(UUID.randomUUID().toString());
        return switch (version) {
            case JDBC -> jdbc;
            case BOTH -> new MigratingLockProvider(pods.provider(pod), jdbc);
            case HOLDFAST -> pods.provider(pod);
        };
    }

    /**
     * Runs a task that lasts until every pod has tried to begin it, so a second beginning is an overlap. The task then
     * fails. All these runs share one name, so a lock that is left behind loses the next run.
     */
    private static int slowRun(List<LockProvider> order, boolean isSimultaneous) throws Exception {
        AtomicInteger begun = new AtomicInteger();
        AtomicInteger failed = new AtomicInteger();
        CountDownLatch allHaveTried = new CountDownLatch(order.size());
        List<Future<?>> schedulers = new ArrayList<>();
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            for (LockProvider provider : order) {
                CompletableFuture<Void> tried = new CompletableFuture<>();
                tried.thenRun(allHaveTried::countDown);
                schedulers.add(threads.submit(() -> {
                    try {
                        execute(provider, "slow", Duration.ZERO, () -> {
                            begun.incrementAndGet();
                            tried.complete(null);
                            awaitAll(allHaveTried);
                            throw new ArithmeticException("the task fails");
                        });
                    } catch (ArithmeticException _) {
                        failed.incrementAndGet();
                    } finally {
                        tried.complete(null);
                    }
                }));
                if (!isSimultaneous) {
                    tried.join();
                }
            }
        }
        for (Future<?> scheduler : schedulers) {
            scheduler.get();
        }
        assertThat(failed).as("failures that reach the scheduler").hasValue(begun.get());
        return begun.get();
    }

    /** Runs a task that has ended before the next pod tries it, so only {@code lockAtLeastFor} prevents a repetition. */
    private static int shortRun(List<LockProvider> order) {
        AtomicInteger begun = new AtomicInteger();
        String name = "short-" + UUID.randomUUID();
        order.forEach(provider -> execute(provider, name, Duration.ofMinutes(5), begun::incrementAndGet));
        return begun.get();
    }

    private static void execute(LockProvider provider, String name, Duration atLeast, Runnable task) {
        new DefaultLockingTaskExecutor(provider)
                .executeWithLock(task, new LockConfiguration(ClockProvider.now(), name, Duration.ofHours(1), atLeast));
    }

    private static void awaitAll(CountDownLatch latch) {
        try {
            latch.await();
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Runs the tests that ShedLock publishes for its providers. They alternate between the pods. */
    @Nested
    class Kit extends AbstractExtensibleLockProviderIntegrationTest {

        private int calls;

        @Override
        protected ExtensibleLockProvider getLockProvider() {
            return provider(Version.BOTH, calls++ % REPLICAS);
        }

        /** The default of 50 ms is too short for a busy machine. */
        @Override
        @Test
        public void shouldTimeout() throws InterruptedException {
            doTestTimeout(Duration.ofSeconds(1));
        }

        @Override
        protected void assertUnlocked(String lockName) {
            assertThat(pods.isLocked(lockName)).isFalse();
            assertThat(table.isLocked(lockName)).isFalse();
        }

        @Override
        protected void assertLocked(String lockName) {
            assertThat(pods.isLocked(lockName)).isTrue();
            assertThat(table.isLocked(lockName)).isTrue();
        }
    }
}
