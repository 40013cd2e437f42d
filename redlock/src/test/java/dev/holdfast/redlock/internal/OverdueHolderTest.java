package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.protocol.RenewalTime;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.internal.protocol.SafetyRules;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Calls that meet an overdue holder, with clocks that differ, and with holders that renew as often as they like. */
class OverdueHolderTest {

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Lock LOCK = Lock.key("nightly", LEASE);
    private static final Duration ROUND_TRIPS = VirtualNodes.ROUND_TRIP.multipliedBy(20);

    private final VirtualNodes nodes = VirtualNodes.withFixedLatency();
    private final InternalRedlock holder = nodes.client("holder", LEASE);

    /** Renews as a client of the sidecar does, in addition to the engine's own renewals. */
    private Lease holdFor(int seconds) {
        CompletableFuture<Acquisition> asked = acquireAsync(holder, LOCK, Duration.ZERO);
        nodes.advance(ROUND_TRIPS);
        Lease lease = ((Acquisition.Acquired) asked.join()).lease();
        for (int second = 0; second < seconds; second++) {
            nodes.advance(Duration.ofSeconds(1));
            lease.renew(LEASE);
        }
        nodes.advance(ROUND_TRIPS);
        return lease;
    }

    private CompletableFuture<Acquisition> tryWithSkew(int seconds) {
        return askWithSkew(seconds, Contender.WHILE_OVERDUE);
    }

    private CompletableFuture<Acquisition> askWithSkew(int seconds, Duration wait) {
        VirtualProcess process = new VirtualProcess(nodes);
        process.advanceWallClock(Duration.ofSeconds(seconds));
        return acquireAsync(nodes.client("caller" + seconds, LEASE, process), LOCK, wait);
    }

    @ParameterizedTest
    @ValueSource(ints = {-4, 0, 6})
    void liveHolderCausesARefusalInOneRoundTrip(int skew) {
        holdFor(100);

        CompletableFuture<Acquisition> asked = tryWithSkew(skew);
        nodes.advance(VirtualNodes.ROUND_TRIP);

        assertThat(asked).isCompletedWithValueMatching(Acquisition.HeldByAnother.class::isInstance);
    }

    @Test
    void releaseOfALiveHolderGivesNoCallerTheLock() {
        Random random = new Random(81);
        for (int round = 0; round < 60; round++) {
            Lease lease = holdFor(random.nextInt(5));
            CompletableFuture<Acquisition> asked = tryWithSkew(random.nextInt(-60, 60));
            nodes.advance(Duration.ofMillis(random.nextInt(1 << random.nextInt(13))));
            lease.release();
            nodes.advance(ROUND_TRIPS);

            assertThat(asked)
                    .as("round " + round)
                    .isCompletedWithValueMatching(Acquisition.HeldByAnother.class::isInstance);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {-3600, -20, 0, 20, 3600})
    void callerGetsTheLockOfACrashedHolder(int skew) {
        holdFor(100);
        holder.close();
        nodes.advance(LEASE.plusSeconds(1));

        CompletableFuture<Acquisition> asked = tryWithSkew(skew);
        nodes.advance(LEASE.plus(ROUND_TRIPS));

        assertThat(asked).isCompletedWithValueMatching(Acquisition.Acquired.class::isInstance);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 5, 10})
    void newProcessWithAShortWaitGetsTheLockOfAnOverdueHolder(int waitSeconds) {
        holdFor(100);
        holder.close();
        nodes.advance(LEASE.minusSeconds(waitSeconds).plus(ROUND_TRIPS)); // It is overdue when the wait ends.

        CompletableFuture<Acquisition> asked = askWithSkew(0, Duration.ofSeconds(waitSeconds));
        nodes.advance(LEASE);
        assertThat(asked).isNotDone();
        nodes.advance(Duration.ofSeconds(1));

        assertThat(asked).isCompletedWithValueMatching(Acquisition.Acquired.class::isInstance);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 5})
    void waitForALiveHolderEndsOnTime(int waitSeconds) {
        holdFor(100);

        CompletableFuture<Acquisition> asked = askWithSkew(0, Duration.ofSeconds(waitSeconds));
        nodes.advance(Duration.ofSeconds(waitSeconds).plus(ROUND_TRIPS));

        assertThat(asked).isCompletedWithValueMatching(Acquisition.HeldByAnother.class::isInstance);
    }

    @ParameterizedTest
    @ValueSource(ints = {-3600, 20, 3600})
    void liveHolderThatLooksOverdueDelaysOneRefusalUntilItsRenewal(int skew) {
        Lease lease = holdFor(100);
        VirtualProcess process = new VirtualProcess(nodes);
        process.advanceWallClock(Duration.ofSeconds(skew));
        InternalRedlock caller = nodes.client("caller", LEASE, process);

        CompletableFuture<Acquisition> first = acquireAsync(caller, LOCK, Duration.ZERO);
        nodes.advance(LEASE.dividedBy(3).plus(ROUND_TRIPS));
        CompletableFuture<Acquisition> second = acquireAsync(caller, LOCK, Duration.ZERO);
        nodes.advance(ROUND_TRIPS);

        assertThat(first).isCompletedWithValueMatching(Acquisition.HeldByAnother.class::isInstance);
        assertThat(second).isCompletedWithValueMatching(Acquisition.HeldByAnother.class::isInstance);
        assertThat(lease.isHeld()).isTrue();
    }

    @Test
    void oneOfSeveralCallersSucceedsACrashedHolder() {
        holdFor(1);
        holder.close();
        nodes.advance(LEASE.multipliedBy(2));

        List<CompletableFuture<Acquisition>> asked =
                IntStream.range(0, 3).mapToObj(this::tryWithSkew).toList();
        nodes.advance(LEASE.plusSeconds(1));

        assertThat(asked).allMatch(CompletableFuture::isDone);
        assertThat(asked.stream().map(CompletableFuture::join).filter(Acquisition.Acquired.class::isInstance))
                .hasSize(1);
    }

    /** Otherwise both would skip the job. */
    @Test
    void callerGoesOnAfterASplitVoteOfTwoNodes() {
        nodes.server(2).reachable(false);
        Request.Acquire rival = new Request.Acquire(
                LOCK.name(), "x.1@rival", 1, LEASE.toMillis(), 0, Request.ExpiryEvidence.NO_EXPIRY_EVIDENCE, "", 5);
        nodes.server(1).write(rival);
        CompletableFuture<Acquisition> asked = tryWithSkew(0);

        nodes.advance(LEASE.plusSeconds(3));

        assertThat(asked).isCompletedWithValueMatching(Acquisition.Acquired.class::isInstance);
    }

    @Test
    void operationsRiseAndStayBelowThoseOfAResumedLease() {
        Random random = new Random(81);
        long token = 1_790_000_000_000_000L;
        for (int lease = 0; lease < 100; lease++) {
            long saved = random.nextInt(3) * SafetyRules.SEQUENCE_GAP_ON_RESUME + 1;
            long last = saved;
            for (int renewal = 0; renewal < 100; renewal++) {
                long next = RenewalTime.nextSequenceNumber(
                        last, token, token + (random.nextLong() >> random.nextInt(12, 50)));
                assertThat(next).isGreaterThan(last).isLessThan(SafetyRules.DEFAULT.sequenceNumberAfterResume(saved));
                last = next;
            }
        }
    }
}
