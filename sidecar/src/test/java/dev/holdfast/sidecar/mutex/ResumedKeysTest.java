package dev.holdfast.sidecar.mutex;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.Redlock.Inspection;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.SavedLeases;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.redis.RedisCluster;
import dev.holdfast.sidecar.mutex.KeyLease.Ending;
import dev.holdfast.sidecar.mutex.Mutex.Outcome;
import dev.holdfast.sidecar.mutex.Mutex.Terms;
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
    private static final Terms AUTO = new Terms(LEASE, PATIENCE, true);

    private final SystemEnvironment environment = new SystemEnvironment();
    private RedisCluster cluster;
    private Redlock redlock;
    private Leases leases;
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
        redlock = cluster.set().open("pod-a", environment, new RedlockObserver() {});
        redlock.keepIn(saved, cluster.set().uid());
        leases = new Leases(environment, Clock.systemUTC(), (_, _) -> {});
        mutex = new Mutex(redlock, Lock.named("orders", LEASE), leases, LEASE);
        mutex.resume().forEach(CompletableFuture::join);
        redlock.dropSaved();
        redlock.start();
    }

    private void restart() {
        saved.close();
        redlock.close();
        start();
    }

    private KeyLease acquire(String key, Terms terms, Caller caller) {
        KeyLease lease = (KeyLease)
                ((Outcome.Acquired) mutex.acquire(new Key(key), terms, caller).join()).lease();
        lease.report();
        return lease;
    }

    private KeyLease resumed(KeyLease before) {
        return leases.held().stream()
                .filter(lease -> lease.id().equals(before.id()))
                .findAny()
                .orElseThrow();
    }

    @Test
    void keyThatRenewsItselfStaysOnlyIfItsCallerKnowsIt() throws Exception {
        KeyLease known = acquire("known", AUTO, Caller.PLAIN);
        known.confirm();
        KeyLease askedFor = acquire("asked-for", AUTO, Caller.PLAIN);
        KeyLease repeated = acquire("repeated", AUTO, Caller.PLAIN);
        KeyLease unreadTwice = acquire("unread-twice", AUTO, Caller.PLAIN);
        KeyLease unread = acquire("unread", AUTO, Caller.PLAIN);

        restart();

        List<KeyLease> unknown = List.of(resumed(unread), resumed(unreadTwice));
        resumed(askedFor).confirm();
        resumed(repeated).report();
        resumed(unreadTwice).report().run();
        assertThat(resumed(unreadTwice).ending())
                .as("the first answer may have been read")
                .isEmpty();
        for (KeyLease lease : unknown) {
            lease.ended().get();
            assertThat(lease.ending()).hasValue(Ending.RESTARTED);
            assertThat(lease.givenBack()).isDone();
        }
        assertThat(leases.held())
                .allMatch(lease -> lease.promise().compareTo(LEASE.dividedBy(4)) > 0)
                .extracting(lease -> lease.key().text())
                .containsExactlyInAnyOrder("known", "asked-for", "repeated");
    }

    /** A repeated request gets this lease, and its client must not take it for the only one of the key. */
    @Test
    void keyInARemovedSlotStillNamesItsSlot() {
        mutex.change(Lock.named("orders", LEASE).withHolders(2));
        KeyLease above = Stream.of(acquire("crane", AUTO, Caller.PLAIN), acquire("crane", AUTO, Caller.PLAIN))
                .filter(lease -> lease.slot().equals(Optional.of(1)))
                .findAny()
                .orElseThrow();
        above.confirm();
        above.promise();

        restart();

        assertThat(resumed(above).slot()).contains(1);
    }

    @Test
    void keyOfAStreamIsReleasedAfterItsLastPromise() throws Exception {
        KeyLease before = acquire("stream", AUTO, Caller.STREAM);
        long promised = System.nanoTime() + before.promise().toNanos();

        restart();

        KeyLease orphan = resumed(before);
        assertThat(leases.find(before.id())).isEmpty();
        assertThat(leases.ending(before.id())).hasValue(Ending.RESTARTED);
        try (Redlock other = cluster.client("pod-b")) {
            assertThat(other.acquire(Lock.key("orders/stream", LEASE), PATIENCE))
                    .isInstanceOf(Acquisition.Acquired.class);
        }
        assertThat(System.nanoTime() - promised).isPositive();
        assertThat(orphan.ending()).hasValue(Ending.RESTARTED);
    }

    @Test
    void deadlineOfTheApplicationIsThatOfItsLastRenewal() throws Exception {
        KeyLease before = acquire("key", new Terms(PATIENCE, PATIENCE, false), Caller.PLAIN);
        before.renew(Optional.of(LEASE)).get();
        Duration left = before.validFor();

        restart();

        assertThat(resumed(before).validFor()).isPositive().isLessThan(left);
    }

    @Test
    void keyOfAnOwnerLastsUntilItsExpiryBeyondARestartAndTheEndOfThePod() throws Exception {
        Duration expiry = Duration.ofHours(2);
        Lock key = Lock.key("orders/owned", LEASE);
        KeyLease before =
                acquire("owned", new Terms(expiry, PATIENCE, false), new Caller(Caller.Kind.OWNER, "0".repeat(32)));
        assertThat(before.promiseAll()).isTrue();

        restart();

        try (Redlock other = cluster.client("pod-b")) {
            assertThat(other.acquire(key, LEASE.plusMillis(500))).isInstanceOf(Acquisition.HeldByAnother.class);
            assertThat(resumed(before).ending()).isEmpty();

            leases.close();
            redlock.drain().get();

            assertThat(other.acquire(key, Duration.ZERO))
                    .isInstanceOfSatisfying(
                            Acquisition.Kept.class,
                            kept -> assertThat(kept.left()).isBetween(expiry.minusMinutes(1), expiry.minus(LEASE)));
        }
    }

    @Test
    void handOverGoesOn() throws Exception {
        KeyLease before = acquire("key", AUTO, Caller.PLAIN);
        before.confirm();
        before.promise();
        before.handOver(Ending.ABANDONED);

        restart();

        KeyLease after = resumed(before);
        after.ended().get();
        assertThat(after.ending()).hasValue(Ending.ABANDONED);
    }

    private KeyGroup acquireAll(Terms terms, String... keys) {
        Outcome outcome = mutex.acquireAll(Stream.of(keys).map(Key::new).toList(), terms, Caller.PLAIN)
                .join();
        assertThat(outcome).isInstanceOf(Outcome.Acquired.class);
        KeyGroup group = (KeyGroup) ((Outcome.Acquired) outcome).lease();
        group.confirm();
        return group;
    }

    @Test
    void completeGroupKeepsItsIdAndItsTokens() {
        KeyGroup before = acquireAll(AUTO, "a", "b");

        restart();

        KeyGroup after = (KeyGroup) leases.find(before.id()).orElseThrow();
        assertThat(after.promise()).isPositive();
        assertThat(leases.grants()).containsExactly(after);
        assertThat(after.members()).hasSize(2);
        assertThat(before.members()).allMatch(key -> resumed(key).fencingToken() == key.fencingToken());
    }

    /** The file is the same as after a crash between the saves of two keys. */
    @Test
    void groupThatLacksAKeyIsReleasedAfterItsLastPromise() throws Exception {
        KeyGroup before = acquireAll(AUTO, "a", "b");
        long promised = System.nanoTime() + before.promise().toNanos();
        before.members().getLast().release(Optional.empty()).get();

        restart();

        assertThat(leases.find(before.id())).isEmpty();
        assertThat(leases.grants()).isEmpty();
        assertThat(leases.ending(before.id())).hasValue(Ending.RESTARTED);
        acquire("a", AUTO, Caller.PLAIN);
        assertThat(System.nanoTime() - promised).isPositive();
    }

    @Test
    void lossOfOneKeyEndsTheGroupButKeepsThePromiseOfTheOthers() {
        KeyGroup group = acquireAll(AUTO, "a", "b");
        long promised = System.nanoTime() + group.promise().toNanos();

        group.members().getLast().end(Ending.LOST);

        assertThat(group.promise()).isZero();
        assertThat(leases.find(group.id())).isEmpty();
        assertThat(leases.ending(group.id())).hasValue(Ending.LOST);
        acquire("a", AUTO, Caller.PLAIN);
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
        mutex = new Mutex(redlock, Lock.named("orders", LEASE), leases, LEASE);
        assertThat(mutex.inspect(new Key("e")).join()).singleElement().isInstanceOf(Inspection.HeldBy.class);

        assertThat(acquireAll(new Terms(LEASE, LEASE.multipliedBy(3), true), keys)
                        .members())
                .hasSize(5);
    }
}
