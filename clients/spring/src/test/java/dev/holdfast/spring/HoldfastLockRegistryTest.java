package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.InMemoryLocks;
import dev.holdfast.client.Lease;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ConcurrentModificationException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Tests the registries of two pods. */
@Timeout(60)
@SuppressWarnings("LockNotBeforeTry")
class HoldfastLockRegistryTest {

    private final InMemoryLocks locks = new InMemoryLocks();
    private final HoldfastLockRegistry one = new HoldfastLockRegistry(locks.pod(), "jobs");
    private final HoldfastLockRegistry other = new HoldfastLockRegistry(locks.pod(), "jobs");

    @Test
    void oneThreadInAllPodsHoldsALock() throws Exception {
        Lock lock = one.obtain("report");
        lock.lock();
        try {
            one.renewLock("report");
            one.renewLock("report", Duration.ofHours(1));
            assertThat(other.obtain("report").tryLock()).isFalse();
            assertThat(other.obtain("report").tryLock(10, TimeUnit.MILLISECONDS))
                    .isFalse();
            assertThat(CompletableFuture.supplyAsync(() -> one.obtain("report").tryLock())
                            .get())
                    .isFalse();
            assertThat(other.obtain("another").tryLock()).isTrue();
        } finally {
            lock.unlock();
        }

        assertThat(other.obtain("report").tryLock()).isTrue();
        assertThatThrownBy(() -> one.renewLock("report")).isInstanceOf(IllegalStateException.class);
        assertThatThrownBy(lock::unlock).isInstanceOf(IllegalMonitorStateException.class);
    }

    @Test
    void tryLockDoesNotWaitForAReleaseAndIgnoresAnInterrupt() throws Exception {
        Lease held = locks.pod().tryAcquire("jobs", "report").orElseThrow();
        CompletableFuture.delayedExecutor(2, TimeUnit.SECONDS).execute(held::close);
        assertThat(one.obtain("report").tryLock()).isFalse();

        Thread.currentThread().interrupt();
        assertThat(one.obtain("another").tryLock()).isTrue();
        assertThat(Thread.interrupted()).isTrue();
    }

    @Test
    void ignoredTimeToLiveGetsOneWarning() {
        one.obtain("report").lock();
        try (Warnings warnings = new Warnings()) {
            one.renewLock("report", Duration.ofHours(1));
            one.renewLock("report", Duration.ofHours(1));

            assertThat(warnings.texts).singleElement().asString().contains("maxHold");
        }
    }

    /** This needs a real sidecar, because each of the in-memory locks has one holder. */
    @Test
    void lockWithSeveralHoldersIsReleasedAndRefused(@TempDir Path folder) throws Exception {
        Duration lease = Duration.ofSeconds(10);
        try (RedisCluster cluster = new RedisCluster(3, lease)) {
            NodeSet set = cluster.set();
            Files.writeString(
                    Files.createDirectories(folder.resolve("locks")).resolve("pairs.json"),
                    SidecarProcess.config("pairs", "Mutex", lease, set, set.nodes())
                            .put("holders", 2)
                            .encode());
            Map<String, String> environment = Map.of("HOLDFAST_CONFIG", folder.toString());
            try (SidecarProcess sidecar =
                            new SidecarProcess("a", "reports", lease, set, set.nodes(), environment, List.of());
                    Holdfast holdfast = Holdfast.connect(URI.create(sidecar.baseUrl()))) {
                Lock lock = new HoldfastLockRegistry(holdfast, "pairs").obtain("report");

                assertThatThrownBy(lock::lock).hasMessageContainingAll("holders: 1", "pairs");
                assertThatThrownBy(lock::tryLock).hasMessageContaining("holders: 1");

                assertThatThrownBy(lock::unlock).isInstanceOf(IllegalMonitorStateException.class);
                for (int slot = 0; slot < 2; slot++) {
                    assertThat(holdfast.tryAcquire("pairs", "report")).isPresent();
                }

                // Other calls may use such a lock inside a transaction, unlike a lock with one holder.
                new SpringTransactions().postProcessAfterInitialization(holdfast, "holdfast");
                new TransactionTemplate(new JdbcTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:")))
                        .executeWithoutResult(_ -> {
                            assertThatCode(() -> assertThat(holdfast.tryWithKey("pairs", "mail", _ -> {}))
                                            .isTrue())
                                    .doesNotThrowAnyException();
                            assertThatThrownBy(() -> holdfast.tryWithKey("orders", "mail", _ -> {}))
                                    .hasMessageContaining("open transaction");
                        });
            }
        }
    }

    @Test
    void closedClientLeavesALockWithItsThread() {
        Holdfast closing = locks.pod();
        Lock lock = new HoldfastLockRegistry(closing, "jobs").obtain("report");
        lock.lock();

        closing.close();

        assertThat(Thread.interrupted()).isFalse();
        lock.unlock();
        assertThat(other.obtain("report").tryLock()).isTrue();
    }

    @Test
    void lockIsReentrant() {
        Lock lock = one.obtain("report");
        lock.lock();
        assertThat(one.obtain("report").tryLock()).isTrue();
        lock.unlock();
        assertThat(other.obtain("report").tryLock()).isFalse();
        lock.unlock();
        assertThat(other.obtain("report").tryLock()).isTrue();
    }

    @Test
    void lostLockInterruptsItsThread() {
        Lock lock = one.obtain("report");
        lock.lock();
        locks.handOver("jobs");

        assertThatThrownBy(() -> Thread.sleep(30_000)).isInstanceOf(InterruptedException.class);
        assertThatThrownBy(lock::tryLock).isInstanceOf(ConcurrentModificationException.class);
        assertThatThrownBy(lock::unlock).isInstanceOf(ConcurrentModificationException.class);
        assertThat(other.obtain("report").tryLock()).isTrue();
    }

    @Test
    void expiresUnusedLocks() {
        Lock held = one.obtain("held");
        held.lock();
        Lock unused = one.obtain("unused");
        unused.lock();
        unused.unlock();

        one.expireUnusedOlderThan(0);

        assertThat(one.obtain("held")).isSameAs(held);
        assertThat(one.obtain("unused")).isNotSameAs(unused);
    }
}
