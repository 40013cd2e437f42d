package dev.holdfast.redlock.internal.election;

import static java.time.Duration.ZERO;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.junit.jupiter.api.Named.named;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.election.Election.Condition;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.VirtualNodes;
import dev.holdfast.redlock.internal.VirtualProcess;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.redlock.internal.shards.Shards;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** How long a hand-over waits for a worker, and what follows it. Uses the real engine in virtual time. */
class ActiveTermTest {

    private static final Duration LEASE = ofSeconds(10);
    private static final Duration MAX_LEASE = ofSeconds(60);
    private static final Duration LOCK_DELAY = ofSeconds(5);
    private static final Duration STEP = ofMillis(100);
    private static final Lock LOCK = lock(Optional.empty());

    private final VirtualNodes nodes = new VirtualNodes(1);
    private final InternalElection leader = start("pod-a");
    private final InternalElection standby = start("pod-b");
    private final ActiveTerm term = leader.term().orElseThrow();

    private static Lock lock(Optional<Duration> maxHold) {
        return new Lock("payments", LEASE, LOCK_DELAY, maxHold, true);
    }

    private InternalElection start(String pod) {
        VirtualProcess process = new VirtualProcess(nodes);
        InternalElection election =
                new VirtualElection(nodes.client(pod, MAX_LEASE, process), LOCK, process, ElectionFault.NONE).election;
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
        } while (of.extendValidity().isPositive());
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

    /** Polls for ten minutes as a worker that is still stopping. It must keep its validity, and the lock. */
    private void assertIsWaitedFor(ActiveTerm of) {
        for (int second = 0; second < 600; second++) {
            nodes.advance(ofSeconds(1));
            assertThat(of.extendValidity()).isGreaterThan(ofSeconds(5));
            assertThat(standby.term()).isEmpty();
        }
        assertThat(of.handOverDuration()).isBetween(ofSeconds(599), ofSeconds(601));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void handOverWaitsWhileTheWorkerPolls(boolean isPaused) {
        assertThat(term.handOverDuration()).isZero();
        leader.suspend(isPaused);
        beginHandOver();

        assertIsWaitedFor(term);
    }

    @Test
    void podAtFaultGetsThirtySecondsAndThenLockDelayFollows() {
        leader.setAtFault(true);
        beginHandOver();

        assertAbout(keepStopping(term), ofSeconds(30));
        assertAbout(untilStandbyLeads(), LOCK_DELAY);
    }

    @Test
    void faultThatEndsBeforeTheValidityDoesNotEndAHandOver() {
        beginHandOver();
        assertIsWaitedFor(term);

        leader.setAtFault(true);
        nodes.advance(ofSeconds(3));
        Duration atFault = term.extendValidity();
        leader.setAtFault(false);

        assertThat(term.extendValidity()).isGreaterThan(atFault);
    }

    /** The supervisor kills its program a second before the validity ends. */
    @ParameterizedTest
    @CsvSource({", false, 31", "PT45S, false, 46", "PT45S, true, 10"})
    void supervisedWorkGetsTheGracePeriod(@Nullable Duration gracePeriod, boolean isAtFault, int seconds) {
        leader.supervise();
        Optional.ofNullable(gracePeriod).ifPresent(leader::setGracePeriod);
        leader.setAtFault(isAtFault);
        beginHandOver();

        assertAbout(keepStopping(term), ofSeconds(seconds));
    }

    private Duration untilNextTermOfLeader() {
        long began = nodes.now();
        while (leader.term().filter(next -> !next.equals(term)).isEmpty()) {
            assertThat(standby.term()).isEmpty();
            assertThat(Duration.ofNanos(nodes.now() - began)).isLessThan(ofSeconds(60));
            nodes.advance(STEP);
        }
        assertThat(leader.term().orElseThrow().fencingToken()).isGreaterThan(term.fencingToken());
        return Duration.ofNanos(nodes.now() - began);
    }

    @ParameterizedTest
    @EnumSource(names = {"WORKS", "STARTING"})
    void podOfACrashedWorkerGetsAGreaterTokenAfterLockDelay(CandidatePriority priority) {
        leader.setPriority(priority);
        term.assign("w1");
        term.promise();

        term.restartAfterCrash();

        assertAbout(untilNextTermOfLeader(), LOCK_DELAY);
    }

    @Test
    void crashOfTheWorkerDoesNotShortenTheValidityOfOtherCallers() {
        term.assign("w1");
        leader.promise(ofSeconds(4));
        leader.promise(ofSeconds(1));
        term.promise();

        term.restartAfterCrash();
        nodes.advance(ofSeconds(1));

        assertAbout(((Leadership.Leading) leader.promise()).validFor(), ofSeconds(3));
        assertAbout(untilNextTermOfLeader(), ofSeconds(3).plus(LOCK_DELAY));
    }

    @Test
    void crashDuringAHandOverKeepsItsSuccessor() {
        beginHandOver();

        term.restartAfterCrash();

        assertAbout(untilStandbyLeads(), LOCK_DELAY);
    }

    @Test
    void termWithoutGrantedValidityIsHandedOverAtOnce() {
        leader.handOver(Optional.empty());

        assertAbout(untilStandbyLeads(), ZERO);
    }

    @Test
    void resignationDoesNotWaitForTheGrantedValidity() {
        Leadership.Leading leading = (Leadership.Leading) leader.promise();
        assertThat(leading.validFor()).isGreaterThan(ofSeconds(5));

        leader.resign(leading.fencingToken(), Optional.empty());

        assertAbout(untilStandbyLeads(), ZERO);
    }

    @Test
    void resignationEndsAProlongedHandOverAtOnce() {
        beginHandOver();
        for (int second = 0; second < 15; second++) {
            nodes.advance(ofSeconds(1));
            assertThat(term.extendValidity()).isGreaterThan(ofSeconds(5));
        }
        assertThat(term.isHandingOver()).isTrue();

        leader.resign(term.fencingToken(), Optional.empty());

        assertAbout(untilStandbyLeads(), ZERO);
    }

    @Test
    void silentWorkerKeepsOnlyItsLastValidity() {
        Duration validFor = beginHandOver();

        assertAbout(untilStandbyLeads(), validFor.plus(LOCK_DELAY));
        assertThat(term.extendValidity()).isZero();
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
    @CsvSource({"20, true, 20", "60, true, 30", "40, false, 40"})
    void handOverWaitsForTheLeaseOfASilentWorkerWithinItsLimit(int lease, boolean isAtFault, int waits) {
        leader.setAtFault(isAtFault);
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
    void handOverKeepsItsLimitWithASilentWorker(Consumer<InternalElection> limit) {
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
            var isWaiting = standby.isBetterWaiting(CandidatePriority.FAILING);
            nodes.advance(STEP);
            assertThat(isWaiting).isCompletedWithValue(seconds == 2);
        }
    }

    @Test
    void closedElectionStopsLeadingBeforeTheNodesRespond() {
        leader.closeAsync();
        nodes.advance(ZERO);

        assertThat(leader.leadership()).isInstanceOf(Leadership.Stopping.class);
    }

    @Test
    void termWithoutAWorkerEndsWithoutLockDelay() {
        Duration validFor = term.promise();
        leader.handOver(term.fencingToken(), "pod-b");

        assertAbout(untilStandbyLeads(), validFor);
    }

    static List<Named<Consumer<InternalElection>>> limits() {
        return List.of(
                named("appHealth", election -> election.allow(Condition.HEALTHY, false)),
                named("end of the pod", InternalElection::stop));
    }

    @ParameterizedTest
    @MethodSource("limits")
    void handOverKeepsItsLimit(Consumer<InternalElection> limit) {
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

        lease.extendValidity(LEASE);

        assertThat(lease.isHeld()).isTrue();
        assertThat(lease.promisedFor()).isZero();
    }

    @Test
    void termThatIsGivenUpHasLockDelayOnlyIfItsWorkerMayStillWork() {
        leader.setPriority(CandidatePriority.FAILING);
        standby.setPriority(CandidatePriority.STARTING);
        term.handOver(true);
        assertThat(untilStandbyLeads()).isBetween(LOCK_DELAY, LOCK_DELAY.plusSeconds(1));

        leader.setPriority(CandidatePriority.WORKS);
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

        assertIsWaitedFor(shard);
    }

    /** A pod with another number of shards could begin as soon as the entry has expired. */
    @Test
    void leavingShardEndsBeforeTheEntryOfItsPodInTheRoster() {
        VirtualProcess process = new VirtualProcess(nodes);
        ActiveTerm shard = leavingShard(shards(process));
        process.loseRosterRequests();

        assertThat(keepStopping(shard)).isBetween(LEASE, LEASE.multipliedBy(2));
    }

    static List<Named<Consumer<Shards>>> changesOfShards() {
        return List.of(named("pause", it -> it.suspend(true)), named("another number", it -> it.resize(3)));
    }

    @ParameterizedTest
    @MethodSource("changesOfShards")
    void changeOfTheLockWaitsForALeavingShard(Consumer<Shards> change) {
        Shards shards = shards(new VirtualProcess(nodes));
        ActiveTerm shard = leavingShard(shards);
        change.accept(shards);

        assertIsWaitedFor(shard);
    }

    private Shards shards(VirtualProcess process) {
        InternalRedlock redlock = nodes.client("pod-c", LEASE, process);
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
