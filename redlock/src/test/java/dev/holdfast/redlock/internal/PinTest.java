package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static dev.holdfast.redlock.internal.FakePod.TEN_ROUND_TRIPS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.internal.protocol.SafetyRules;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Tests {@link InternalLease#pin} in virtual time, with random faults and with the cases that those do not reach. */
class PinTest {

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration WEEK = Duration.ofDays(7);
    private static final Lock LOCK = Lock.key("nightly", LEASE);

    private final VirtualNodes nodes = VirtualNodes.withFixedLatency();
    private final FakePod pod = new FakePod(nodes, LEASE, SafetyRules.DEFAULT);

    @Test
    void tasksNeverOverlapAndLeaveNothingBehind() {
        for (long seed = 1; seed <= Integer.getInteger("pin.seeds", SampleSize.of(20, 100, 3000)); seed++) {
            PinSimulation simulation = new PinSimulation(seed, SafetyRules.DEFAULT);

            assertThat(simulation.run()).as("seed %d", seed).isNull();
            assertThat(simulation.begunTasks()).as("seed %d", seed).isGreaterThan(2);
        }
    }

    private void pinAndKill(Duration time) {
        pod.acquireAndSave(LOCK).pin(time);
        nodes.advance(TEN_ROUND_TRIPS);
        pod.kill();
    }

    /** Each call comes from a new process, which has not watched the record. */
    private Acquisition tryAtOnce(Duration wait, Duration wallClockError) {
        VirtualProcess process = new VirtualProcess(nodes);
        process.advanceWallClock(wallClockError);
        CompletableFuture<Acquisition> result = acquireAsync(nodes.client("b", LEASE, process), LOCK, wait);
        nodes.advance(TEN_ROUND_TRIPS);
        process.kill();
        return result.resultNow();
    }

    @Test
    void pinOfADeadHolderEndsAtItsLimit() {
        pinAndKill(WEEK);

        nodes.advance(WEEK.minusSeconds(1));
        assertThat(tryAtOnce(Duration.ZERO, Duration.ZERO)).isInstanceOf(Acquisition.HeldByAnother.class);
        nodes.advance(Duration.ofSeconds(1));
        assertThat(tryAtOnce(Duration.ZERO, Duration.ZERO)).isInstanceOf(Acquisition.Acquired.class);
    }

    @Test
    void noTryLockWaitsForADeadHolderEvenIfItsWallClockIsWrong() {
        pinAndKill(WEEK);

        for (Duration wait : List.of(Duration.ZERO, Contender.WHILE_OVERDUE, Contender.WHILE_VANISHED)) {
            assertThat(tryAtOnce(wait, WEEK.multipliedBy(2))).isInstanceOf(Acquisition.HeldByAnother.class);
        }
    }

    /** The third node's grant has a smaller token, and arrives after the other two have made the lease. */
    @Test
    void lateCommitKeepsThePin() {
        long token = pod.redlock.wallTime().plusSeconds(60).toEpochMilli() * 1000;
        for (int node = 0; node < 2; node++) {
            nodes.server(node)
                    .write(new Request.Renew(
                            LOCK.name(), "x@x", 1, 1, 0, Request.ExpiryEvidence.NO_EXPIRY_EVIDENCE, token));
            nodes.server(node).write(new Request.Release(LOCK.name(), "x@x", 2, 0, Lease.Departure.IN_ORDER, "", 0));
        }
        acquireAsync(pod.redlock, LOCK, Duration.ZERO)
                .thenAccept(result -> ((InternalLease) ((Acquisition.Acquired) result).lease()).pin(WEEK));
        nodes.advance(TEN_ROUND_TRIPS);
        pod.kill();
        nodes.server(0).reachable(false);
        nodes.advance(Duration.ofHours(2));

        CompletableFuture<Optional<String>> pinned = nodes.client("b", LEASE).findPinnedLease(LOCK);
        nodes.advance(LEASE);

        assertThat(pinned.resultNow()).isPresent();
    }

    @Test
    void closedEngineLeavesItsPin() {
        pod.acquireAndSave(LOCK).pin(WEEK);
        nodes.advance(TEN_ROUND_TRIPS);

        pod.redlock.close();
        nodes.advance(LEASE.multipliedBy(2));

        assertThat(tryAtOnce(Duration.ZERO, Duration.ZERO)).isInstanceOf(Acquisition.HeldByAnother.class);
    }

    @Test
    void announcedExitDoesNotShortenAPin() {
        InternalLease lease = pod.acquireAndSave(LOCK);
        lease.pin(WEEK);

        pod.redlock.expireAfter(Duration.ofSeconds(1));
        nodes.advance(LEASE.multipliedBy(2));

        assertThat(tryAtOnce(Duration.ZERO, Duration.ZERO)).isInstanceOf(Acquisition.HeldByAnother.class);
        lease.release();
        assertThat(tryAtOnce(Duration.ZERO, Duration.ZERO)).isInstanceOf(Acquisition.Acquired.class);
    }

    @Test
    void pinDoesNotReviveALeaseThatHasExpired() {
        VirtualProcess process = new VirtualProcess(nodes);
        CompletableFuture<Acquisition> result = acquireAsync(nodes.client("b", LEASE, process), LOCK, Duration.ZERO);
        nodes.advance(TEN_ROUND_TRIPS);
        process.setFrozen(true);
        nodes.advance(LEASE);

        assertThat(((InternalLease) ((Acquisition.Acquired) result.resultNow()).lease()).pin(WEEK))
                .isCompletedWithValue(new Lease.Renewal.Lost());
    }
}
