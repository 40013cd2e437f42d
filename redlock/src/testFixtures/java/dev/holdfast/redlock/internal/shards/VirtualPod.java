package dev.holdfast.redlock.internal.shards;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.VirtualNodes;
import dev.holdfast.redlock.internal.VirtualProcess;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.election.VirtualElection;
import dev.holdfast.redlock.internal.lease.InternalLease;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/** A pod of a {@link ShardSimulation}: the real engine, the real {@link Shards} with their elections, and an application. */
final class VirtualPod {

    /** How the application learns its shards. */
    enum NotificationMode {
        /** It follows the events, and resigns a leaving shard within 200 ms, as the Java client does. */
        FOLLOWS,
        /** It asks each second. A leaving shard stays until its last promise has run out. */
        POLLS
    }

    static final String LOCK = "orders";
    private static final long SECOND = Duration.ofSeconds(1).toNanos();

    final ShardMembership.LocalPod localPod;
    final VirtualNodes nodes;
    final VirtualProcess process;
    final NotificationMode notificationMode;
    final long startedAt;
    final Shards shards;
    final List<VirtualWorker> workers = new ArrayList<>();

    /** Whether the application's last question wanted more shards. */
    boolean wantsMore = true;

    boolean isStopping;
    long lastRequestAt;

    private final ShardSimulation simulation;
    private final InternalRedlock redlock;
    private boolean hangs;

    VirtualPod(ShardSimulation simulation, ShardMembership.LocalPod localPod, NotificationMode notificationMode) {
        Lock lock = Lock.named(LOCK, simulation.lease);
        this.simulation = simulation;
        this.localPod = localPod;
        this.notificationMode = notificationMode;
        this.nodes = simulation.nodes;
        this.startedAt = nodes.now();
        this.process = new VirtualProcess(nodes);
        this.redlock = nodes.client(localPod.pod(), ShardSimulation.MAX_LEASE_DURATION, process);
        this.shards = new Shards(
                redlock,
                lock,
                localPod.shardCount(),
                localPod.kubernetesNode(),
                process,
                shard -> new VirtualElection(redlock, shard, process, simulation.fault).election);
        shards.forEachElection((election, shard) -> workers.add(new VirtualWorker(simulation, this, shard, election)));
    }

    /** The number of shards in force in this pod. */
    int shardCount() {
        return shards.elections().size();
    }

    void start() {
        shards.start();
        if (simulation.skipsBeginCheck) {
            shards.elections().forEach(election -> election.setTermStartGuard(_ -> true));
        }
        if (notificationMode == NotificationMode.FOLLOWS) {
            shards.follow();
        }
        eachSecond();
    }

    private void eachSecond() {
        if (!hangs) {
            if (notificationMode == NotificationMode.POLLS) {
                requestShards(wantsMore);
            }
            workers.forEach(VirtualWorker::poll);
        }
        process.after(SECOND, this::eachSecond);
    }

    void requestShards(boolean more) {
        process.run(() -> {
            wantsMore = more;
            lastRequestAt = nodes.now();
            shards.asked(more);
        });
    }

    void changeLease(Duration lease) {
        process.run(() -> shards.change(Lock.named(LOCK, lease)));
    }

    /** Only for an application that polls. */
    void setHanging(boolean hanging) {
        hangs = hanging;
    }

    /** The process ends when it has handed everything over. */
    void stop() {
        isStopping = true;
        process.run(() -> shards.stop().thenRun(this::exitAfterReleases));
    }

    private void exitAfterReleases() {
        shards.elections().forEach(InternalElection::stop);
        redlock.drain().thenRun(process::kill);
    }

    void kill() {
        IntStream.range(0, shardCount()).forEach(shard -> simulation.onLost(this, shard));
        process.kill();
    }

    int heldShardCount() {
        return (int) shards.elections().stream()
                .filter(shard -> process.isAlive()
                        && shard.heldLease().filter(InternalLease::isPromising).isPresent())
                .count();
    }

    @Override
    public String toString() {
        return localPod.pod() + " has " + heldShardCount() + " of " + shardCount() + ", " + shards.participation();
    }
}
