package dev.holdfast.redlock.internal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.internal.protocol.LockNode;
import dev.holdfast.redlock.internal.protocol.LockRecord;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.assertj.core.api.AbstractStringAssert;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;

/**
 * The behaviour that every {@link LockNode} must have, as sequences of requests and replies. Extend this class for each
 * implementation. Each test begins with an empty node that was never admitted.
 */
public abstract class LockNodeContract {

    public static final LockRecord NOT_HELD = new LockRecord(LockRecord.FREE_LOCK_ATTEMPT_ID, 0, 0);

    private static final long KEEP = 3_600_000;
    private static final String FREE = LockRecord.FREE_LOCK_ATTEMPT_ID;
    private static final Request.ExpiryEvidence NOTHING = Request.ExpiryEvidence.NO_EXPIRY_EVIDENCE;

    /** Allows subclasses in other packages. */
    protected LockNodeContract() {}

    /** The node under test. It may be another object after a restart. */
    protected abstract LockNode node();

    /** Restarts the node as a new process without data. */
    protected abstract void restartEmpty();

    /** Restarts the node as a new process with all its data. */
    protected abstract void restartWithData();

    /** Deletes all data without a restart, like FLUSHALL. */
    protected abstract void wipe();

    /** Carries out a step of bar.lua. */
    protected abstract void bar(String lock, String step);

    /** Sends a request and waits for the reply. Tries again while the node is unreachable. */
    protected final Reply ask(Request request) {
        long giveUpAt = System.nanoTime() + TimeUnit.SECONDS.toNanos(10);
        while (true) {
            Reply answer = askOnce(request);
            if (!(answer instanceof Reply.Unreachable) || System.nanoTime() > giveUpAt) {
                return answer;
            }
        }
    }

    /** Sends a request once. A node that does not answer in time may still have carried it out. */
    final Reply askOnce(Request request) {
        CompletableFuture<Reply> reply = new CompletableFuture<>();
        node().send(request, reply::complete);
        node().flush();
        return await(reply);
    }

    private static <T> T await(CompletableFuture<T> future) {
        try {
            return future.get(5, TimeUnit.SECONDS);
        } catch (InterruptedException | ExecutionException | TimeoutException e) {
            throw new AssertionError("no reply within 5 s", e);
        }
    }

    // ------ shorthands

    private Reply.PossibleDataLoss forgotten(String nonce) {
        return (Reply.PossibleDataLoss) ask(new Request.Status(nonce));
    }

    /** Admits the node, and returns its new generation. */
    private String admit(long floor) {
        return admit(floor, false);
    }

    private String admit(long floor, boolean durable) {
        Reply.PossibleDataLoss loss = forgotten("n" + floor);
        assertThat(ask(new Request.Admit(loss.run(), loss.nonce(), floor, 60_000, durable)))
                .isEqualTo(new Reply.Done());
        return ((Reply.Admitted) ask(new Request.Status("unused"))).generation();
    }

    private static Request.Acquire acquire(
            String attempt, long sequenceNumber, Request.ExpiryEvidence witness, long proposedToken) {
        return new Request.Acquire("a", attempt, sequenceNumber, 2000, 0, witness, "", proposedToken);
    }

    private Reply acquire(String attempt, long proposedToken) {
        return ask(acquire(attempt, 1, NOTHING, proposedToken));
    }

    private Reply acquireAs(String waiter, String attempt, long proposedToken) {
        return ask(new Request.Acquire("a", attempt, 1, 2000, 0, NOTHING, waiter, proposedToken));
    }

    private Reply takeOver(String attempt, String from, long sequenceNumber, long millis, long proposedToken) {
        return ask(acquire(attempt, 1, new Request.ExpiryEvidence(from, sequenceNumber, millis), proposedToken));
    }

    private Reply renew(String attempt, long sequenceNumber, long token) {
        return ask(new Request.Renew("a", attempt, sequenceNumber, 2000, 0, NOTHING, token));
    }

    private Reply commit(String attempt, long sequenceNumber, long token) {
        return ask(new Request.Commit("a", attempt, sequenceNumber, 2000, 0, token));
    }

    private Reply release(String attempt, Departure departure) {
        return release(attempt, departure, latestToken());
    }

    private Reply release(String attempt, Departure departure, long token) {
        return ask(new Request.Release("a", attempt, 50, 0, departure, "", 0, token));
    }

    /** The lock's number, which is the token of its latest holder. */
    private long latestToken() {
        return ask(new Request.Observe("a", "", 0)) instanceof Reply.Observed seen ? seen.maxToken() : 0;
    }

    private Reply releaseTo(String attempt, String name) {
        return ask(new Request.Release("a", attempt, 50, 0, Departure.IN_ORDER, name, 300, latestToken()));
    }

    private Reply.Observed observe() {
        return (Reply.Observed) ask(new Request.Observe("a", "", 0));
    }

    private int rank(String waiter, long millis) {
        return ((Reply.Observed) ask(new Request.Observe("a", waiter, millis))).rank();
    }

    private AbstractStringAssert<?> assertHolder() {
        return assertThat(observe().record().attempt());
    }

    private static Reply granted(long number) {
        return new Reply.Granted(number, false);
    }

    private static Reply held(String attempt, long sequenceNumber, long number) {
        return new Reply.Held(new LockRecord(attempt, sequenceNumber, 2000), number);
    }

    // ------ voting

    @Test
    void emptyNodeHasNoVote() {
        assertThat(acquire("x@p", 5)).isInstanceOf(Reply.NoVote.class);
        assertThat(renew("x@p", 1, 5)).isInstanceOf(Reply.NoVote.class);
        assertThat(commit("x@p", 1, 5)).isInstanceOf(Reply.NoVote.class);
        assertThat(release("x@p", Departure.IN_ORDER)).isInstanceOf(Reply.NoVote.class);
        assertThat(ask(new Request.Observe("a", "", 0))).isInstanceOf(Reply.NoVote.class);
    }

    @Test
    void emptyNodeStoresRenewalsAndReleasesInItsQuarantine() {
        forgotten("n0");
        assertThat(acquire("y@p", 9)).isInstanceOf(Reply.NoVote.class).isNotEqualTo(Reply.NoVote.STORED);
        assertThat(renew("z@p", 1, 4)).isEqualTo(Reply.NoVote.STORED);
        assertThat(renew("x@p", 1, 5)).isInstanceOf(Reply.NoVote.class).isNotEqualTo(Reply.NoVote.STORED);
        assertThat(release("z@p", Departure.IN_ORDER)).isInstanceOf(Reply.NoVote.class);
        assertThat(renew("x@p", 2, 5)).isEqualTo(Reply.NoVote.STORED);
        assertThat(ask(new Request.Register("r", "u 1", 60_000))).isEqualTo(Reply.NoVote.STORED);

        admit(0);

        assertThat(acquire("y@p", 9)).isEqualTo(held("x@p", 2, 5));
        assertThat(((Reply.Listed) ask(new Request.Register("r", "", 0))).entries())
                .containsOnlyKeys("u 1");
    }

    @Test
    void restartedNodeWithAMarkerStoresNoRenewalInItsQuarantine() {
        admit(0);
        restartWithData();
        forgotten("later");

        assertThat(renew("x@p", 1, 5)).isInstanceOf(Reply.NoVote.class).isNotEqualTo(Reply.NoVote.STORED);
        assertThat(forgotten("later").max()).isZero();
    }

    @Test
    void emptyNodeKeepsTheFirstNonce() {
        String first = forgotten("n1").nonce();
        assertThat(first).isNotEmpty();
        assertThat(forgotten("n2").nonce()).isEqualTo(first);
    }

    @Test
    void admitIsACompareAndSetOnTheLossOfMemory() {
        Reply.PossibleDataLoss loss = forgotten("n1");
        Request.Admit other = new Request.Admit(loss.run(), "other", 7, 60_000, false);
        assertThat(ask(other)).isInstanceOf(Reply.NoVote.class);
        Request.Admit otherRun = new Request.Admit("0".repeat(loss.run().length()), loss.nonce(), 7, 60_000, false);
        assertThat(ask(otherRun)).isInstanceOf(Reply.NoVote.class);
        Request.Admit admit = new Request.Admit(loss.run(), loss.nonce(), 7, 60_000, false);
        assertThat(ask(admit)).isEqualTo(new Reply.Done());
        assertThat(ask(admit)).isInstanceOf(Reply.NoVote.class);
        assertThat(ask(new Request.Status("n3"))).isEqualTo(new Reply.Admitted(loss.run(), loss.nonce(), 7));
    }

    @Test
    void wipedNodeHasNoVoteAndANewNonce() {
        String generation = admit(0);
        acquire("x@p", 5);
        wipe();
        assertThat(renew("x@p", 2, 5)).isInstanceOf(Reply.NoVote.class);
        Reply.PossibleDataLoss loss = forgotten("later");
        assertThat(loss.nonce()).isNotEqualTo(generation);
        assertThat(loss.generation()).isEmpty();
        assertThat(loss.max()).isZero();
        assertThat(loss.durable()).isFalse();
    }

    @Test
    void secondLossOfMemoryInvalidatesTheFirstNonce() {
        Reply.PossibleDataLoss first = forgotten("n1");
        wipe();
        Reply.PossibleDataLoss second = forgotten("n2");
        assertThat(second.run()).isEqualTo(first.run());
        assertThat(second.nonce()).isNotEqualTo(first.nonce());
        assertThat(ask(new Request.Admit(first.run(), first.nonce(), 0, 60_000, false)))
                .isInstanceOf(Reply.NoVote.class);
    }

    @Test
    void nodeThatRestartsEmptyHasANewRunId() {
        admit(0);
        Reply.Admitted before = (Reply.Admitted) ask(new Request.Status("unused"));
        restartEmpty();
        Reply.PossibleDataLoss after = forgotten("n");
        assertThat(after.run()).isNotEqualTo(before.run());
        assertThat(after.generation()).isEmpty();
        assertThat(acquire("x@p", 5)).isInstanceOf(Reply.NoVote.class);
    }

    @Test
    void durableNodeIsReadmittedWithItsRecordsAfterARestart() {
        String generation = admit(3, true);
        acquire("x@p", 5);
        restartWithData();
        Reply.PossibleDataLoss loss = forgotten("n");
        assertThat(loss.durable()).isTrue();
        assertThat(loss.generation()).isEqualTo(generation);
        assertThat(loss.max()).isEqualTo(5);
        assertThat(renew("x@p", 2, 5)).isInstanceOf(Reply.NoVote.class);
        assertThat(ask(new Request.Readmit("other", 0))).isInstanceOf(Reply.NoVote.class);
        assertThat(ask(new Request.Readmit(generation, 6))).isInstanceOf(Reply.NoVote.class);
        assertThat(ask(new Request.Readmit(generation, 5))).isEqualTo(new Reply.Done());
        assertThat(ask(new Request.Status("unused"))).isEqualTo(new Reply.Admitted(loss.run(), generation, 5));
        assertThat(renew("x@p", 2, 5)).isEqualTo(new Reply.Done());
    }

    @Test
    void clientWithoutMemoryCanReadmitADurableNode() {
        admit(3, true);
        restartWithData();
        assertThat(ask(new Request.Readmit("", 0))).isEqualTo(new Reply.Done());
    }

    @Test
    void volatileNodeIsNotReadmittedAfterARestart() {
        admit(3, false);
        acquire("x@p", 5);
        restartWithData();
        Reply.PossibleDataLoss loss = forgotten("n");
        assertThat(loss.durable()).isFalse();
        assertThat(ask(new Request.Readmit("", 0))).isInstanceOf(Reply.NoVote.class);
        assertThat(ask(new Request.Admit(loss.run(), loss.nonce(), 1, 60_000, false)))
                .isEqualTo(new Reply.Done());
        assertThat(ask(new Request.Status("unused"))).isEqualTo(new Reply.Admitted(loss.run(), loss.nonce(), 5));
        assertHolder().isEqualTo("x@p");
    }

    @Test
    void admittedOrEmptyNodeIsNotReadmitted() {
        forgotten("n");
        assertThat(ask(new Request.Readmit("", 0))).isInstanceOf(Reply.NoVote.class);
        admit(0, true);
        assertThat(ask(new Request.Readmit("", 0))).isInstanceOf(Reply.NoVote.class);
    }

    // ------ numbers

    @Test
    void freeNodeGrantsTheHint() {
        admit(0);
        assertThat(acquire("x@p", 1_764_000_000_000_000L)).isEqualTo(granted(1_764_000_000_000_000L));
        assertThat(observe()).isEqualTo(new Reply.Observed(new LockRecord("x@p", 1, 2000), 1_764_000_000_000_000L, 0));
    }

    @Test
    void nodeGrantsTheNextNumberIfTheHintIsTooSmall() {
        admit(0);
        acquire("x@p", 1_764_000_000_000_000L);
        release("x@p", Departure.IN_ORDER);
        assertThat(acquire("y@p", 1_764_000_000_000_000L)).isEqualTo(granted(1_764_000_000_000_001L));
        release("y@p", Departure.IN_ORDER);
        assertThat(acquire("z@p", 3)).isEqualTo(granted(1_764_000_000_000_002L));
    }

    @Test
    void numbersStartAboveTheFloor() {
        admit(99);
        assertThat(acquire("x@p", 5)).isEqualTo(granted(100));
    }

    @Test
    void missingEntryHasTheLargestNumberOfAnyLock() {
        admit(0);
        acquire("x@p", 50);
        assertThat(ask(new Request.Acquire("b", "y@p", 1, 2000, 0, NOTHING, "", 1)))
                .isEqualTo(granted(51));
        assertThat(observe().maxToken()).isEqualTo(50);
    }

    @Test
    void numberOutlivesAnExpiredEntry() {
        admit(0);
        assertThat(ask(new Request.Acquire("a", "x@p", 1, 2000, 30, NOTHING, "", 50)))
                .isEqualTo(granted(50));
        pause(200);
        assertThat(observe()).isEqualTo(new Reply.Observed(NOT_HELD, 50, 0));
        assertThat(acquire("y@p", 3)).isEqualTo(granted(51));
    }

    @Test
    void renewalKeepsADynamicEntry() {
        admit(0);
        ask(new Request.Acquire("a", "x@p", 1, 2000, 60, NOTHING, "", 50));
        assertThat(ask(new Request.Renew("a", "x@p", 2, 2000, KEEP, NOTHING, 50)))
                .isEqualTo(new Reply.Done());
        pause(200);
        assertHolder().isEqualTo("x@p");
    }

    @Test
    void absurdHintIsRefused() {
        admit(0);
        assertThat(acquire("x@p", 1L << 52)).isInstanceOf(Reply.NoVote.class);
        assertThat(acquire("x@p", Long.MAX_VALUE)).isInstanceOf(Reply.NoVote.class);
        assertThat(acquire("x@p", (1L << 52) - 1)).isEqualTo(granted((1L << 52) - 1));
    }

    @Test
    void commitRaisesTheNumberOfTheAttemptThatHasTheLock() {
        admit(0);
        acquire("x@p", 5);
        assertThat(commit("x@p", 2, 9)).isEqualTo(new Reply.Done());
        assertThat(observe()).isEqualTo(new Reply.Observed(new LockRecord("x@p", 2, 2000), 9, 0));
        assertThat(commit("x@p", 3, 9)).isEqualTo(new Reply.Done());
        assertThat(commit("x@p", 4, 8)).isEqualTo(new Reply.Overtaken(9));
        assertThat(commit("x@p", 3, 10)).isEqualTo(new Reply.Stale());
        assertThat(commit("y@p", 9, 99)).isEqualTo(new Reply.Gone());
    }

    @Test
    void numberOfAnotherAttemptCannotBeCommitted() {
        admit(0);
        acquire("x@p", 9);
        release("x@p", Departure.IN_ORDER);
        assertThat(renew("y@p", 1, 3)).isEqualTo(new Reply.Done());
        assertThat(commit("y@p", 2, 9)).isEqualTo(new Reply.Overtaken(9));
    }

    @Test
    void floorCannotBeCommitted() {
        admit(0, false);
        acquire("x@p", 9);
        restartWithData();
        Reply.PossibleDataLoss loss = forgotten("n");
        ask(new Request.Admit(loss.run(), loss.nonce(), 20, 60_000, false));
        ask(new Request.Status("unused"));
        assertThat(commit("x@p", 2, 20)).isEqualTo(new Reply.Overtaken(20));
        assertThat(commit("x@p", 3, 21)).isEqualTo(new Reply.Done());
    }

    // ------ records

    @Test
    void refusalShowsTheAttemptThatHasTheLock() {
        admit(0);
        acquire("x@p", 5);
        assertThat(acquire("y@p", 9)).isEqualTo(held("x@p", 1, 5));
    }

    @Test
    void repeatedAcquisitionChangesNothing() {
        admit(0);
        acquire("x@p", 5);
        assertThat(acquire("x@p", 9)).isEqualTo(new Reply.Stale());
        assertThat(observe().maxToken()).isEqualTo(5);
    }

    @Test
    void takeOverNeedsTheCurrentRecordWatchedForAWholeLease() {
        admit(0);
        acquire("x@p", 5);
        assertThat(takeOver("y@p", "x@p", 1, 1999, 9)).isEqualTo(held("x@p", 1, 5));
        assertThat(takeOver("y@p", "x@p", 2, 9999, 9)).isEqualTo(held("x@p", 1, 5));
        assertThat(takeOver("y@p", "z@p", 1, 9999, 9)).isEqualTo(held("x@p", 1, 5));
        renew("x@p", 2, 5);
        assertThat(takeOver("y@p", "x@p", 1, 9999, 9)).isEqualTo(held("x@p", 2, 5));
        assertThat(takeOver("y@p", "x@p", 2, 2000, 9)).isEqualTo(new Reply.Granted(9, true));
        assertThat(renew("x@p", 3, 5)).isEqualTo(held("y@p", 1, 9));
    }

    @Test
    void takeOverWaitsForTheLeaseInTheRecord() {
        admit(0);
        ask(new Request.Acquire("a", "x@p", 1, 5000, 0, NOTHING, "", 5));
        assertThat(takeOver("y@p", "x@p", 1, 4999, 9)).isInstanceOf(Reply.Held.class);
        assertThat(takeOver("y@p", "x@p", 1, 5000, 9)).isEqualTo(new Reply.Granted(9, true));
    }

    @Test
    void renewalWithAnOldOperationChangesNothing() {
        admit(0);
        acquire("x@p", 5);
        assertThat(renew("x@p", 8, 5)).isEqualTo(new Reply.Done());
        assertThat(renew("x@p", 7, 5)).isEqualTo(new Reply.Stale());
        assertThat(renew("x@p", 8, 5)).isEqualTo(new Reply.Stale());
        assertThat(observe().record().sequenceNumber()).isEqualTo(8);
    }

    @Test
    void renewalAcquiresAFreeNodeAndWritesTheToken() {
        admit(0);
        assertThat(renew("x@p", 3, 50)).isEqualTo(new Reply.Done());
        assertThat(observe()).isEqualTo(new Reply.Observed(new LockRecord("x@p", 3, 2000), 50, 0));
    }

    @Test
    void renewalKeepsALargerNumber() {
        admit(70);
        assertThat(renew("x@p", 3, 50)).isEqualTo(new Reply.Done());
        assertThat(observe()).isEqualTo(new Reply.Observed(new LockRecord("x@p", 3, 2000), 70, 0));
    }

    @Test
    void renewalTakesOverARecordWatchedForItsWholeLease() {
        admit(0);
        acquire("x@p", 5);
        var early = new Request.Renew("a", "y@p", 4, 2000, 0, new Request.ExpiryEvidence("x@p", 1, 1999), 9);
        assertThat(ask(early)).isEqualTo(held("x@p", 1, 5));
        var late = new Request.Renew("a", "y@p", 5, 2000, 0, new Request.ExpiryEvidence("x@p", 1, 2000), 9);
        assertThat(ask(late)).isEqualTo(new Reply.Done());
        assertThat(observe()).isEqualTo(new Reply.Observed(new LockRecord("y@p", 5, 2000), 9, 0));
    }

    @Test
    void releaseFreesTheNodeAndKeepsItsNumber() {
        admit(0);
        acquire("x@p", 5);
        assertThat(release("x@p", Departure.IN_ORDER)).isEqualTo(new Reply.Done());
        assertThat(observe()).isEqualTo(new Reply.Observed(NOT_HELD, 5, 0));
        assertThat(release("x@p", Departure.IN_ORDER)).isEqualTo(new Reply.Gone());
    }

    @Test
    void keptLockIsRefusedUntilItsTimeIsOver() {
        long millis = 1500;
        admit(0);
        acquire("x@p", 5);
        assertThat(ask(new Request.Keep("a", "y@p", 7, millis))).isEqualTo(new Reply.Gone());
        long began = System.nanoTime();
        assertThat(ask(new Request.Keep("a", "x@p", 7, millis))).isEqualTo(new Reply.Done());

        LockRecord kept = new LockRecord(LockRecord.BLOCKED_AFTER_RELEASE_ATTEMPT_ID, 7, millis);
        assertThat(acquire("y@p", 9)).isEqualTo(new Reply.Held(kept, 5));
        assertThat(observe()).isEqualTo(new Reply.Observed(kept, 5, 0));
        Awaitility.await().until(() -> observe().equals(new Reply.Observed(NOT_HELD, 5, 0)));
        assertThat(System.nanoTime() - began).isGreaterThan(TimeUnit.MILLISECONDS.toNanos(millis - 1));
        assertThat(acquire("z@p", 9)).isEqualTo(granted(9));
    }

    @Test
    void barRefusesEveryClientAndKeepsADisplacedLeaseUntilItHasExpired() {
        LockRecord bar =
                new LockRecord(LockRecord.BLOCKED_AFTER_RELEASE_ATTEMPT_ID, 4_102_444_800_000L, 315_360_000_000L);
        bar("a", "bar");
        admit(3);
        assertThat(acquire("x@p", 5)).as("barred before the node voted").isEqualTo(new Reply.Held(bar, 3));
        assertThat(takeOver("x@p", bar.attempt(), bar.sequenceNumber(), KEEP, 5))
                .isEqualTo(new Reply.Held(bar, 3));
        bar("a", "lift");
        assertThat(acquire("x@p", 5)).isEqualTo(granted(5));

        bar("a", "bar");
        bar("a", "y@p");
        bar("a", "lift");
        assertThat(renew("x@p", 2, 5))
                .as("only its own name displaces a holder")
                .isEqualTo(new Reply.Done());

        bar("a", "x@p");
        assertThat(renew("x@p", 3, 5)).isEqualTo(new Reply.Held(bar, 5));
        bar("a", "x@p,1,2000");
        bar("a", "lift");
        assertThat(acquire("y@p", 6)).as("the lease is back").isEqualTo(held("x@p", 2, 5));

        bar("a", "x@p");
        bar("a", "x@p,2,2000");
        bar("a", "lift");
        assertThat(acquire("y@p", 1)).isEqualTo(new Reply.Granted(6, true));

        release("y@p", Departure.IN_ORDER);
        bar("a", "bar");
        bar("a", "lift");
        assertThat(acquire("z@p", 1)).isEqualTo(granted(7));
    }

    @Test
    void releaseByAnotherAttemptChangesNothing() {
        admit(0);
        acquire("x@p", 5);
        assertThat(release("y@p", Departure.IN_ORDER)).isEqualTo(new Reply.Gone());
        assertHolder().isEqualTo("x@p");
    }

    @Test
    void nodeStaysDirtyUntilAnOrderlyRelease() {
        admit(0);
        acquire("x@p", 5);
        assertThat(takeOver("y@p", "x@p", 1, 2000, 6)).isEqualTo(new Reply.Granted(6, true));
        release("y@p", Departure.UNREPORTED);
        assertThat(acquire("z@p", 7)).isEqualTo(new Reply.Granted(7, true));
        release("z@p", Departure.IN_ORDER);
        assertThat(acquire("u@p", 8)).isEqualTo(granted(8));
    }

    @Test
    void lateRequestsOfAnEarlierHolderLeaveTheMarkOfALaterOne() {
        admit(0);
        acquire("y@p", 6);
        takeOver("z@p", "y@p", 1, 2000, 7);
        release("z@p", Departure.UNREPORTED, 0);

        renew("x@p", 2, 5);
        release("x@p", Departure.IN_ORDER, 5);

        assertThat(acquire("v@p", 8)).isEqualTo(new Reply.Granted(8, true));
        release("v@p", Departure.IN_ORDER, 8);
        assertThat(acquire("w@p", 9)).isEqualTo(granted(9));
    }

    @Test
    void vanishedHolderLeavesTheNodeDirty() {
        admit(0);
        rank("1@w", 60_000);
        acquire("x@p", 5);
        release("x@p", Departure.VANISHED);
        assertThat(acquire("y@p", 6)).isEqualTo(new Reply.Granted(6, true));
        release("y@p", Departure.IN_ORDER);
        acquire("z@p", 7);
        ask(new Request.Release("a", "z@p", 50, 0, Departure.VANISHED, "w", 300));
        assertThat(acquireAs("1@w", "u@w", 8)).isEqualTo(new Reply.Granted(8, true));
    }

    @Test
    void locksAreIndependent() {
        admit(0);
        acquire("x@p", 5);
        assertThat(ask(new Request.Release("b", "x@p", 2, 0, Departure.IN_ORDER, "", 0)))
                .isEqualTo(new Reply.Gone());
        assertThat(((Reply.Observed) ask(new Request.Observe("b", "", 0)))
                        .record()
                        .attempt())
                .isEqualTo(FREE);
        assertHolder().isEqualTo("x@p");
    }

    // ------ waiting

    @Test
    void onlyTheSuccessorCanAcquireAReservedNode() {
        admit(0);
        acquire("x@p", 5);
        rank("1@web-1", 60_000);
        rank("2@web-10", 60_000);
        assertThat(releaseTo("x@p", "web-1")).isEqualTo(new Reply.Done());
        LockRecord reserved = new LockRecord("~1@web-1", 50, 300);
        assertThat(acquire("y@p", 9)).isEqualTo(new Reply.Held(reserved, 5));
        assertThat(acquireAs("2@web-10", "y@p", 9)).isEqualTo(new Reply.Held(reserved, 5));
        assertThat(acquireAs("1@web-1", "z@p", 9)).isEqualTo(granted(9));
    }

    @Test
    void reservationIsForTheNewestWaiterOfTheSuccessor() {
        admit(0);
        acquire("x@p", 5);
        rank("2@w", 60_000);
        rank("1@w", 60_000);
        rank("3@v", 60_000);
        releaseTo("x@p", "w");
        assertHolder().isEqualTo("~2@w");
    }

    @Test
    void reservationForAClusterIsForItsFirstWaiter() {
        admit(0);
        acquire("x@p.fra", 5);
        rank("1@dub.fra", 60_000);
        rank("2@p.west-dub", 60_000);
        rank("4@p.dub", 60_000);
        rank("3@q.dub", 60_000);
        releaseTo("x@p.fra", ".dub");
        assertHolder().isEqualTo("~3@q.dub");
        assertThat(acquireAs("1@dub.fra", "y@dub.fra", 9)).isInstanceOf(Reply.Held.class);
        assertThat(acquireAs("3@q.dub", "z@q.dub", 9)).isEqualTo(granted(9));
    }

    /** The id of a watcher ends with a dot and a counter in base 36. */
    @Test
    void releaseReservesNothingForAClusterInWhichNoPodWaits() {
        admit(0);
        acquire("x@p.us", 5);
        rank("1@q.us", 60_000);
        rank("9.process.eu", 60_000);
        assertThat(releaseTo("x@p.us", ".eu")).isEqualTo(new Reply.Done());
        assertHolder().isEqualTo(FREE);
    }

    @Test
    void releaseReservesNothingForASuccessorThatDoesNotWait() {
        admit(0);
        acquire("x@p", 5);
        rank("1@other", 60_000);
        assertThat(releaseTo("x@p", "w")).isEqualTo(new Reply.Done());
        assertHolder().isEqualTo(FREE);
        assertThat(releaseTo("x@p", "other")).isEqualTo(new Reply.Gone());
    }

    @Test
    void unusedReservationExpiresAndLeavesTheNodeClean() {
        admit(0);
        acquire("x@p", 5);
        rank("1@w", 60_000);
        releaseTo("x@p", "w");
        assertThat(takeOver("y@p", "~1@w", 50, 299, 9)).isInstanceOf(Reply.Held.class);
        assertThat(takeOver("y@p", "~1@w", 50, 300, 9)).isEqualTo(granted(9));
    }

    @Test
    void waitersAreRankedById() {
        admit(0);
        assertThat(rank("w2", 60_000)).isZero();
        assertThat(rank("w1", 60_000)).isZero();
        assertThat(rank("w3", 60_000)).isEqualTo(2);
        assertThat(rank("w2", 60_000)).isEqualTo(1);
    }

    @Test
    void waiterLeavesTheQueueWhenItWithdrawsOrAcquires() {
        admit(0);
        rank("w1", 60_000);
        rank("w2", 60_000);
        assertThat(rank("w3", 60_000)).isEqualTo(2);
        assertThat(ask(new Request.Withdraw("a", "w1"))).isEqualTo(new Reply.Done());
        assertThat(rank("w3", 60_000)).isEqualTo(1);
        assertThat(acquireAs("w2", "x@p", 5)).isEqualTo(granted(5));
        assertThat(rank("w3", 60_000)).isZero();
    }

    @Test
    void waiterThatStopsPollingLeavesTheQueue() {
        admit(0);
        rank("w1", 20);
        pause(60);
        assertThat(rank("w2", 60_000)).isZero();
    }

    /** Callers may request one key with different lease durations, and a waiter with a long lease polls less often. */
    @Test
    void waiterWithAShortLeaseRemovesNoOtherFromTheQueue() {
        admit(0);
        rank("w1", 60_000);
        pause(60);
        assertThat(rank("w2", 20)).isEqualTo(1);
    }

    @Test
    void subscriberReceivesChanges() throws InterruptedException {
        admit(0);
        var changes = new LinkedBlockingQueue<Reply.Observed>();
        LockNode.Subscription subscription = node().subscribe("a", () -> {}, changes::add);

        Reply.Observed received = null;
        for (int i = 1; i < 100 && received == null; i++) { // The subscription may take some time.
            renew("x@p", i, 5);
            received = changes.poll(50, TimeUnit.MILLISECONDS);
        }
        subscription.cancel();

        Reply.Observed change = Objects.requireNonNull(received, "no notification");
        assertThat(change.record().attempt()).isEqualTo("x@p");
        assertThat(change.record().leaseMillis()).isEqualTo(2000);
        assertThat(change.maxToken()).isEqualTo(5);
    }

    // ------ rosters

    private Map<String, Long> register(String entry, long millis) {
        return ((Reply.Listed) ask(new Request.Register("a#pods", entry, millis))).entries();
    }

    @Test
    void nodeThatIsNotAdmittedKeepsNoRoster() {
        assertThat(ask(new Request.Register("a#pods", "p 1", 60_000))).isInstanceOf(Reply.NoVote.class);
        admit(0);

        assertThat(register("", 0)).isEmpty();
    }

    @Test
    void queueCanBeReadAsARoster() {
        admit(0);
        ask(new Request.Observe("a", "1.asking@p", 60_000));
        ask(new Request.Observe("a", "2@q", 60_000));

        assertThat(((Reply.Listed) ask(new Request.Register("a", "", 0))).entries())
                .containsOnlyKeys("1.asking@p", "2@q");
    }

    @Test
    void entryReplacesOnlyThoseWithTheSameFirstWord() {
        admit(0);
        register("p-1 old", 600_000);
        register("p-10 other", 600_000);

        Map<String, Long> entries = register("p-1 new", 60_000);

        assertThat(entries).containsOnlyKeys("p-1 new", "p-10 other").containsEntry("p-1 new", 60_000L);
        assertThat(entries.get("p-10 other")).isBetween(500_000L, 600_000L);
        assertThat(register("", 0)).containsOnlyKeys("p-1 new", "p-10 other");
        assertThat(observe().record()).isEqualTo(NOT_HELD);
    }

    @Test
    void entryLapsesUnlessItIsWrittenAgain() {
        admit(0);
        register("p 1", 20);
        register("q 1", 20);
        register("q 1", 60_000);

        pause(50);

        assertThat(register("", 0)).containsOnlyKeys("q 1");
    }

    /** Otherwise each look of a pod would make all others look. */
    @Test
    void subscriberOfARosterLearnsOnlyOfNewEntries() throws InterruptedException {
        admit(0);
        Semaphore news = new Semaphore(0);
        Semaphore later = new Semaphore(0);
        node().subscribe("a#pods", news::release, _ -> news.release());
        node().subscribe("a", () -> {}, _ -> later.release());
        node().flush();
        assertThat(news.tryAcquire(10, TimeUnit.SECONDS)).as("subscribed").isTrue();

        register("p 1", 60_000);
        register("p 1", 60_000);
        register("", 0);
        register("p 2", 60_000);
        acquire("x@p", 5);

        assertThat(later.tryAcquire(10, TimeUnit.SECONDS)).as("in order").isTrue();
        assertThat(news.availablePermits()).isEqualTo(2);
    }

    // ------ all together

    @Test
    void answersRandomRequestsLikeTheModel() {
        int requests = Integer.getInteger("contract.requests", 1500);
        for (int seed = 1; seed <= 4; seed++) {
            wipe();
            new DifferentialFuzz(seed, this).run(requests);
        }
    }

    private static void pause(long millis) {
        try {
            Thread.sleep(millis);
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }
}
