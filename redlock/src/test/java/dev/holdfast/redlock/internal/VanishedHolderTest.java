package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.acquire.InternalContender;
import dev.holdfast.redlock.internal.protocol.Request;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** {@link Contender#WHILE_VANISHED} waits for a holder that has crashed, and for no other. */
class VanishedHolderTest {

    private static final Duration LEASE = Duration.ofSeconds(30);
    private static final Duration LONGEST = LEASE.multipliedBy(2);
    private static final Lock LOCK = Lock.named("payments", LEASE);
    private static final Duration ROUND_TRIPS = VirtualNodes.ROUND_TRIP.multipliedBy(20);

    private final VirtualNodes nodes = VirtualNodes.withFixedLatency();

    private CompletableFuture<Acquisition> watch(String client) {
        return acquireAsync(nodes.client(client, LONGEST), LOCK, Contender.WHILE_VANISHED);
    }

    /** Writes the record of a holder that has crashed. */
    private void vanishedHolder(Duration lease) {
        for (int slot = 0; slot < 3; slot++) {
            nodes.server(slot)
                    .write(new Request.Acquire(
                            LOCK.name(),
                            "x.1@crashed",
                            1,
                            lease.toMillis(),
                            0,
                            Request.ExpiryEvidence.NO_EXPIRY_EVIDENCE,
                            "",
                            5));
        }
    }

    private static void assertAcquired(CompletableFuture<Acquisition> acquisition) {
        assertThat(acquisition).isCompletedWithValueMatching(Acquisition.Acquired.class::isInstance);
    }

    private static void assertHeldBy(String holder, CompletableFuture<Acquisition> acquisition) {
        assertThat(acquisition)
                .isCompletedWithValueMatching(result -> result instanceof Acquisition.HeldByAnother held
                        && held.holder().pod().equals(holder));
    }

    @Test
    void freeLockIsAcquiredAtOnce() {
        CompletableFuture<Acquisition> asked = watch("a");
        nodes.advance(ROUND_TRIPS);

        assertAcquired(asked);
    }

    @Test
    void contenderIsRefusedAsSoonAsTheHolderRenews() {
        acquireAsync(nodes.client("holder", LONGEST), LOCK, Duration.ZERO);
        nodes.advance(ROUND_TRIPS);
        CompletableFuture<Acquisition> asked = watch("a");
        nodes.advance(Duration.ofSeconds(5));
        assertThat(asked).isNotDone();

        nodes.advance(LEASE.dividedBy(3).minusSeconds(5));

        assertHeldBy("holder", asked);
    }

    @Test
    void processThatOnlyWatchesKnowsWhenTheHolderHasVanished() {
        vanishedHolder(LEASE);
        InternalContender watching = nodes.client("a", LONGEST).contend(LOCK, LEASE.multipliedBy(10), _ -> {});
        watching.start(LEASE.multipliedBy(5));

        nodes.advance(LEASE.dividedBy(2));
        assertThat(watching.isTakeable()).isFalse();

        nodes.advance(LEASE);
        assertThat(watching.isTakeable()).isTrue();
        assertThat(watching.holder().map(Acquisition.Holder::pod)).contains("crashed");
    }

    @Test
    void holderThatLivesIsNeverOverdue() {
        acquireAsync(nodes.client("holder", LONGEST), LOCK, Duration.ZERO);
        InternalRedlock asking = nodes.client("a", LONGEST);

        for (int i = 0; i < 50; i++) {
            nodes.advance(LEASE.dividedBy(7));
            CompletableFuture<Acquisition> asked = acquireAsync(asking, LOCK, Contender.WHILE_OVERDUE);
            nodes.advance(ROUND_TRIPS);

            assertHeldBy("holder", asked);
        }
    }

    @Test
    void contenderWaitsForACrashedHolderOnlyWhenItIsOverdue() {
        InternalRedlock crashing = nodes.client("crashed", LONGEST);
        acquireAsync(crashing, LOCK, Duration.ZERO);
        nodes.advance(LEASE.multipliedBy(5).plus(ROUND_TRIPS));
        crashing.close();
        nodes.advance(LEASE.dividedBy(2));
        CompletableFuture<Acquisition> early = acquireAsync(nodes.client("a", LONGEST), LOCK, Contender.WHILE_OVERDUE);
        nodes.advance(ROUND_TRIPS);
        assertHeldBy("crashed", early);

        nodes.advance(LEASE);
        CompletableFuture<Acquisition> late = acquireAsync(nodes.client("b", LONGEST), LOCK, Contender.WHILE_OVERDUE);
        nodes.advance(LEASE);
        assertThat(late).as("the wall clock must not shorten the watch").isNotDone();
        nodes.advance(ROUND_TRIPS);

        assertAcquired(late);
    }

    /** The lease in the record counts, not the lease that the contender requests. */
    @Test
    void contenderAcquiresWhenTheHoldersLeaseHasExpired() {
        vanishedHolder(LEASE.multipliedBy(2));
        CompletableFuture<Acquisition> asked = watch("a");
        nodes.advance(LEASE.multipliedBy(2));
        assertThat(asked).isNotDone();

        nodes.advance(ROUND_TRIPS);

        assertAcquired(asked);
    }

    @Test
    void regularWaitersAcquireFirst() {
        vanishedHolder(LEASE);
        CompletableFuture<Acquisition> asked = watch("a");
        CompletableFuture<Acquisition> waiting = acquireAsync(nodes.client("b", LONGEST), LOCK, Contender.FOREVER);
        nodes.advance(LEASE);

        nodes.advance(ROUND_TRIPS);

        assertAcquired(waiting);
        assertHeldBy("b", asked);
    }

    /** Each earlier place in the queue would delay a waiter by two milliseconds. */
    @Test
    void contenderDoesNotDelayRegularWaiters() {
        CompletableFuture<Acquisition> held = acquireAsync(nodes.client("holder", LONGEST), LOCK, Duration.ZERO);
        nodes.advance(ROUND_TRIPS);
        for (int i = 0; i < 50; i++) {
            watch("a" + i);
        }
        nodes.advance(ROUND_TRIPS);
        CompletableFuture<Acquisition> waiting = acquireAsync(nodes.client("b", LONGEST), LOCK, Contender.FOREVER);
        nodes.advance(ROUND_TRIPS);

        ((Acquisition.Acquired) held.join()).lease().release();
        nodes.advance(VirtualNodes.ROUND_TRIP.multipliedBy(3));

        assertAcquired(waiting);
    }

    @Test
    void failedAttemptOfAnotherContenderIsNoRenewal() {
        vanishedHolder(LEASE);
        nodes.server(2).forgetAll();
        nodes.server(2).beginGeneration();
        CompletableFuture<Acquisition> asked = watch("a");
        for (int i = 0; i < 29; i++) {
            CompletableFuture<Acquisition> other = acquireAsync(nodes.client("b" + i, LONGEST), LOCK, Duration.ZERO);
            nodes.advance(Duration.ofSeconds(1));
            other.cancel(false);
        }
        assertThat(asked).isNotDone();

        nodes.advance(Duration.ofSeconds(1).plus(ROUND_TRIPS));

        assertAcquired(asked);
    }

    @Test
    void lockDelayFollowsOnceAfterAnApplicationVanishedAndNotAfterAnOrderlyRelease() {
        Duration delay = Duration.ofSeconds(5);
        Lock delayed = new Lock(LOCK.name(), LEASE, delay, Optional.empty(), true);
        CompletableFuture<Acquisition> first = acquireAsync(nodes.client("a", LONGEST), delayed, Duration.ZERO);
        nodes.advance(ROUND_TRIPS);
        CompletableFuture<Acquisition> second = acquireAsync(nodes.client("b", LONGEST), delayed, Contender.FOREVER);
        nodes.advance(ROUND_TRIPS);

        ((Acquisition.Acquired) first.join()).lease().release("", Lease.Departure.VANISHED);
        nodes.advance(delay);
        assertThat(second).isNotDone();
        nodes.advance(ROUND_TRIPS);
        assertAcquired(second);

        ((Acquisition.Acquired) second.join()).lease().release();
        CompletableFuture<Acquisition> third = acquireAsync(nodes.client("c", LONGEST), delayed, Contender.FOREVER);
        nodes.advance(ROUND_TRIPS);
        assertAcquired(third);
    }

    /** {@link Acquisition.Cancelled} would mean that this process ends. */
    @Test
    void lossDuringLockDelayIsReportedAsNoQuorum() {
        Lock delayed = new Lock(LOCK.name(), LEASE, LEASE.multipliedBy(2), Optional.empty(), true);
        vanishedHolder(LEASE);
        CompletableFuture<Acquisition> asked = acquireAsync(nodes.client("a", LONGEST), delayed, LEASE.plusSeconds(1));
        nodes.advance(LEASE.plus(ROUND_TRIPS));
        nodes.server(0).reachable(false);
        nodes.server(1).reachable(false);

        nodes.advance(LEASE);

        assertThat(asked).isCompletedWithValueMatching(Acquisition.NoQuorum.class::isInstance);
    }

    @Test
    void contenderIsRefusedAtOnceWithoutAQuorum() {
        nodes.server(0).reachable(false);
        nodes.server(1).reachable(false);
        CompletableFuture<Acquisition> asked = watch("a");

        nodes.advance(Duration.ofSeconds(1));

        assertThat(asked).isCompletedWithValueMatching(Acquisition.NoQuorum.class::isInstance);
    }
}
