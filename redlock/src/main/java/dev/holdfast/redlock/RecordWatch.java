package dev.holdfast.redlock;

import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.SafetyRules.Observation;
import java.util.Arrays;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Each node's record of one lock, and how long this process has seen it unchanged. A contender may take the lock of a
 * crashed holder only if it has watched the record, unchanged, for the whole lease.
 *
 * <p>Successive contenders of a lock share it. Otherwise an application that only polls would restart the watch on
 * every try, and never take over from a crashed holder.
 */
final class RecordWatch {

    private final SafetyRules rules;
    private final int quorum;
    private final @Nullable Observation[] seen;
    private final long[] numbers;

    /** When each node showed its record last; null if it gave no vote since then. */
    private final @Nullable Tick[] shownAt;

    /** The last renewal that this process saw happened after this moment. */
    private @Nullable Tick renewedAfter;

    RecordWatch(SafetyRules rules, int nodes) {
        this.rules = rules;
        this.quorum = rules.quorum(nodes);
        this.seen = new @Nullable Observation[nodes];
        this.numbers = new long[nodes];
        this.shownAt = new @Nullable Tick[nodes];
    }

    /** @param number the lock's number on that node */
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

    /** The node counts as unavailable until it shows its record again. The watch of that record continues. */
    void gaveNoVote(int node) {
        shownAt[node] = null;
    }

    /** Whether any node showed a record that is not free. */
    boolean isAnyTaken() {
        return Arrays.stream(seen).anyMatch(at -> at != null && !at.record().isFree());
    }

    /** The record that this process has watched on this node, for a request. */
    Request.Witness proof(int node, Tick now) {
        Observation at = seen[node];
        return at == null || at.record().isFree()
                ? Request.Witness.NOTHING
                : new Request.Witness(
                        at.record().attempt(), at.record().operation(), rules.watchedFor(at.since(), now) / 1_000_000);
    }

    /**
     * Nanoseconds until a contender can acquire a quorum of nodes if nothing changes; {@code Long.MAX_VALUE} if too few
     * are known.
     *
     * @param from older observations do not count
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

    /** Whether a node is reserved for this waiter. */
    boolean isReservedFor(String waiter) {
        return Arrays.stream(seen).anyMatch(at -> at != null && at.record().isReservedFor(waiter));
    }

    /** Whether any node showed a renewal of the record since {@code from}. */
    boolean sawRenewal(Tick from) {
        return renewedAfter != null && renewedAfter.leastSince(from) >= 0;
    }

    /** The attempt that a quorum of nodes has shown since {@code from}. */
    Optional<String> holdingAttempt(Tick from) {
        for (int node = 0; node < seen.length; node++) {
            Observation at = shownSince(node, from);
            if (at != null && at.record().isHeld() && count(at.record().attempt(), from, 0) >= quorum) {
                return Optional.of(at.record().attempt());
            }
        }
        return Optional.empty();
    }

    /** The holder of {@link #holdingAttempt}. Its token is the number that a quorum shows with it. */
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
     * Whether a quorum shows a holder whose lease still runs, by the wall clocks. A renewal that seems to lie in the future
     * shows that they differ, so it does not count.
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

    /** Milliseconds for which the nodes still refuse the lock, if one has shown that since {@code from}; else 0. */
    long keptMillis(Tick from, long wallMillis) {
        for (int node = 0; node < seen.length; node++) {
            Observation at = shownSince(node, from);
            if (at != null && at.record().isKept()) {
                // The clocks of two hosts may differ.
                long longest = Math.max(1, at.record().leaseMillis());
                return Math.clamp(at.record().operation() - wallMillis, 1, longest);
            }
        }
        return 0;
    }

    /** How many nodes show this attempt with this number. The number 0 stands for any number. */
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
