package dev.holdfast.redlock;

import static dev.holdfast.redlock.Asking.ask;
import static dev.holdfast.redlock.FakePod.ROUND_TRIPS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.holdfast.redlock.ExternalNode.Change;
import dev.holdfast.redlock.LeaseEvent.Ending;
import dev.holdfast.redlock.Members.Member;
import dev.holdfast.redlock.SavedLeases.Entry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** A process goes on with the leases of the last one. A call after {@code kill} stands for a kill in that call. */
class ResumeTest {

    private static final Duration SECOND = Duration.ofSeconds(1);
    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration LONGEST = Duration.ofSeconds(60);
    private static final Lock LOCK = Lock.key("payments", LEASE);

    private final VirtualNodes nodes = VirtualNodes.withFixedLatency();
    private final FakePod pod = new FakePod(nodes, LONGEST, SafetyRules.DEFAULT);

    private CompletableFuture<Acquisition> other() {
        return ask(nodes.client("b", LONGEST), LOCK, Contender.FOREVER);
    }

    private void reachable(boolean now) {
        IntStream.range(0, 3).forEach(node -> nodes.server(node).reachable(now));
    }

    @Test
    void leaseGoesOnThroughSeveralRestarts() {
        Lease first = pod.hold(LOCK);
        first.save("the last note");
        CompletableFuture<Acquisition> other = other();

        Lease lease = first;
        for (int restart = 0; restart < 3; restart++) {
            pod.kill();
            nodes.pass(Duration.ofSeconds(5));
            Duration left = lease.validFor();
            pod.restart();
            assertThat(pod.redlock.saved()).containsExactly(new Entry("payments", 0, LEASE, "the last note"));
            lease = pod.resume(LOCK).orElseThrow();
            assertThat(lease.validFor()).isEqualTo(left);
            assertThat(lease.fencingToken()).isEqualTo(first.fencingToken());
            assertThat(pod.resume(LOCK)).as("a second time").isEmpty();
            nodes.pass(LEASE.multipliedBy(2));
        }

        assertThat(lease.isHeld()).isTrue();
        assertThat(other).isNotDone();
        lease.release();
        nodes.pass(ROUND_TRIPS);
        assertThat(other).isDone();
    }

    @Test
    void leaseThatHasLapsedStaysLapsed() {
        Duration validFor = pod.hold(LOCK).validFor();
        pod.kill();
        nodes.pass(validFor);

        pod.restart();

        assertThat(pod.resume(LOCK)).isEmpty();
        pod.restart();
        assertThat(pod.redlock.saved()).isEmpty();
    }

    @Test
    void leaseOutlivesAProcessThatDiesBeforeItResumes() {
        pod.hold(LOCK);

        pod.restart();
        pod.restart();

        assertThat(pod.resume(LOCK)).isPresent();
    }

    @Test
    void onlySavedLeasesThatHaveNotEndedAreLeft() {
        ask(pod.redlock, Lock.key("never-saved", LEASE), Duration.ZERO);
        pod.hold(Lock.key("held", LEASE));
        Lease stopped = pod.hold(Lock.key("stopped", LEASE));
        Lease released = pod.hold(LOCK);
        stopped.stopSaving();
        stopped.save("again");
        nodes.pass(LEASE);

        pod.kill();
        released.release();
        released.save("again");
        pod.restart();

        assertThat(pod.redlock.saved()).extracting(Entry::lock).containsExactly("held");
    }

    @Test
    void closedEngineLeavesNothing() {
        pod.hold(LOCK);

        pod.redlock.close();
        pod.restart();

        assertThat(pod.redlock.saved()).isEmpty();
    }

    @Test
    void handOverWaitsForThePromisesOfTheLastProcess() {
        Lease first = pod.hold(LOCK);
        first.promiseAll(Duration.ofSeconds(30));
        pod.restart();
        Lease lease = pod.resume(LOCK).orElseThrow();

        CompletableFuture<Void> kept = lease.stopPromising();

        nodes.pass(Duration.ofSeconds(30).minus(ROUND_TRIPS));
        assertThat(kept).isNotDone();
        nodes.pass(ROUND_TRIPS);
        assertThat(kept).isDone();
    }

    @Test
    void handOverGoesOnWithItsLastPromise() {
        Lease first = pod.hold(LOCK);
        first.promise(Duration.ofSeconds(3));
        pod.kill();
        first.stopPromising();
        nodes.pass(SECOND);

        pod.restart();
        Lease lease = pod.resume(LOCK).orElseThrow();

        assertThat(lease.isPromising()).isFalse();
        assertThat(lease.promise()).isEqualTo(Duration.ofSeconds(2));
    }

    @Test
    void maxHoldCountsFromTheFirstAcquisition() {
        Lock lock = new Lock("payments", LEASE, Duration.ZERO, Optional.of(Duration.ofSeconds(20)), false);
        pod.hold(lock);
        nodes.pass(Duration.ofSeconds(18));
        pod.restart();
        List<LeaseEvent> events = new ArrayList<>();

        pod.redlock
                .resume(lock, 0, new Contender.Listener() {
                    @Override
                    public void onResult(Acquisition acquisition) {}

                    @Override
                    public void onLease(LeaseEvent event) {
                        events.add(event);
                    }
                })
                .start();

        nodes.pass(SECOND);
        assertThat(events).isEmpty();
        nodes.pass(SECOND);
        assertThat(events).singleElement().isInstanceOf(LeaseEvent.Overdue.class);
    }

    @Test
    void leaseKeepsItsLength() {
        pod.hold(LOCK).renew(LONGEST);
        nodes.pass(ROUND_TRIPS);
        pod.restart();
        assertThat(pod.redlock.saved()).extracting(Entry::leaseDuration).containsExactly(LONGEST);

        Lease lease = pod.resume(LOCK).orElseThrow();
        nodes.pass(LONGEST);

        assertThat(lease.validFor()).isGreaterThan(LEASE);
    }

    @Test
    void lastSecondIsEnoughIfTheFirstRenewalFails() {
        Duration validFor = pod.hold(LOCK).validFor();
        pod.kill();
        nodes.pass(validFor.minus(SECOND));
        reachable(false);
        pod.restart();

        Lease lease = pod.resume(LOCK).orElseThrow();
        reachable(true);
        nodes.pass(LEASE);

        assertThat(lease.isHeld()).isTrue();
    }

    @Test
    void eachSlotIsResumedEvenIfTheLockHasFewerNow() {
        List<Long> tokens = new ArrayList<>(List.of(0L, 0L));
        for (int held = 0; held < 2; held++) {
            Lease lease = pod.hold(LOCK.withHolders(2));
            tokens.set(lease.slot(), lease.fencingToken());
        }

        pod.restart();

        assertThat(IntStream.range(0, 2).mapToObj(slot -> pod.resume(LOCK, slot).orElseThrow()))
                .extracting(Lease::fencingToken)
                .isEqualTo(tokens);
    }

    @Test
    void droppedLeaseIsNotReleasedBeforeItsPromiseHasRunOut() {
        Lock resumed = Lock.key("resumed", LEASE);
        pod.hold(resumed);
        Duration promised = pod.hold(LOCK).promise();
        pod.restart();
        assertThat(pod.resume(resumed)).isPresent();

        pod.redlock.dropSaved();

        assertThat(pod.resume(LOCK)).isEmpty();
        CompletableFuture<Acquisition> own = ask(pod.redlock, LOCK, Contender.FOREVER);
        nodes.pass(promised);
        assertThat(own).isNotDone();
        nodes.pass(LEASE);
        assertThat(own).isDone();
        pod.restart();
        assertThat(pod.redlock.saved()).extracting(Entry::lock).containsExactly("resumed");
    }

    @Test
    void nodesThatMissedTheReleaseOfAResumedLeaseGetAnother() {
        pod.hold(LOCK);
        pod.restart();
        Lease lease = pod.resume(LOCK).orElseThrow();
        reachable(false);
        lease.release();
        nodes.pass(LEASE.multipliedBy(2));
        reachable(true);

        CompletableFuture<Acquisition> again = ask(pod.redlock, LOCK, Contender.FOREVER);
        nodes.pass(SECOND);

        assertThat(again).isDone();
    }

    @Test
    void nextProcessKeepsTheLockForTheRestOfTheTime() {
        Lease lease = pod.hold(LOCK);
        pod.kill();
        lease.releaseAndKeep(Duration.ofSeconds(40));
        nodes.pass(Duration.ofSeconds(15));

        pod.restart();

        assertThat(pod.redlock.saved()).isEmpty();
        CompletableFuture<Acquisition> other = other();
        nodes.pass(Duration.ofSeconds(24));
        assertThat(other).isNotDone();
        assertThat(pod.directory.read(pod.directory.bytes())).isEmpty();
        nodes.pass(Duration.ofSeconds(2));
        assertThat(other).isDone();
    }

    @Test
    void nextProcessReleasesIfTheTimeToKeepIsOver() {
        Lease lease = pod.hold(LOCK);
        pod.kill();
        lease.releaseAndKeep(SECOND);
        nodes.pass(SECOND);

        pod.restart();

        CompletableFuture<Acquisition> other = other();
        nodes.pass(ROUND_TRIPS);
        assertThat(other).isDone();
    }

    @Test
    void finishedReleaseLeavesNothing() {
        pod.hold(LOCK).releaseAndKeep(Duration.ofDays(1_000_000));
        nodes.pass(ROUND_TRIPS);

        assertThat(pod.directory.read(pod.directory.bytes())).isEmpty();
    }

    @Test
    void processThatClosedTheDirectoryLeavesItsLeasesAlone() {
        Lease first = pod.hold(LOCK);
        Redlock earlier = pod.redlock;
        pod.saved.close();
        pod.startBeside();
        Lease lease = pod.resume(LOCK).orElseThrow();

        assertThat(first.isHeld()).isFalse();
        assertThat(first.promise()).isZero();
        assertThat(first.promiseAll(SECOND)).isFalse();
        first.release();
        CompletableFuture<Acquisition> again = ask(earlier, LOCK, Contender.FOREVER);
        nodes.pass(LEASE.multipliedBy(2));

        assertThat(first.ended()).isCompletedWithValue(Ending.LOST);
        assertThat(again).isNotDone();
        assertThat(lease.isHeld()).isTrue();
    }

    @Test
    void leaseWithoutRoomIsHeldButNotResumed() {
        pod.directory.room = pod.directory.bytes().length;
        pod.hold(Lock.key("fits", LEASE)).save("x".repeat(1000));
        Lease lease = pod.hold(LOCK);

        lease.save("é".repeat(SavedLeases.LONGEST_NOTE));
        nodes.pass(LEASE);

        assertThat(lease.promise()).isPositive();
        assertThat(pod.directory.problems).singleElement().asString().contains("No space left");
        pod.restart();
        assertThat(pod.redlock.saved()).extracting(Entry::lock).containsExactly("fits");
    }

    @Test
    void longerNoteIsRefused() {
        Lease lease = pod.hold(LOCK);

        assertThatIllegalArgumentException().isThrownBy(() -> lease.save("x".repeat(SavedLeases.LONGEST_NOTE + 1)));
    }

    @Test
    void renewAllGivesTheNextProcessAWholeLease() {
        Duration whole = pod.hold(LOCK).validFor();
        nodes.pass(Duration.ofSeconds(3));

        CompletableFuture<Void> renewed = pod.redlock.renewAll();
        assertThat(renewed).isNotDone();
        nodes.pass(ROUND_TRIPS);
        assertThat(renewed).isDone();
        pod.restart();

        assertThat(pod.resume(LOCK).orElseThrow().validFor()).isEqualTo(whole);
    }

    @Test
    void acknowledgementOfAServerThatWasReplacedDuringTheRestartEnds() {
        FakeExternalNodes external = new FakeExternalNodes(SafetyRules.DEFAULT, NodeRules.ALL);
        NodeState a = external.votingServer();
        NodeState b = external.votingServer();
        NodeState c = external.votingServer();
        FakeExternalNodes.Client list = external.client("idle", a, b, c);
        list.crash();
        list.cutOff.add(b);
        FakePod holder = new FakePod(external.time, process -> list.engine("a", process));
        holder.hold(LOCK);
        holder.kill();
        list.cutOff.add(c);
        a.external.change(0, new Change.Enter(2, Member.UNRECORDED, new Member(1, "another server")), 0);

        holder.restart();
        Lease lease = holder.resume(LOCK).orElseThrow();
        external.time.pass(ROUND_TRIPS);

        assertThat(lease.ended()).isCompletedWithValue(Ending.LOST);
    }

    @Test
    void tickIsReadFromItsText() {
        Tick tick = new Tick(Long.MAX_VALUE, -2, 3);

        assertThat(Tick.parse(tick.toText())).contains(tick);
        assertThat(List.of("", "1,2", "1,2,3,", "1,2,x"))
                .allMatch(text -> Tick.parse(text).isEmpty());
    }
}
