package dev.holdfast.redlock.internal.shards;

import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BinaryOperator;

/**
 * One pod's entry in the roster, which is the list of a sharded lock's pods in Redis. It is stored as space-separated
 * fields, to which later versions may append more.
 *
 * @param joinedAtMicros when the pod joined, in microseconds by its own wall clock
 * @param sequence increases with each change, so that readers can discard the older entry of a Redis node that missed a
 *     write
 * @param shardCount the lock's shard count, as this pod is configured
 * @param ownedShardMask a bit mask of the shards that the pod holds and is not handing over
 * @param awaitedShardMask a bit mask of the shards that the pod is contending for
 * @param gracePeriodMillis how long the entry stays in Redis after the pod's membership has timed out. The pod's
 *     application may still be working then, so the entry keeps pods with a different shard count from joining
 * @param roundRobinOffset the round-robin offset of {@link Shards#spreadAfter}; {@link #NO_ROUND_ROBIN_OFFSET} if the pod has only this lock
 * @param isFailing whether the pod's work is failing, see {@link Shards#reportFailing}
 * @param kubernetesNodeHash a hash that identifies the pod's Kubernetes node
 */
record RosterEntry(
        String pod,
        String kubernetesNodeHash,
        long joinedAtMicros,
        long sequence,
        int shardCount,
        MemberState state,
        long ownedShardMask,
        long awaitedShardMask,
        long gracePeriodMillis,
        int roundRobinOffset,
        boolean isFailing) {
    static final int NO_ROUND_ROBIN_OFFSET = -1;

    private static final String FAILING_FLAG = "failing";

    private static final Comparator<RosterEntry> OLDEST_FIRST =
            Comparator.comparingLong(RosterEntry::joinedAtMicros).thenComparingLong(RosterEntry::sequence);

    /**
     * Whether a pod takes part in sharing a lock's shards. The names of the constants are part of the stored format.
     */
    enum MemberState {
        /** The pod takes part in sharing the shards, and accepts more of them. */
        TAKES,
        /** The pod takes part in sharing the shards. It keeps those that it holds, but accepts no more. */
        FULL,
        /** The pod no longer takes part in sharing the shards, but may still hold some. */
        LEAVES,
        /** The pod does not take part in sharing the shards, and holds none. */
        GONE
    }

    /**
     * Parses the format of {@link #toText}, and ignores unknown trailing fields. Returns empty if the text is malformed.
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
                    MemberState.valueOf(words[5]),
                    Long.parseUnsignedLong(words[6], 16),
                    Long.parseUnsignedLong(words[7], 16),
                    Long.parseLong(words[8]),
                    words.length > 9 && words[9].matches("\\d{1,9}")
                            ? Integer.parseInt(words[9])
                            : NO_ROUND_ROBIN_OFFSET,
                    words.length > 10 && words[10].equals(FAILING_FLAG)));
        } catch (IllegalArgumentException _) {
            return Optional.empty();
        }
    }

    /**
     * Returns the newest entry of each pod, sorted by pod name. A pod that was sharing the shards but has not refreshed
     * its entry in time is returned in the state {@link MemberState#LEAVES}.
     *
     * @param ttlMillisByEntry the text of each entry, with its remaining TTL in milliseconds
     */
    static List<RosterEntry> newestPerPod(Map<String, Long> ttlMillisByEntry) {
        Map<String, RosterEntry> pods = new TreeMap<>();
        ttlMillisByEntry.forEach((text, left) -> parse(text)
                .map(entry -> entry.isMember() && left <= entry.gracePeriodMillis ? entry.asTimedOut() : entry)
                .ifPresent(entry -> pods.merge(entry.pod, entry, BinaryOperator.maxBy(OLDEST_FIRST))));
        return List.copyOf(pods.values());
    }

    private RosterEntry asTimedOut() {
        return new RosterEntry(
                pod,
                kubernetesNodeHash,
                joinedAtMicros,
                sequence,
                shardCount,
                MemberState.LEAVES,
                0,
                0,
                gracePeriodMillis,
                roundRobinOffset,
                false);
    }

    RosterEntry asGone(int newShardCount) {
        return new RosterEntry(
                pod,
                kubernetesNodeHash,
                joinedAtMicros,
                sequence + 1,
                newShardCount,
                MemberState.GONE,
                0,
                0,
                0,
                roundRobinOffset,
                false);
    }

    RosterEntry withNextSequence() {
        return new RosterEntry(
                pod,
                kubernetesNodeHash,
                joinedAtMicros,
                sequence + 1,
                shardCount,
                state,
                ownedShardMask,
                awaitedShardMask,
                gracePeriodMillis,
                roundRobinOffset,
                isFailing);
    }

    String toText() {
        return pod
                + ' '
                + kubernetesNodeHash
                + ' '
                + joinedAtMicros
                + ' '
                + sequence
                + ' '
                + shardCount
                + ' '
                + state
                + ' '
                + Long.toHexString(ownedShardMask)
                + ' '
                + Long.toHexString(awaitedShardMask)
                + ' '
                + gracePeriodMillis
                + (roundRobinOffset == NO_ROUND_ROBIN_OFFSET && !isFailing ? "" : " " + roundRobinOffset)
                + (isFailing ? " " + FAILING_FLAG : "");
    }

    boolean isMember() {
        return state == MemberState.TAKES || state == MemberState.FULL;
    }

    /**
     * Whether the pod's application may be working on a shard, now or soon. Only such a pod's entry gets an extra TTL
     * in Redis ({@link #gracePeriodMillis}), so that it stays visible to other pods after the pod has stopped
     * refreshing it.
     */
    boolean mayBeWorkingOnShard() {
        return gracePeriodMillis > 0;
    }

    /**
     * The longest shard lease, in milliseconds, for which this entry is certain to outlast the pod's work. It is half
     * of the entry's extra TTL in Redis ({@link #gracePeriodMillis}), because work can go on for two leases after the
     * last write. A pod that cannot refresh its entry keeps its shards for one lease, and its application may then work
     * for one more, until its last granted validity expires.
     */
    long maxSafeLeaseMillis() {
        return gracePeriodMillis / 2;
    }

    ShardPlan.Member toPlanMember() {
        return new ShardPlan.Member(pod, kubernetesNodeHash, joinedAtMicros, state == MemberState.TAKES);
    }

    boolean ownsShard(int shard) {
        return ((ownedShardMask >>> shard) & 1) == 1;
    }

    boolean isWaitingForShard(int shard) {
        return state == MemberState.TAKES && ((awaitedShardMask >>> shard) & 1) == 1;
    }
}
