package dev.holdfast.redlock.internal.lease;

import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.loop.Engine;
import dev.holdfast.redlock.internal.protocol.Acknowledgement;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Voter;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.redlock.internal.protocol.LockRecord;
import dev.holdfast.redlock.internal.protocol.Members.Member;
import dev.holdfast.redlock.internal.protocol.RenewalTime;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.internal.protocol.SafetyRules;
import dev.holdfast.redlock.internal.store.SavedLease;
import java.time.Duration;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One acquisition of a lock as the Redis nodes know it, from the first acquire request to the release. It has an
 * attempt id that is never reused, the sequence number of its last request, and each node's last acknowledgement. It
 * builds the requests, and releases the lock. A successful {@code Attempt} passes it on to the lease. Outside of engine
 * tasks, call only the read-only methods and {@link #setMinSuccessorReservationMillis}, or set {@link #pinEnd}.
 */
public final class Claim {

    final Lock lock;
    final int slot;

    /** The name of the lock's slot on the nodes. */
    private final String slotName;

    /**
     * The lease timing for the next request. The lease duration never shrinks, because an application may rely on the
     * longer one.
     */
    public volatile LeaseTiming timing;

    public final String attemptId;
    final ClaimRegistry claimRegistry;
    private final Engine engine;
    private final AtomicLong lastSequenceNumber = new AtomicLong();
    private boolean sawReplacedServer;

    /**
     * The Redis nodes that may have stored a lock record for this acquisition, so that a failed release must be retried
     * on them.
     */
    private final BitSet nodesThatMayNeedRelease = new BitSet(0);

    /** The Redis nodes that did not respond to a request of this acquisition, and may still execute it at any time. */
    private final BitSet nodesWithUnansweredRequest = new BitSet(0);

    /** The {@code keepFor} duration: how long the nodes refuse the lock after the release. */
    private long keepForMillis;

    /** The wall time at which {@code keepFor} ends. */
    private long keepForEndWallMillis;

    private volatile long minSuccessorReservationMillis;

    /** When the pin ends; empty if the lease was never {@linkplain InternalLease#pin pinned}. */
    volatile Optional<Tick> pinEnd = Optional.empty();

    /** The last acknowledgement of each node. The array is copy-on-write, because any thread may read it. */
    private volatile @Nullable Acknowledgement[] acknowledgements;

    public Claim(Engine engine, ClaimRegistry claimRegistry, Lock lock, int slot, LeaseTiming timing) {
        this(engine, claimRegistry, lock, slot, timing, claimRegistry.beginAttempt());
    }

    /** Restores the claim that an earlier process saved. See {@link ClaimRegistry#registerResumedAttempt}. */
    public Claim(Engine engine, ClaimRegistry claimRegistry, Lock lock, SavedLease saved) {
        this(
                engine,
                claimRegistry,
                lock,
                saved.slot(),
                LeaseTiming.of(Duration.ofNanos(saved.requestedLeaseNanos()), engine.environment.drift()),
                saved.attemptId());
        lastSequenceNumber.set(engine.rules.sequenceNumberAfterResume(saved.lastSequenceNumber()));
        pinEnd = engine.rules.restorePinEnd(saved.pinEnd());
        Tick now = engine.now();
        @Nullable Acknowledgement[] all = new @Nullable Acknowledgement[engine.nodeCount()];
        for (int node = 0; node < all.length; node++) {
            Acknowledgement before = saved.acknowledgements().get(node);
            all[node] = before == null ? null : engine.rules.restoreAcknowledgement(before, now);
        }
        acknowledgements = all;
        nodesThatMayNeedRelease.set(0, all.length);
        nodesWithUnansweredRequest.set(0, all.length);
    }

    private Claim(
            Engine engine, ClaimRegistry claimRegistry, Lock lock, int slot, LeaseTiming timing, String attemptId) {
        this.engine = engine;
        this.claimRegistry = claimRegistry;
        this.lock = lock;
        this.slot = slot;
        this.slotName = lock.slotName(slot);
        this.timing = timing;
        this.attemptId = attemptId;
        this.acknowledgements = new @Nullable Acknowledgement[engine.nodeCount()];
    }

    public Request newAcquireRequest(Request.ExpiryEvidence witness, String waiter, long proposedToken) {
        return new Request.Acquire(
                slotName,
                attemptId,
                lastSequenceNumber.incrementAndGet(),
                timing.leaseMillis(),
                lock.entryTtlMillis(),
                witness,
                waiter,
                proposedToken);
    }

    Request newRenewRequest(Request.ExpiryEvidence witness, long token, long leaseMillis) {
        long now = engine.environment.wallMicros();
        lastSequenceNumber.updateAndGet(last -> RenewalTime.nextSequenceNumber(last, token, now));
        RecordTerms terms = recordTerms(leaseMillis);
        return new Request.Renew(
                slotName, attemptId, terms.sequenceNumber(), terms.leaseMillis(), terms.ttlMillis(), witness, token);
    }

    /** A slow node may get its commit after the lease was pinned, so a commit must not remove the pin. */
    public Request newCommitRequest(long token) {
        lastSequenceNumber.incrementAndGet();
        RecordTerms terms = recordTerms(timing.leaseMillis());
        return new Request.Commit(
                slotName, attemptId, terms.sequenceNumber(), terms.leaseMillis(), terms.ttlMillis(), token);
    }

    /** What a renewal or a commit writes into the lock's record. */
    private record RecordTerms(long sequenceNumber, long leaseMillis, long ttlMillis) {}

    private RecordTerms recordTerms(long leaseMillis) {
        Tick end = pinEnd.orElse(null);
        if (end == null) {
            return new RecordTerms(lastSequenceNumber.get(), leaseMillis, lock.entryTtlMillis());
        }
        Tick now = engine.now();
        return new RecordTerms(
                lastSequenceNumber.updateAndGet(last -> last | LockRecord.PINNED_SEQUENCE_OFFSET),
                engine.rules.pinnedRecordLeaseMillis(leaseMillis, end, now, engine.environment.drift()),
                engine.rules.pinnedRecordTtlMillis(leaseMillis, end, now));
    }

    /** Tracks, from the reply to an acquisition, commit or renewal, whether the node will need a release. */
    public void onWriteReply(int node, Tick sent, Reply reply) {
        if (reply instanceof Reply.Unreachable && engine.mayHaveSentRequestSince(node, sent)) {
            nodesWithUnansweredRequest.set(node);
            nodesThatMayNeedRelease.set(node);
        } else if (reply instanceof Reply.Granted || reply instanceof Reply.Done || reply.equals(Reply.NoVote.STORED)) {
            nodesThatMayNeedRelease.set(node);
        }
    }

    /**
     * Records that a node has acknowledged a request. An older acknowledgement never replaces a newer one.
     *
     * @param requestTiming the timing that the request was sent with
     * @param beforePublish receives the updated acknowledgements before other threads can see them, so that it can save them
     * @return whether another node's acknowledgement was cancelled, because this node reports that its server was
     *     replaced
     */
    public boolean recordAcknowledgement(
            int node,
            Tick sent,
            Tick received,
            LeaseTiming requestTiming,
            Consumer<@Nullable Acknowledgement[]> beforePublish) {
        assert engine.inTask();
        Tick validFrom = engine.rules.acknowledgementValidFrom(sent, received);
        Acknowledgement before = acknowledgements[node];
        if (before != null && validFrom.mostSince(before.sentAt()) <= 0) {
            return false;
        }
        @Nullable Acknowledgement[] next = acknowledgements.clone();
        Voter voter = engine.lastRespondingServer(node).orElse(null);
        boolean cancels = voter != null && cancelVotesOfReplacedServers(voter, next, received);
        if (voter != null && isReplaced(voter, next, received)) {
            sawReplacedServer = true;
        } else {
            next[node] =
                    new Acknowledgement(validFrom, engine.rules.acknowledgementValidityNanos(requestTiming), voter);
        }
        sawReplacedServer |= cancels;
        beforePublish.accept(next);
        acknowledgements = next;
        return cancels;
    }

    /**
     * Cancels the acknowledgements of external Redis servers that have been replaced. {@code voter} is the server that
     * has just replied, and its member list names the server that belongs at each node index. An acknowledgement is
     * cancelled if that list names another server in place of its sender; see {@link #doesOtherVoterDisputeServer}.
     * Returns whether any was cancelled.
     */
    private boolean cancelVotesOfReplacedServers(
            Voter voter, @Nullable Acknowledgement[] acknowledgementsByNode, Tick now) {
        boolean cancels = false;
        for (int node = 0; node < acknowledgementsByNode.length; node++) {
            if (doesOtherVoterDisputeServer(voter, voterIfUnexpired(acknowledgementsByNode[node], now))) {
                acknowledgementsByNode[node] = new Acknowledgement(now, 0, null);
                cancels = true;
            }
        }
        return cancels;
    }

    private boolean isReplaced(Voter voter, @Nullable Acknowledgement[] acknowledgementsByNode, Tick now) {
        return Arrays.stream(acknowledgementsByNode)
                .anyMatch(other -> doesOtherVoterDisputeServer(voterIfUnexpired(other, now), voter));
    }

    /**
     * Whether the vote of the external Redis server {@code server} must be ignored because of what another voter,
     * {@code witness}, reports. Each server stores a member list, which names the server that belongs at each node
     * index. The vote is ignored if the witness's list names a different server at the index of {@code server}, except
     * in two cases:
     *
     * <ul>
     *   <li>The witness's entry for that index has a smaller membership epoch, and the witness has itself been
     *       replaced.
     *   <li>The witness has no member list, because it began to vote before format 2 introduced that list.
     * </ul>
     */
    private boolean doesOtherVoterDisputeServer(@Nullable Voter witness, @Nullable Voter server) {
        if (witness == null || server == null || witness.nodeIndex() == server.nodeIndex()) {
            return false;
        }
        SafetyRules rules = engine.rules;
        Member recorded = witness.members().memberAt(server.nodeIndex());
        return rules.isReplaced(server.member(), recorded)
                || (rules.isMembershipUnconfirmed(server.member(), recorded, witness.member())
                        && !rules.isReplaced(witness.member(), server.members().memberAt(witness.nodeIndex())));
    }

    /**
     * The external server that gave this acknowledgement; null if there is none, or if the acknowledgement has expired.
     */
    private @Nullable Voter voterIfUnexpired(@Nullable Acknowledgement acknowledgement, Tick now) {
        return acknowledgement == null || remainingValidityNanos(acknowledgement, now) <= 0
                ? null
                : acknowledgement.voter();
    }

    /** Returns the last acknowledgement of each node. Callers must not modify the array. */
    @Nullable
    Acknowledgement[] acknowledgements() {
        return acknowledgements;
    }

    /** The sequence number of the last request that was built for this acquisition. */
    long lastSequenceNumber() {
        return lastSequenceNumber.get();
    }

    /**
     * Whether an external Redis server that acknowledged this acquisition turned out to have been replaced by another
     * server in the node set, so that its vote was cancelled.
     */
    public boolean sawReplacedServer() {
        return sawReplacedServer;
    }

    /**
     * Returns the nanoseconds for which at least {@code requiredAcknowledgements} nodes' acknowledgements stay valid; 0 or less if too
     * few are valid.
     */
    public long remainingValidityNanos(Tick now, int requiredAcknowledgements) {
        @Nullable Acknowledgement[] all = acknowledgements;
        long[] left = new long[all.length];
        for (int node = 0; node < all.length; node++) {
            left[node] = remainingValidityNanos(all[node], now);
        }
        Arrays.sort(left);
        return left[left.length - requiredAcknowledgements];
    }

    /**
     * Returns the nanoseconds for which this node's acknowledgement stays valid; 0 or less if it is missing or has
     * expired.
     */
    long remainingValidityNanosOn(int node, Tick now) {
        return remainingValidityNanos(acknowledgements[node], now);
    }

    private long remainingValidityNanos(@Nullable Acknowledgement acknowledgement, Tick now) {
        return acknowledgement == null
                ? Long.MIN_VALUE
                : acknowledgement.validityNanos()
                        - engine.rules.elapsedNanosOnHoldersFastestClock(acknowledgement.sentAt(), now);
    }

    /**
     * Releases the lock record that a node reported, if an earlier attempt of this process left it behind. Returns
     * whether that was the case. See {@link ClaimRegistry#releaseIfOwnStaleRecord}.
     */
    public boolean releaseIfOwnStaleRecord(int node, LockRecord record) {
        return claimRegistry.releaseIfOwnStaleRecord(node, lock, slot, record);
    }

    /** Sets {@code keepFor}: after {@link #release}, the nodes refuse the lock for this long. */
    public void setKeepFor(long millis) {
        keepForMillis = millis;
        keepForEndWallMillis = engine.environment.wallMicros() / 1000 + millis;
    }

    /**
     * Releases the lock on the nodes. {@link ReleaseRetries} repeats the request for any node that may still have the
     * record. The claim counts as released when each node has responded or timed out once.
     *
     * @param nodesToRelease the nodes that may have this claim
     * @param token the fencing token, or 0 if the attempt has failed
     * @param successor the holder that may take the lock first, if it waits for it; empty for none
     * @param onDecided receives whether a quorum has confirmed the release, as soon as that is certain
     */
    public void release(
            BitSet nodesToRelease, long token, Departure departure, String successor, Consumer<Boolean> onDecided) {
        new InitialReleaseRound(nodesToRelease, new ReleaseRequestFactory(token, departure, successor), onDecided)
                .start();
    }

    /**
     * Sets the minimum time for which a release reserves the lock for a successor. Any thread may call it. See
     * {@link InternalLease#reserveAtLeast}.
     */
    void setMinSuccessorReservationMillis(long millis) {
        minSuccessorReservationMillis = millis;
    }

    /**
     * Runs a task when a restarted process would no longer need to repeat this claim's release: at once if
     * {@code isConfirmed} says that a quorum has confirmed the release, and otherwise after one lease duration.
     */
    public void runWhenReleaseConfirmedOrLeaseExpired(boolean isConfirmed, Runnable task) {
        if (isConfirmed) {
            task.run();
        } else {
            engine.schedule(timing.lease(), task);
        }
    }

    /**
     * Builds the first request and the retries of one release. Pending retries may keep this object alive for a long
     * time. To avoid a memory leak, it references neither the lease nor the caller.
     */
    private final class ReleaseRequestFactory {
        private final long token;
        private final Departure departure;
        private final String successor;
        private final Tick startedAt = engine.now();

        ReleaseRequestFactory(long token, Departure departure, String successor) {
            this.token = token;
            this.departure = departure;
            this.successor = successor;
        }

        Request firstRequest() {
            return buildReleaseForElapsedNanos(0);
        }

        Request retryRequest() {
            return buildReleaseForElapsedNanos(engine.now().leastSince(startedAt));
        }

        /**
         * Builds the release request to send this many nanoseconds after the release began. The elapsed time is
         * subtracted from {@code keepFor}, so that a retry does not extend it. After one lease duration, the request no
         * longer reserves the lock for the successor, who may be gone.
         */
        private Request buildReleaseForElapsedNanos(long nanos) {
            long keepFor = keepForMillis - nanos / 1_000_000;
            if (keepFor > 0) {
                return new Request.Keep(slotName, attemptId, keepForEndWallMillis, keepFor, token);
            }
            String next = nanos < timing.lease() ? successor : "";
            long reserve = next.isEmpty()
                    ? 0
                    : Math.min(
                            Math.max(claimRegistry.successorReservationMillis, minSuccessorReservationMillis),
                            timing.leaseMillis());
            return new Request.Release(
                    slotName,
                    attemptId,
                    lastSequenceNumber.incrementAndGet(),
                    lock.entryTtlMillis(departure),
                    departure,
                    next,
                    reserve,
                    token);
        }
    }

    /**
     * Sends a release once to each node, counts the confirmations, and passes the replies on to {@link ReleaseRetries}.
     */
    private final class InitialReleaseRound {
        /** The nodes that have neither responded nor timed out yet. */
        private final BitSet pendingNodes;

        private final BitSet confirmedNodes = new BitSet();
        private final BitSet failedNodes = new BitSet();
        private final ReleaseRequestFactory releaseRequestFactory;
        private final Consumer<Boolean> onDecided;
        private boolean isDecided;

        InitialReleaseRound(
                BitSet nodesToRelease, ReleaseRequestFactory releaseRequestFactory, Consumer<Boolean> onDecided) {
            this.pendingNodes = (BitSet) nodesToRelease.clone();
            this.releaseRequestFactory = releaseRequestFactory;
            this.onDecided = onDecided;
        }

        void start() {
            if (pendingNodes.isEmpty()) {
                claimRegistry.markReleased(attemptId, releaseRequestFactory.departure);
                onDecided.accept(false);
            }
            pendingNodes.stream()
                    .forEach(node ->
                            engine.send(node, releaseRequestFactory.firstRequest(), reply -> onReply(node, reply)));
        }

        private void onReply(int node, Reply reply) {
            switch (reply) {
                // The node did not have this lease. That is fine for a plain release. With keepFor it is a failure,
                // because the node will not refuse the lock to others.
                case Reply.Gone _ when keepForMillis > 0 -> failedNodes.set(node);
                case Reply.Done _, Reply.Gone _ -> confirmedNodes.set(node);
                case Reply.NoVote _, Reply.Unreachable _ -> failedNodes.set(node);
                default -> throw new IllegalStateException("not an answer to a release: " + reply);
            }
            if (nodesThatMayNeedRelease.get(node)) {
                claimRegistry
                        .releaseRetries(node)
                        .onFirstReply(
                                attemptId,
                                timing,
                                releaseRequestFactory::retryRequest,
                                reply,
                                nodesWithUnansweredRequest.get(node));
            }
            boolean isConfirmed = confirmedNodes.cardinality() >= engine.quorum;
            if (!isDecided && (isConfirmed || engine.nodeCount() - failedNodes.cardinality() < engine.quorum)) {
                isDecided = true;
                onDecided.accept(isConfirmed);
            }
            pendingNodes.clear(node);
            if (pendingNodes.isEmpty()) {
                claimRegistry.markReleased(attemptId, releaseRequestFactory.departure);
            }
        }
    }
}
