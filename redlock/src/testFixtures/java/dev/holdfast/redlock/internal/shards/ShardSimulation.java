package dev.holdfast.redlock.internal.shards;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.VirtualNodes;
import dev.holdfast.redlock.internal.election.ElectionFault;
import dev.holdfast.redlock.internal.shards.VirtualPod.NotificationMode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Pods that share one lock's shards, in virtual time. It checks the rules at each acquisition, because only then can work
 * begin, and it counts moves and gaps.
 */
final class ShardSimulation {

    static final Duration LEASE = Duration.ofSeconds(10);

    static final Duration MAX_LEASE_DURATION = Duration.ofSeconds(60);
    private static final Duration STEP = Duration.ofMillis(50);

    final VirtualNodes nodes;

    /** A deliberate mistake: pods skip {@link ShardMembership#tryAcceptAcquiredShard}. */
    boolean skipsBeginCheck;

    /** The lease duration of pods that start from now on. */
    Duration lease = LEASE;

    ElectionFault fault = ElectionFault.NONE;

    private final long seed;
    private final List<VirtualPod> pods = new ArrayList<>();
    private final long[] tokens = new long[Shards.MAX_SHARDS];
    private final @Nullable VirtualPod[] owners = new VirtualPod[Shards.MAX_SHARDS];
    private final long[] lostAt = new long[Shards.MAX_SHARDS];
    private int moves;
    private long longestGap;

    ShardSimulation(long seed) {
        this.seed = seed;
        this.nodes = new VirtualNodes(seed);
    }

    /** A pod on a machine of its own, whose application asks from now on. */
    VirtualPod start(String name, int count, NotificationMode notificationMode) {
        return start(new ShardMembership.LocalPod(name, name, count), notificationMode);
    }

    VirtualPod start(ShardMembership.LocalPod localPod, NotificationMode notificationMode) {
        VirtualPod pod = new VirtualPod(this, localPod, notificationMode);
        pods.add(pod);
        pod.start();
        return pod;
    }

    /** The pods that neither have ended nor are ending. */
    List<VirtualPod> running() {
        return pods.stream()
                .filter(pod -> pod.process.isAlive() && !pod.isStopping)
                .toList();
    }

    /** A random time. */
    Duration randomMillis(int from, int to) {
        return Duration.ofMillis(nodes.random.nextInt(from, to + 1));
    }

    /** Lets time pass until the condition holds, and returns how long that took. */
    Duration await(String what, Duration atMost, BooleanSupplier condition) {
        Duration took = Duration.ZERO;
        while (!condition.getAsBoolean()) {
            assertThat(took)
                    .as(() -> "seed " + seed + ": time until " + what + "; " + running())
                    .isLessThan(atMost);
            nodes.advance(STEP);
            took = took.plus(STEP);
        }
        return took;
    }

    Duration awaitBalanced(Duration atMost) {
        return await("all shards are owned, and even", atMost, this::isBalanced);
    }

    /** Whether the pods of one count hold all its shards, and differ by one at most. */
    boolean isBalanced() {
        int count = running().stream()
                .filter(pod -> pod.heldShardCount() > 0)
                .mapToInt(pod -> pod.shardCount())
                .findFirst()
                .orElse(0);
        List<VirtualPod> sharing =
                running().stream().filter(pod -> pod.shardCount() == count).toList();
        IntSummaryStatistics loads =
                sharing.stream().mapToInt(VirtualPod::heldShardCount).summaryStatistics();
        return count > 0 && loads.getSum() == count && loads.getMax() - loads.getMin() <= 1;
    }

    /** Begins to count moves and gaps anew. */
    void resetMeasurements() {
        moves = 0;
        longestGap = 0;
    }

    int moves() {
        return moves;
    }

    /** The longest time from a release or a kill until the shard's next acquisition. */
    Duration longestGap() {
        return Duration.ofNanos(longestGap);
    }

    void onAcquired(VirtualPod pod, int shard, long token) {
        check(token > tokens[shard], pod, shard, "a token that does not rise");
        check(pod.wantsMore, pod, shard, "although it wants no more");
        for (VirtualPod other : pods) {
            boolean works = other.workers.stream()
                    .anyMatch(worker ->
                            worker.shardCount != 0 && worker.shardCount != pod.shardCount() && worker.mayWork());
            check(!works, pod, shard, "beside work under another count in " + other.localPod.pod());
            if (other != pod && shard < other.workers.size()) {
                check(!other.workers.get(shard).mayWork(), pod, shard, "beside another owner");
            }
        }
        if (tokens[shard] > 0) {
            moves++;
            longestGap = Math.max(longestGap, owners[shard] == null ? nodes.now() - lostAt[shard] : 0);
        }
        tokens[shard] = token;
        owners[shard] = pod;
    }

    private void check(boolean holds, VirtualPod pod, int shard, String otherwise) {
        if (!holds) {
            throw new AssertionError("seed %d, at %d ms: %s acquired shard %d, %s; %s"
                    .formatted(seed, nodes.now() / 1_000_000, pod.localPod.pod(), shard, otherwise, running()));
        }
    }

    void onLost(VirtualPod pod, int shard) {
        if (owners[shard] == pod) {
            owners[shard] = null;
            lostAt[shard] = nodes.now();
        }
    }
}
