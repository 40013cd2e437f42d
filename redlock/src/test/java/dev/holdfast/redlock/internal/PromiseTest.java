package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.LeaseEvent.Ending;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.protocol.SafetyRules;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Promises to applications, and hand-overs that wait for them. */
class PromiseTest {

    private static final Duration LEASE = Duration.ofSeconds(30);
    private static final Duration SECOND = Duration.ofSeconds(1);
    private static final Duration ROUND_TRIPS = VirtualNodes.ROUND_TRIP.multipliedBy(10);

    private final VirtualNodes nodes = VirtualNodes.withFixedLatency();
    private final List<LeaseEvent> events = new ArrayList<>();

    private InternalLease acquire(Optional<Duration> maxHold) {
        Lock lock = new Lock("payments", LEASE, Duration.ZERO, maxHold, true);
        CompletableFuture<Acquisition> acquisition =
                acquireAsync(nodes.client("a", LEASE), lock, Duration.ZERO, events::add);
        nodes.advance(ROUND_TRIPS);
        return acquired(acquisition);
    }

    private static InternalLease acquired(CompletableFuture<Acquisition> acquisition) {
        assertThat(acquisition).isCompletedWithValueMatching(Acquisition.Acquired.class::isInstance);
        return (InternalLease) ((Acquisition.Acquired) acquisition.join()).lease();
    }

    @Test
    void noPromiseReachesBeyondTheAnnouncedEnd() {
        InternalRedlock client = nodes.client("a", LEASE);
        CompletableFuture<Acquisition> acquisition = acquireAsync(client, Lock.named("payments", LEASE), Duration.ZERO);
        nodes.advance(ROUND_TRIPS);
        InternalLease lease = acquired(acquisition);

        client.promiseNoMoreThan(Duration.ofSeconds(40));
        assertThat(lease.promise(SECOND)).isEqualTo(SECOND);
        nodes.advance(Duration.ofSeconds(37));
        client.promiseNoMoreThan(Duration.ofSeconds(40));
        assertThat(lease.promise()).isEqualTo(Duration.ofSeconds(3));
        CompletableFuture<Void> kept = lease.stopPromising();
        nodes.advance(Duration.ofSeconds(3).minus(ROUND_TRIPS));
        assertThat(kept).isNotDone();
        nodes.advance(ROUND_TRIPS.multipliedBy(2));

        assertThat(kept).isDone();
        assertThat(lease.isHeld()).isTrue();
    }

    @Test
    void promiseIsLimitedByTheLeaseTheCallerAndMaxHold() {
        InternalLease lease = acquire(Optional.of(Duration.ofMinutes(1)));

        assertThat(lease.promise()).isPositive().isEqualTo(lease.validFor());
        assertThat(lease.promise(SECOND)).isEqualTo(SECOND);
        nodes.advance(Duration.ofSeconds(55));
        assertThat(lease.promise()).isBetween(Duration.ofSeconds(4), Duration.ofSeconds(5));
        assertThat(lease.validFor()).isGreaterThan(Duration.ofSeconds(10));
        nodes.advance(Duration.ofSeconds(5));
        assertThat(lease.isHeld()).isTrue();
        assertThat(lease.promise()).isZero();
    }

    @Test
    void handoverWaitsForTheLastPromiseButNotForLaterRequests() {
        InternalLease lease = acquire(Optional.empty());
        lease.promise(Duration.ofSeconds(10));
        nodes.advance(SECOND);
        lease.promise(Duration.ofSeconds(2));

        CompletableFuture<Void> kept = lease.stopPromising();

        assertThat(lease.isPromising()).isFalse();
        for (int left = 9; left > 0; left--) {
            assertThat(lease.promise()).isEqualTo(Duration.ofSeconds(left));
            assertThat(kept).isNotDone();
            nodes.advance(SECOND);
        }
        assertThat(kept).isCompleted();
        assertThat(lease.promise()).isZero();
        assertThat(lease.isHeld()).isTrue();
    }

    @Test
    void handoverDoesNotWaitWithoutAPromise() {
        InternalLease lease = acquire(Optional.empty());

        assertThat(lease.stopPromising()).isCompleted();
        assertThat(lease.promise()).isZero();
    }

    /** If the lease expired before the release, it would count as lost, and the release would have no effect. */
    @Test
    void leaseIsRenewedDuringAHandoverEvenBeyondMaxHold() {
        InternalLease lease = acquire(Optional.of(Duration.ofMinutes(1)));
        lease.promise();
        lease.limit(Optional.of(SECOND));
        nodes.advance(Duration.ofSeconds(2));
        assertThat(events).hasSize(1).first().isInstanceOf(LeaseEvent.Overdue.class);
        assertThat(lease.promise()).isZero();

        CompletableFuture<Void> kept = lease.stopPromising();
        assertThat(kept).isNotDone();
        nodes.advance(LEASE.multipliedBy(3));
        assertThat(kept).isCompleted();
        lease.release();

        assertThat(lease.ended()).isCompletedWithValue(Ending.RELEASED);
        assertThat(events).hasSize(2);
    }

    @Test
    void handoverEndsWithTheLease() {
        InternalLease released = acquire(Optional.empty());
        released.promise();
        CompletableFuture<Void> untilRelease = released.stopPromising();
        assertThat(untilRelease).isNotDone();
        released.release();
        assertThat(untilRelease).isCompleted();
        nodes.advance(ROUND_TRIPS);

        InternalLease lost = acquire(Optional.empty());
        lost.promise();
        CompletableFuture<Void> untilLoss = lost.stopPromising();
        nodes.server(0).reachable(false);
        nodes.server(1).reachable(false);
        nodes.advance(LEASE);
        assertThat(untilLoss).isCompleted();
        assertThat(lost.ended()).isCompletedWithValue(Ending.LOST);
    }

    @ParameterizedTest
    @CsvSource({"2, 5, 5", "8, 2, 8"})
    void nextHolderFollowsAnAnnouncedEndWithoutARelease(int promised, int killedIn, int free) {
        FakePod pod = new FakePod(nodes, LEASE, SafetyRules.DEFAULT);
        Lock lock = Lock.named("payments", LEASE);
        pod.acquireAndSave(lock).promise(Duration.ofSeconds(promised));
        CompletableFuture<Acquisition> next = acquireAsync(nodes.client("b", LEASE), lock, Contender.FOREVER);

        pod.redlock.expireAfter(Duration.ofSeconds(killedIn));
        pod.kill();

        nodes.advance(Duration.ofSeconds(free));
        assertThat(next).isNotDone();
        nodes.advance(Duration.ofMillis(1500));
        assertThat(next).isDone();
    }

    @Test
    void announcedEndIsNoRiskAndLeavesTimeForARelease() {
        InternalRedlock client = nodes.client("a", LEASE);
        CompletableFuture<Acquisition> acquisition =
                acquireAsync(client, Lock.named("payments", LEASE), Duration.ZERO, events::add);
        nodes.advance(ROUND_TRIPS);

        client.expireAfter(LEASE.multipliedBy(2));
        nodes.advance(LEASE.multipliedBy(2));
        assertThat(acquired(acquisition).promise()).isLessThan(SECOND);
        acquired(acquisition).release();

        assertThat(events).containsExactly(new LeaseEvent.Ended(LeaseEvent.Ending.RELEASED));
    }
}
