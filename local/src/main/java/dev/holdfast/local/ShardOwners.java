package dev.holdfast.local;

import static java.util.Objects.requireNonNull;

import dev.holdfast.local.TermLog.ObservedTerm;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;

/**
 * The current owners of a lock's shards.
 *
 * @param shardCount the total number of shards
 * @param currentTerms the current term of each shard that has an owner, with the shard number as its slot
 */
record ShardOwners(int shardCount, List<ObservedTerm> currentTerms) {
    // The thresholds for flapping shards. They must match those of the kubectl plugin.
    private static final Duration FLAPPING_WINDOW = Duration.ofMinutes(10);
    private static final int MAX_OWNER_CHANGES_PER_FLAPPING_WINDOW = 5;
    private static final int MAX_OWNER_CRASHES_PER_FLAPPING_WINDOW = 2;

    /**
     * The shards that change owners suspiciously often, as when a poison message crashes each owner, and how many times
     * each of them has lost its owner.
     */
    record FlappingShards(List<Integer> shards, int ownerLossCount) {}

    List<Integer> unownedShards() {
        var owned = currentTerms.stream().map(ObservedTerm::slot).toList();
        return IntStream.range(0, shardCount)
                .boxed()
                .filter(shard -> !owned.contains(shard))
                .toList();
    }

    /** Whether every shard is owned by a different pod, so that an additional pod would get none. */
    boolean hasDistinctOwnerPerShard() {
        return currentTerms.stream().map(ObservedTerm::pod).distinct().count() >= shardCount;
    }

    List<Integer> shardsOf(String pod) {
        return currentTerms.stream()
                .filter(term -> term.pod().equals(pod))
                .map(term -> requireNonNull(term.slot()))
                .toList();
    }

    /**
     * Returns the flapping shard that has lost its owner most often within {@link #FLAPPING_WINDOW}, or all such shards
     * in a tie. A shard is flapping if it exceeds {@link #MAX_OWNER_CHANGES_PER_FLAPPING_WINDOW} or
     * {@link #MAX_OWNER_CRASHES_PER_FLAPPING_WINDOW}.
     */
    FlappingShards findFlappingShards(List<ObservedTerm> terms, Instant now) {
        int[] losses = IntStream.range(0, shardCount)
                .map(shard -> countOwnerLossesIfFlapping(shard, terms, now.minus(FLAPPING_WINDOW)))
                .toArray();
        int ownerLossCount = IntStream.of(losses).max().orElse(0);
        var shards =
                IntStream.range(0, shardCount).filter(shard -> ownerLossCount > 0 && losses[shard] == ownerLossCount);
        return new FlappingShards(shards.boxed().toList(), ownerLossCount);
    }

    /**
     * Returns how often a shard has lost its owner since the given time, or 0 if it exceeds neither the limit on owner
     * changes nor the limit on owner crashes.
     */
    private static int countOwnerLossesIfFlapping(int shard, List<ObservedTerm> terms, Instant since) {
        var losses = terms.stream()
                .filter(term -> Objects.equals(term.slot(), shard)
                        && term.until() != null
                        && !term.until().isBefore(since))
                .toList();
        long crashes = losses.stream()
                .filter(term -> term.ended() == TermLog.TermEndReason.Vanished)
                .count();
        return losses.size() > MAX_OWNER_CHANGES_PER_FLAPPING_WINDOW || crashes > MAX_OWNER_CRASHES_PER_FLAPPING_WINDOW
                ? losses.size()
                : 0;
    }

    /** Describes shard numbers for a message, such as {@code shards 0-3, 7}. */
    static String describeShards(List<Integer> shards) {
        return (shards.size() == 1 ? "shard " : "shards ")
                + formatRanges(shards).replace(",", ", ");
    }

    /** Formats ascending shard numbers as ranges, such as {@code 0-3,7}, so that 64 shards fit on one line. */
    static String formatRanges(List<Integer> shards) {
        var ranges = new ArrayList<String>();
        int first = 0;
        for (int i = 0; i < shards.size(); i++) {
            if (i + 1 == shards.size() || shards.get(i + 1) != shards.get(i) + 1) {
                ranges.add(first == i ? shards.get(i).toString() : shards.get(first) + "-" + shards.get(i));
                first = i + 1;
            }
        }
        return String.join(",", ranges);
    }
}
