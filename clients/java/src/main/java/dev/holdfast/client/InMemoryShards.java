package dev.holdfast.client;

import dev.holdfast.client.Sidecar.Answer.Held;
import dev.holdfast.client.Sidecar.Answer.Part;
import dev.holdfast.client.Sidecar.Answer.Share;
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

    private final int count;
    private final Map<Integer, Owner> owners = new TreeMap<>();

    /** The member pods, each with the listener that runs after a change of the assignment. */
    private final Map<Sidecar, Runnable> pods = new LinkedHashMap<>();

    /** The pods that accept no further shards. */
    private final Set<Sidecar> full = new HashSet<>();

    /**
     * The last fencing token that was issued. It starts above the tokens of earlier tests, which a database may have
     * stored.
     */
    private long lastToken = System.currentTimeMillis() * 1000;

    InMemoryShards(int count) {
        if (count < 2 || count > 64) {
            throw new IllegalArgumentException("shards is " + count + "; set 2 to 64");
        }
        this.count = count;
    }

    private record Owner(Sidecar pod, long token, boolean isLeaving) {

        Owner leaving() {
            return new Owner(pod, token, true);
        }
    }

    synchronized Share ask(Sidecar pod, boolean wantsMore) {
        if (wantsMore ? full.remove(pod) : full.add(pod)) {
            divide();
        }
        return shareOf(pod);
    }

    synchronized void join(Sidecar pod, Runnable onChange) {
        pods.put(pod, onChange);
        divide();
    }

    synchronized Share leave(Sidecar pod) {
        pods.remove(pod);
        owners.replaceAll((shard, owner) -> owner.pod().equals(pod) ? owner.leaving() : owner);
        return shareOf(pod);
    }

    synchronized void resign(Held shard) {
        Owner owner = owners.get(shard.slot());
        if (owner != null && owner.token() == shard.fencingToken()) {
            owners.remove(shard.slot());
            divide();
        }
    }

    synchronized void handOver() {
        owners.replaceAll((shard, owner) -> owner.leaving());
        divide();
    }

    /**
     * Assigns each free shard to the pod with the fewest shards. If the load is still uneven and no hand-over is in
     * progress, starts to hand over one shard of the pod with the most. Then notifies all pods.
     */
    private void divide() {
        Comparator<Sidecar> byLoad = Comparator.comparingInt(pod -> keptBy(pod).size());
        List<Sidecar> takers =
                pods.keySet().stream().filter(pod -> !full.contains(pod)).toList();
        if (!takers.isEmpty()) {
            for (int shard = 0; shard < count; shard++) {
                if (!owners.containsKey(shard)) {
                    owners.put(shard, new Owner(takers.stream().min(byLoad).orElseThrow(), ++lastToken, false));
                }
            }
            List<Integer> most = keptBy(pods.keySet().stream().max(byLoad).orElseThrow());
            List<Integer> fewest = keptBy(takers.stream().min(byLoad).orElseThrow());
            if (most.size() - fewest.size() > 1 && owners.values().stream().noneMatch(Owner::isLeaving)) {
                owners.computeIfPresent(most.get(most.size() - 1), (shard, owner) -> owner.leaving());
            }
        }
        pods.values().forEach(Runnable::run);
    }

    private List<Integer> keptBy(Sidecar pod) {
        return owners.entrySet().stream()
                .filter(entry ->
                        entry.getValue().pod().equals(pod) && !entry.getValue().isLeaving())
                .map(Map.Entry::getKey)
                .toList();
    }

    private Share shareOf(Sidecar pod) {
        Map<Integer, Part> shards = new TreeMap<>();
        owners.forEach((shard, owner) -> {
            if (owner.pod().equals(pod)) {
                Held held = new Held("", owner.token(), shard, Duration.ZERO, InMemoryLocks.PROMISE, owner.isLeaving());
                String range = "'" + bound(shard) + "', '" + bound(shard + 1) + "'";
                shards.put(shard, new Part(held, "shardRange(object.metadata.uid, " + range + ")"));
            }
        });
        return new Share(count, shards, "");
    }

    private String bound(int shard) {
        return String.format("0x%016x", BigInteger.valueOf(shard).shiftLeft(64).divide(BigInteger.valueOf(count)));
    }
}
