package dev.holdfast.redlock.election;

import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.VirtualNodes;
import dev.holdfast.redlock.VirtualProcess;
import dev.holdfast.redlock.election.ShardLock.Tenure;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;

/** A pod of a {@link ShardSimulation}: the real engine and keeper, wired as in {@link Shards}, and an application. */
final class VirtualPod {

    /** How the application learns its shards. */
    enum Habit {
        /** It follows the events, and resigns a leaving shard within 200 ms, as the Java client does. */
        FOLLOWS,
        /** It asks each second. A leaving shard stays until its last promise has run out. */
        POLLS
    }

    private static final long SECOND = Duration.ofSeconds(1).toNanos();

    final ShardKeeper.Self self;
    final VirtualNodes nodes;
    final VirtualProcess process;
    final Redlock redlock;
    final ShardKeeper keeper;
    final List<VirtualShard> shards;

    /** Whether the application's last question wanted more shards. */
    boolean wantsMore = true;

    boolean isStopping;
    long askedAt;

    private final ShardSimulation simulation;
    private final Habit habit;
    private boolean hangs;

    VirtualPod(ShardSimulation simulation, ShardKeeper.Self self, Habit habit) {
        Lock lock = Lock.named("orders", ShardSimulation.LEASE);
        this.simulation = simulation;
        this.self = self;
        this.habit = habit;
        this.nodes = simulation.nodes;
        this.process = new VirtualProcess(nodes);
        this.redlock = nodes.client(self.pod(), ShardSimulation.LEASE, process);
        this.keeper = new ShardKeeper(process, redlock.roster(lock), self, lock::leaseDuration, () -> {});
        this.shards = IntStream.range(0, self.count())
                .mapToObj(shard -> new VirtualShard(this, shard, lock.shard(shard)))
                .toList();
    }

    void start() {
        keeper.start(shards);
        if (habit == Habit.FOLLOWS) {
            keeper.change((presence, _) -> presence.follow());
        }
        eachSecond();
    }

    private void eachSecond() {
        if (!hangs) {
            if (habit == Habit.POLLS) {
                ask(wantsMore);
            }
            shards.forEach(VirtualShard::promise);
        }
        process.after(SECOND, this::eachSecond);
    }

    void ask(boolean more) {
        process.run(() -> {
            wantsMore = more;
            askedAt = nodes.now();
            keeper.change((presence, now) -> presence.asked(now, more));
        });
    }

    /** Only for an application that polls. */
    void hang(boolean now) {
        hangs = now;
    }

    /** The process ends when it has handed everything over. */
    void stop() {
        isStopping = true;
        process.run(() -> {
            keeper.change((presence, _) -> presence.stop());
            keeper.gone().thenRun(process::kill);
        });
    }

    void kill() {
        IntStream.range(0, shards.size()).forEach(this::onLost);
        process.kill();
    }

    int held() {
        return (int) shards.stream()
                .filter(shard -> process.isAlive() && shard.tenure() == Tenure.HELD)
                .count();
    }

    boolean mayBegin() {
        return simulation.beginsWithoutAsking || keeper.mayBegin();
    }

    void onAcquired(int shard, Lease lease) {
        simulation.onAcquired(this, shard, lease.fencingToken());
    }

    void onLeaving(Runnable resign) {
        if (habit == Habit.FOLLOWS) {
            process.after(nodes.random.nextLong(SECOND / 5), resign);
        }
    }

    void onLost(int shard) {
        simulation.onLost(this, shard);
    }

    @Override
    public String toString() {
        return self.pod() + " has " + held() + " of " + self.count() + ", " + keeper.participation();
    }
}
