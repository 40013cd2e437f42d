package dev.holdfast.sidecar;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toMap;

import dev.holdfast.contract.ResignRequest;
import dev.holdfast.contract.Sharing;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.Roster;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.redlock.internal.shards.Shards;
import dev.holdfast.sidecar.config.LockConfig;
import dev.holdfast.sidecar.kubernetes.PodConditions;
import dev.holdfast.sidecar.metrics.SidecarMetrics;
import dev.holdfast.sidecar.state.SavedState;
import dev.holdfast.sidecar.workers.WorkerReport;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * All locks that this sidecar serves. Thread-safe.
 *
 * @param enginesByNodeSetUid the lock engine of each node set, by the set's uid
 */
record ServedLocks(List<ServedLock> all, Map<String, InternalRedlock> enginesByNodeSetUid) {

    private static final Logger log = LoggerFactory.getLogger("config");

    /** The locks of the given type. */
    <T extends ServedLock> Stream<T> ofType(Class<T> mode) {
        return all.stream().filter(mode::isInstance).map(mode::cast);
    }

    /** The elections of the locks of mode Leader. */
    List<InternalElection> leaderElections() {
        return ofType(ServedLeader.class).map(ServedLeader::election).toList();
    }

    /** The elections of all Leader locks and all shards. */
    Stream<InternalElection> elections() {
        return all.stream().flatMap(lock -> lock.elections().stream());
    }

    /** Resumes the leases that the previous sidecar process saved. It does not wait for Redis. */
    SavedState.ResumedLeases resumeSavedLeases(SidecarMetrics metrics) {
        List<String> resumedLeaderLocks = new ArrayList<>();
        long keys = 0;
        long shards = 0;
        for (ServedLock lock : all) {
            long resumed = lock.resumeSavedLeases();
            metrics.recordResumedLeases(lock.name(), resumed);
            switch (lock) {
                case ServedLeader _ when resumed > 0 -> resumedLeaderLocks.add(lock.name());
                case ServedLeader _ -> {}
                case ServedMutex _ -> keys += resumed;
                case ServedShards _ -> shards += resumed;
            }
        }
        return new SavedState.ResumedLeases(resumedLeaderLocks, keys, shards);
    }

    void start() {
        List<Shards> sharded = ofType(ServedShards.class)
                .map(ServedShards::shards)
                .sorted(Comparator.comparing(Shards::lock))
                .toList();
        if (sharded.size() > 1) {
            sharded.forEach(lock -> lock.observe(() -> balanceShardsAcrossLocks(sharded)));
            balanceShardsAcrossLocks(sharded);
        }
        all.forEach(ServedLock::start);
    }

    /** Starts one {@link UnreachableWatch} for each node set that has Leader locks. */
    void watchWhetherPodIsMarkedUnreachable(PodConditions pod, Environment environment) {
        ofType(ServedLeader.class)
                .collect(groupingBy(ServedLeader::nodeSetUid, toMap(ServedLeader::name, ServedLeader::priority)))
                .forEach((uid, locks) -> {
                    Roster roster =
                            Objects.requireNonNull(enginesByNodeSetUid.get(uid)).unreachableMarksRoster();
                    new UnreachableWatch(roster, pod::resendAll, environment, locks).start();
                });
    }

    /**
     * Gives each Shards lock a different starting offset for its round-robin assignment of shards, so that the same
     * pods do not get the extra shards of every lock.
     */
    private static void balanceShardsAcrossLocks(List<Shards> locks) {
        int earlier = 0;
        for (Shards lock : locks) {
            lock.spreadAfter(earlier);
            earlier += lock.elections().size();
        }
    }

    /** Applies changed settings, or throws an {@link IllegalArgumentException} that says why they cannot be used. */
    void applyConfigChange(LockConfig before, LockConfig updated) {
        String name = updated.lock().name();
        if (!updated.multiClusterSharing().equals(before.multiClusterSharing())) {
            updated.multiClusterSharing().ifPresent(sharing -> updateClustersSharingNodeSet(updated, sharing));
        }
        all.stream().filter(lock -> lock.name().equals(name)).forEach(lock -> lock.applyConfigChange(before, updated));
        log.atInfo()
                .addKeyValue("lock", name)
                .addKeyValue("leaseDuration", updated.lock().leaseDuration())
                .addKeyValue("lockDelay", updated.lock().lockDelay())
                .addKeyValue(
                        "maxHold",
                        updated.lock().maxHold().map(Object::toString).orElse("none"))
                .addKeyValue("holders", updated.lock().holders())
                .addKeyValue("appHealth", updated.appHealth().isPresent())
                .addKeyValue("suspend", updated.suspend())
                .log("settings have changed");
    }

    /**
     * Applies a changed list of the clusters that share a node set. All locks of the set use one engine and carry the
     * same list, so the calls for the second and later locks have no effect.
     */
    private void updateClustersSharingNodeSet(LockConfig lock, Sharing sharing) {
        Objects.requireNonNull(enginesByNodeSetUid.get(lock.nodeSet().uid())).shareWith(sharing.ownFirst());
        log.atInfo()
                .addKeyValue("lock", lock.lock().name())
                .addKeyValue("clusters", String.join(",", sharing.clusters()))
                .log("clusters have changed");
    }

    void onLabelsChanged(Optional<Map<String, String>> labels) {
        ofType(ServedLeader.class).forEach(lock -> lock.onLabelsChanged(labels));
    }

    /** Sets, for all Leader locks, the priority that follows from the state of this pod's containers. */
    void setPriorityFromContainerState(CandidatePriority podPriority) {
        ofType(ServedLeader.class).forEach(lock -> lock.priority().setPriorityFromContainerState(podPriority));
    }

    void setHasBeenReady(boolean hasBeenReady) {
        ofType(ServedLeader.class).forEach(lock -> lock.priority().setHasBeenReady(hasBeenReady));
    }

    boolean hasAnyIdlePriorityBecausePodWasNeverReady() {
        return ofType(ServedLeader.class).anyMatch(lock -> lock.priority().hasIdlePriorityBecausePodWasNeverReady());
    }

    void onWorkerReport(String name, WorkerReport report) {
        findLeaderLock(name).ifPresent(lock -> lock.priority().onWorkerReport(report));
    }

    Optional<String> appHealthFailureReason(String name) {
        return findLeaderLock(name).flatMap(ServedLeader::appHealthFailureReason);
    }

    void handOver(String name, ResignRequest request) {
        findLeaderLock(name).ifPresent(lock -> lock.handOver(request));
    }

    private Optional<ServedLeader> findLeaderLock(String name) {
        return ofType(ServedLeader.class)
                .filter(lock -> lock.name().equals(name))
                .findAny();
    }

    /**
     * Starts to hand over all Leader locks and shards. The future completes when this pod has left the roster of every
     * Shards lock. A roster is the list in Redis of the pods that share a lock's shards.
     */
    CompletableFuture<Void> stop(Consumer<InternalElection> stopElection) {
        CompletableFuture<Void> gone = CompletableFuture.allOf(
                all.stream().map(ServedLock::leaveShardRoster).toArray(CompletableFuture[]::new));
        elections().forEach(stopElection);
        return gone;
    }
}
