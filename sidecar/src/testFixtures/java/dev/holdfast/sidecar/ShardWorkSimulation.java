package dev.holdfast.sidecar;

import dev.holdfast.contract.LockMode;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.VirtualNodes;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Security;
import dev.holdfast.sidecar.config.LockConfig;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.function.BooleanSupplier;

/**
 * Extends the engine's {@code ShardSimulation} to the application: pods with the real engine and the real workers run
 * rounds that take time and may fail, in virtual time. It records rounds that overlap, and each arrival of a shard.
 */
final class ShardWorkSimulation {

    private static final Lock LOCK = Lock.named("orders", Duration.ofSeconds(10));
    private static final Duration STEP = Duration.ofMillis(250);

    final VirtualNodes nodes;
    final List<SimulatedShardClient> clients = new ArrayList<>();

    /** The shards on whose rows two pods have worked at once. */
    final List<Integer> overlaps = new ArrayList<>();

    /** Each time that a client has got a shard. */
    final List<ShardArrival> arrivals = new ArrayList<>();

    /** Whether a round of this pod on this shard fails if it ends now. */
    BiPredicate<String, Integer> roundFails = (_, _) -> false;

    /** Whether a round of this pod on this shard never ends if it begins now. */
    BiPredicate<String, Integer> roundHangs = (_, _) -> false;

    /** Each round takes this long, and up to a tenth more. */
    Duration roundDuration = Duration.ofMillis(20);

    /** For each shard, the pod of its last round if that has succeeded. */
    private final Map<Integer, SimulatedShardClient> succeededIn = new HashMap<>();

    private LockConfig config;
    private int started;

    record ShardArrival(String pod, int shard) {}

    ShardWorkSimulation(long seed, int shards) {
        this.nodes = new VirtualNodes(seed);
        this.config = config(shards, 0, false, Optional.empty());
    }

    private static LockConfig config(int shards, int nextShards, boolean suspend, Optional<Duration> handOverTimeout) {
        NodeSet unused = new NodeSet(
                "set",
                "uid",
                List.of(NodeSet.Endpoint.parse("redis:6379")),
                Duration.ofMinutes(1),
                false,
                false,
                Security.none());
        return new LockConfig(
                LockMode.Shards,
                LOCK,
                unused,
                Optional.empty(),
                suspend,
                shards,
                List.of(),
                nextShards,
                LOCK.leaseDuration(),
                Optional.empty(),
                handOverTimeout,
                Optional.empty());
    }

    /** Starts pods with the names {@code pod-0}, {@code pod-1} and so on. */
    void start(int pods) {
        for (int i = 0; i < pods; i++) {
            SimulatedShardPod pod = new SimulatedShardPod(nodes, "pod-" + started++, LOCK, config.shardCount());
            pod.served.applyConfigChange(config, config);
            clients.add(new SimulatedShardClient(this, pod));
            passUpTo(Duration.ofSeconds(2));
        }
    }

    /** Kills a pod with its application. */
    void kill(SimulatedShardClient client) {
        client.pod.process.kill();
        clients.remove(client);
        succeededIn.values().removeIf(client::equals);
    }

    void setHandOverTimeout(Duration timeout) {
        configure(config(config.shardCount(), 0, false, Optional.of(timeout)));
    }

    /** Takes the operator's steps for another number of shards. */
    void resize(int shards) {
        configure(config(config.shardCount(), shards, false, config.handOverTimeout()));
        configure(config(config.shardCount(), shards, true, config.handOverTimeout()));
        VirtualNodes.Pauser pauser = nodes.new Pauser(LOCK.name());
        timeUntil(() -> pauser.advance(false));
        configure(config(shards, 0, false, config.handOverTimeout()));
        pauser.lift();
    }

    private void configure(LockConfig next) {
        for (SimulatedShardClient client : clients) {
            client.pod.served.applyConfigChange(config, next);
            passUpTo(Duration.ofSeconds(1));
        }
        config = next;
    }

    void passUpTo(Duration limit) {
        nodes.advance(Duration.ofNanos(nodes.random.nextLong(limit.toNanos())));
    }

    /** Lets time pass until the condition holds, for ten minutes at most, and returns how long that took. */
    Duration timeUntil(BooleanSupplier condition) {
        long start = nodes.now();
        while (!condition.getAsBoolean()) {
            if (nodes.now() - start > Duration.ofMinutes(10).toNanos()) {
                throw new AssertionError("the condition has not held for ten minutes");
            }
            nodes.advance(STEP);
        }
        return Duration.ofNanos(nodes.now() - start);
    }

    /** Whether the work of each shard succeeds in its owner, and the pods' numbers of shards differ by one at most. */
    boolean isBalanced() {
        IntSummaryStatistics loads = clients.stream()
                .mapToInt(client -> (int)
                        succeededIn.values().stream().filter(client::equals).count())
                .summaryStatistics();
        return loads.getSum() == config.shardCount() && loads.getMax() - loads.getMin() <= 1;
    }

    void onShardArrived(SimulatedShardClient client, int shard) {
        succeededIn.remove(shard);
        arrivals.add(new ShardArrival(client.pod.name, shard));
    }

    /** Returns how many nanoseconds the round takes. */
    long onRoundBegun(SimulatedShardClient client, int shard, int of) {
        if (clients.stream().anyMatch(other -> other != client && other.worksOn(shard, of))) {
            overlaps.add(shard);
        }
        if (roundHangs.test(client.pod.name, shard)) {
            succeededIn.remove(shard);
            return Duration.ofDays(1).toNanos();
        }
        return roundDuration.toNanos() + nodes.random.nextLong(roundDuration.toNanos() / 10);
    }

    /** Returns whether the round has succeeded. */
    boolean onRoundEnded(SimulatedShardClient client, int shard) {
        boolean hasFailed = roundFails.test(client.pod.name, shard);
        succeededIn.compute(shard, (_, _) -> hasFailed ? null : client);
        return !hasFailed;
    }
}
