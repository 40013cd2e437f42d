package dev.holdfast.redlock.election;

import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BinaryOperator;

/**
 * One pod's entry in the roster of a sharded lock. It is stored as space-separated fields, to which later versions may
 * append more.
 *
 * @param since when the pod joined, in microseconds by its own wall clock
 * @param sequence increases with each change, so that readers can discard the older entry of a Redis node that missed a
 *     write
 * @param count the lock's shard count, as this pod is configured
 * @param owns a bit mask of the shards that the pod holds and is not handing over
 * @param awaits a bit mask of the shards that the pod is contending for
 * @param spareMillis the grace period for which the entry stays after the pod counts as lost. During it, the entry only
 *     keeps out pods with a different shard count, because this pod's application may still be working
 * @param offset the round-robin offset of {@link Shards#spreadAfter}; {@link #NO_OFFSET} if the pod has only this lock,
 *     or runs an older version
 * @param isFailing whether the pod's work is failing, see {@link Shards#reportFailing}; false for older versions
 * @param machine a hash that identifies the pod's Kubernetes node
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

    /** A pod's membership state. The names of the constants are part of the stored format. */
    enum Stance {
        /** The pod is a member, and accepts more shards. */
        TAKES,
        /** The pod is a member that keeps its shards, but accepts no more. */
        FULL,
        /** The pod is no longer a member, but may still hold shards. */
        LEAVES,
        /** The pod is not a member, and holds no shard. */
        GONE
    }

    /**
     * Parses the format of {@link #text}, and ignores unknown trailing fields. Returns empty if the text is malformed.
     */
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
     * Returns the newest entry of each pod, sorted by pod name. A member that has not refreshed its entry in time is
     * returned in the state {@link Stance#LEAVES}.
     *
     * @param read the text of each entry, with its remaining TTL in milliseconds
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

    /** Whether the pod's application may be working on a shard, now or soon. */
    boolean mayWork() {
        return spareMillis > 0;
    }

    /**
     * The maximum lease duration that this entry's grace period covers, in milliseconds. The grace period lasts two
     * such leases: one in which the pod still considers itself a member, and one in which its last granted validity
     * expires.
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
