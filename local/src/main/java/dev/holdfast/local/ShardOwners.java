package dev.holdfast.local;

import static java.util.Objects.requireNonNull;
import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.joining;

import dev.holdfast.contract.ShardReport;
import dev.holdfast.contract.ShardReport.OwnedShard;
import dev.holdfast.local.TurnLog.SeenTurn;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * Who owns the shards of a lock, in the words that the operator and the sidecars would write in a cluster.
 *
 * @param holders one for each shard that has an owner, with the shard as its slot
 */
record ShardOwners(int of, List<SeenTurn> holders) {

    /** Such as {@code pod-0 (6), pod-1 (5)}. */
    String heldBy() {
        return holders.stream().collect(groupingBy(SeenTurn::pod, TreeMap::new, counting())).entrySet().stream()
                .map(pod -> pod.getKey() + " (" + pod.getValue() + ")")
                .collect(joining(", "));
    }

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

    ShardReport reportOf(String pod) {
        return new ShardReport(
                of,
                holders.stream()
                        .filter(turn -> turn.pod().equals(pod))
                        .map(turn -> new OwnedShard(requireNonNull(turn.slot()), turn.fencingToken(), turn.since()))
                        .toList());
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
