package dev.holdfast.sidecar;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.sidecar.kubernetes.ContainerRestarts;
import dev.holdfast.sidecar.mutex.Caller;
import dev.holdfast.sidecar.mutex.Key;
import dev.holdfast.sidecar.mutex.KeyLeaseRegistry;
import dev.holdfast.sidecar.mutex.Mutex;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OrphanedKeysTest {
    private static final Duration LEASE = Duration.ofSeconds(10);

    /** The key is acquired at second 0, and the pod is read at second 60. */
    @ParameterizedTest
    @CsvSource({
        "-100, 30, false, 0, false",
        "-100, 30, true, 1, true",
        "-100, 58, false, 1, true",
        "-100, -50, false, 0, true",
        "20, 30, false, 1, true"
    })
    void keyIsReleasedOnlyIfItsCallerIsCertainlyDead(
            int started, int restarted, boolean hasSecondContainer, int reported, boolean isKept) throws Exception {
        try (RedisCluster cluster = new RedisCluster(1, LEASE);
                InternalRedlock redlock = cluster.client("pod")) {
            FakeTime time = new FakeTime();
            KeyLeaseRegistry keyLeaseRegistry = new KeyLeaseRegistry(time, Clock.systemUTC(), (_, _) -> {});
            new Mutex(redlock, Lock.named("orders", LEASE), keyLeaseRegistry, LEASE)
                    .acquire(
                            new Key("k"),
                            new Mutex.AcquireOptions(LEASE, LEASE, true),
                            Caller.IDENTIFIED_BY_LEASE_ID_ONLY)
                    .get();
            time.advance(ofSeconds(60));
            OrphanedKeys orphans =
                    new OrphanedKeys(keyLeaseRegistry, Clock.fixed(Instant.ofEpochSecond(60), ZoneOffset.UTC));
            var run = new ContainerRestarts.PreviousRun(
                    Optional.of(Instant.ofEpochSecond(started)), Optional.of(Instant.ofEpochSecond(restarted)));

            orphans.onContainerRestarts(new ContainerRestarts(
                    hasSecondContainer
                            ? List.of(run, new ContainerRestarts.PreviousRun(Optional.empty(), Optional.empty()))
                            : List.of(run)));

            await().during(ofMillis(200))
                    .until(() -> keyLeaseRegistry.heldLeases().isEmpty() != isKept);
            assertThat(orphans.countPossiblyOrphanedKeys("orders")).isEqualTo(reported);
        }
    }

    /** The key is pinned at second 0. A status that shows no later start may be out of date, and proves nothing. */
    @ParameterizedTest
    @CsvSource({
        "PLAIN, 1, false, false",
        "PLAIN, 0, false, true",
        "PLAIN, -50, false, true",
        "PLAIN, 1, true, true",
        "OWNER, 1, false, true"
    })
    void pinEndsOnlyWhenEveryContainerHasRestarted(
            Caller.Kind kind, int restarted, boolean hasSecondContainer, boolean isKept) throws Exception {
        try (RedisCluster cluster = new RedisCluster(1, LEASE);
                InternalRedlock redlock = cluster.client("pod")) {
            FakeTime time = new FakeTime();
            Clock clock = Clock.fixed(Instant.EPOCH, ZoneOffset.UTC);
            KeyLeaseRegistry keyLeaseRegistry = new KeyLeaseRegistry(time, clock, (_, _) -> {});
            new Mutex(redlock, Lock.named("orders", LEASE), keyLeaseRegistry, LEASE)
                    .acquire(
                            new Key("k"),
                            Mutex.AcquireOptions.pinned(Duration.ofHours(1), Duration.ZERO, LEASE),
                            new Caller(kind, kind == Caller.Kind.OWNER ? "0".repeat(32) : ""))
                    .get();
            time.advance(ofSeconds(60));
            var run =
                    new ContainerRestarts.PreviousRun(Optional.empty(), Optional.of(Instant.ofEpochSecond(restarted)));
            var neverRestarted = new ContainerRestarts.PreviousRun(Optional.empty(), Optional.empty());
            OrphanedKeys orphans = new OrphanedKeys(keyLeaseRegistry, clock);

            keyLeaseRegistry.releaseAbandonedAutoRenewKeys();
            orphans.onContainerRestarts(ContainerRestarts.NONE);
            orphans.onContainerRestarts(
                    new ContainerRestarts(hasSecondContainer ? List.of(run, neverRestarted) : List.of(run)));

            await().during(ofMillis(200))
                    .until(() -> keyLeaseRegistry.heldLeases().isEmpty() != isKept);
        }
    }
}
