package dev.holdfast.redlock.internal.protocol;

import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.SafetyRules.Observation;
import java.util.Arrays;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the record of one lock on each Redis node, and how long this process has seen it unchanged. A contender may
 * take over the lock of a crashed holder only after it has seen the record unchanged for the whole lease.
 *
 * <p>Successive contenders for a lock share one instance. Otherwise an application that only makes single attempts
 * would restart the timing with each one, and never take over from a crashed holder.
 */
public final class RecordWatch {

    private final SafetyRules rules;
    private final int quorum;
    private final @Nullable Observation[] observationsByNode;
    private final long[] tokensByNode;

    /** When each node last reported its record; null if it has failed to vote since then. */
    private final @Nullable Tick[] lastReportedAt;

    /**
     * A lower bound for the time of the holder's last observed renewal: when the Redis node that reported the renewal
     * last showed the record from before it. Null if no renewal was observed.
     */
    private @Nullable Tick earliestPossibleLastRenewalTime;

    public RecordWatch(SafetyRules rules, int nodes) {
        this.rules = rules;
        this.quorum = rules.quorum(nodes);
        this.observationsByNode = new @Nullable Observation[nodes];
        this.tokensByNode = new long[nodes];
        this.lastReportedAt = new @Nullable Tick[nodes];
    }

    /**
     * Stores the record that a node has reported.
     *
     * @param nodeToken the lock's greatest fencing token on that node
     */
    public void recordObservation(int node, LockRecord record, long nodeToken, Tick now) {
        Observation before = observationsByNode[node];
        Tick shownBefore = lastReportedAt[node];
        if (before != null
                && shownBefore != null
                && before.record().attempt().equals(record.attempt())
                && before.record().sequenceNumber() != record.sequenceNumber()) {
            earliestPossibleLastRenewalTime = shownBefore;
        }
        observationsByNode[node] = rules.updateObservation(before, record, now);
        tokensByNode[node] = nodeToken;
        lastReportedAt[node] = now;
    }

    /**
     * Ignores the node's lock record until the node reports it again. This does not restart the timing of the holder's
     * lease: if the record is still the same then, the time in between counts.
     */
    public void markUnavailable(int node) {
        lastReportedAt[node] = null;
    }

    /** Whether any node showed a record that is not free. */
    public boolean isTakenOnAnyNode() {
        return Arrays.stream(observationsByNode)
                .anyMatch(at -> at != null && !at.record().isFree());
    }

    /**
     * Returns the evidence that a request needs to replace an expired holder: the node's record, and how long it has
     * been unchanged.
     */
    public Request.ExpiryEvidence leaseExpiryEvidence(int node, Tick now) {
        Observation at = observationsByNode[node];
        return at == null || at.record().isFree()
                ? Request.ExpiryEvidence.NO_EXPIRY_EVIDENCE
                : new Request.ExpiryEvidence(
                        at.record().attempt(),
                        at.record().sequenceNumber(),
                        rules.elapsedNanosOnContendersSlowestClock(at.unchangedSince(), now) / 1_000_000);
    }

    /**
     * Returns the nanoseconds until a contender can acquire a quorum of nodes if no record changes, or
     * {@code Long.MAX_VALUE} if too few nodes have reported.
     *
     * @param ignoreObservationsBefore older observations are ignored
     */
    public long nanosUntilAcquirable(String waiterId, Tick ignoreObservationsBefore, Tick now) {
        long[] left = new long[observationsByNode.length];
        for (int node = 0; node < observationsByNode.length; node++) {
            Observation at = observationSince(node, ignoreObservationsBefore);
            left[node] = at == null
                    ? Long.MAX_VALUE
                    : at.record().isFree() || at.record().isReservedFor(waiterId)
                            ? 0
                            : Math.max(
                                    0,
                                    at.record().leaseMillis() * 1_000_000
                                            - rules.elapsedNanosOnContendersSlowestClock(at.unchangedSince(), now));
        }
        Arrays.sort(left);
        return left[quorum - 1];
    }

    /** Whether any node has reserved the lock for this waiter. */
    public boolean isReservedOnAnyNodeFor(String waiterId) {
        return Arrays.stream(observationsByNode)
                .anyMatch(at -> at != null && at.record().isReservedFor(waiterId));
    }

    /** Whether any node showed a renewal of the record since {@code ignoreObservationsBefore}. */
    public boolean sawRenewal(Tick ignoreObservationsBefore) {
        return earliestPossibleLastRenewalTime != null
                && earliestPossibleLastRenewalTime.leastSince(ignoreObservationsBefore) >= 0;
    }

    /** The id of the attempt that holds the lock on a quorum of nodes, by the observations since {@code ignoreObservationsBefore}. */
    public Optional<String> holderAttemptId(Tick ignoreObservationsBefore) {
        for (int node = 0; node < observationsByNode.length; node++) {
            Observation at = observationSince(node, ignoreObservationsBefore);
            if (at != null
                    && at.record().isHeld()
                    && countNodesShowingAttempt(at.record().attempt(), ignoreObservationsBefore, 0) >= quorum) {
                return Optional.of(at.record().attempt());
            }
        }
        return Optional.empty();
    }

    /**
     * The holder of the lock on a quorum of nodes, by the observations since {@code ignoreObservationsBefore}. Its fencing token is 0
     * unless a quorum reports the same token.
     */
    public Optional<Holder> holder(Tick ignoreObservationsBefore) {
        return holderAttemptId(ignoreObservationsBefore).map(attempt -> {
            long token = 0;
            for (int node = 0; node < observationsByNode.length && token == 0; node++) {
                token = tokensByNode[node] > 0
                                && countNodesShowingAttempt(attempt, ignoreObservationsBefore, tokensByNode[node])
                                        >= quorum
                        ? tokensByNode[node]
                        : 0;
            }
            return new Holder(attempt.substring(attempt.indexOf('@') + 1), token);
        });
    }

    /**
     * Whether a quorum shows a holder whose lease is unexpired by the wall clock. A renewal time that is half a lease
     * or more in the future indicates clock skew, and is ignored.
     */
    public boolean isLeaseUnexpiredByWallClock(Tick ignoreObservationsBefore, long wallMicros) {
        Optional<String> holding = holderAttemptId(ignoreObservationsBefore);
        for (int node = 0; node < observationsByNode.length && holding.isPresent(); node++) {
            Observation at = observationSince(node, ignoreObservationsBefore);
            if (at != null && at.record().attempt().equals(holding.get())) {
                long age = wallMicros
                        - RenewalTime.lastRenewalWallMicros(at.record(), tokensByNode[node], observationsByNode.length);
                long lease = at.record().leaseMillis() * 1000;
                if (age > -lease / 2 && age < lease) {
                    return true;
                }
            }
        }
        return false;
    }

    /** Whether a quorum shows a holder whose lease is pinned, so that nobody can take over even if it has crashed. */
    public boolean isHolderPinned(Tick ignoreObservationsBefore) {
        return holderAttemptId(ignoreObservationsBefore)
                .flatMap(this::pinnedRecord)
                .isPresent();
    }

    /** Returns the record of the pinned lease with this attempt id, if any node has shown it. */
    public Optional<LockRecord> pinnedRecord(String attemptId) {
        return Arrays.stream(observationsByNode)
                .filter(Objects::nonNull)
                .map(Observation::record)
                .filter(record -> rules.mayClearRecord(record, attemptId))
                .findFirst();
    }

    /**
     * Whether a quorum shows a holder that seems to be gone, because its lease has expired by the wall clock. A renewal
     * that this process has seen within that lease counts more than wall clocks, which may be skewed.
     */
    public boolean isHolderOverdue(Tick ignoreObservationsBefore, Tick now, long wallMicros) {
        Optional<String> holding = holderAttemptId(ignoreObservationsBefore);
        if (holding.isEmpty()
                || isHolderPinned(ignoreObservationsBefore)
                || isLeaseUnexpiredByWallClock(ignoreObservationsBefore, wallMicros)) {
            return false;
        }
        long sinceRenewalNanos = earliestPossibleLastRenewalTime == null
                ? Long.MAX_VALUE
                : now.mostSince(earliestPossibleLastRenewalTime);
        return Arrays.stream(observationsByNode)
                .noneMatch(at -> at != null
                        && at.record().attempt().equals(holding.get())
                        && sinceRenewalNanos < at.record().leaseMillis() * 1_000_000);
    }

    /**
     * Returns the remaining milliseconds of {@code keepFor} if a node has reported the lock as blocked by
     * {@link Lease#releaseAndKeep} since {@code ignoreObservationsBefore}; otherwise 0.
     */
    public long remainingKeepForMillis(Tick ignoreObservationsBefore, long wallMillis) {
        for (int node = 0; node < observationsByNode.length; node++) {
            Observation at = observationSince(node, ignoreObservationsBefore);
            if (at != null && at.record().isBlockedByKeepFor()) {
                // The record's end time comes from the former holder's wall clock, which may differ from ours. So limit
                // the remaining time to the record's full duration.
                long longest = Math.max(1, at.record().leaseMillis());
                return Math.clamp(at.record().sequenceNumber() - wallMillis, 1, longest);
            }
        }
        return 0;
    }

    /** Counts the nodes that show this attempt with this fencing token. The token 0 matches any token. */
    private int countNodesShowingAttempt(String attempt, Tick ignoreObservationsBefore, long nodeToken) {
        int nodes = 0;
        for (int node = 0; node < observationsByNode.length; node++) {
            Observation at = observationSince(node, ignoreObservationsBefore);
            boolean shows = at != null && at.record().attempt().equals(attempt);
            nodes += shows && (nodeToken == 0 || tokensByNode[node] == nodeToken) ? 1 : 0;
        }
        return nodes;
    }

    private @Nullable Observation observationSince(int node, Tick ignoreObservationsBefore) {
        Tick shown = lastReportedAt[node];
        return shown != null && shown.leastSince(ignoreObservationsBefore) >= 0 ? observationsByNode[node] : null;
    }
}
