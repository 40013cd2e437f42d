package dev.holdfast.redlock;

import dev.holdfast.redlock.Members.Member;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Every rule of the protocol that a client must follow for safety, one function each. The scripts contain the rules
 * that nodes follow.
 *
 * <p>The class is not final, so that the mutation test can break one rule at a time. The simulation must then find a
 * violation. Production code uses {@link #ALL} only.
 */
class SafetyRules {

    static final SafetyRules ALL = new SafetyRules();

    /** Wall clocks from here on do not count. One wrong clock must not use up the numbers. 2^52 µs is the year 2112. */
    static final long FIRST_ABSURD_NUMBER = 1L << 52;

    /** See {@link #operationAfter}. */
    static final long SKIPPED_OPERATIONS = 1L << 30;

    /** A majority of all nodes, including those that do not answer. */
    int quorum(int nodes) {
        return nodes / 2 + 1;
    }

    /** An acknowledgement counts from when its request was sent. A contender counts from when it sees the record. */
    Tick countsFrom(Tick sent, Tick received) {
        return sent;
    }

    /** An acknowledgement counts for less than the lease, because the clocks of holder and contender may drift. */
    long validity(LeaseTiming timing) {
        return timing.validity();
    }

    /** The lease is held while the acknowledgements of this many nodes still count. */
    int acknowledgementsToHold(int nodes) {
        return quorum(nodes);
    }

    /** A lapse is final. Another process may have acquired and released the lock with a larger token since then. */
    boolean mayStillRenew(long remaining) {
        return remaining > 0;
    }

    /**
     * While a node's vote counts for the holder, the node has granted the lock to nobody else, whatever it has forgotten.
     * It grants nothing in quarantine, and afterwards the stored renewal protects the vote.
     */
    boolean mayExtend(long remainingOnNode) {
        return remainingOnNode > 0;
    }

    /** The holder uses its fastest clock. So one correct clock is enough to end the lease in time. */
    long heldFor(Tick from, Tick now) {
        return now.mostSince(from);
    }

    /**
     * Nanoseconds until the last promise has run out. A lease is not released before that, unless its application has
     * stopped. The slowest clock decides, because the application may use any of them.
     */
    long promiseLeft(Tick promisedUntil, Tick now) {
        return -now.leastSince(promisedUntil);
    }

    /** False once a hand-over has begun. An application that keeps asking would otherwise delay it forever. */
    boolean mayPromiseMore(boolean promising) {
        return promising;
    }

    /** A process that announces its end may have promised more already. */
    Tick expiresAfter(Tick processEnd, Promises promises) {
        return processEnd.orLater(promises.until());
    }

    /** After an announced expiry no acknowledgement counts, because a later renewal has written a shorter lease. */
    long untilExpiry(Tick expiry, Tick now) {
        return -now.mostSince(expiry);
    }

    /** A contender must watch until the announced expiry, even if its clock is fast and that of the holder is slow. */
    long leaseMillisUntil(Tick expiry, Tick now, double drift) {
        return (long) (Math.max(0, -now.leastSince(expiry)) * (1 + drift) / (1 - drift)) / 1_000_000 + 1;
    }

    /** A slow acquisition could mix acknowledgements from before and after a node's loss of memory. */
    boolean acquiredInTime(LeaseTiming timing, Tick startedAt, Tick now, long remaining) {
        return now.mostSince(startedAt) <= timing.acquireWithin() && remaining >= timing.validity() / 2;
    }

    /**
     * The proposed number exceeds all numbers that this process has seen. Otherwise the acquisition could need a second
     * round trip. The number also reaches the wall clock, so that tokens rise even after all nodes have lost their
     * memory.
     */
    long hint(long largestSeen, long wallMicros) {
        return Math.max(largestSeen + 1, wallMicros < FIRST_ABSURD_NUMBER ? wallMicros : 0);
    }

    /** Every change of the record starts the watch again, at the moment when the reply with that change arrives. */
    Observation observe(@Nullable Observation earlier, LockRecord record, Tick receivedAt) {
        return earlier != null && earlier.record().equals(record) ? earlier : new Observation(record, receivedAt);
    }

    /** A contender uses its slowest clock. So one correct clock is enough to make it wait for the whole lease. */
    long watchedFor(Tick since, Tick now) {
        return now.leastSince(since);
    }

    /**
     * The quarantine outlasts every lease and every acquisition from before the loss of memory. This process measures
     * it with its slowest clock.
     */
    boolean quarantineOver(Tick watchedSince, Tick now, long longestLease, double drift) {
        return now.leastSince(watchedSince) >= (long) (longestLease * (1 + drift)) + 1;
    }

    /** A node may lose its memory twice without a restart in between. The nonce shows that. */
    boolean isSameLoss(String watchedRun, String watchedNonce, Reply.Forgotten now) {
        return watchedRun.equals(now.run()) && watchedNonce.equals(now.nonce());
    }

    /** Only a durable node may vote again at once, and only if its numbers show no roll-back. */
    boolean mayReadmit(@Nullable RememberedGeneration remembered, Reply.Forgotten node) {
        return !node.generation().isEmpty()
                && node.durable()
                && (remembered == null
                        || (remembered.generation().equals(node.generation()) && node.max() >= remembered.max()));
    }

    /** How many other nodes must be read, so that at least one of them knows each committed number. */
    int floorReadsNeeded(int nodes) {
        return nodes - quorum(nodes) + 1;
    }

    /** The floor is read after the quarantine, because acquisitions may still complete until then. */
    boolean mayReadFloor(boolean quarantineOver) {
        return quarantineOver;
    }

    /** After a loss of memory, a node's numbers start above every number that a client may have received. */
    long floor(long largestRead, long ownMax, long wallMicros) {
        long clock = wallMicros < FIRST_ABSURD_NUMBER ? wallMicros : 0;
        return Math.max(largestRead, Math.max(ownMax, clock));
    }

    /**
     * After a shortened quarantine, the floor is the wall clock at the end of a whole one, so it tolerates as much skew. With
     * a greater lead, the next quarantine could end before the clocks have reached the tokens.
     */
    long clockLeadMicros(long watchedFor, long longestLease) {
        return Math.max(0, longestLease - watchedFor) / 1000;
    }

    /**
     * Whether to admit a node although too few others could be read. Exclusion still holds, but the order of tokens
     * then depends on wall clocks.
     */
    boolean mayAdmitByClock() {
        return true;
    }

    // The rules for a process that goes on with a saved lease. Resumption says why they are enough.

    /** Acknowledgements of other nodes protect nothing on these. */
    boolean isForTheseNodes(String saved, String nodes) {
        return saved.equals(nodes);
    }

    /** An acknowledgement keeps its age, and its server, which a later vote may show as replaced. */
    Acknowledgement acknowledgedBefore(Acknowledgement saved, Tick now) {
        return saved;
    }

    /** The next process does not know of an announced expiry, so each acknowledgement is saved as if it were old enough. */
    Acknowledgement savedUntil(Acknowledgement real, Tick expiry) {
        return new Acknowledgement(
                real.since().orEarlier(expiry.plus(-real.validity())), real.validity(), real.voter());
    }

    /** The application has not noticed the restart. It relies on each promise, and a hand-over goes on. */
    Promises promisedBefore(Promises saved, Tick now) {
        return saved;
    }

    /**
     * The dead process may have sent later operations than it saved, but not a billion. They must be outdated, or they
     * would refuse or overwrite those of this process.
     */
    long operationAfter(long saved) {
        return saved + SKIPPED_OPERATIONS;
    }

    /** The acknowledgements of a released lease still seem to count, although another process may hold the lock. */
    boolean erasesAtTheEnd() {
        return true;
    }

    /** Nanoseconds for which the nodes must still refuse a lock that the dead process wanted to release and keep. */
    long keptAfterRestart(Tick keptUntil, Tick now) {
        return -now.leastSince(keptUntil);
    }

    // The rules for external nodes. Membership says how they work together.

    /** So many voters must record a new server that every quorum with the old one contains one of them. */
    int recordsNeeded(int nodes) {
        return nodes - quorum(nodes) + 1;
    }

    /** Until enough voters record a new server, the old one may still gather a quorum. */
    Tick quarantineFrom(Tick lostAt, Tick recordedAt) {
        return recordedAt;
    }

    /** A cluster that has not signed may count other servers, and no server of this set would know. */
    boolean isAgreed(int signed, int clusters) {
        return signed == clusters;
    }

    /** A cluster that was not asked before may have counted other servers until now. So its word must last too. */
    boolean keepsAgreement(List<String> asked, List<String> clusters) {
        return asked.containsAll(clusters);
    }

    /** After its address has moved, a process may ask the old server for one longest lease, and count it for another. */
    long quarantineToStart(long longestLease) {
        return 2 * longestLease;
    }

    /** A voter that records a later member, or another one with the same turn, cancels the votes of a server. */
    boolean isReplaced(Member server, Member recorded) {
        return recorded.turn() >= server.turn() && !recorded.equals(server);
    }

    /**
     * A voter that records an earlier member cancels them too. Turns begin again when most nodes lose their memory, so
     * the greater turn may be the older one. Only a voter that an older version admitted may have no record at all.
     */
    boolean isUnconfirmed(Member server, Member recorded, Member voter) {
        return recorded.turn() < server.turn()
                && !(recorded.equals(Member.UNRECORDED) && voter.equals(Member.UNRECORDED));
    }

    /** A process asks a server only while a new connection has reached it lately. The rest allows for drift. */
    boolean isLookRecent(Tick lookedAt, Tick now, long longestLease) {
        return now.mostSince(lookedAt) <= longestLease / 10 * 8;
    }

    /** The look and the vote use different connections, and each may have reached another server. */
    boolean isSameServer(String lookedAt, String voted) {
        return lookedAt.equals(voted);
    }

    /** A record on a node, and since when it has been seen unchanged. */
    record Observation(LockRecord record, Tick since) {}

    /** What this process knows of a node's present generation, which ends with a loss of memory. */
    record RememberedGeneration(String generation, long max) {}
}
