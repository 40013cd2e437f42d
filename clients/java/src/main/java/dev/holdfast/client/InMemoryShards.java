package dev.holdfast.client;

import dev.holdfast.client.Sidecar.Response.AssignedShard;
import dev.holdfast.client.Sidecar.Response.Held;
import dev.holdfast.client.Sidecar.Response.ShardAssignment;
import java.math.BigInteger;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/** One lock of mode Shards in {@link InMemoryLocks}. A shard moves only when its owner has resigned it. Thread-safe. */
final class InMemoryShards {

    private final int shardCount;
    private final Map<Integer, Owner> ownersByShard = new TreeMap<>();

    /** The pods that have joined this lock, each with a listener that runs when the shard assignment changes. */
    private final Map<Sidecar, Runnable> assignmentListenersByPod = new LinkedHashMap<>();

    /** The pods that accept no further shards. */
    private final Set<Sidecar> podsAcceptingNoMoreShards = new HashSet<>();

    /**
     * The last fencing token that was issued. It starts above the tokens of earlier tests, which a database may have
     * stored.
     */
    private long lastFencingToken = System.currentTimeMillis() * 1000;

    InMemoryShards(int shardCount) {
        if (shardCount < 2 || shardCount > 64) {
            throw new IllegalArgumentException("shards is " + shardCount + "; set 2 to 64");
        }
        this.shardCount = shardCount;
    }

    private record Owner(Sidecar pod, long token, boolean isHandingOver) {

        Owner asHandingOver() {
            return new Owner(pod, token, true);
        }
    }

    synchronized ShardAssignment poll(Sidecar pod, boolean acceptsMoreShards) {
        if (acceptsMoreShards ? podsAcceptingNoMoreShards.remove(pod) : podsAcceptingNoMoreShards.add(pod)) {
            rebalance();
        }
        return assignmentOf(pod);
    }

    synchronized void join(Sidecar pod, Runnable onChange) {
        assignmentListenersByPod.put(pod, onChange);
        rebalance();
    }

    synchronized ShardAssignment leave(Sidecar pod) {
        assignmentListenersByPod.remove(pod);
        ownersByShard.replaceAll((shard, owner) -> owner.pod().equals(pod) ? owner.asHandingOver() : owner);
        return assignmentOf(pod);
    }

    synchronized void resign(Held shard) {
        Owner owner = ownersByShard.get(shard.slot());
        if (owner != null && owner.token() == shard.fencingToken()) {
            ownersByShard.remove(shard.slot());
            rebalance();
        }
    }

    synchronized void handOver() {
        ownersByShard.replaceAll((shard, owner) -> owner.asHandingOver());
        rebalance();
    }

    /**
     * Assigns each free shard to the pod with the fewest shards. If the load is still uneven and no hand-over is in
     * progress, starts to hand over one shard of the pod with the most. Then notifies all pods.
     */
    private void rebalance() {
        Comparator<Sidecar> byLoad =
                Comparator.comparingInt(pod -> shardsNotBeingHandedOverBy(pod).size());
        List<Sidecar> acceptingPods = assignmentListenersByPod.keySet().stream()
                .filter(pod -> !podsAcceptingNoMoreShards.contains(pod))
                .toList();
        if (!acceptingPods.isEmpty()) {
            for (int shard = 0; shard < shardCount; shard++) {
                if (!ownersByShard.containsKey(shard)) {
                    ownersByShard.put(
                            shard,
                            new Owner(acceptingPods.stream().min(byLoad).orElseThrow(), ++lastFencingToken, false));
                }
            }
            List<Integer> most = shardsNotBeingHandedOverBy(
                    assignmentListenersByPod.keySet().stream().max(byLoad).orElseThrow());
            List<Integer> fewest = shardsNotBeingHandedOverBy(
                    acceptingPods.stream().min(byLoad).orElseThrow());
            if (most.size() - fewest.size() > 1
                    && ownersByShard.values().stream().noneMatch(Owner::isHandingOver)) {
                ownersByShard.computeIfPresent(most.get(most.size() - 1), (shard, owner) -> owner.asHandingOver());
            }
        }
        assignmentListenersByPod.values().forEach(Runnable::run);
    }

    private List<Integer> shardsNotBeingHandedOverBy(Sidecar pod) {
        return ownersByShard.entrySet().stream()
                .filter(entry ->
                        entry.getValue().pod().equals(pod) && !entry.getValue().isHandingOver())
                .map(Map.Entry::getKey)
                .toList();
    }

    private ShardAssignment assignmentOf(Sidecar pod) {
        Map<Integer, AssignedShard> shards = new TreeMap<>();
        ownersByShard.forEach((shard, owner) -> {
            if (owner.pod().equals(pod)) {
                Held held = new Held(
                        "", owner.token(), shard, Duration.ZERO, InMemoryLocks.LEASE_DURATION, owner.isHandingOver());
                String range = "'" + hashRangeStart(shard) + "', '" + hashRangeStart(shard + 1) + "'";
                shards.put(shard, new AssignedShard(held, "shardRange(object.metadata.uid, " + range + ")"));
            }
        });
        return new ShardAssignment(shardCount, shards, "");
    }

    private String hashRangeStart(int shard) {
        return String.format("0x%016x", BigInteger.valueOf(shard).shiftLeft(64).divide(BigInteger.valueOf(shardCount)));
    }
}
