package dev.holdfast.redlock.internal.shards;

import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.election.InternalElection;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** The work of a {@link VirtualPod}'s application on one shard. */
final class VirtualWorker {

    private final ShardSimulation simulation;
    private final VirtualPod pod;
    private final int shard;
    private final InternalElection election;

    /** The token under which the application works; 0 for none. */
    private long token;

    /** The number of shards under which it last began to work. */
    int shardCount;

    /** Until when the application may work, by its last response. */
    private long validUntil;

    /** Until when a listener still passes the end of an orderly term on. */
    private long listensUntil;

    VirtualWorker(ShardSimulation simulation, VirtualPod pod, int shard, InternalElection election) {
        this.simulation = simulation;
        this.pod = pod;
        this.shard = shard;
        this.election = election;
        election.addListener(this::onEvent);
    }

    /** After its sidecar's death, the application may work for as long as was promised. */
    boolean mayWork() {
        return pod.nodes.now() < Math.max(validUntil, listensUntil)
                || (pod.process.isAlive() && election.heldLease().isPresent());
    }

    void poll() {
        if (token != 0 && election.promise(ShardSimulation.MAX_LEASE_DURATION) instanceof Leadership.Leading leading) {
            validUntil =
                    Math.max(validUntil, pod.nodes.now() + leading.validFor().toNanos());
        }
    }

    private CompletableFuture<?> onEvent(ElectionEvent event) {
        switch (event) {
            case ElectionEvent.Acquired acquired -> {
                token = acquired.fencingToken();
                shardCount = pod.shardCount();
                simulation.onAcquired(pod, shard, token);
                poll();
            }
            case ElectionEvent.HandingOver leaving
            when pod.notificationMode == VirtualPod.NotificationMode.FOLLOWS ->
                pod.process.after(simulation.randomMillis(0, 200).toNanos(), () -> resign(leaving.fencingToken()));
            case ElectionEvent.Lost lost -> {
                token = 0;
                simulation.onLost(pod, shard);
                return forwardLoss(lost);
            }
            default -> {}
        }
        return CompletableFuture.completedFuture(null);
    }

    /** Ends the work and resigns the shard, as a client does when its application stops. */
    void finish() {
        if (token != 0) {
            pod.process.run(() -> resign(token));
        }
    }

    private void resign(long leaving) {
        if (token == leaving) {
            token = 0;
            validUntil = 0;
            election.resign(leaving, Optional.of(Duration.ZERO));
        }
    }

    private CompletableFuture<?> forwardLoss(ElectionEvent.Lost lost) {
        long takes = simulation.randomMillis(0, 5).toNanos();
        listensUntil = lost.reason() == Reason.LOST ? 0 : pod.nodes.now() + takes;
        CompletableFuture<Void> passedOn = new CompletableFuture<>();
        pod.process.after(takes, () -> passedOn.complete(null));
        return passedOn;
    }
}
