package dev.holdfast.sidecar.mutex;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.sidecar.mutex.Mutex.AcquireOptions;
import dev.holdfast.sidecar.mutex.Mutex.Outcome;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A process that ends in order leaves no keys on the nodes. */
@Timeout(120)
class KeyLeaseRegistryTest {

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final AcquireOptions TERMS = new AcquireOptions(LEASE, Duration.ofSeconds(5), true);

    @Test
    void noKeyIsLeftIfTheProcessEndsDuringAcquisitions() throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, LEASE)) {
            for (int i = 0; i < 30; i++) {
                String pod = "pod-" + i + "-";
                InternalRedlock redlock = cluster.client(pod);
                KeyLeaseRegistry keyLeaseRegistry =
                        new KeyLeaseRegistry(new SystemEnvironment(), Clock.systemUTC(), (_, _) -> {});
                Mutex mutex = new Mutex(redlock, Lock.named("orders", LEASE), keyLeaseRegistry, LeaseTiming.MAX_LEASE);
                List<CompletableFuture<Outcome>> asked = new ArrayList<>();
                for (int key = 0; key < 200; key++) {
                    // Two requests share each key, so half of them wait.
                    asked.add(mutex.acquire(new Key(pod + key / 2), TERMS, Caller.IDENTIFIED_BY_LEASE_ID_ONLY));
                }
                LockSupport.parkNanos(i * 300_000L);
                keyLeaseRegistry.close();
                redlock.drain().get(10, TimeUnit.SECONDS);
                redlock.close();
                assertThat(asked).allMatch(CompletableFuture::isDone);
                assertThat(leftOf(cluster, pod)).as("after %d x 300 µs", i).isEmpty();
            }
        }
    }

    /** A busy machine runs timers late, so this process may stop between the deadline of a key and its timer. */
    @Test
    void lockDelayFollowsAnApplicationThatVanishedBeforeTheShutdown() throws Exception {
        Lock lock = new Lock("orders", Duration.ofSeconds(1), Duration.ofSeconds(3), Optional.empty(), true);
        AcquireOptions renewedByApplication = new AcquireOptions(lock.leaseDuration(), Duration.ofMillis(500), false);
        Key key = new Key("1");
        try (RedisCluster cluster = new RedisCluster(3, LEASE);
                InternalRedlock first = cluster.client("first");
                InternalRedlock second = cluster.client("second")) {
            KeyLeaseRegistry keyLeaseRegistry = new KeyLeaseRegistry(new LateTimers(), Clock.systemUTC(), (_, _) -> {});
            Outcome held = new Mutex(first, lock, keyLeaseRegistry, LeaseTiming.MAX_LEASE)
                    .acquire(key, renewedByApplication, Caller.IDENTIFIED_BY_LEASE_ID_ONLY)
                    .get(10, TimeUnit.SECONDS);
            KeyLease lease = (KeyLease) ((Outcome.Acquired) held).lease();
            while (lease.validFor().isPositive()) {
                Thread.sleep(1);
            }
            keyLeaseRegistry.stop().get(10, TimeUnit.SECONDS);
            first.drain().get(10, TimeUnit.SECONDS);

            long stopped = System.nanoTime();
            new Mutex(
                            second,
                            lock,
                            new KeyLeaseRegistry(new SystemEnvironment(), Clock.systemUTC(), (_, _) -> {}),
                            LeaseTiming.MAX_LEASE)
                    .acquire(key, renewedByApplication, Caller.IDENTIFIED_BY_LEASE_ID_ONLY)
                    .get(10, TimeUnit.SECONDS);
            assertThat(Duration.ofNanos(System.nanoTime() - stopped)).isGreaterThanOrEqualTo(lock.lockDelay());
        }
    }

    /** The application has ended without a release, but a query of it may still run. */
    @Test
    void lockDelayFollowsAKeyWhoseValidityIsCutShortByThePodsEnd() throws Exception {
        Lock lock = new Lock("orders", LEASE, Duration.ofSeconds(2), Optional.empty(), true);
        Key key = new Key("1");
        try (RedisCluster cluster = new RedisCluster(3, LEASE);
                InternalRedlock first = cluster.client("first");
                InternalRedlock second = cluster.client("second")) {
            KeyLeaseRegistry keyLeaseRegistry =
                    new KeyLeaseRegistry(new SystemEnvironment(), Clock.systemUTC(), (_, _) -> {});
            Outcome held = new Mutex(first, lock, keyLeaseRegistry, LeaseTiming.MAX_LEASE)
                    .acquire(key, TERMS, Caller.IDENTIFIED_BY_LEASE_ID_ONLY)
                    .get(10, TimeUnit.SECONDS);
            assertThat(((Outcome.Acquired) held).lease().grantValidity()).isGreaterThan(lock.lockDelay());
            long ended = System.nanoTime();

            keyLeaseRegistry.close();

            first.drain().get(10, TimeUnit.SECONDS);
            Outcome next = new Mutex(
                            second,
                            lock,
                            new KeyLeaseRegistry(new SystemEnvironment(), Clock.systemUTC(), (_, _) -> {}),
                            LeaseTiming.MAX_LEASE)
                    .acquire(key, TERMS, Caller.IDENTIFIED_BY_LEASE_ID_ONLY)
                    .get(10, TimeUnit.SECONDS);
            assertThat(next).isInstanceOf(Outcome.Acquired.class);
            assertThat(Duration.ofNanos(System.nanoTime() - ended)).isGreaterThanOrEqualTo(lock.lockDelay());
        }
    }

    /** Another thread of the application may still rely on the earlier answer. */
    @Test
    void shorterRenewalKeepsEarlierPromises() throws Exception {
        Lock lock = Lock.named("orders", LEASE);
        Key key = new Key("1");
        try (RedisCluster cluster = new RedisCluster(3, LEASE);
                InternalRedlock first = cluster.client("first");
                InternalRedlock second = cluster.client("second")) {
            Outcome held = new Mutex(
                            first,
                            lock,
                            new KeyLeaseRegistry(new SystemEnvironment(), Clock.systemUTC(), (_, _) -> {}),
                            LeaseTiming.MAX_LEASE)
                    .acquire(
                            key,
                            new AcquireOptions(Duration.ofSeconds(3), Duration.ZERO, false),
                            Caller.IDENTIFIED_BY_LEASE_ID_ONLY)
                    .get(10, TimeUnit.SECONDS);
            KeyLease lease = (KeyLease) ((Outcome.Acquired) held).lease();
            long asked = System.nanoTime();
            Duration promised = lease.grantValidity();
            lease.renew(Optional.of(Duration.ofMillis(100)));

            new Mutex(
                            second,
                            lock,
                            new KeyLeaseRegistry(new SystemEnvironment(), Clock.systemUTC(), (_, _) -> {}),
                            LeaseTiming.MAX_LEASE)
                    .acquire(
                            key,
                            new AcquireOptions(LEASE, Duration.ofSeconds(10), true),
                            Caller.IDENTIFIED_BY_LEASE_ID_ONLY)
                    .get(20, TimeUnit.SECONDS);

            assertThat(Duration.ofNanos(System.nanoTime() - asked)).isGreaterThanOrEqualTo(promised);
            assertThat(lease.endReason()).contains(KeyLease.EndReason.EXPIRED);
        }
    }

    /** The locks that this holder still has, on all nodes. */
    private static List<String> leftOf(RedisCluster cluster, String holder) throws Exception {
        List<String> left = new ArrayList<>();
        for (int slot = 0; slot < 3; slot++) {
            left.addAll(cluster.server(slot).heldBy(holder));
        }
        return left;
    }

    private static final class LateTimers implements Environment {
        private final Environment system = new SystemEnvironment();

        @Override
        public Tick now() {
            return system.now();
        }

        @Override
        public double drift() {
            return system.drift();
        }

        @Override
        public long wallMicros() {
            return system.wallMicros();
        }

        @Override
        public RandomGenerator random() {
            return system.random();
        }

        @Override
        public Timer after(long nanos, Runnable task) {
            return system.after(nanos + 1_000_000_000, task);
        }

        @Override
        public Executor callbacks() {
            return system.callbacks();
        }

        @Override
        public void report(Throwable bug) {
            system.report(bug);
        }
    }
}
