package dev.holdfast.redlock;

import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.SafetyRules.Observation;
import java.util.Arrays;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the record of one lock on each Redis node, and how long this process has seen it unchanged. A contender may
 * take over the lock of a crashed holder only after it has seen the record unchanged for the whole lease.
 *
 * <p>Successive contenders for a lock share one instance. Otherwise an application that only makes single attempts
 * would restart the timing with each one, and never take over from a crashed holder.
 */
final class RecordWatch {

    private final SafetyRules rules;
    private final int quorum;
    private final @Nullable Observation[] seen;
    private final long[] numbers;

    /** When each node last reported its record; null if it has failed to vote since then. */
    private final @Nullable Tick[] shownAt;

    /** A lower bound for the time of the last renewal that this process observed; null if it observed none. */
    private @Nullable Tick renewedAfter;

    RecordWatch(SafetyRules rules, int nodes) {
        this.rules = rules;
        this.quorum = rules.quorum(nodes);
        this.seen = new @Nullable Observation[nodes];
        this.numbers = new long[nodes];
        this.shownAt = new @Nullable Tick[nodes];
    }

    /**
     * Stores the record that a node has reported.
     *
     * @param number the lock's greatest fencing token on that node
     */
    void saw(int node, LockRecord record, long number, Tick now) {
        Observation before = seen[node];
        Tick shownBefore = shownAt[node];
        if (before != null
                && shownBefore != null
                && before.record().attempt().equals(record.attempt())
                && before.record().operation() != record.operation()) {
            renewedAfter = shownBefore;
        }
        seen[node] = rules.observe(before, record, now);
        numbers[node] = number;
        shownAt[node] = now;
    }

    /**
     * Marks the node as unavailable until it reports its record again. The time for which that record has been
     * unchanged keeps running.
     */
    void gaveNoVote(int node) {
        shownAt[node] = null;
    }

    /** Whether any node showed a record that is not free. */
    boolean isAnyTaken() {
        return Arrays.stream(seen).anyMatch(at -> at != null && !at.record().isFree());
    }

    /**
     * Returns the evidence that a request needs to replace an expired holder: the node's record, and how long it has
     * been unchanged.
     */
    Request.Witness proof(int node, Tick now) {
        Observation at = seen[node];
        return at == null || at.record().isFree()
                ? Request.Witness.NOTHING
                : new Request.Witness(
                        at.record().attempt(), at.record().operation(), rules.watchedFor(at.since(), now) / 1_000_000);
    }

    /**
     * Returns the nanoseconds until a contender can acquire a quorum of nodes if no record changes, or
     * {@code Long.MAX_VALUE} if too few nodes have reported.
     *
     * @param from older observations are ignored
     */
    long untilTakeable(String waiter, Tick from, Tick now) {
        long[] left = new long[seen.length];
        for (int node = 0; node < seen.length; node++) {
            Observation at = shownSince(node, from);
            left[node] = at == null
                    ? Long.MAX_VALUE
                    : at.record().isFree() || at.record().isReservedFor(waiter)
                            ? 0
                            : Math.max(0, at.record().leaseMillis() * 1_000_000 - rules.watchedFor(at.since(), now));
        }
        Arrays.sort(left);
        return left[quorum - 1];
    }

    /** Whether any node has reserved the lock for this waiter. */
    boolean isReservedFor(String waiter) {
        return Arrays.stream(seen).anyMatch(at -> at != null && at.record().isReservedFor(waiter));
    }

    /** Whether any node showed a renewal of the record since {@code from}. */
    boolean sawRenewal(Tick from) {
        return renewedAfter != null && renewedAfter.leastSince(from) >= 0;
    }

    /** The id of the attempt that holds the lock on a quorum of nodes, by the observations since {@code from}. */
    Optional<String> holdingAttempt(Tick from) {
        for (int node = 0; node < seen.length; node++) {
            Observation at = shownSince(node, from);
            if (at != null && at.record().isHeld() && count(at.record().attempt(), from, 0) >= quorum) {
                return Optional.of(at.record().attempt());
            }
        }
        return Optional.empty();
    }

    /** The holder that made {@link #holdingAttempt}. Its fencing token is 0 unless a quorum reports the same token. */
    Optional<Holder> holder(Tick from) {
        return holdingAttempt(from).map(attempt -> {
            long token = 0;
            for (int node = 0; node < seen.length && token == 0; node++) {
                token = numbers[node] > 0 && count(attempt, from, numbers[node]) >= quorum ? numbers[node] : 0;
            }
            return new Holder(attempt.substring(attempt.indexOf('@') + 1), token);
        });
    }

    /**
     * Whether a quorum shows a holder whose lease is unexpired by the wall clock. A renewal time that is half a lease
     * or more in the future indicates clock skew, and is ignored.
     */
    boolean isInTime(Tick from, long wallMicros) {
        Optional<String> holding = holdingAttempt(from);
        for (int node = 0; node < seen.length && holding.isPresent(); node++) {
            Observation at = shownSince(node, from);
            if (at != null && at.record().attempt().equals(holding.get())) {
                long age = wallMicros - RenewalTime.of(at.record(), numbers[node], seen.length);
                long lease = at.record().leaseMillis() * 1000;
                if (age > -lease / 2 && age < lease) {
                    return true;
                }
            }
        }
        return false;
    }

    /**
     * Returns the remaining milliseconds of {@code keepFor} if a node has reported a kept record since {@code from};
     * otherwise 0.
     */
    long keptMillis(Tick from, long wallMillis) {
        for (int node = 0; node < seen.length; node++) {
            Observation at = shownSince(node, from);
            if (at != null && at.record().isKept()) {
                // Clamped, because the former holder's wall clock may differ from ours.
                long longest = Math.max(1, at.record().leaseMillis());
                return Math.clamp(at.record().operation() - wallMillis, 1, longest);
            }
        }
        return 0;
    }

    /** Counts the nodes that show this attempt with this fencing token. The token 0 matches any token. */
    private int count(String attempt, Tick from, long number) {
        int nodes = 0;
        for (int node = 0; node < seen.length; node++) {
            Observation at = shownSince(node, from);
            boolean shows = at != null && at.record().attempt().equals(attempt);
            nodes += shows && (number == 0 || numbers[node] == number) ? 1 : 0;
        }
        return nodes;
    }

    private @Nullable Observation shownSince(int node, Tick from) {
        Tick shown = shownAt[node];
        return shown != null && shown.leastSince(from) >= 0 ? seen[node] : null;
    }
}
