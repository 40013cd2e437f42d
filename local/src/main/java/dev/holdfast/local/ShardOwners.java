package dev.holdfast.local;

import static java.util.Objects.requireNonNull;

import dev.holdfast.local.TermLog.ObservedTerm;
import dev.holdfast.local.TermLog.TermEndReason;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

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
    private static final Duration REBALANCING_WINDOW = Duration.ofSeconds(5);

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
                .map(ShardOwners::shardOf)
                .toList();
    }

    /**
     * Returns the shards whose owners have crashed most often within {@link #FLAPPING_WINDOW}, or else those that have
     * changed their owner most often, if that exceeds the limit. The rebalancing that follows another shard's failure
     * does not count.
     */
    FlappingShards findFlappingShards(List<ObservedTerm> terms, Instant now) {
        var recent = terms.stream()
                .filter(term -> shardCount > 0 && term.until() != null)
                .filter(term -> !endOf(term).isBefore(now.minus(FLAPPING_WINDOW)))
                .toList();
        var crashes = mostFrequentShards(recent.stream().filter(term -> term.ended() == TermEndReason.Vanished));
        if (crashes.ownerLossCount() > MAX_OWNER_CRASHES_PER_FLAPPING_WINDOW) {
            return crashes;
        }
        var changes = mostFrequentShards(recent.stream()
                .filter(term -> recent.stream().noneMatch(other -> mayHaveDisplaced(other, term))));
        return changes.ownerLossCount() > MAX_OWNER_CHANGES_PER_FLAPPING_WINDOW
                ? changes
                : new FlappingShards(List.of(), 0);
    }

    private FlappingShards mostFrequentShards(Stream<ObservedTerm> terms) {
        int[] counts = new int[shardCount];
        terms.forEach(term -> counts[shardOf(term)]++);
        int highest = IntStream.of(counts).max().orElse(0);
        var shards = IntStream.range(0, shardCount).filter(shard -> counts[shard] == highest);
        return new FlappingShards(shards.boxed().toList(), highest);
    }

    /**
     * Whether the end of one term may have ended another by rebalancing. A pod that gets a shard too many hands over its
     * highest one, so a failing shard displaces only higher ones, and none that its pod had at the same time.
     */
    private static boolean mayHaveDisplaced(ObservedTerm cause, ObservedTerm term) {
        boolean wereHeldTogether =
                cause.pod().equals(term.pod()) && term.since().isBefore(endOf(cause));
        return shardOf(cause) < shardOf(term)
                && !wereHeldTogether
                && Duration.between(endOf(cause), endOf(term)).abs().compareTo(REBALANCING_WINDOW) <= 0;
    }

    private static int shardOf(ObservedTerm term) {
        return requireNonNull(term.slot());
    }

    private static Instant endOf(ObservedTerm term) {
        return requireNonNull(term.until());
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
