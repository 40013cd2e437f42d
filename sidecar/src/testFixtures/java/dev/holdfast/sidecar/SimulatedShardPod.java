package dev.holdfast.sidecar;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.VirtualNodes;
import dev.holdfast.redlock.internal.VirtualProcess;
import dev.holdfast.redlock.internal.election.ActiveTerm;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.election.VirtualElection;
import dev.holdfast.redlock.internal.shards.Shards;
import dev.holdfast.sidecar.workers.WorkerCoordinator;
import dev.holdfast.sidecar.workers.WorkerHost;
import dev.holdfast.sidecar.workers.WorkerReport;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;

/** The real {@link Shards} and {@link WorkerCoordinator} of one pod in virtual time, with the two requests that a client sends. */
final class SimulatedShardPod implements WorkerHost {

    private static final String WORKER = "worker";

    final String name;
    final VirtualProcess process;
    final Shards shards;
    final ServedShards served;

    /** Runs when the sidecar asks its worker to poll. */
    Runnable onWakeUp = () -> {};

    private final VirtualNodes nodes;
    private final WorkerCoordinator workerCoordinator;
    private long updateAt = Long.MAX_VALUE;

    /** One shard in the response to a poll. */
    record Grant(long token, Duration validFor, boolean isLeaving) {}

    /** The response to a poll, with the grants by shard number. */
    record ShardPollResponse(Map<Integer, Grant> grants, int of, Duration pollAfter) {}

    SimulatedShardPod(VirtualNodes nodes, String name, Lock lock, int count) {
        this.nodes = nodes;
        this.name = name;
        this.process = new VirtualProcess(nodes);
        this.shards = VirtualElection.shards(nodes.client(name, Duration.ofMinutes(1), process), lock, count, process);
        this.served = new ServedShards(shards, _ -> {});
        this.workerCoordinator =
                new WorkerCoordinator(WorkerCoordinator.LockKind.SHARDS, this, WorkerReport.History.NONE);
        shards.forEachElection((election, _) -> election.observe(_ -> scheduleUpdateWithin(0)));
        served.start();
    }

    /** Does what {@code ShardRoutes} does for a worker's poll. */
    ShardPollResponse poll(Set<Long> tokens) {
        shards.asked(workerCoordinator.acceptsShards());
        WorkerCoordinator.PollResponse response =
                workerCoordinator.poll(new WorkerCoordinator.PollRequest(WORKER, tokens, true, false));
        Map<Integer, Grant> grants = new HashMap<>();
        List<InternalElection> elections = shards.elections();
        for (int shard = 0; shard < elections.size(); shard++) {
            Optional<ActiveTerm> term = elections.get(shard).term();
            Duration validFor = term.map(response.validityByTerm()::get).orElse(Duration.ZERO);
            if (validFor.isPositive()) {
                grants.put(
                        shard,
                        new Grant(
                                term.get().fencingToken(), validFor, term.get().isHandingOver()));
            }
        }
        return new ShardPollResponse(grants, elections.size(), response.pollAfter());
    }

    /** Does what {@code ShardRoutes} does when a worker resigns one shard. */
    void resign(int shard, long token) {
        if (shard >= shards.elections().size()) {
            return;
        }
        InternalElection election = shards.elections().get(shard);
        Optional<ActiveTerm> term = election.term().filter(it -> it.fencingToken() == token);
        term.ifPresent(it -> workerCoordinator.onShardResigning(WORKER, shard, it));
        if (!workerCoordinator.acceptsShards()) {
            shards.asked(false);
        }
        if (workerCoordinator.resign(WORKER, term)) {
            var _ = election.resign(token, Optional.empty());
        }
    }

    @Override
    public long now() {
        return nodes.now();
    }

    @Override
    public List<ActiveTerm> heldTerms() {
        return shards.elections().stream().flatMap(each -> each.term().stream()).toList();
    }

    @Override
    public Duration leaseDuration() {
        return shards.elections().getFirst().settings().leaseDuration();
    }

    @Override
    public Duration lockDelay() {
        return shards.elections().getFirst().settings().lockDelay();
    }

    @Override
    public void scheduleUpdateWithin(long nanos) {
        if (now() + nanos < updateAt) {
            updateAt = now() + nanos;
            process.after(nanos, () -> {
                if (now() >= updateAt) {
                    updateAt = Long.MAX_VALUE;
                    workerCoordinator.update();
                }
            });
        }
    }

    @Override
    public void notifyWorkersToPoll() {
        onWakeUp.run();
    }

    @Override
    public void checkForStandbyPod(Consumer<Boolean> result) {
        throw new AssertionError("only a Leader lock checks for a standby");
    }

    @Override
    public boolean hasOtherPodInShardRoster(boolean thatTakes) {
        return shards.hasOtherMember(thatTakes);
    }

    @Override
    public boolean hasOtherHealthyPodInShardRoster(Duration minAge) {
        return shards.hasHealthyMember(minAge);
    }

    @Override
    public void reportFailingToOtherPods(boolean isFailing) {
        shards.reportFailing(isFailing);
    }

    @Override
    public void leaveShardRosterFor(Duration time) {
        shards.handOver(Optional.of(time));
    }

    @Override
    public void onLastOneShotWorkerExited() {}

    @Override
    public void onReport(WorkerReport report) {}
}
