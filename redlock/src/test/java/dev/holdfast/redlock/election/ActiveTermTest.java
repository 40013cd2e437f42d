package dev.holdfast.redlock.election;

import static java.time.Duration.ZERO;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.junit.jupiter.api.Named.named;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.Standing;
import dev.holdfast.redlock.VirtualNodes;
import dev.holdfast.redlock.VirtualProcess;
import dev.holdfast.redlock.election.Election.Condition;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** How long a hand-over waits for a worker, and what follows it. Uses the real engine in virtual time. */
class ActiveTermTest {

    private static final Duration LEASE = ofSeconds(10);
    private static final Duration LONGEST_LEASE = ofSeconds(60);
    private static final Duration LOCK_DELAY = ofSeconds(5);
    private static final Duration STEP = ofMillis(100);
    private static final Lock LOCK = lock(Optional.empty());

    private final VirtualNodes nodes = new VirtualNodes(1);
    private final Election leader = start("pod-a");
    private final Election standby = start("pod-b");
    private final ActiveTerm term = leader.term().orElseThrow();

    private static Lock lock(Optional<Duration> maxHold) {
        return new Lock("payments", LEASE, LOCK_DELAY, maxHold, true);
    }

    private Election start(String pod) {
        VirtualProcess process = new VirtualProcess(nodes);
        Election election = new VirtualElection(
                        nodes.client(pod, LONGEST_LEASE, process), LOCK, process, ElectionFault.NONE)
                .election;
        election.start();
        nodes.advance(ofSeconds(1));
        return election;
    }

    /** Returns the validity that the worker has when the hand-over begins. */
    private Duration beginHandOver() {
        term.assign("w1");
        Duration validFor = term.promise();
        leader.handOver(term.fencingToken(), "pod-b");
        return validFor;
    }

    /** Polls as a worker that never stops. Returns how long it has validity, during which no other pod may lead. */
    private Duration keepStopping(ActiveTerm of) {
        long began = nodes.now();
        do {
            assertThat(standby.term()).isEmpty();
            assertThat(Duration.ofNanos(nodes.now() - began)).isLessThan(ofSeconds(60));
            nodes.advance(STEP);
        } while (of.prolong().isPositive());
        return Duration.ofNanos(nodes.now() - began);
    }

    private Duration untilStandbyLeads() {
        long began = nodes.now();
        for (int i = 0; i < 600 && standby.term().isEmpty(); i++) {
            nodes.advance(STEP);
        }
        return Duration.ofNanos(nodes.now() - began);
    }

    private static void assertAbout(Duration actual, Duration expected) {
        assertThat(actual).isBetween(expected.minus(STEP), expected.plus(STEP.multipliedBy(2)));
    }

    @ParameterizedTest
    @CsvSource({"12", "50"})
    void handOverWaitsUntilItsTimeout(int seconds) {
        leader.setHandOverTimeout(Optional.of(ofSeconds(seconds)));
        beginHandOver();

        assertAbout(keepStopping(term), ofSeconds(seconds));
    }

    @Test
    void handOverWaitsThirtySecondsAtMostAndThenLockDelayFollows() {
        beginHandOver();

        assertAbout(keepStopping(term), ofSeconds(30));
        assertAbout(untilStandbyLeads(), LOCK_DELAY);
    }

    @Test
    void resignationEndsAProlongedHandOverAtOnce() {
        beginHandOver();
        for (int second = 0; second < 15; second++) {
            nodes.advance(ofSeconds(1));
            assertThat(term.prolong()).isGreaterThan(ofSeconds(5));
        }
        assertThat(term.isHandingOver()).isTrue();

        leader.resign(term.fencingToken(), Optional.empty());

        assertAbout(untilStandbyLeads(), ZERO);
    }

    @Test
    void silentWorkerKeepsOnlyItsLastValidity() {
        Duration validFor = beginHandOver();

        assertAbout(untilStandbyLeads(), validFor.plus(LOCK_DELAY));
        assertThat(term.prolong()).isZero();
    }

    /** Its worker polls, and then blocks. */
    private ActiveTerm keptTerm(Duration lease, Optional<Duration> maxHold) {
        leader.change(new Lock("payments", lease, ZERO, maxHold, true));
        standby.suspend(true);
        term.handOver(false);
        nodes.advance(ofSeconds(1));
        standby.suspend(false);
        ActiveTerm kept = leader.term().orElseThrow();
        kept.assign("w1");
        kept.promise();
        kept.reserveForWorker();
        leader.handOver(kept.fencingToken(), "pod-b");
        return kept;
    }

    @ParameterizedTest
    @CsvSource({"20, 20", "60, 30"})
    void handOverWaitsForTheLeaseOfASilentWorkerWithinItsLimit(int lease, int waits) {
        keptTerm(ofSeconds(lease), Optional.empty());

        assertAbout(untilStandbyLeads(), ofSeconds(waits).plus(LOCK_DELAY));
    }

    @Test
    void handOverStopsWaitingForASilentWorkerThatHasEnded() {
        ActiveTerm kept = keptTerm(ofSeconds(60), Optional.empty());
        nodes.advance(ofMillis(15_200));

        kept.cancelWorkerReservation();

        assertAbout(untilStandbyLeads(), LOCK_DELAY);
    }

    @ParameterizedTest
    @MethodSource("limits")
    void handOverKeepsItsLimitWithASilentWorker(Consumer<Election> limit) {
        keptTerm(ofSeconds(60), Optional.empty());
        limit.accept(leader);
        nodes.advance(Term.DEFAULT_MAX_GRANTED_VALIDITY.plus(STEP));

        assertThat(leader.term()).isEmpty();
    }

    @Test
    void maxHoldEndsTheWaitForASilentWorker() {
        keptTerm(ofSeconds(60), Optional.of(ofSeconds(16)));
        nodes.advance(ofMillis(15_500));

        assertThat(leader.term()).isEmpty();
    }

    @Test
    void podThatStandsDownIsNoBetterWaiterUntilItsLastSecond() {
        leader.resign(term.fencingToken(), Optional.of(ofSeconds(60)));

        for (int seconds : List.of(1, 57, 2)) {
            nodes.advance(ofSeconds(seconds));
            var isWaiting = standby.isBetterWaiting(Standing.FAILING);
            nodes.advance(STEP);
            assertThat(isWaiting).isCompletedWithValue(seconds == 2);
        }
    }

    @Test
    void termWithoutAWorkerEndsWithoutLockDelay() {
        Duration validFor = term.promise();
        leader.handOver(term.fencingToken(), "pod-b");

        assertAbout(untilStandbyLeads(), validFor);
    }

    static List<Named<Consumer<Election>>> limits() {
        return List.of(
                named("pause", election -> election.suspend(true)),
                named(
                        "request for a pause",
                        election -> election.term().orElseThrow().stopProlonging()),
                named("appHealth", election -> election.allow(Condition.HEALTHY, false)),
                named("end of the pod", Election::stop),
                named("supervisor", Election::supervise));
    }

    @ParameterizedTest
    @MethodSource("limits")
    void handOverKeepsItsLimit(Consumer<Election> limit) {
        Duration validFor = beginHandOver();
        limit.accept(leader);

        assertAbout(keepStopping(term), validFor);
    }

    @Test
    void lockDelayFollowsASupervisedTermEvenIfItsEndEndsTheSupervision() {
        leader.supervise();
        leader.observe(event -> {
            if (event instanceof ElectionEvent.Lost) {
                leader.endSupervision();
            }
        });

        Duration validFor = beginHandOver();

        assertAbout(untilStandbyLeads(), validFor.plus(LOCK_DELAY));
    }

    @Test
    void pauseIsFollowedByNoLockDelay() {
        Duration validFor = beginHandOver();
        leader.suspend(true);

        assertAbout(untilStandbyLeads(), validFor);
    }

    @Test
    void maxHoldEndsAProlongedHandOver() {
        leader.change(lock(Optional.of(ofSeconds(17))));
        beginHandOver();

        assertAbout(keepStopping(term), ofSeconds(15));
    }

    @Test
    void validityThatHasEndedIsNotProlonged() {
        beginHandOver();
        nodes.advance(STEP);
        var lease = leader.heldLease().orElseThrow();
        // Keeps the lease, as a release does that waits for its listeners.
        leader.addListener(_ -> new CompletableFuture<>());
        nodes.advance(term.promisedFor().plus(STEP));

        lease.prolong(LEASE);

        assertThat(lease.isHeld()).isTrue();
        assertThat(lease.promisedFor()).isZero();
    }

    @Test
    void termThatIsGivenUpHasLockDelayOnlyIfItsWorkerMayStillWork() {
        leader.stand(Standing.FAILING);
        standby.stand(Standing.STARTING);
        term.handOver(true);
        assertThat(untilStandbyLeads()).isBetween(LOCK_DELAY, LOCK_DELAY.plusSeconds(1));

        leader.stand(Standing.WORKS);
        standby.term().orElseThrow().handOver(false);
        nodes.advance(ofSeconds(1));
        assertThat(leader.term()).isPresent();
    }

    @Test
    void callsDoNotAffectALaterTerm() {
        standby.stop();
        term.handOver(false);
        nodes.advance(ofSeconds(1));
        ActiveTerm next = leader.term().orElseThrow();

        term.handOver(true);
        nodes.advance(STEP);

        assertThat(term.promise()).isZero();
        assertThat(next.isHandingOver()).isFalse();
        assertThat(leader.term()).contains(next).isNotEqualTo(Optional.of(term));
    }

    @Test
    void validityGrowsWhenTheRenewalIsDue() {
        nodes.advance(term.untilRenewal().minusMillis(20));
        Duration before = term.promise();
        nodes.advance(ofMillis(40));

        assertAbout(term.promise().minus(before), LEASE.dividedBy(3));
        assertAbout(term.untilRenewal(), LEASE.dividedBy(3));
    }

    @Test
    void workerCannotPassForAFieldOfTheNote() {
        assertThatIllegalArgumentException().isThrownBy(() -> term.assign("w shards=2"));
    }

    @Test
    void leavingShardIsProlongedWhileItsPodStaysInTheRoster() {
        VirtualProcess process = new VirtualProcess(nodes);
        Shards shards = shards(process);
        ActiveTerm shard = leavingShard(shards);

        assertAbout(keepStopping(shard), ofSeconds(30));
    }

    /** A pod with another number of shards could begin as soon as the entry has expired. */
    @Test
    void leavingShardEndsBeforeTheEntryOfItsPodInTheRoster() {
        VirtualProcess process = new VirtualProcess(nodes);
        ActiveTerm shard = leavingShard(shards(process));
        process.loseRosterRequests();

        assertThat(keepStopping(shard)).isBetween(LEASE, LEASE.multipliedBy(2));
    }

    static List<Named<Consumer<Shards>>> limitsOfShards() {
        return List.of(named("pause", it -> it.suspend(true)), named("another number", it -> it.resize(3)));
    }

    @ParameterizedTest
    @MethodSource("limitsOfShards")
    void leavingShardKeepsItsLimit(Consumer<Shards> limit) {
        Shards shards = shards(new VirtualProcess(nodes));
        ActiveTerm shard = leavingShard(shards);
        Duration validFor = shard.promisedFor();
        limit.accept(shards);

        assertAbout(keepStopping(shard), validFor);
    }

    private Shards shards(VirtualProcess process) {
        Redlock redlock = nodes.client("pod-c", LEASE, process);
        Shards shards = new Shards(
                redlock,
                Lock.named("orders", LEASE),
                2,
                "",
                process,
                lock -> new VirtualElection(redlock, lock, process, ElectionFault.NONE).election);
        shards.start();
        shards.asked(true);
        nodes.advance(ofSeconds(2));
        return shards;
    }

    private static ActiveTerm leavingShard(Shards shards) {
        ActiveTerm shard = shards.elections().getFirst().term().orElseThrow();
        shard.assign("w1");
        shard.promise();
        shards.handOver(Optional.empty());
        return shard;
    }
}
