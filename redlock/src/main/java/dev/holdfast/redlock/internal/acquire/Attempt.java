package dev.holdfast.redlock.internal.acquire;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.NodeFault;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.lease.Claim;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.lease.LeaseState;
import dev.holdfast.redlock.internal.loop.CongestionMonitor;
import dev.holdfast.redlock.internal.loop.Engine;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.redlock.internal.protocol.RecordWatch;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * One attempt to acquire a lock, using the Redlock algorithm with a fencing token.
 *
 * <ol>
 *   <li>Send an acquire request to all nodes at once, with the same proposed token.
 *   <li>When a quorum has granted the lock, the greatest granted token becomes the fencing token. Usually all nodes
 *       accept the proposal, and one round trip is enough. Otherwise commit the token on the nodes that granted a
 *       smaller one.
 *   <li>The lock is acquired if a quorum stores (token, attempt) soon enough, and enough validity remains.
 *   <li>Otherwise release the lock on every node that may have granted it, including nodes that did not respond. The
 *       attempt's id is never reused.
 * </ol>
 *
 * <p>For plain Redlock, without fencing tokens and observed expiry, read {@code LockContext} in <a
 * href="https://github.com/go-redsync/redsync/blob/master/mutex.go">redsync's mutex.go</a>.
 */
public final class Attempt {

    /** The state of this attempt to acquire the lock on one Redis node. */
    private enum Vote {
        PENDING,
        GRANTED,
        COMMITTING,
        COMMITTED,
        /** The node did not respond. It may still execute the request. */
        NO_RESPONSE,
        NOT_GRANTED
    }

    private final Engine engine;
    private final RedlockObserver observer;
    private final AttemptLimiter attemptLimiter;
    private final Claim claim;
    private final LeaseTiming timing;
    private final RecordWatch recordWatch;
    private final Tick ignoreObservationsBefore;
    private final String waiterId;
    private final BiConsumer<InternalLease, Boolean> onAcquired;
    private final ObjLongConsumer<Acquisition> onRefused;
    private final Vote[] votes;
    private final long[] grantedTokens;
    private final List<NodeFault> nodeFaults = new ArrayList<>(0);
    private final Tick startedAt;
    private final BitSet nodesRetriedAfterReleasingStaleRecord = new BitSet(0);
    private long proposedToken;
    private long chosenFencingToken;
    private int lockHeldRefusalCount;

    /** Whether any node reported that the previous holder did not release the lock gracefully. */
    private boolean wasPreviousReleaseUngraceful;

    private boolean isOutcomeDecided;
    private boolean isOutcomeRecheckScheduled;
    private @Nullable InternalLease acquiredLease;

    /**
     * Creates an attempt, which does nothing until {@link #start}.
     *
     * @param ignoreObservationsBefore observations from before this time are too old to identify the current holder
     * @param waiterId the id under which this process waits in the lock's queue, or empty
     * @param onAcquired receives the lease, and whether the previous holder failed to release the lock gracefully
     * @param onRefused receives the reason, and how many nanoseconds the attempt took. Exactly one of the two callbacks
     *     is called
     */
    Attempt(
            ContenderContext contenderContext,
            Claim claim,
            RecordWatch watch,
            Tick ignoreObservationsBefore,
            String waiterId,
            BiConsumer<InternalLease, Boolean> onAcquired,
            ObjLongConsumer<Acquisition> onRefused) {
        this.engine = contenderContext.engine;
        this.observer = contenderContext.observer;
        this.attemptLimiter = contenderContext.attemptLimiter;
        this.claim = claim;
        this.timing = claim.timing;
        this.recordWatch = watch;
        this.ignoreObservationsBefore = ignoreObservationsBefore;
        this.waiterId = waiterId;
        this.onAcquired = onAcquired;
        this.onRefused = onRefused;
        this.votes = new Vote[engine.nodeCount()];
        Arrays.fill(votes, Vote.PENDING);
        this.grantedTokens = new long[votes.length];
        this.startedAt = engine.now();
    }

    void start() {
        proposedToken = engine.nextProposedToken();
        for (int node = 0; node < votes.length; node++) {
            sendAcquire(node, startedAt);
        }
    }

    private void sendAcquire(int node, Tick now) {
        sendRequest(
                node,
                claim.newAcquireRequest(recordWatch.leaseExpiryEvidence(node, now), waiterId, proposedToken),
                now);
    }

    private void sendRequest(int node, Request request, Tick sent) {
        engine.send(node, request, reply -> onReply(node, sent, reply));
    }

    private void onReply(int node, Tick sent, Reply reply) {
        Tick now = engine.now();
        claim.onWriteReply(node, sent, reply);
        recordReply(node, sent, now, reply);
        checkOutcomeIfUndecided(now);
    }

    private void checkOutcomeIfUndecided(Tick now) {
        if (!isOutcomeDecided) {
            commitTokenAndDecideOutcome(now);
            if (isOutcomeDecided) {
                attemptLimiter.onAttemptDecided();
            }
        }
    }

    private void recordReply(int node, Tick sent, Tick now, Reply reply) {
        switch (reply) {
            case Reply.Granted granted -> {
                recordAcknowledgement(node, sent, now);
                wasPreviousReleaseUngraceful |= granted.needsLockDelay();
                grantedTokens[node] = granted.token();
                votes[node] = Vote.GRANTED;
                if (chosenFencingToken != 0) {
                    commitTokenOnNode(node);
                }
            }
            case Reply.Done() -> { // The response to a commit.
                recordAcknowledgement(node, sent, now);
                votes[node] = Vote.COMMITTED;
            }
            case Reply.Held held -> {
                if (claim.releaseIfOwnStaleRecord(node, held.record())) {
                    retryAfterReleasingOwnStaleRecord(node, now);
                } else {
                    lockHeldRefusalCount++;
                    votes[node] = Vote.NOT_GRANTED;
                    recordWatch.recordObservation(node, held.record(), held.maxToken(), now);
                }
            }
            case Reply.NoVote(var reason) -> recordNodeFault(node, Vote.NOT_GRANTED, reason);
            case Reply.Unreachable(var reason) -> recordNodeFault(node, Vote.NO_RESPONSE, reason);
            case Reply.Overtaken _, Reply.Gone _, Reply.Stale _ -> votes[node] = Vote.NOT_GRANTED;
            case Reply.Observed _, Reply.Listed _, Reply.Admitted _, Reply.PossibleDataLoss _ ->
                throw new IllegalStateException("not an answer to an acquisition: " + reply);
        }
    }

    /**
     * Repeats the acquire request, at most once, on a node that refused it because of a stale lock record from this
     * process's own earlier attempt. The release of that record has just been queued, and reaches the node first.
     */
    private void retryAfterReleasingOwnStaleRecord(int node, Tick now) {
        if (isOutcomeDecided || nodesRetriedAfterReleasingStaleRecord.get(node)) {
            recordNodeFault(node, Vote.NOT_GRANTED, "it still has the entry of an earlier attempt");
        } else {
            nodesRetriedAfterReleasingStaleRecord.set(node);
            sendAcquire(node, now);
        }
    }

    /**
     * Records that a Redis node has granted the lock or committed the token. If the lock is already acquired, the lease
     * records it instead, and ignores it if the lease has ended or expired.
     */
    private void recordAcknowledgement(int node, Tick sent, Tick now) {
        if (acquiredLease == null) {
            claim.recordAcknowledgement(node, sent, now, timing, _ -> {});
        } else {
            acquiredLease.recordLateAcknowledgement(node, sent, now, timing);
        }
    }

    private void recordNodeFault(int node, Vote vote, String reason) {
        votes[node] = vote;
        recordWatch.markUnavailable(node);
        nodeFaults.add(new NodeFault(engine.address(node), reason));
    }

    private void commitTokenAndDecideOutcome(Tick now) {
        int quorum = engine.quorum;
        if (chosenFencingToken == 0 && countVotes(Vote.GRANTED) >= quorum) {
            chooseAndCommitToken();
        }
        int committed = countVotes(Vote.COMMITTED);
        if (committed >= quorum) {
            long remaining = claim.remainingValidityNanos(now, quorum);
            // Fail if an external Redis server that voted has since been replaced, because the fencing token must be
            // stored on a quorum of the current servers.
            if (!claim.sawReplacedServer() && engine.rules.acquiredInTime(timing, startedAt, now, remaining)) {
                isOutcomeDecided = true;
                InternalLease acquired = new InternalLease(
                        engine, observer, new LeaseState(engine, claim, chosenFencingToken), recordWatch);
                acquiredLease = acquired;
                onAcquired.accept(acquired, wasPreviousReleaseUngraceful);
            } else {
                releaseAndRefuse(refusalForSlowOrReplacedQuorum(now), now);
            }
            return;
        }
        int pending = countVotes(Vote.PENDING);
        int possible = committed + pending + countVotes(Vote.GRANTED) + countVotes(Vote.COMMITTING);
        int votesCast = votes.length - nodeFaults.size() - pending;
        // Wait until it is certain whether a quorum of nodes will vote at all. That decides whether the caller is told
        // NoQuorum, or that the lock is taken.
        boolean isReasonKnown = votesCast >= quorum || votesCast + pending < quorum;
        if ((possible < quorum && isReasonKnown) || (votesCast >= quorum && isVoteSplit(possible))) {
            releaseAndRefuse(determineRefusal(votesCast, now), now);
        } else if (votesCast >= quorum && lockHeldRefusalCount > 0 && !isOutcomeRecheckScheduled) {
            // Check again on a timer, because a node that has just frozen sends no reply that would trigger a check.
            isOutcomeRecheckScheduled = true;
            engine.schedule(CongestionMonitor.UNRESPONSIVE_TIMEOUT_NANOS / 2, () -> {
                isOutcomeRecheckScheduled = false;
                checkOutcomeIfUndecided(engine.now());
            });
        }
    }

    /**
     * Whether competing attempts have split the nodes' votes, so that this one could reach a quorum only with a node
     * that seems to be down. The attempt then gives up at once, instead of waiting for that node's timeout.
     */
    private boolean isVoteSplit(int maxPossibleVotes) {
        int unlikely = 0;
        for (int node = 0; node < votes.length && lockHeldRefusalCount > 0; node++) {
            unlikely += votes[node] == Vote.PENDING && engine.isFailing(node) ? 1 : 0;
        }
        return maxPossibleVotes - unlikely < engine.quorum;
    }

    /**
     * Builds the result of an attempt that reached a quorum but cannot use it, because it took too long or one of the
     * servers was replaced. The result is {@code NoQuorum}, not {@code HeldByAnother}: no other process holds the lock,
     * so the caller must not assume that another one does the work.
     */
    private Acquisition refusalForSlowOrReplacedQuorum(Tick now) {
        String reason = claim.sawReplacedServer()
                ? "a server of this quorum was replaced"
                : "the quorum took " + now.mostSince(startedAt) / 1_000_000 + " ms, which is too long for this lease";
        List<NodeFault> all = new ArrayList<>(nodeFaults);
        for (int node = 0; node < votes.length; node++) {
            if (votes[node] == Vote.COMMITTED) {
                all.add(new NodeFault(engine.address(node), reason));
            }
        }
        return new Acquisition.NoQuorum(0, engine.quorum, List.copyOf(all));
    }

    private void chooseAndCommitToken() {
        for (int node = 0; node < votes.length; node++) {
            chosenFencingToken = votes[node] == Vote.GRANTED
                    ? Math.max(chosenFencingToken, grantedTokens[node])
                    : chosenFencingToken;
        }
        for (int node = 0; node < votes.length; node++) {
            if (votes[node] == Vote.GRANTED) {
                commitTokenOnNode(node);
            }
        }
    }

    /**
     * Makes a node that has granted the lock store the chosen fencing token. A commit request is sent only if the node
     * granted a smaller token. A node that granted the same token counts as committed. A node that granted a greater
     * token cannot store the chosen one, and does not count towards the quorum.
     */
    private void commitTokenOnNode(int node) {
        if (grantedTokens[node] == chosenFencingToken) {
            votes[node] = Vote.COMMITTED;
        } else if (grantedTokens[node] > chosenFencingToken) {
            votes[node] = Vote.NOT_GRANTED;
        } else {
            votes[node] = Vote.COMMITTING;
            sendRequest(node, claim.newCommitRequest(chosenFencingToken), engine.now());
        }
    }

    private Acquisition determineRefusal(int votesCast, Tick now) {
        if (votesCast < engine.quorum) {
            return new Acquisition.NoQuorum(votesCast, engine.quorum, List.copyOf(nodeFaults));
        }
        if (lockHeldRefusalCount == 0) {
            return new Acquisition.Contended(Duration.ZERO);
        }
        long takeable = recordWatch.nanosUntilAcquirable(waiterId, ignoreObservationsBefore, now);
        Duration retryAfter = Duration.ofNanos(takeable == Long.MAX_VALUE ? timing.lease() : takeable);
        return determineRefusal(engine, recordWatch, ignoreObservationsBefore, retryAfter)
                .orElseGet(() -> new Acquisition.Contended(retryAfter));
    }

    /**
     * Returns why the lock is unavailable: another process holds it, or it is still blocked after
     * {@link Lease#releaseAndKeep}. Empty if the observations since {@code ignoreObservationsBefore} show neither.
     */
    public static Optional<Acquisition> determineRefusal(
            Engine engine, RecordWatch watch, Tick ignoreObservationsBefore, Duration retryAfter) {
        Optional<Acquisition> held =
                watch.holder(ignoreObservationsBefore).map(holder -> new Acquisition.HeldByAnother(holder, retryAfter));
        long kept = watch.remainingKeepForMillis(ignoreObservationsBefore, engine.environment.wallMicros() / 1000);
        return held.isPresent() || kept == 0 || retryAfter.isZero()
                ? held
                : Optional.of(new Acquisition.Kept(Duration.ofMillis(kept)));
    }

    private void releaseAndRefuse(Acquisition refusal, Tick now) {
        isOutcomeDecided = true;
        BitSet nodesToRelease = new BitSet();
        for (int node = 0; node < votes.length; node++) {
            // Skip the release only on a node that refused the lock and never granted a token, because it has no record
            // of this attempt. Any other node may have one, or may get one later.
            nodesToRelease.set(node, votes[node] != Vote.NOT_GRANTED || grantedTokens[node] != 0);
        }
        claim.release(nodesToRelease, 0, Departure.UNREPORTED, "", _ -> {});
        onRefused.accept(refusal, now.mostSince(startedAt));
    }

    private int countVotes(Vote kind) {
        int count = 0;
        for (Vote vote : votes) {
            count += vote == kind ? 1 : 0;
        }
        return count;
    }
}
