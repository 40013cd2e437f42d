package dev.holdfast.redlock;

import dev.holdfast.redlock.Members.Member;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The client-side safety rules of the protocol, with one method for each rule. The Lua scripts contain the rules that
 * the Redis nodes follow.
 *
 * <p>The class is not final, so that the mutation test can break one rule at a time. The simulation must then find a
 * violation. Production code uses only {@link #DEFAULT}.
 */
class SafetyRules {

    static final SafetyRules DEFAULT = new SafetyRules();

    /**
     * Wall clock readings from this value on are ignored, so that one wrong clock cannot exhaust the range of fencing
     * tokens. 2^52 µs is in the year 2112.
     */
    static final long IMPLAUSIBLE_WALL_MICROS = 1L << 52;

    /** How many sequence numbers a resumed lease skips. See {@link #sequenceNumberAfterResume}. */
    static final long SEQUENCE_GAP_ON_RESUME = 1L << 30;

    /** The quorum is a majority of all nodes, including those that do not respond. */
    int quorum(int nodes) {
        return nodes / 2 + 1;
    }

    /**
     * An acknowledgement is valid from when its request was sent. That is before any contender can see the record and
     * start timing it.
     */
    Tick acknowledgementValidFrom(Tick sent, Tick received) {
        return sent;
    }

    /**
     * An acknowledgement is valid for less than the lease duration, because the clocks of holder and contender may
     * drift apart.
     */
    long acknowledgementValidityNanos(LeaseTiming timing) {
        return timing.validity();
    }

    /** The lease is held while the acknowledgements of this many nodes are valid. */
    int acknowledgementsToHold(int nodes) {
        return quorum(nodes);
    }

    /**
     * An expired lease must not be renewed, because another process may since have acquired and released the lock with
     * a greater fencing token.
     */
    boolean mayStillRenew(long remaining) {
        return remaining > 0;
    }

    /**
     * A renewal that a quarantined node has stored extends that node's vote only while the vote is still valid. Until
     * then, the node cannot have granted the lock to anyone else, whatever it has forgotten. It grants nothing in
     * quarantine, and afterwards the stored renewal protects the vote.
     */
    boolean mayExtendVote(long remainingOnNode) {
        return remainingOnNode > 0;
    }

    /**
     * The holder measures elapsed time with its fastest clock, so one correct clock is enough to end the lease in time.
     */
    long holderElapsedNanos(Tick from, Tick now) {
        return now.mostSince(from);
    }

    /**
     * Returns the nanoseconds until the validity granted to the application expires. A lease is not released before
     * then, unless its application has stopped. The slowest clock decides, because the application may use any of them.
     */
    long remainingGrantNanos(Tick promisedUntil, Tick now) {
        return -now.leastSince(promisedUntil);
    }

    /**
     * The granted validity must not be extended once a hand-over has begun. Otherwise an application that keeps polling
     * would delay the hand-over forever.
     */
    boolean mayExtendGrantedValidity(boolean promising) {
        return promising;
    }

    /** A lease whose process announces its exit expires no earlier than the validity that it has already granted. */
    Tick earliestAnnouncedExpiry(Tick processEnd, GrantedValidity grantedValidity) {
        return processEnd.max(grantedValidity.validUntil());
    }

    /**
     * Returns the nanoseconds until an announced expiry. No acknowledgement is valid beyond it, because a later renewal
     * has written a shorter lease to the nodes.
     */
    long nanosUntilAnnouncedExpiry(Tick expiry, Tick now) {
        return -now.mostSince(expiry);
    }

    /**
     * Returns the lease duration to write to the nodes so that a contender waits until the announced expiry, even if
     * its clock is fast and the holder's is slow.
     */
    long leaseMillisUntil(Tick expiry, Tick now, double drift) {
        return (long) (Math.max(0, -now.leastSince(expiry)) * (1 + drift) / (1 - drift)) / 1_000_000 + 1;
    }

    /**
     * An acquisition must be fast, and leave at least half of the validity. A slow one could combine acknowledgements
     * from before and after a node's data loss.
     */
    boolean acquiredInTime(LeaseTiming timing, Tick startedAt, Tick now, long remaining) {
        return now.mostSince(startedAt) <= timing.acquireWithin() && remaining >= timing.validity() / 2;
    }

    /**
     * The proposed fencing token exceeds all tokens that this process has seen, which usually saves a second round
     * trip. It is also at least the wall clock, so that tokens increase even after all nodes have lost their data.
     */
    long proposedToken(long largestSeen, long wallMicros) {
        return Math.max(largestSeen + 1, wallMicros < IMPLAUSIBLE_WALL_MICROS ? wallMicros : 0);
    }

    /** Every change of the record restarts the timing of its lease, from when the reply with that change arrives. */
    Observation observe(@Nullable Observation earlier, LockRecord record, Tick receivedAt) {
        return earlier != null && earlier.record().equals(record) ? earlier : new Observation(record, receivedAt);
    }

    /**
     * A contender measures elapsed time with its slowest clock, so one correct clock is enough to make it wait for the
     * whole lease.
     */
    long contenderElapsedNanos(Tick since, Tick now) {
        return now.leastSince(since);
    }

    /**
     * The quarantine must outlast every lease and every acquisition from before the data loss. This process measures it
     * with its slowest clock.
     */
    boolean isQuarantineOver(Tick watchedSince, Tick now, long maxLeaseNanos, double drift) {
        return now.leastSince(watchedSince) >= (long) (maxLeaseNanos * (1 + drift)) + 1;
    }

    /**
     * A data loss is identified by both the Redis process and a nonce, because a node may lose its data twice without a
     * restart.
     */
    boolean isSameDataLoss(String watchedRun, String watchedNonce, Reply.Forgotten now) {
        return watchedRun.equals(now.run()) && watchedNonce.equals(now.nonce());
    }

    /**
     * Only a durable node may vote again without a quarantine, and only if its generation and its greatest token show
     * no rollback.
     */
    boolean mayReadmit(@Nullable RememberedGeneration remembered, Reply.Forgotten node) {
        return !node.generation().isEmpty()
                && node.durable()
                && (remembered == null
                        || (remembered.generation().equals(node.generation())
                                && node.max() >= remembered.greatestToken()));
    }

    /**
     * How many other nodes must be read for a token floor, so that at least one of them knows each committed fencing
     * token.
     */
    int floorReadsNeeded(int nodes) {
        return nodes - quorum(nodes) + 1;
    }

    /** The token floor may be read only after the quarantine, because acquisitions may still complete until then. */
    boolean mayReadFloor(boolean quarantineOver) {
        return quarantineOver;
    }

    /** After a data loss, a node's fencing tokens start above every token that a client may have received. */
    long tokenFloor(long largestRead, long ownMax, long wallMicros) {
        long clock = wallMicros < IMPLAUSIBLE_WALL_MICROS ? wallMicros : 0;
        return Math.max(largestRead, Math.max(ownMax, clock));
    }

    /**
     * After a shortened quarantine, the token floor is set ahead of the wall clock by the time that was skipped, so it
     * tolerates as much clock skew as after a full one. With a greater lead, the next quarantine could end before the
     * clocks have caught up with the tokens.
     */
    long clockLeadMicros(long watchedFor, long maxLeaseNanos) {
        return Math.max(0, maxLeaseNanos - watchedFor) / 1000;
    }

    /**
     * Whether a node may be admitted although too few others could be read. Mutual exclusion still holds, but the order
     * of fencing tokens then depends on wall clocks.
     */
    boolean mayAdmitByClock() {
        return true;
    }

    // The rules for resuming a saved lease. LeaseResumption explains why they are sufficient.

    /**
     * A saved lease is resumed only on the nodes for which it was saved, because acknowledgements of other nodes
     * protect nothing on these.
     */
    boolean isSavedForSameNodes(String saved, String nodes) {
        return saved.equals(nodes);
    }

    /**
     * A restored acknowledgement keeps its age, and also its server, which a later vote may show to have been replaced.
     */
    Acknowledgement restoreAcknowledgement(Acknowledgement saved, Tick now) {
        return saved;
    }

    /**
     * Backdates an acknowledgement for saving, so that it ends no later than the announced expiry, of which the next
     * process does not know.
     */
    Acknowledgement backdateToExpiry(Acknowledgement real, Tick expiry) {
        return new Acknowledgement(
                real.sentAt().min(expiry.plus(-real.validityNanos())), real.validityNanos(), real.voter());
    }

    /**
     * The granted validity is restored unchanged. The application has not noticed the restart and still relies on it,
     * and a hand-over continues.
     */
    GrantedValidity restoreGrantedValidity(GrantedValidity saved, Tick now) {
        return saved;
    }

    /**
     * A resumed lease skips about a billion sequence numbers. The dead process may have sent more requests than it
     * saved, and those must count as stale, or they would block or overwrite the requests of this process.
     */
    long sequenceNumberAfterResume(long saved) {
        return saved + SEQUENCE_GAP_ON_RESUME;
    }

    /**
     * A saved lease must be erased when it ends. Otherwise its acknowledgements would still look valid to the next
     * process, although another process may hold the lock.
     */
    boolean erasesSavedLeaseOnEnd() {
        return true;
    }

    /** Returns the remaining nanoseconds of a {@code keepFor} whose release the dead process may not have finished. */
    long remainingKeepForNanos(Tick keptUntil, Tick now) {
        return -now.leastSince(keptUntil);
    }

    // The rules for external nodes. Membership explains how they work together.

    /** How many voters must record a new server, so that every quorum with the old server contains one of them. */
    int votersNeededToReplace(int nodes) {
        return nodes - quorum(nodes) + 1;
    }

    /**
     * A new server's quarantine starts only when enough voters have recorded it, because until then the old server may
     * still be part of a quorum.
     */
    Tick replacementQuarantineStart(Tick lostAt, Tick recordedAt) {
        return recordedAt;
    }

    /**
     * Every cluster must have confirmed the members of a new set. A cluster that has not may count other servers, and
     * no server of this set would know.
     */
    boolean haveAllClustersConfirmed(int signed, int clusters) {
        return signed == clusters;
    }

    /**
     * An agreement on the members survives a change of clusters only if none is added. An added cluster may have
     * counted other servers until now, so its confirmation must also last for the whole quarantine.
     */
    boolean keepsAgreement(List<String> asked, List<String> clusters) {
        return asked.containsAll(clusters);
    }

    /**
     * The quarantine for bootstrapping a set is twice {@code maxLeaseDuration}. After an address has moved, a process
     * may use the old server for one such period, and count its votes for another.
     */
    long bootstrapQuarantineNanos(long maxLeaseNanos) {
        return 2 * maxLeaseNanos;
    }

    /**
     * A server's votes are void if a voter records a newer member for its node index, or a different member with the
     * same epoch.
     */
    boolean isReplaced(Member server, Member recorded) {
        return recorded.turn() >= server.turn() && !recorded.equals(server);
    }

    /**
     * A server's votes are also void if a voter records an older member for its node index. Epochs restart when most
     * nodes lose their data, so the greater epoch may be the older one. The exception is a voter that an older version
     * admitted, which may have no record at all.
     */
    boolean isUnconfirmed(Member server, Member recorded, Member voter) {
        return recorded.turn() < server.turn()
                && !(recorded.equals(Member.UNRECORDED) && voter.equals(Member.UNRECORDED));
    }

    /**
     * A process uses a server only if a probe on a new connection has reached it within 80 % of
     * {@code maxLeaseDuration}. The other 20 % allow for clock drift.
     */
    boolean isProbeRecent(Tick probedAt, Tick now, long maxLeaseNanos) {
        return now.mostSince(probedAt) <= maxLeaseNanos / 10 * 8;
    }

    /**
     * A vote must come from the server that was probed. The probe and the vote use different connections, which may
     * have reached different servers.
     */
    boolean isSameServer(String probedGeneration, String votingGeneration) {
        return probedGeneration.equals(votingGeneration);
    }

    /** A record on a node, and since when it has been seen unchanged. */
    record Observation(LockRecord record, Tick unchangedSince) {}

    /**
     * The generation and the greatest fencing token that this process last saw on a node. A data loss ends the
     * generation.
     */
    record RememberedGeneration(String generation, long greatestToken) {}
}
