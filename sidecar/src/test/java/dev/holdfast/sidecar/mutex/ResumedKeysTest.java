package dev.holdfast.sidecar.mutex;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock.Inspection;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.redlock.internal.redis.RedisEngines;
import dev.holdfast.redlock.internal.store.SavedLeases;
import dev.holdfast.sidecar.mutex.KeyLease.EndReason;
import dev.holdfast.sidecar.mutex.Mutex.AcquireOptions;
import dev.holdfast.sidecar.mutex.Mutex.Outcome;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Which keys the next process keeps, and when it releases the others. Uses real nodes. */
@Timeout(60)
class ResumedKeysTest {

    private static final Duration LEASE = Duration.ofSeconds(2);
    private static final Duration PATIENCE = Duration.ofSeconds(20);
    private static final AcquireOptions AUTO = new AcquireOptions(LEASE, PATIENCE, true);

    private final SystemEnvironment environment = new SystemEnvironment();
    private RedisCluster cluster;
    private InternalRedlock redlock;
    private KeyLeaseRegistry keyLeaseRegistry;
    private Mutex mutex;
    private SavedLeases saved;

    @TempDir
    private Path folder;

    @BeforeEach
    void startNodes() throws Exception {
        cluster = new RedisCluster(3, PATIENCE);
        start();
    }

    @AfterEach
    void stop() {
        redlock.close();
        saved.close();
        cluster.close();
    }

    private void start() {
        saved = SavedLeases.open(folder).orElseThrow();
        redlock = RedisEngines.open(cluster.set(), Optional.empty(), "pod-a", environment, new RedlockObserver() {});
        redlock.keepIn(saved, cluster.set().uid());
        keyLeaseRegistry = new KeyLeaseRegistry(environment, Clock.systemUTC(), (_, _) -> {});
        mutex = new Mutex(redlock, Lock.named("orders", LEASE), keyLeaseRegistry, LEASE);
        mutex.resume().forEach(CompletableFuture::join);
        redlock.dropSaved();
        redlock.start();
    }

    private void restart() {
        saved.close();
        redlock.close();
        start();
    }

    private KeyLease acquire(String key, AcquireOptions acquireOptions, Caller caller) {
        KeyLease lease = (KeyLease) ((Outcome.Acquired)
                        mutex.acquire(new Key(key), acquireOptions, caller).join())
                .lease();
        lease.trackResponseDelivery();
        return lease;
    }

    private KeyLease resumed(KeyLease before) {
        return keyLeaseRegistry.heldLeases().stream()
                .filter(lease -> lease.id().equals(before.id()))
                .findAny()
                .orElseThrow();
    }

    @Test
    void keyThatRenewsItselfStaysOnlyIfItsCallerKnowsIt() throws Exception {
        KeyLease known = acquire("known", AUTO, Caller.IDENTIFIED_BY_LEASE_ID_ONLY);
        known.markAcknowledgedByCaller();
        KeyLease askedFor = acquire("asked-for", AUTO, Caller.IDENTIFIED_BY_LEASE_ID_ONLY);
        KeyLease repeated = acquire("repeated", AUTO, Caller.IDENTIFIED_BY_LEASE_ID_ONLY);
        KeyLease unreadTwice = acquire("unread-twice", AUTO, Caller.IDENTIFIED_BY_LEASE_ID_ONLY);
        KeyLease unread = acquire("unread", AUTO, Caller.IDENTIFIED_BY_LEASE_ID_ONLY);

        restart();

        List<KeyLease> unknown = List.of(resumed(unread), resumed(unreadTwice));
        resumed(askedFor).markAcknowledgedByCaller();
        resumed(repeated).trackResponseDelivery();
        resumed(unreadTwice).trackResponseDelivery().run();
        assertThat(resumed(unreadTwice).endReason())
                .as("the first answer may have been read")
                .isEmpty();
        for (KeyLease lease : unknown) {
            lease.whenEnded().get();
            assertThat(lease.endReason()).hasValue(EndReason.RESTARTED);
            assertThat(lease.whenReleasedUnacknowledged()).isDone();
        }
        assertThat(keyLeaseRegistry.heldLeases())
                .allMatch(lease -> lease.grantValidity().compareTo(LEASE.dividedBy(4)) > 0)
                .extracting(lease -> lease.key().text())
                .containsExactlyInAnyOrder("known", "asked-for", "repeated");
    }

    /** A repeated request gets this lease, and its client must not take it for the only one of the key. */
    @Test
    void keyInARemovedSlotStillNamesItsSlot() {
        mutex.applySettings(Lock.named("orders", LEASE).withHolders(2));
        KeyLease above = Stream.of(
                        acquire("crane", AUTO, Caller.IDENTIFIED_BY_LEASE_ID_ONLY),
                        acquire("crane", AUTO, Caller.IDENTIFIED_BY_LEASE_ID_ONLY))
                .filter(lease -> lease.slot().equals(Optional.of(1)))
                .findAny()
                .orElseThrow();
        above.markAcknowledgedByCaller();
        above.grantValidity();

        restart();

        assertThat(resumed(above).slot()).contains(1);
    }

    @Test
    void keyOfAStreamIsReleasedAfterItsLastPromise() throws Exception {
        KeyLease before = acquire("stream", AUTO, Caller.STREAM);
        long promised = System.nanoTime() + before.grantValidity().toNanos();

        restart();

        KeyLease orphan = resumed(before);
        assertThat(keyLeaseRegistry.find(before.id())).isEmpty();
        assertThat(keyLeaseRegistry.endReason(before.id())).hasValue(EndReason.RESTARTED);
        try (InternalRedlock other = cluster.client("pod-b")) {
            assertThat(other.acquire(Lock.key("orders/stream", LEASE), PATIENCE))
                    .isInstanceOf(Acquisition.Acquired.class);
        }
        assertThat(System.nanoTime() - promised).isPositive();
        assertThat(orphan.endReason()).hasValue(EndReason.RESTARTED);
    }

    @Test
    void deadlineOfTheApplicationIsThatOfItsLastRenewal() throws Exception {
        KeyLease before =
                acquire("key", new AcquireOptions(PATIENCE, PATIENCE, false), Caller.IDENTIFIED_BY_LEASE_ID_ONLY);
        before.renew(Optional.of(LEASE)).get();
        Duration left = before.validFor();

        restart();

        assertThat(resumed(before).validFor()).isPositive().isLessThan(left);
    }

    @Test
    void keyOfAnOwnerLastsUntilItsExpiryBeyondARestartAndTheEndOfThePod() throws Exception {
        Duration expiry = Duration.ofHours(2);
        Lock key = Lock.key("orders/owned", LEASE);
        KeyLease before = acquire(
                "owned",
                AcquireOptions.pinned(expiry, Duration.ZERO, PATIENCE),
                new Caller(Caller.Kind.OWNER, "0".repeat(32)));

        restart();

        try (InternalRedlock other = cluster.client("pod-b")) {
            assertThat(other.acquire(key, LEASE.plusMillis(500))).isInstanceOf(Acquisition.HeldByAnother.class);
            assertThat(resumed(before).endReason()).isEmpty();

            keyLeaseRegistry.close();
            redlock.drain().get();

            assertThat(other.acquire(key, Duration.ZERO))
                    .isInstanceOfSatisfying(
                            Acquisition.Kept.class,
                            kept -> assertThat(kept.left()).isBetween(expiry.minusMinutes(1), expiry.minus(LEASE)));
        }
    }

    @Test
    void keyOfAnOwnerThatAnEarlierFormatSavedGetsPinned() throws Exception {
        Lock key = Lock.key("orders/owned", LEASE);
        InternalLease saved = (InternalLease) ((Acquisition.Acquired) redlock.acquire(key, PATIENCE)).lease();
        saved.save("version=1 id=a asked=PT48H patience=PT0S autoRenew=false caller=OWNER digest=" + "0".repeat(32)
                + " since=0 lease=PT48H renewedAt=" + environment.now().toText() + " known=true leaving=");

        restart();

        await().until(() -> redlock.findPinnedLease(key).get().isPresent());
    }

    /** A kept key lasts for 24 hours at most, so the pin stays instead. */
    @Test
    void longExpiryOfAnOwnerIsNotCutAtTheEndOfThePod() throws Exception {
        acquire(
                "owned",
                AcquireOptions.pinned(Duration.ofDays(2), Duration.ZERO, PATIENCE),
                new Caller(Caller.Kind.OWNER, "0".repeat(32)));

        keyLeaseRegistry.close();
        redlock.close();

        try (InternalRedlock other = cluster.client("pod-b")) {
            Lock key = Lock.key("orders/owned", LEASE);
            assertThat(other.acquire(key, LEASE.plusMillis(500))).isInstanceOf(Acquisition.HeldByAnother.class);
            assertThat(other.findPinnedLease(key).get()).isPresent();
        }
    }

    @Test
    void handOverGoesOn() throws Exception {
        KeyLease before = acquire("key", AUTO, Caller.IDENTIFIED_BY_LEASE_ID_ONLY);
        before.markAcknowledgedByCaller();
        before.grantValidity();
        before.handOver(EndReason.ABANDONED);

        restart();

        KeyLease after = resumed(before);
        after.whenEnded().get();
        assertThat(after.endReason()).hasValue(EndReason.ABANDONED);
    }

    private KeyGroup acquireAll(AcquireOptions acquireOptions, String... keys) {
        Outcome outcome = mutex.acquireAll(
                        Stream.of(keys).map(Key::new).toList(),
                        new Mutex.KeyRequest(acquireOptions, Caller.IDENTIFIED_BY_LEASE_ID_ONLY, Duration.ZERO, false))
                .join();
        assertThat(outcome).isInstanceOf(Outcome.Acquired.class);
        KeyGroup group = (KeyGroup) ((Outcome.Acquired) outcome).lease();
        group.markAcknowledgedByCaller();
        return group;
    }

    @Test
    void completeGroupKeepsItsIdAndItsTokens() {
        KeyGroup before = acquireAll(AUTO, "a", "b");

        restart();

        KeyGroup after = (KeyGroup) keyLeaseRegistry.find(before.id()).orElseThrow();
        assertThat(after.grantValidity()).isPositive();
        assertThat(keyLeaseRegistry.grants()).containsExactly(after);
        assertThat(after.members()).hasSize(2);
        assertThat(before.members()).allMatch(key -> resumed(key).fencingToken() == key.fencingToken());
    }

    /** The file is the same as after a crash between the saves of two keys. */
    @Test
    void groupThatLacksAKeyIsReleasedAfterItsLastPromise() throws Exception {
        KeyGroup before = acquireAll(AUTO, "a", "b");
        long promised = System.nanoTime() + before.grantValidity().toNanos();
        before.members().getLast().release(Optional.empty()).get();

        restart();

        assertThat(keyLeaseRegistry.find(before.id())).isEmpty();
        assertThat(keyLeaseRegistry.grants()).isEmpty();
        assertThat(keyLeaseRegistry.endReason(before.id())).hasValue(EndReason.RESTARTED);
        acquire("a", AUTO, Caller.IDENTIFIED_BY_LEASE_ID_ONLY);
        assertThat(System.nanoTime() - promised).isPositive();
    }

    @Test
    void lossOfOneKeyEndsTheGroupButKeepsThePromiseOfTheOthers() {
        KeyGroup group = acquireAll(AUTO, "a", "b");
        long promised = System.nanoTime() + group.grantValidity().toNanos();

        group.members().getLast().end(EndReason.LOST);

        assertThat(group.grantValidity()).isZero();
        assertThat(keyLeaseRegistry.find(group.id())).isEmpty();
        assertThat(keyLeaseRegistry.endReason(group.id())).hasValue(EndReason.LOST);
        acquire("a", AUTO, Caller.IDENTIFIED_BY_LEASE_ID_ONLY);
        assertThat(System.nanoTime() - promised).isPositive();
    }

    /** One key after another would take five leases. */
    @Test
    void keysOfACrashedHolderExpireTogether() throws Exception {
        String[] keys = {"a", "b", "c", "d", "e"};
        acquireAll(AUTO, keys);
        saved.close();
        redlock.close();
        redlock = cluster.client("pod-b");
        mutex = new Mutex(redlock, Lock.named("orders", LEASE), keyLeaseRegistry, LEASE);
        assertThat(mutex.inspect(new Key("e")).join()).singleElement().isInstanceOf(Inspection.HeldBy.class);

        assertThat(acquireAll(new AcquireOptions(LEASE, LEASE.multipliedBy(3), true), keys)
                        .members())
                .hasSize(5);
    }
}
