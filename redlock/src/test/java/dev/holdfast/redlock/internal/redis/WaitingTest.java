package dev.holdfast.redlock.internal.redis;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static dev.holdfast.redlock.internal.redis.RedlockOnRedisTest.acquired;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.protocol.LockNode;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Many waiters, {@code lockDelay} and {@code maxHold}. */
@Tag("slice-keys")
@Timeout(60)
class WaitingTest {

    private static final Duration LEASE = Duration.ofSeconds(2);

    /** Far longer than a test waits, so a lock that is acquired has not waited for this time. */
    private static final Duration LONG = Duration.ofMinutes(5);

    private static final int WAITERS = 100;

    private RedisCluster cluster;

    @BeforeEach
    void start() throws Exception {
        cluster = new RedisCluster(3, LEASE);
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    @Test
    void hundredWaitersAcquireInTurnWithoutAStampede() throws Exception {
        Lock lock = Lock.named("payments", LEASE);
        AtomicInteger acquireRequests = new AtomicInteger();
        Environment environment = new SystemEnvironment();
        List<LockNode> nodes = RedisEngines.connect(cluster.set(), Optional.empty(), environment).stream()
                .<LockNode>map(node -> new Counted(node, acquireRequests))
                .toList();
        try (InternalRedlock waiting =
                new InternalRedlock(nodes, "waiting", LEASE, environment, RedlockObserver.NONE).start()) {
            Lease first = acquired(acquireAsync(cluster.client("first"), lock, Duration.ofSeconds(5)));
            BlockingQueue<Lease> winners = new LinkedBlockingQueue<>();
            for (int i = 0; i < WAITERS; i++) {
                acquireAsync(waiting, lock, Duration.ofSeconds(50)).thenAccept(acquisition -> {
                    if (acquisition instanceof Acquisition.Acquired(var lease)) {
                        winners.add(lease);
                    }
                });
            }
            // By now, every waiter has polled at least once, so it knows its rank.
            Thread.sleep(LEASE.toMillis() / 2);
            acquireRequests.set(0);
            first.release();
            long last = first.fencingToken();
            for (int i = 0; i < WAITERS; i++) {
                Lease lease = winners.poll(20, TimeUnit.SECONDS);
                assertThat(lease).as("waiter %d", i).isNotNull();
                assertThat(winners).isEmpty();
                assertThat(lease.fencingToken()).isGreaterThan(last);
                last = lease.fencingToken();
                lease.release();
            }
            // In a stampede, all waiters would try on all nodes after each release. That would be 15,000 requests.
            assertThat(acquireRequests.get()).isBetween(2 * WAITERS, 3 * WAITERS * WAITERS / 10);
        }
    }

    /** All waiters poll at once then, on one thread. Nested calls would overflow its stack. */
    @Test
    void thousandsOfWaitersPollWhenTheNodesReturn() throws Exception {
        // A long lease, because so many waiters with short leases would keep the nodes busy with polls.
        Duration lease = Duration.ofSeconds(30);
        try (RedisCluster calm = new RedisCluster(3, lease)) {
            InternalRedlock waiting = calm.client("waiting");
            List<CompletableFuture<Acquisition>> asked = new ArrayList<>();
            for (int i = 0; i < 3000; i++) {
                asked.add(acquireAsync(waiting, Lock.key("held" + i % 3, lease), Duration.ofSeconds(40)));
            }
            for (int slot = 0; slot < 3; slot++) {
                calm.server(slot).command("CLIENT KILL TYPE normal");
                calm.server(slot).command("CLIENT KILL TYPE pubsub");
            }

            Lease other = acquired(acquireAsync(waiting, Lock.named("payments", lease), Duration.ofSeconds(30)));

            assertThat(other.isHeld()).isTrue();
            CompletableFuture.anyOf(asked.toArray(CompletableFuture[]::new)).get(30, TimeUnit.SECONDS);
        }
    }

    @Test
    void lockDelayFollowsAVanishedHolderButNotAnOrderlyRelease() throws Exception {
        Duration delay = Duration.ofMillis(1500);
        Lock lock = new Lock("payments", LEASE, delay, Optional.empty(), true);
        InternalRedlock vanishing = cluster.client("a");
        InternalRedlock b = cluster.client("b");
        acquired(acquireAsync(vanishing, lock, Duration.ofSeconds(5)));
        vanishing.close();

        long before = System.nanoTime();
        Lease afterVanishing = acquired(acquireAsync(b, lock, Duration.ofSeconds(20)));
        Duration waited = Duration.ofNanos(System.nanoTime() - before);
        afterVanishing.release().get(5, TimeUnit.SECONDS);

        assertThat(waited).isGreaterThan(LEASE.plus(delay));
        assertAcquiredWithoutLockDelay(cluster.client("c"), afterVanishing);
    }

    private static void assertAcquiredWithoutLockDelay(Redlock client, Lease released) throws Exception {
        Lock lock = new Lock("payments", LEASE, LONG, Optional.empty(), true);
        Lease next = acquired(acquireAsync(client, lock, Duration.ofSeconds(20)));
        assertThat(next.fencingToken()).isGreaterThan(released.fencingToken());
    }

    /** The sidecar runs and releases the lock, but its application may still be working. */
    @Test
    void lockDelayFollowsOnceAfterAnApplicationVanished() throws Exception {
        Duration delay = Duration.ofMillis(1500);
        Lock lock = new Lock("payments", LONG, delay, Optional.empty(), true);
        try (RedisCluster calm = new RedisCluster(3, LONG)) {
            Lease vanished = acquired(acquireAsync(calm.client("a"), lock, Duration.ofSeconds(5)));
            CompletableFuture<Acquisition> waiting = acquireAsync(calm.client("b"), lock, Duration.ofSeconds(20));

            long released = System.nanoTime();
            vanished.release("", Departure.VANISHED);
            Lease next = acquired(waiting);
            Duration waited = Duration.ofNanos(System.nanoTime() - released);
            next.release();

            assertThat(waited).isGreaterThanOrEqualTo(delay);
            assertAcquiredWithoutLockDelay(calm.client("c"), next);
        }
    }

    @Test
    void lockDelayFollowsALostLeaseOfARunningProcess() throws Exception {
        Duration delay = Duration.ofMillis(1500);
        Lock lock = new Lock("payments", LEASE, delay, Optional.of(Duration.ofMillis(300)), true);
        Lease lost = acquired(acquireAsync(cluster.client("a"), lock, Duration.ofSeconds(5)));
        CompletableFuture<Acquisition> waiting = acquireAsync(cluster.client("b"), lock, Duration.ofSeconds(20));

        long lastHeld = System.nanoTime();
        for (long now = lastHeld; lost.isHeld(); now = System.nanoTime()) { // No caller releases it after maxHold.
            lastHeld = now;
            Thread.sleep(1);
        }
        acquired(waiting);

        assertThat(Duration.ofNanos(System.nanoTime() - lastHeld)).isGreaterThan(delay);
    }

    /** Dapr's lock API does this, and so do callers with their own timer. */
    @Test
    void repeatedTriesWithoutWaitingTakeOverFromAVanishedHolder() throws Exception {
        Lock lock = Lock.named("payments", LEASE);
        InternalRedlock vanishing = cluster.client("a");
        Lease before = acquired(acquireAsync(vanishing, lock, Duration.ofSeconds(5)));
        vanishing.close();
        InternalRedlock b = cluster.client("b");
        List<Duration> retryAfter = new ArrayList<>();

        Lease lease = await().pollInterval(Duration.ofMillis(200))
                .until(() -> tried(b, lock, Duration.ZERO, retryAfter), Objects::nonNull);

        assertThat(lease.fencingToken()).isGreaterThan(before.fencingToken());
        assertThat(retryAfter).hasSizeGreaterThan(1).isSortedAccordingTo(Comparator.reverseOrder());
    }

    /** The delay may be longer than the wait. The answer then comes later than the caller requested. */
    @Test
    void waitShorterThanLockDelayStillAcquires() throws Exception {
        Lock lock = new Lock("payments", LEASE, Duration.ofMillis(1500), Optional.empty(), true);
        InternalRedlock vanishing = cluster.client("a");
        acquired(acquireAsync(vanishing, lock, Duration.ofSeconds(5)));
        vanishing.close();
        InternalRedlock b = cluster.client("b");

        Lease lease = await().atMost(Duration.ofSeconds(20))
                .until(() -> tried(b, lock, Duration.ofMillis(300), new ArrayList<>()), Objects::nonNull);

        assertThat(lease.isHeld()).isTrue();
    }

    private static @Nullable Lease tried(InternalRedlock redlock, Lock lock, Duration wait, List<Duration> retryAfter)
            throws Exception {
        return switch (acquireAsync(redlock, lock, wait).get(10, TimeUnit.SECONDS)) {
            case Acquisition.Acquired(var lease) -> lease;
            case Acquisition.HeldByAnother held -> {
                retryAfter.add(held.retryAfter());
                yield null;
            }
            default -> null;
        };
    }

    /** No caller holds the lock during the delay, so {@code maxHold} counts from its end. */
    @Test
    void lockDelayDoesNotCountTowardsMaxHold() throws Exception {
        Duration delay = Duration.ofMillis(1500);
        Duration maxHold = Duration.ofMillis(700);
        Lock lock = new Lock("payments", LEASE, delay, Optional.of(maxHold), true);
        InternalRedlock vanishing = cluster.client("a");
        acquired(acquireAsync(vanishing, lock, Duration.ofSeconds(5)));
        vanishing.close();
        BlockingQueue<LeaseEvent> events = new LinkedBlockingQueue<>();

        Lease lease = acquired(acquireAsync(cluster.client("b"), lock, Duration.ofSeconds(20), events::add));
        long acquired = System.nanoTime();
        LeaseEvent overdue = events.poll(5, TimeUnit.SECONDS);
        Duration held = Duration.ofNanos(System.nanoTime() - acquired);

        assertThat(overdue).isInstanceOf(LeaseEvent.Overdue.class);
        assertThat(held).isGreaterThan(maxHold.dividedBy(2));
        assertThat(lease.ended().get(10, TimeUnit.SECONDS)).isEqualTo(LeaseEvent.Ending.OVERDUE);
    }

    /** Otherwise a process that acquires many free keys with a long wait would run out of memory. */
    @Test
    void finishedContenderLeavesNoTimer() throws Exception {
        CountingTimers environment = new CountingTimers(new SystemEnvironment(), new AtomicInteger());
        try (InternalRedlock redlock = RedisEngines.open(
                        cluster.set(), Optional.empty(), "a", environment, RedlockObserver.NONE)
                .start()) {
            for (int i = 0; i < 20; i++) {
                acquired(acquireAsync(redlock, Lock.key("key" + i, LEASE), Duration.ofMinutes(5)))
                        .release()
                        .get(5, TimeUnit.SECONDS);
            }

            assertThat(environment.remembered).hasValue(0);
        }
    }

    /** Counts the pending timers of a minute or more. */
    private record CountingTimers(Environment real, AtomicInteger remembered) implements Environment {
        @Override
        public Timer after(long nanos, Runnable task) {
            Timer timer = real.after(nanos, task);
            if (nanos < Duration.ofMinutes(1).toNanos()) {
                return timer;
            }
            remembered.incrementAndGet();
            return () -> {
                timer.cancel();
                remembered.decrementAndGet();
            };
        }

        @Override
        public Tick now() {
            return real.now();
        }

        @Override
        public double drift() {
            return real.drift();
        }

        @Override
        public long wallMicros() {
            return real.wallMicros();
        }

        @Override
        public RandomGenerator random() {
            return real.random();
        }

        @Override
        public Executor callbacks() {
            return real.callbacks();
        }

        @Override
        public void report(Throwable bug) {
            real.report(bug);
        }
    }

    @Test
    void leaseIsNotRenewedBeyondMaxHold() throws Exception {
        Lock lock = new Lock("payments", LEASE, Duration.ZERO, Optional.of(Duration.ofMillis(700)), true);
        BlockingQueue<LeaseEvent> events = new LinkedBlockingQueue<>();
        InternalRedlock a = cluster.client("a");
        Lease lease = acquired(acquireAsync(a, lock, Duration.ofSeconds(5), events::add));

        LeaseEvent overdue = events.poll(5, TimeUnit.SECONDS);
        LeaseEvent.Ending ending = lease.ended().get(10, TimeUnit.SECONDS);
        Lease next = acquired(acquireAsync(cluster.client("b"), lock, Duration.ofSeconds(10)));

        assertThat(overdue).isInstanceOf(LeaseEvent.Overdue.class);
        assertThat(ending).isEqualTo(LeaseEvent.Ending.OVERDUE);
        assertThat(lease.isHeld()).isFalse();
        assertThat(next.fencingToken()).isGreaterThan(lease.fencingToken());
    }

    /** Counts the acquisitions that a node receives. */
    private record Counted(LockNode node, AtomicInteger acquireRequests) implements LockNode {
        @Override
        public String address() {
            return node.address();
        }

        @Override
        public void send(Request request, Consumer<Reply> reply) {
            if (request instanceof Request.Acquire) {
                acquireRequests.incrementAndGet();
            }
            node.send(request, reply);
        }

        @Override
        public void flush() {
            node.flush();
        }

        @Override
        public Subscription subscribe(String lock, Runnable active, Consumer<Reply.Observed> observer) {
            return node.subscribe(lock, active, observer);
        }

        @Override
        public void observe(Runnable lost) {
            node.observe(lost);
        }

        @Override
        public void close() {
            node.close();
        }
    }
}
