package dev.holdfast.local;

import static java.util.Objects.requireNonNull;

import dev.holdfast.local.TurnLog.SeenTurn;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;

/**
 * The current owners of a lock's shards.
 *
 * @param of the total number of shards
 * @param holders the current term of each shard that has an owner, with the shard number as its slot
 */
record ShardOwners(int of, List<SeenTurn> holders) {
    // The thresholds for flapping shards. They must match those of the kubectl plugin.
    private static final Duration RESTLESS_WINDOW = Duration.ofMinutes(10);
    private static final int MOST_CHANGES = 5;
    private static final int MOST_CRASHES = 2;

    /**
     * The shards that change owners suspiciously often, as when a poison message crashes each owner, and how many times
     * each of them has lost its owner.
     */
    record RestlessShards(List<Integer> shards, int times) {}

    List<Integer> withoutOwner() {
        var owned = holders.stream().map(SeenTurn::slot).toList();
        return IntStream.range(0, of)
                .boxed()
                .filter(shard -> !owned.contains(shard))
                .toList();
    }

    /** Whether every shard is owned by a different pod, so that an additional pod would get none. */
    boolean hasNoneToSpare() {
        return holders.stream().map(SeenTurn::pod).distinct().count() >= of;
    }

    List<Integer> shardsOf(String pod) {
        return holders.stream()
                .filter(turn -> turn.pod().equals(pod))
                .map(turn -> requireNonNull(turn.slot()))
                .toList();
    }

    /**
     * Returns the flapping shards: of those above a threshold in the recent window, the ones that lost their owner most
     * often.
     */
    RestlessShards restless(List<SeenTurn> turns, Instant now) {
        int[] losses = IntStream.range(0, of)
                .map(shard -> suspiciousLosses(shard, turns, now.minus(RESTLESS_WINDOW)))
                .toArray();
        int times = IntStream.of(losses).max().orElse(0);
        var shards = IntStream.range(0, of).filter(shard -> times > 0 && losses[shard] == times);
        return new RestlessShards(shards.boxed().toList(), times);
    }

    /** Returns how often a shard has lost its owner since the given time, or 0 if that is within both thresholds. */
    private static int suspiciousLosses(int shard, List<SeenTurn> turns, Instant since) {
        var losses = turns.stream()
                .filter(turn -> Objects.equals(turn.slot(), shard)
                        && turn.until() != null
                        && !turn.until().isBefore(since))
                .toList();
        long crashes = losses.stream()
                .filter(turn -> turn.ended() == TurnLog.Ending.Vanished)
                .count();
        return losses.size() > MOST_CHANGES || crashes > MOST_CRASHES ? losses.size() : 0;
    }

    /** Describes shard numbers for a message, such as {@code shards 0-3, 7}. */
    static String named(List<Integer> shards) {
        return (shards.size() == 1 ? "shard " : "shards ") + ranges(shards).replace(",", ", ");
    }

    /** Formats ascending shard numbers as ranges, such as {@code 0-3,7}, so that 64 shards fit on one line. */
    static String ranges(List<Integer> shards) {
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
