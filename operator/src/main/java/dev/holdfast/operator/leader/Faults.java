package dev.holdfast.operator.leader;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.lock.LockReconciler;
import dev.holdfast.operator.lock.pods.PodReports;
import dev.holdfast.operator.lock.pods.PodStates;
import io.fabric8.kubernetes.api.model.Condition;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.Pod;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Selects the locks and node sets whose status calls for an alert. The alert rules decide how long a fault must last. */
public final class Faults {

    /**
     * How long after its creation a node set without a quorum raises no alert, provided that its Redis nodes respond.
     * The nodes of a new external set count toward the quorum only after twice its {@code maxLeaseDuration}, and that
     * setting is at most ten minutes.
     */
    private static final Duration TIME_FOR_NEW_NODE_SET_TO_REACH_QUORUM = Duration.ofMinutes(20);

    /** Reasons of a lock's Ready condition that mean that its node set, not the lock itself, is not Ready. */
    private static final Set<String> NODE_SET_NOT_READY_REASONS = Set.of("NoQuorum", "NodeSetStarting");

    /** Identifies a lock, node set or workload that has a fault. */
    public record FaultyResource(String namespace, String name) {

        static FaultyResource of(HasMetadata resource) {
            return new FaultyResource(
                    resource.getMetadata().getNamespace(),
                    resource.getMetadata().getName());
        }
    }

    private Faults() {}

    /**
     * Returns the locks that are not Ready, except:
     *
     * <ul>
     *   <li>suspended and terminating locks
     *   <li>locks that only wait for a node set that is not Ready itself
     *   <li>locks without candidate pods during a change of their mode, shard count or node set, because users scale
     *       the workload to zero for such a change
     * </ul>
     */
    public static Stream<FaultyResource> locksNotReady(
            Stream<DistributedLock> locks, Stream<RedisNodeSet> sets, String operatorNamespace) {
        Set<ResourceID> unreadySets = sets.filter(set -> !isReady(conditions(set)))
                .map(ResourceID::fromResource)
                .collect(Collectors.toSet());
        return locks.filter(lock -> !isReady(conditions(lock)))
                .filter(lock -> !lock.isMarkedForDeletion() && !lock.getSpec().suspends())
                .filter(lock ->
                        !(isWaitingForNodeSet(lock) && unreadySets.contains(nodeSetIdOf(lock, operatorNamespace))))
                .filter(lock -> !(LockReconciler.isChangingNodeSetModeOrShardCount(lock)
                        && lock.getStatus().candidates() == 0))
                .map(FaultyResource::of);
    }

    /**
     * Returns the Ready locks of modes Leader and Shards whose pods are all stuck in phase Pending. Excludes suspended
     * locks, and ignores pods that are terminating, have terminated or have a scheduling gate.
     */
    public static Stream<FaultyResource> locksWithOnlyPendingPods(Stream<DistributedLock> locks, Stream<Pod> pods) {
        Map<FaultyResource, List<Pod>> podsByLock = new HashMap<>();
        pods.filter(pod -> !pod.isMarkedForDeletion() && !PodStates.isTerminated(pod))
                .filter(pod -> pod.getSpec().getSchedulingGates().isEmpty())
                .forEach(pod -> PodReports.locksOf(pod)
                        .forEach(lock -> podsByLock
                                .computeIfAbsent(
                                        new FaultyResource(pod.getMetadata().getNamespace(), lock),
                                        _ -> new ArrayList<>())
                                .add(pod)));
        return locks.filter(lock -> isReady(conditions(lock)) && lock.getSpec().mode() != Mode.Mutex)
                .filter(lock -> !lock.isMarkedForDeletion() && !lock.getSpec().suspends())
                .map(FaultyResource::of)
                .filter(lock -> areAllStuckPending(podsByLock.getOrDefault(lock, List.of())));
    }

    /**
     * Whether all pods of a lock are in phase Pending, unless they may just be waiting for the lock.
     *
     * <p>A pod with start mode {@code WhenHeld} is Pending on purpose: its sidecar fails the startup probe until it
     * holds the locks. So the result is false if such a pod is waiting and no sidecar has passed its startup probe. If
     * a sidecar has passed it, that pod may hold the lock while its application does not start, which is a fault.
     */
    private static boolean areAllStuckPending(List<Pod> pods) {
        return !pods.isEmpty()
                && pods.stream()
                        .allMatch(pod -> pod.getStatus() == null
                                || "Pending".equals(pod.getStatus().getPhase()))
                && (pods.stream().noneMatch(PodReports::isWaitingForLocksBeforeStart)
                        || pods.stream().anyMatch(PodStates::hasSidecarPassedStartupProbe));
    }

    /**
     * Returns the node sets that are not Ready, except terminating ones, and new ones whose Redis nodes are still in
     * their first quarantine.
     */
    public static Stream<FaultyResource> setsNotReady(Stream<RedisNodeSet> sets, Instant now) {
        return sets.filter(set -> !isReady(conditions(set)))
                .filter(set -> !set.isMarkedForDeletion() && !isInFirstQuarantine(set, now))
                .map(FaultyResource::of);
    }

    /** Returns the node sets with {@code Configured=False}, and the Ready ones whose objects the API server rejects. */
    public static Stream<FaultyResource> setsWithRefusedConfiguration(Stream<RedisNodeSet> sets) {
        return sets.filter(set -> hasConditionStatus(conditions(set), "Configured", "False")
                        || (isReady(conditions(set)) && hasObjectsRefusedByApiServer(set)))
                .map(FaultyResource::of);
    }

    private static boolean hasObjectsRefusedByApiServer(RedisNodeSet set) {
        return Conditions.find(conditions(set), "UpToDate")
                .filter(it -> "ObjectRefused".equals(it.getReason()))
                .isPresent();
    }

    private static boolean isWaitingForNodeSet(DistributedLock lock) {
        return Conditions.find(conditions(lock), "Ready")
                .map(Condition::getReason)
                .filter(NODE_SET_NOT_READY_REASONS::contains)
                .isPresent();
    }

    private static ResourceID nodeSetIdOf(DistributedLock lock, String operatorNamespace) {
        return Optional.ofNullable(lock.getSpec().nodeSet())
                .map(name -> new ResourceID(name, lock.getMetadata().getNamespace()))
                .orElseGet(() -> new ResourceID(PodContract.CLUSTER_NODE_SET, operatorNamespace));
    }

    private static boolean isInFirstQuarantine(RedisNodeSet set, Instant now) {
        RedisNodeSetStatus status = set.getStatus();
        if (status == null || status.voting() >= status.quorum()) {
            return false;
        }
        long responding = status.nodes().stream()
                .filter(node -> node.state() != RedisNodeSetStatus.State.Unreachable)
                .count();
        Instant created = Instant.parse(set.getMetadata().getCreationTimestamp());
        return responding >= status.quorum() && now.isBefore(created.plus(TIME_FOR_NEW_NODE_SET_TO_REACH_QUORUM));
    }

    private static boolean isReady(List<Condition> conditions) {
        return hasConditionStatus(conditions, "Ready", "True");
    }

    private static boolean hasConditionStatus(List<Condition> conditions, String type, String status) {
        return conditions.stream().anyMatch(it -> type.equals(it.getType()) && status.equals(it.getStatus()));
    }

    private static List<Condition> conditions(DistributedLock lock) {
        return lock.getStatus() == null ? List.of() : lock.getStatus().conditions();
    }

    private static List<Condition> conditions(RedisNodeSet set) {
        return set.getStatus() == null ? List.of() : set.getStatus().conditions();
    }
}
