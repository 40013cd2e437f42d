package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static dev.holdfast.redlock.internal.FakePod.TEN_ROUND_TRIPS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.LeaseEvent.Ending;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Change;
import dev.holdfast.redlock.internal.protocol.Members.Member;
import dev.holdfast.redlock.internal.protocol.SafetyRules;
import dev.holdfast.redlock.internal.store.SavedLeases;
import dev.holdfast.redlock.internal.store.SavedLeases.Entry;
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
        return acquireAsync(nodes.client("b", LONGEST), LOCK, Contender.FOREVER);
    }

    private void reachable(boolean now) {
        IntStream.range(0, 3).forEach(node -> nodes.server(node).reachable(now));
    }

    @Test
    void leaseGoesOnThroughSeveralRestarts() {
        InternalLease first = pod.acquireAndSave(LOCK);
        first.save("the last note");
        CompletableFuture<Acquisition> other = other();

        InternalLease lease = first;
        for (int restart = 0; restart < 3; restart++) {
            pod.kill();
            nodes.advance(Duration.ofSeconds(5));
            Duration left = lease.validFor();
            pod.restart();
            assertThat(pod.redlock.saved()).containsExactly(new Entry("payments", 0, LEASE, "the last note"));
            lease = pod.resume(LOCK).orElseThrow();
            assertThat(lease.validFor()).isEqualTo(left);
            assertThat(lease.fencingToken()).isEqualTo(first.fencingToken());
            assertThat(pod.resume(LOCK)).as("a second time").isEmpty();
            nodes.advance(LEASE.multipliedBy(2));
        }

        assertThat(lease.isHeld()).isTrue();
        assertThat(other).isNotDone();
        lease.release();
        nodes.advance(TEN_ROUND_TRIPS);
        assertThat(other).isDone();
    }

    @Test
    void leaseThatHasLapsedStaysLapsed() {
        Duration validFor = pod.acquireAndSave(LOCK).validFor();
        pod.kill();
        nodes.advance(validFor);

        pod.restart();

        assertThat(pod.resume(LOCK)).isEmpty();
        pod.restart();
        assertThat(pod.redlock.saved()).isEmpty();
    }

    @Test
    void leaseOutlivesAProcessThatDiesBeforeItResumes() {
        pod.acquireAndSave(LOCK);

        pod.restart();
        pod.restart();

        assertThat(pod.resume(LOCK)).isPresent();
    }

    @Test
    void onlySavedLeasesThatHaveNotEndedAreLeft() {
        acquireAsync(pod.redlock, Lock.key("never-saved", LEASE), Duration.ZERO);
        pod.acquireAndSave(Lock.key("held", LEASE));
        InternalLease stopped = pod.acquireAndSave(Lock.key("stopped", LEASE));
        InternalLease released = pod.acquireAndSave(LOCK);
        stopped.stopSaving();
        stopped.save("again");
        nodes.advance(LEASE);

        pod.kill();
        released.release();
        released.save("again");
        pod.restart();

        assertThat(pod.redlock.saved()).extracting(Entry::lock).containsExactly("held");
    }

    @Test
    void closedEngineLeavesNothing() {
        pod.acquireAndSave(LOCK);

        pod.redlock.close();
        pod.restart();

        assertThat(pod.redlock.saved()).isEmpty();
    }

    @Test
    void handOverWaitsForThePromisesOfTheLastProcess() {
        InternalLease first = pod.acquireAndSave(LOCK);
        first.promise(Duration.ofSeconds(8));
        pod.restart();
        InternalLease lease = pod.resume(LOCK).orElseThrow();

        CompletableFuture<Void> kept = lease.stopPromising();

        nodes.advance(Duration.ofSeconds(8).minus(TEN_ROUND_TRIPS));
        assertThat(kept).isNotDone();
        nodes.advance(TEN_ROUND_TRIPS);
        assertThat(kept).isDone();
    }

    @Test
    void handOverGoesOnWithItsLastPromise() {
        InternalLease first = pod.acquireAndSave(LOCK);
        first.promise(Duration.ofSeconds(3));
        pod.kill();
        first.stopPromising();
        nodes.advance(SECOND);

        pod.restart();
        InternalLease lease = pod.resume(LOCK).orElseThrow();

        assertThat(lease.isPromising()).isFalse();
        assertThat(lease.promise()).isEqualTo(Duration.ofSeconds(2));
    }

    @Test
    void maxHoldCountsFromTheFirstAcquisition() {
        Lock lock = new Lock("payments", LEASE, Duration.ZERO, Optional.of(Duration.ofSeconds(20)), false);
        pod.acquireAndSave(lock);
        nodes.advance(Duration.ofSeconds(18));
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

        nodes.advance(SECOND);
        assertThat(events).isEmpty();
        nodes.advance(SECOND);
        assertThat(events).singleElement().isInstanceOf(LeaseEvent.Overdue.class);
    }

    @Test
    void leaseKeepsItsLength() {
        pod.acquireAndSave(LOCK).renew(LONGEST);
        nodes.advance(TEN_ROUND_TRIPS);
        pod.restart();
        assertThat(pod.redlock.saved()).extracting(Entry::leaseDuration).containsExactly(LONGEST);

        InternalLease lease = pod.resume(LOCK).orElseThrow();
        nodes.advance(LONGEST);

        assertThat(lease.validFor()).isGreaterThan(LEASE);
    }

    @Test
    void lastSecondIsEnoughIfTheFirstRenewalFails() {
        Duration validFor = pod.acquireAndSave(LOCK).validFor();
        pod.kill();
        nodes.advance(validFor.minus(SECOND));
        reachable(false);
        pod.restart();

        InternalLease lease = pod.resume(LOCK).orElseThrow();
        reachable(true);
        nodes.advance(LEASE);

        assertThat(lease.isHeld()).isTrue();
    }

    @Test
    void eachSlotIsResumedEvenIfTheLockHasFewerNow() {
        List<Long> tokens = new ArrayList<>(List.of(0L, 0L));
        for (int held = 0; held < 2; held++) {
            InternalLease lease = pod.acquireAndSave(LOCK.withHolders(2));
            tokens.set(lease.slot(), lease.fencingToken());
        }

        pod.restart();

        assertThat(IntStream.range(0, 2).mapToObj(slot -> pod.resume(LOCK, slot).orElseThrow()))
                .extracting(InternalLease::fencingToken)
                .isEqualTo(tokens);
    }

    @Test
    void droppedLeaseIsNotReleasedBeforeItsPromiseHasRunOut() {
        Lock resumed = Lock.key("resumed", LEASE);
        pod.acquireAndSave(resumed);
        Duration promised = pod.acquireAndSave(LOCK).promise();
        pod.restart();
        assertThat(pod.resume(resumed)).isPresent();

        pod.redlock.dropSaved();

        assertThat(pod.resume(LOCK)).isEmpty();
        CompletableFuture<Acquisition> own = acquireAsync(pod.redlock, LOCK, Contender.FOREVER);
        nodes.advance(promised);
        assertThat(own).isNotDone();
        nodes.advance(LEASE);
        assertThat(own).isDone();
        pod.restart();
        assertThat(pod.redlock.saved()).extracting(Entry::lock).containsExactly("resumed");
    }

    @Test
    void nodesThatMissedTheReleaseOfAResumedLeaseGetAnother() {
        pod.acquireAndSave(LOCK);
        pod.restart();
        InternalLease lease = pod.resume(LOCK).orElseThrow();
        reachable(false);
        lease.release();
        nodes.advance(LEASE.multipliedBy(2));
        reachable(true);

        CompletableFuture<Acquisition> again = acquireAsync(pod.redlock, LOCK, Contender.FOREVER);
        nodes.advance(SECOND);

        assertThat(again).isDone();
    }

    @Test
    void nextProcessKeepsTheLockForTheRestOfTheTime() {
        InternalLease lease = pod.acquireAndSave(LOCK);
        pod.kill();
        lease.releaseAndKeep(Duration.ofSeconds(40));
        nodes.advance(Duration.ofSeconds(15));

        pod.restart();

        assertThat(pod.redlock.saved()).isEmpty();
        CompletableFuture<Acquisition> other = other();
        nodes.advance(Duration.ofSeconds(24));
        assertThat(other).isNotDone();
        assertThat(pod.directory.read(pod.directory.bytes())).isEmpty();
        nodes.advance(Duration.ofSeconds(2));
        assertThat(other).isDone();
    }

    @Test
    void nextProcessReleasesIfTheTimeToKeepIsOver() {
        InternalLease lease = pod.acquireAndSave(LOCK);
        pod.kill();
        lease.releaseAndKeep(SECOND);
        nodes.advance(SECOND);

        pod.restart();

        CompletableFuture<Acquisition> other = other();
        nodes.advance(TEN_ROUND_TRIPS);
        assertThat(other).isDone();
    }

    @Test
    void finishedReleaseLeavesNothing() {
        pod.acquireAndSave(LOCK).releaseAndKeep(Duration.ofDays(1_000_000));
        nodes.advance(TEN_ROUND_TRIPS);

        assertThat(pod.directory.read(pod.directory.bytes())).isEmpty();
    }

    @Test
    void processThatClosedTheDirectoryLeavesItsLeasesAlone() {
        InternalLease first = pod.acquireAndSave(LOCK);
        InternalRedlock earlier = pod.redlock;
        pod.saved.close();
        pod.startAlongside();
        InternalLease lease = pod.resume(LOCK).orElseThrow();

        assertThat(first.isHeld()).isFalse();
        assertThat(first.promise()).isZero();
        assertThat(first.pin(SECOND)).isCompletedWithValue(new Lease.Renewal.Lost());
        first.release();
        CompletableFuture<Acquisition> again = acquireAsync(earlier, LOCK, Contender.FOREVER);
        nodes.advance(LEASE.multipliedBy(2));

        assertThat(first.ended()).isCompletedWithValue(Ending.LOST);
        assertThat(again).isNotDone();
        assertThat(lease.isHeld()).isTrue();
    }

    @Test
    void leaseWithoutRoomIsHeldButNotResumed() {
        pod.directory.maxFileBytes = pod.directory.bytes().length;
        pod.acquireAndSave(Lock.key("fits", LEASE)).save("x".repeat(1000));
        InternalLease lease = pod.acquireAndSave(LOCK);

        lease.save("é".repeat(SavedLeases.MAX_NOTE_LENGTH));
        nodes.advance(LEASE);

        assertThat(lease.promise()).isPositive();
        assertThat(pod.directory.problems).singleElement().asString().contains("No space left");
        pod.restart();
        assertThat(pod.redlock.saved()).extracting(Entry::lock).containsExactly("fits");
    }

    @Test
    void longerNoteIsRefused() {
        InternalLease lease = pod.acquireAndSave(LOCK);

        assertThatIllegalArgumentException().isThrownBy(() -> lease.save("x".repeat(SavedLeases.MAX_NOTE_LENGTH + 1)));
    }

    @Test
    void renewAllGivesTheNextProcessAWholeLease() {
        Duration whole = pod.acquireAndSave(LOCK).validFor();
        nodes.advance(Duration.ofSeconds(3));

        CompletableFuture<Void> renewed = pod.redlock.renewAll();
        assertThat(renewed).isNotDone();
        nodes.advance(TEN_ROUND_TRIPS);
        assertThat(renewed).isDone();
        pod.restart();

        assertThat(pod.resume(LOCK).orElseThrow().validFor()).isEqualTo(whole);
    }

    @Test
    void acknowledgementOfAServerThatWasReplacedDuringTheRestartEnds() {
        FakeExternalNodes external = new FakeExternalNodes(SafetyRules.DEFAULT, NodeRules.DEFAULT);
        NodeState a = external.votingServer();
        NodeState b = external.votingServer();
        NodeState c = external.votingServer();
        FakeExternalNodes.Client list = external.client("idle", a, b, c);
        list.crash();
        list.cutOff.add(b);
        FakePod holder = new FakePod(external.time, process -> list.engine("a", process));
        holder.acquireAndSave(LOCK);
        holder.kill();
        list.cutOff.add(c);
        a.external.change(0, new Change.Enter(2, Member.UNRECORDED, new Member(1, "another server")), 0);

        holder.restart();
        InternalLease lease = holder.resume(LOCK).orElseThrow();
        external.time.advance(TEN_ROUND_TRIPS);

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
