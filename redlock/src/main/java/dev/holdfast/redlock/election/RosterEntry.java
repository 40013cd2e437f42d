package dev.holdfast.redlock.election;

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
 * @param roundRobinOffset the round-robin offset of {@link Shards#spreadAfter}; {@link #NO_ROUND_ROBIN_OFFSET} if the pod has only this lock,
 *     or runs an older version
 * @param isFailing whether the pod's work is failing, see {@link Shards#reportFailing}; false for older versions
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

    /** A pod's membership state. The names of the constants are part of the stored format. */
    enum MemberState {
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
     * Returns the newest entry of each pod, sorted by pod name. A member that has not refreshed its entry in time is
     * returned in the state {@link MemberState#LEAVES}.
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
     * Whether the pod's application may be working on a shard, now or soon. Only then does the entry stay in Redis for
     * a grace period after the pod's membership has timed out.
     */
    boolean mayBeWorkingOnShard() {
        return gracePeriodMillis > 0;
    }

    /**
     * The longest lease, in milliseconds, that the pod can safely hold with this entry: half of the grace period. A pod
     * that loses contact with Redis still considers itself a member for one lease. Its application may then work for
     * one more lease, until its last granted validity expires.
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
