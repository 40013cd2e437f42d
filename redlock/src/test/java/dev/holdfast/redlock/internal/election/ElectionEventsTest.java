package dev.holdfast.redlock.internal.election;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Election.Condition;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.redlock.internal.redis.RedisProcess;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The events that observers of an election receive. Uses real nodes. */
@Timeout(60)
class ElectionEventsTest {

    private static final Duration LEASE = Duration.ofSeconds(2);
    private static final Duration PATIENCE = Duration.ofSeconds(30);

    @Test
    void observersReceiveTheLossAndTheReturnOfAQuorum() throws Exception {
        List<ElectionEvent> events = new CopyOnWriteArrayList<>();
        try (RedisCluster cluster = new RedisCluster(3, LEASE);
                Election election = election(cluster)) {
            election.observe(events::add);
            election.start();
            await().atMost(PATIENCE).until(() -> election.leadership() instanceof Leadership.Leading);
            cluster.server(0).kill();
            cluster.server(1).kill();
            await().atMost(PATIENCE).until(() -> has(events, ElectionEvent.NoQuorum.class));
            assertThat(events).noneMatch(ElectionEvent.QuorumRegained.class::isInstance);
            cluster.server(0).start();
            await().atMost(PATIENCE).until(() -> has(events, ElectionEvent.QuorumRegained.class));
        }
    }

    @Test
    void stoppingElectionDoesNotLeadDuringTheRelease() throws Exception {
        List<Leadership> atLoss = new CopyOnWriteArrayList<>();
        try (RedisCluster cluster = new RedisCluster(3, LEASE);
                Election election = election(cluster)) {
            // Observers receive the loss before the release is sent.
            election.observe(event -> {
                if (event instanceof ElectionEvent.Lost lost && lost.reason() != Reason.LOST) {
                    atLoss.add(election.leadership());
                }
            });
            election.start();
            await().atMost(PATIENCE).until(() -> election.leadership() instanceof Leadership.Leading);

            Thread closing = Thread.ofVirtual().start(election::close);

            await().atMost(PATIENCE).until(() -> !atLoss.isEmpty());
            assertThat(atLoss).containsExactly(new Leadership.Stopping());
            closing.join();
        }
    }

    @Test
    void electionThatBecomesUnhealthyDuringAnAcquisitionHoldsNoLock() throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, LEASE);
                Election election = election(cluster)) {
            election.start();
            for (int i = 0; i < 100; i++) {
                election.allow(Condition.HEALTHY, true);
                // An acquisition takes about a millisecond, so these pauses hit every moment of it.
                LockSupport.parkNanos(i * 20_000L);
                election.allow(Condition.HEALTHY, false);
            }
            InternalRedlock other = cluster.client("pod-b");
            Acquisition acquisition = acquireAsync(other, Lock.named("payments", LEASE), LEASE.dividedBy(2))
                    .get(20, TimeUnit.SECONDS);
            // The wait is shorter than the lease, so no lease had to expire.
            assertThat(acquisition).isInstanceOf(Acquisition.Acquired.class);
            assertThat(election.leadership()).isInstanceOf(Leadership.Following.class);
        }
    }

    /** Simulates a process that is paused between the acquisition and its report to the election. */
    @Test
    void electionAcquiresAgainAfterALeaseThatExpiredBeforeItsReport() throws Exception {
        List<ElectionEvent> events = new CopyOnWriteArrayList<>();
        AtomicBoolean paused = new AtomicBoolean();
        try (RedisCluster cluster = new RedisCluster(3, LEASE)) {
            InternalRedlock redlock = cluster.client("pod-a", new RedlockObserver() {
                @Override
                public void contended(String lock, Acquisition result, long took) {
                    if (result instanceof Acquisition.Acquired(var lease) && paused.compareAndSet(false, true)) {
                        toEach(cluster, RedisProcess::freeze);
                        await().atMost(PATIENCE).until(() -> lease.ended().isDone());
                        toEach(cluster, RedisProcess::thaw);
                    }
                }
            });
            try (Election election = new Election(redlock, Lock.named("payments", LEASE))) {
                election.observe(events::add);
                election.start();
                await().atMost(PATIENCE)
                        .until(() -> paused.get() && election.leadership() instanceof Leadership.Leading);
            }
        }
        assertThat(events)
                .filteredOn(event -> event instanceof ElectionEvent.Lost lost && lost.reason() == Reason.LOST)
                .isNotEmpty();
    }

    /** Otherwise the engine would renew the lease forever, and {@code close} could not release it. */
    @Test
    void throwingObserverEndsTheElectionAndFreesTheLock() throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, LEASE);
                Election election = election(cluster)) {
            election.observe(event -> {
                if (event instanceof ElectionEvent.Acquired) {
                    throw new IllegalStateException("thrown by the observer");
                }
            });
            election.start();

            Acquisition next = acquireAsync(cluster.client("pod-b"), Lock.named("payments", LEASE), PATIENCE)
                    .get(PATIENCE.toSeconds(), TimeUnit.SECONDS);

            assertThat(next).isInstanceOf(Acquisition.Acquired.class);
            assertThat(election.leadership()).isNotInstanceOf(Leadership.Leading.class);
        }
    }

    @ParameterizedTest
    @ValueSource(classes = {ElectionEvent.HandingOver.class, ElectionEvent.Lost.class})
    void observerThatThrowsInAHandOverFreesTheLockAfterTheLastPromise(Class<?> throwsOn) throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, LEASE);
                Election election = election(cluster)) {
            election.observe(event -> {
                if (throwsOn.isInstance(event)) {
                    throw new IllegalStateException("thrown by the observer");
                }
            });
            InternalRedlock other = cluster.client("pod-b");
            election.start();
            await().atMost(PATIENCE).until(() -> election.leadership() instanceof Leadership.Leading);
            long askedAt = System.nanoTime();
            Duration promised = ((Leadership.Leading) election.promise()).validFor();

            election.handOver(Optional.empty());

            assertThat(other.acquire(Lock.named("payments", LEASE), LEASE.multipliedBy(5)))
                    .isInstanceOf(Acquisition.Acquired.class);
            assertThat(Duration.ofNanos(System.nanoTime() - askedAt)).isGreaterThan(promised);
        }
    }

    private static void toEach(RedisCluster cluster, Change change) {
        for (int slot = 0; slot < 3; slot++) {
            try {
                change.to(cluster.server(slot));
            } catch (IOException | InterruptedException e) {
                throw new IllegalStateException(e);
            }
        }
    }

    private interface Change {
        void to(RedisProcess server) throws IOException, InterruptedException;
    }

    private static Election election(RedisCluster cluster) {
        return new Election(cluster.client("pod-a"), Lock.named("payments", LEASE));
    }

    private static boolean has(List<ElectionEvent> events, Class<? extends ElectionEvent> kind) {
        return events.stream().anyMatch(kind::isInstance);
    }
}
