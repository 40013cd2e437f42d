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
 * Who owns the shards of a lock.
 *
 * @param holders one for each shard that has an owner, with the shard as its slot
 */
record ShardOwners(int of, List<SeenTurn> holders) {
    // The kubectl plugin has the same limits.
    private static final Duration RESTLESS_WINDOW = Duration.ofMinutes(10);
    private static final int MOST_CHANGES = 5;
    private static final int MOST_CRASHES = 2;

    /** The shards that a poison message may drive from pod to pod, and how often each has lost its owner. */
    record RestlessShards(List<Integer> shards, int times) {}

    List<Integer> withoutOwner() {
        var owned = holders.stream().map(SeenTurn::slot).toList();
        return IntStream.range(0, of)
                .boxed()
                .filter(shard -> !owned.contains(shard))
                .toList();
    }

    /** Whether each shard has another pod, so that none is left for a further pod. */
    boolean hasNoneToSpare() {
        return holders.stream().map(SeenTurn::pod).distinct().count() >= of;
    }

    List<Integer> shardsOf(String pod) {
        return holders.stream()
                .filter(turn -> turn.pod().equals(pod))
                .map(turn -> requireNonNull(turn.slot()))
                .toList();
    }

    /** Returns the suspects that have lost their owner most often. */
    RestlessShards restless(List<SeenTurn> turns, Instant now) {
        int[] losses = IntStream.range(0, of)
                .map(shard -> suspiciousLosses(shard, turns, now.minus(RESTLESS_WINDOW)))
                .toArray();
        int times = IntStream.of(losses).max().orElse(0);
        var shards = IntStream.range(0, of).filter(shard -> times > 0 && losses[shard] == times);
        return new RestlessShards(shards.boxed().toList(), times);
    }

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

    /** Such as {@code shards 0-3, 7}. */
    static String named(List<Integer> shards) {
        return (shards.size() == 1 ? "shard " : "shards ") + ranges(shards).replace(",", ", ");
    }

    /** Such as {@code 0-3,7}, so that 64 shards fit into a line. The numbers must rise. */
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
