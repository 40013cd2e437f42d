package dev.holdfast.redlock.internal.protocol;

import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.Members.Member;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The client-side safety rules of the protocol, with one method for each rule. The Lua scripts contain the rules that
 * the Redis nodes follow.
 *
 * <p>The class is not final, so that the mutation test can break one rule at a time. The simulation must then find a
 * violation. Production code uses only {@link #DEFAULT}.
 */
public class SafetyRules {

    public static final SafetyRules DEFAULT = new SafetyRules();

    /**
     * Wall clock readings from this value on are ignored, so that one wrong clock cannot exhaust the range of fencing
     * tokens. 2^52 µs is in the year 2112.
     */
    static final long MIN_IMPLAUSIBLE_WALL_CLOCK_MICROS = 1L << 52;

    /** How many sequence numbers a resumed lease skips. See {@link #sequenceNumberAfterResume}. */
    public static final long SEQUENCE_GAP_ON_RESUME = 1L << 30;

    /** The quorum is a majority of all nodes, including those that do not respond. */
    public int quorum(int nodes) {
        return nodes / 2 + 1;
    }

    /**
     * Returns when the validity of a Redis node's acknowledgement of a lease begins: when the request was sent, not
     * when the reply arrived. No contender can see the new lock record before that time, so the holder starts timing
     * the lease before any contender does.
     */
    public Tick acknowledgementValidFrom(Tick sent, Tick received) {
        return sent;
    }

    /**
     * An acknowledgement is valid for less than the lease duration, because the clocks of holder and contender may
     * drift apart.
     */
    public long acknowledgementValidityNanos(LeaseTiming timing) {
        return timing.validity();
    }

    /** The lease is held while the acknowledgements of this many nodes are valid. */
    public int acknowledgementsNeededToHoldLease(int nodes) {
        return quorum(nodes);
    }

    /**
     * An expired lease must not be renewed, because another process may since have acquired and released the lock with
     * a greater fencing token.
     */
    public boolean mayStillRenew(long remainingValidityNanos) {
        return remainingValidityNanos > 0;
    }

    /**
     * Whether a renewal counts as a Redis node's vote although that node is in quarantine after a data loss. The
     * renewal counts only while the node's previous vote for the lease is still valid, which proves that the node has
     * not granted the lock to anyone else. The node cannot grant it later either: it grants no locks in quarantine, and
     * afterwards the stored renewal shows the lock as held.
     */
    public boolean mayQuarantinedNodeExtendVote(long previousVoteRemainingNanos) {
        return previousVoteRemainingNanos > 0;
    }

    /**
     * The holder measures elapsed time with its fastest clock, so one correct clock is enough to end the lease in time.
     */
    public long elapsedNanosOnHoldersFastestClock(Tick from, Tick now) {
        return now.mostSince(from);
    }

    /**
     * Returns the nanoseconds until the validity granted to the application expires. A lease is not released before
     * then, unless its application has stopped. The slowest clock decides, because the application may use any of them.
     */
    public long remainingGrantedValidityNanos(Tick validUntil, Tick now) {
        return -now.leastSince(validUntil);
    }

    /**
     * The granted validity must not be extended once a hand-over has begun. Otherwise an application that keeps polling
     * would delay the hand-over forever.
     */
    public boolean mayExtendGrantedValidity(boolean isExtendable) {
        return isExtendable;
    }

    /**
     * When a process announces its exit, its leases expire early. But a lease must not expire before the end of the
     * validity that it has already granted to the application.
     */
    public Tick earliestExpiryForProcessExit(Tick processEnd, GrantedValidity grantedValidity) {
        return processEnd.max(grantedValidity.validUntil());
    }

    /**
     * Returns the nanoseconds until {@code expiry}, the time to which a lease was shortened because this process is
     * about to exit. The lease ends then even if older acknowledgements are valid for longer, because a later renewal
     * has written the shorter duration to the Redis nodes.
     */
    public long nanosUntilExpiryForProcessExit(Tick expiry, Tick now) {
        return -now.mostSince(expiry);
    }

    /**
     * Returns the lease duration to write to the nodes so that a contender waits at least until this expiry time, even
     * if its clock is fast and the holder's is slow.
     */
    public long leaseMillisUntil(Tick expiry, Tick now, double drift) {
        return (long) (Math.max(0, -now.leastSince(expiry)) * (1 + drift) / (1 - drift)) / 1_000_000 + 1;
    }

    /**
     * Whether an acquisition was fast enough to count: it met its timeout, and at least half of the validity is left. A
     * slow one could combine acknowledgements from before and after a node's data loss.
     */
    public boolean acquiredInTime(LeaseTiming timing, Tick startedAt, Tick now, long remainingValidityNanos) {
        return now.mostSince(startedAt) <= timing.acquireWithin() && remainingValidityNanos >= timing.validity() / 2;
    }

    /**
     * The proposed fencing token exceeds all tokens that this process has seen, which usually saves a second round
     * trip. It is also at least the wall clock, so that tokens increase even after all nodes have lost their data.
     */
    public long proposedToken(long largestSeen, long wallMicros) {
        return Math.max(largestSeen + 1, wallMicros < MIN_IMPLAUSIBLE_WALL_CLOCK_MICROS ? wallMicros : 0);
    }

    /**
     * Updates a contender's observation of a lock record on one Redis node. A lease counts as expired once its record
     * has stayed unchanged for the lease duration. Any change therefore restarts that timer, at the time when the reply
     * with the change arrived.
     */
    public Observation updateObservation(@Nullable Observation earlier, LockRecord record, Tick receivedAt) {
        return earlier != null && earlier.record().equals(record) ? earlier : new Observation(record, receivedAt);
    }

    /**
     * A contender measures elapsed time with its slowest clock, so one correct clock is enough to make it wait for the
     * whole lease.
     */
    public long elapsedNanosOnContendersSlowestClock(Tick since, Tick now) {
        return now.leastSince(since);
    }

    /**
     * The quarantine must outlast every lease and every acquisition from before the data loss. This process measures it
     * with its slowest clock.
     */
    public boolean isQuarantineOver(Tick watchedSince, Tick now, long maxLeaseNanos, double drift) {
        return now.leastSince(watchedSince) >= (long) (maxLeaseNanos * (1 + drift)) + 1;
    }

    /**
     * Whether the node still reports the data loss whose quarantine is being timed. A loss is identified by both the
     * Redis process and a nonce, because a node may lose its data twice without a restart.
     */
    public boolean isSameDataLoss(String watchedRun, String watchedNonce, Reply.PossibleDataLoss reportedLoss) {
        return watchedRun.equals(reportedLoss.run()) && watchedNonce.equals(reportedLoss.nonce());
    }

    /**
     * Whether a restarted node may vote again without a quarantine. It must have persistence enabled. Its data must
     * also not have been rolled back: the generation is the one last seen, and the greatest fencing token has not
     * decreased.
     */
    public boolean maySkipQuarantine(
            @Nullable LastSeenDataGeneration remembered, Reply.PossibleDataLoss restartStatus) {
        return !restartStatus.generation().isEmpty()
                && restartStatus.durable()
                && (remembered == null
                        || (remembered.generation().equals(restartStatus.generation())
                                && restartStatus.max() >= remembered.greatestToken()));
    }

    /**
     * How many other nodes must report their greatest fencing token before a node that lost its data may vote again.
     * Each token that a client has received is stored on a quorum, and any set of this many nodes overlaps every
     * quorum.
     */
    public int nodeReadsNeededForTokenFloor(int nodes) {
        return nodes - quorum(nodes) + 1;
    }

    /**
     * The other nodes' greatest fencing tokens may be read only after the quarantine. Until then, an acquisition from
     * before the data loss may still complete and commit a greater token.
     */
    public boolean mayReadTokenFloor(boolean quarantineOver) {
        return quarantineOver;
    }

    /** After a data loss, a node's fencing tokens start above every token that a client may have received. */
    public long tokenFloor(long greatestTokenOfOtherNodes, long greatestOwnToken, long wallMicros) {
        long clock = wallMicros < MIN_IMPLAUSIBLE_WALL_CLOCK_MICROS ? wallMicros : 0;
        return Math.max(greatestTokenOfOtherNodes, Math.max(greatestOwnToken, clock));
    }

    /**
     * Returns how many microseconds to add to the wall clock when a Redis node restarts its fencing tokens from that
     * clock after a data loss. The result is the time by which the node's quarantine was shortened, so that as much
     * clock skew is tolerated as after a full quarantine. It must not be greater, or the wall clocks could still be
     * behind these tokens when the next quarantine ends.
     */
    public long tokenFloorLeadOverWallClockMicros(long elapsedQuarantineNanos, long maxLeaseNanos) {
        return Math.max(0, maxLeaseNanos - elapsedQuarantineNanos) / 1000;
    }

    /**
     * Whether a node's quarantine may end although too few other nodes have reported their greatest fencing token.
     * Mutual exclusion still holds, but the order of fencing tokens then depends on wall clocks.
     */
    public boolean mayRestartTokensFromWallClock() {
        return true;
    }

    // The rules for pinned leases. Lease.pin explains what they guarantee.

    /**
     * Returns the lease duration to write to the nodes for a pinned lease. Contenders of every version then watch the
     * record until the pin has ended, before they take over.
     */
    public long pinnedRecordLeaseMillis(long leaseMillis, Tick pinEnd, Tick now, double drift) {
        return Math.max(leaseMillis, leaseMillisUntil(pinEnd, now, drift));
    }

    /**
     * Returns the TTL of a pinned lease's record. The node deletes the record when the pin ends, because a contender
     * that arrives late would otherwise have to watch it for the whole length of the pin.
     */
    public long pinnedRecordTtlMillis(long leaseMillis, Tick pinEnd, Tick now) {
        return Math.max(leaseMillis, Math.ceilDiv(-now.leastSince(pinEnd), 1_000_000));
    }

    /**
     * Returns the nanoseconds for which a pinned lease continues without any acknowledgement. It must outlive an outage,
     * so that it restores its record on nodes that have lost it, and so that it can still be released.
     */
    public long remainingPinNanos(Tick pinEnd, Tick now) {
        return -now.mostSince(pinEnd);
    }

    /**
     * Whether another process may release a record in order to clear the pinned lease with this id. It must not release
     * a later lease, or one whose application relies on its granted validity. The fencing token cannot identify the
     * lease, because a node that has lost its data shows a greater one.
     */
    public boolean mayClearRecord(LockRecord record, String leaseId) {
        return record.isPinned() && record.attempt().equals(leaseId);
    }

    /** A resumed lease keeps its pin. Otherwise its next renewal would replace the pinned record with an ordinary one. */
    public Optional<Tick> restorePinEnd(Optional<Tick> saved) {
        return saved;
    }

    // The rules for resuming a saved lease. LeaseResumption explains why they are sufficient.

    /**
     * Whether a lease was saved for the Redis nodes that this process uses. Only then may it be resumed, because
     * acknowledgements from other nodes do not keep the current nodes from granting the lock to another process.
     */
    public boolean isSavedForSameNodes(String savedFingerprint, String currentFingerprint) {
        return savedFingerprint.equals(currentFingerprint);
    }

    /**
     * An acknowledgement is restored from the lease file unchanged. It keeps its timestamp, so that a restart does not
     * extend the lease. It also keeps the identity of the Redis server that sent it, so that it can be discarded if
     * that server turns out to have been replaced.
     */
    public Acknowledgement restoreAcknowledgement(Acknowledgement saved, Tick now) {
        return saved;
    }

    /**
     * Backdates an acknowledgement before it is saved, so that its validity ends no later than {@code expiry}. That is
     * the time to which the lease was shortened because this process is about to exit. The lease file has no field for
     * that time, so a process that resumes the lease would otherwise hold it too long.
     */
    public Acknowledgement backdateAcknowledgementToExpiry(Acknowledgement real, Tick expiry) {
        return new Acknowledgement(
                real.sentAt().min(expiry.plus(-real.validityNanos())), real.validityNanos(), real.voter());
    }

    /**
     * The granted validity is restored unchanged. The application has not noticed this process's restart, and still
     * relies on that validity. A hand-over that had begun also stays in effect.
     */
    public GrantedValidity restoreGrantedValidity(GrantedValidity saved, Tick now) {
        return saved;
    }

    /**
     * A resumed lease skips about a billion sequence numbers. The dead process may have sent more requests than it
     * saved, and those must count as stale, or they would block or overwrite the requests of this process.
     */
    public long sequenceNumberAfterResume(long saved) {
        return saved + SEQUENCE_GAP_ON_RESUME;
    }

    /**
     * A saved lease must be erased when it ends. Otherwise its acknowledgements would still look valid to the next
     * process, although another process may hold the lock.
     */
    public boolean erasesSavedLeaseOnEnd() {
        return true;
    }

    /**
     * Returns for how many more nanoseconds a lock must stay blocked, when this process repeats a
     * {@link Lease#releaseAndKeep} that an earlier process may not have finished before it died.
     */
    public long remainingKeepForNanos(Tick keptUntil, Tick now) {
        return -now.leastSince(keptUntil);
    }

    // The rules for external nodes. Membership explains how they work together.

    /**
     * How many voting Redis servers must list a new server as a member before it may replace the old server at its node
     * index. With this many, every quorum that includes the old server also includes a server that knows of the
     * replacement.
     */
    public int votersNeededToReplaceServer(int nodes) {
        return nodes - quorum(nodes) + 1;
    }

    /**
     * Returns when the quarantine of a replacement Redis server starts: at {@code recordedAt}, when enough voting
     * servers have listed it as a member. Until then, the old server may still be part of a quorum that grants leases.
     */
    public Tick replacementQuarantineStart(Tick lostAt, Tick recordedAt) {
        return recordedAt;
    }

    /**
     * A new node set may start only after every Kubernetes cluster has confirmed that it reaches the same Redis
     * servers. Otherwise a cluster could be using other servers unnoticed.
     */
    public boolean haveAllClustersConfirmed(int confirmedClusterCount, int clusters) {
        return confirmedClusterCount == clusters;
    }

    /**
     * Whether the clusters' agreement on the servers of a new node set stays valid after the list of clusters has
     * changed. It does unless a cluster was added. That cluster may have used other servers until now, so the
     * quarantine must restart.
     */
    public boolean doesAgreementCoverAllClusters(List<String> agreedClusters, List<String> clusters) {
        return agreedClusters.containsAll(clusters);
    }

    /**
     * The quarantine of a new node set is twice {@code maxLeaseDuration}. After an address has moved to another server,
     * a process may keep using the old server for one {@code maxLeaseDuration}. The last vote that it got there may
     * then stay valid for a second one.
     */
    public long bootstrapQuarantineNanos(long maxLeaseNanos) {
        return 2 * maxLeaseNanos;
    }

    /**
     * Whether a Redis server has been replaced, so that its votes must not count. That is the case if another voter
     * lists a different member for the server's node index, and that entry's epoch (version number) is at least that of
     * the server's own entry.
     */
    public boolean isReplaced(Member server, Member memberListedByOtherVoter) {
        return memberListedByOtherVoter.epoch() >= server.epoch() && !memberListedByOtherVoter.equals(server);
    }

    /**
     * Whether a Redis server's votes must be ignored because another voter does not list it as a member yet. That is
     * the case if the other voter's entry for the server's node index has a smaller epoch (version number) than the
     * server's own entry. The greater epoch does not simply win, because epochs restart when most nodes lose their
     * data.
     *
     * <p>Returns false if the other voter has no entry for that index and none for itself. Such a voter began to vote
     * under a version of Holdfast without member lists.
     *
     * @param server the server whose votes are in question
     * @param memberListedByOtherVoter the member that the other voter lists for that server's node index
     * @param otherVoter the other voter's entry for itself
     */
    public boolean isMembershipUnconfirmed(Member server, Member memberListedByOtherVoter, Member otherVoter) {
        return memberListedByOtherVoter.epoch() < server.epoch()
                && !(memberListedByOtherVoter.equals(Member.UNRECORDED) && otherVoter.equals(Member.UNRECORDED));
    }

    /**
     * A process uses a server only if a probe on a new connection has reached it within 80 % of
     * {@code maxLeaseDuration}. The other 20 % allow for clock drift.
     */
    public boolean isProbeRecent(Tick probedAt, Tick now, long maxLeaseNanos) {
        return now.mostSince(probedAt) <= maxLeaseNanos / 10 * 8;
    }

    /**
     * Whether a vote came from the Redis server that was probed, by comparing their generations (the ids of a server
     * and its data). Only then may the vote count. The probe and the vote use different connections, which may have
     * reached different servers behind one address.
     */
    public boolean isSameServer(String probedGeneration, String votingGeneration) {
        return probedGeneration.equals(votingGeneration);
    }

    /** A record on a node, and since when it has been seen unchanged. */
    public record Observation(LockRecord record, Tick unchangedSince) {}

    /**
     * The generation and the greatest fencing token that this process last saw on a node. A data loss ends the
     * generation.
     */
    public record LastSeenDataGeneration(String generation, long greatestToken) {}
}
