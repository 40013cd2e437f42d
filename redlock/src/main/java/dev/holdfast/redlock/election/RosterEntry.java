package dev.holdfast.redlock.election;

import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BinaryOperator;

/**
 * What a pod says about itself in the roster of a lock with shards. Later versions may append words.
 *
 * @param since when it joined, in microseconds by its own clock
 * @param sequence rises with each change, because a node that missed a request still has an earlier entry
 * @param count how many shards the lock has for this pod
 * @param owns a bit for each shard that it holds and does not hand over
 * @param awaits a bit for each shard that it contends for
 * @param spareMillis how long the entry stays after the pod counts as lost. For that time it only keeps pods with
 *     another count away, because the pod's application may still work
 * @param offset see {@link Shards#spreadAfter}; {@link #NO_OFFSET} if the pod has only this lock, or an older version
 * @param isFailing see {@link Shards#reportFailing}; false for older versions
 */
record RosterEntry(
        String pod,
        String machine,
        long since,
        long sequence,
        int count,
        Stance stance,
        long owns,
        long awaits,
        long spareMillis,
        int offset,
        boolean isFailing) {
    static final int NO_OFFSET = -1;

    private static final String FAILING = "failing";

    private static final Comparator<RosterEntry> OLDEST_FIRST =
            Comparator.comparingLong(RosterEntry::since).thenComparingLong(RosterEntry::sequence);

    enum Stance {
        /** It takes part. */
        TAKES,
        /** It keeps its shards, and wants no more. */
        FULL,
        /** It takes no part, and still holds shards. */
        LEAVES,
        /** It takes no part, and holds nothing. */
        GONE
    }

    /** Empty for any text that {@link #text} does not begin. */
    static Optional<RosterEntry> parse(String text) {
        String[] words = text.split(" ", -1);
        if (words.length < 9 || words[0].isEmpty()) {
            return Optional.empty();
        }
        try {
            return Optional.of(new RosterEntry(
                    words[0],
                    words[1],
                    Long.parseLong(words[2]),
                    Long.parseLong(words[3]),
                    Integer.parseInt(words[4]),
                    Stance.valueOf(words[5]),
                    Long.parseUnsignedLong(words[6], 16),
                    Long.parseUnsignedLong(words[7], 16),
                    Long.parseLong(words[8]),
                    words.length > 9 && words[9].matches("\\d{1,9}") ? Integer.parseInt(words[9]) : NO_OFFSET,
                    words.length > 10 && words[10].equals(FAILING)));
        } catch (IllegalArgumentException _) {
            return Optional.empty();
        }
    }

    /**
     * The newest entry of each pod, in the order of their names. A pod that has not written in time {@link Stance#LEAVES}.
     *
     * @param read for each entry, how many more milliseconds it stays
     */
    static List<RosterEntry> newest(Map<String, Long> read) {
        Map<String, RosterEntry> pods = new TreeMap<>();
        read.forEach((text, left) -> parse(text)
                .map(entry -> entry.isMember() && left <= entry.spareMillis ? entry.lost() : entry)
                .ifPresent(entry -> pods.merge(entry.pod, entry, BinaryOperator.maxBy(OLDEST_FIRST))));
        return List.copyOf(pods.values());
    }

    private RosterEntry lost() {
        return new RosterEntry(pod, machine, since, sequence, count, Stance.LEAVES, 0, 0, spareMillis, offset, false);
    }

    RosterEntry gone(int newCount) {
        return new RosterEntry(pod, machine, since, sequence + 1, newCount, Stance.GONE, 0, 0, 0, offset, false);
    }

    RosterEntry next() {
        return new RosterEntry(
                pod, machine, since, sequence + 1, count, stance, owns, awaits, spareMillis, offset, isFailing);
    }

    String text() {
        return pod
                + ' '
                + machine
                + ' '
                + since
                + ' '
                + sequence
                + ' '
                + count
                + ' '
                + stance
                + ' '
                + Long.toHexString(owns)
                + ' '
                + Long.toHexString(awaits)
                + ' '
                + spareMillis
                + (offset == NO_OFFSET && !isFailing ? "" : " " + offset)
                + (isFailing ? " " + FAILING : "");
    }

    boolean isMember() {
        return stance == Stance.TAKES || stance == Stance.FULL;
    }

    /** Whether the pod's application may work on a shard, now or soon. */
    boolean mayWork() {
        return spareMillis > 0;
    }

    /**
     * The longest lease that this entry outlasts, in milliseconds. It stays for one such lease in which the pod counts
     * itself as listed, and for another in which the pod's last promises run out.
     */
    long coveredLeaseMillis() {
        return spareMillis / 2;
    }

    Plan.Sharer sharer() {
        return new Plan.Sharer(pod, machine, since, stance == Stance.TAKES);
    }

    boolean owns(int shard) {
        return ((owns >>> shard) & 1) == 1;
    }

    boolean awaits(int shard) {
        return stance == Stance.TAKES && ((awaits >>> shard) & 1) == 1;
    }
}
