package dev.holdfast.operator.nodeset.placement;

import static dev.holdfast.operator.api.Json.object;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.Json;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.placement.MoveTargetFinder.MoveDecision;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.time.Clock;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Moves Redis nodes that share a Kubernetes node apart, one at a time. Kubernetes does not rebalance running pods, so
 * they would otherwise stay together after a drain. The operator only evicts a pod, and the scheduler chooses where it
 * goes.
 */
public final class NodeSpreader {

    /**
     * The HTTP status codes that mean that the cached object was deleted or modified. They are ignored, and the next
     * reconciliation retries.
     */
    private static final Set<Integer> STALE_CACHE_STATUS_CODES = Set.of(404, 409);

    private final KubernetesClient client;
    private final MoveTargetFinder moveTargetFinder;
    private final Evictor evictor;
    private final EventRecorder events;
    private final Clock wallClock;

    public NodeSpreader(KubernetesClient client, Evictor evictor, EventRecorder events, Clock wallClock) {
        this.client = client;
        this.moveTargetFinder = new MoveTargetFinder(client);
        this.evictor = evictor;
        this.events = events;
        this.wallClock = wallClock;
    }

    /** Evicts Redis pods. */
    public interface Evictor {

        /** Whether any of these StatefulSets has a terminating pod. */
        boolean hasTerminatingPod(List<StatefulSet> nodes);

        /** Evicts a pod. Returns false if the PodDisruptionBudget does not allow it. */
        boolean evict(Pod pod);
    }

    /**
     * The current placement of a set's Redis pods, and whether one of them can be moved.
     *
     * @param isBootstrapped whether the set is bootstrapped, so that sidecars may use it
     * @param statefulSets the existing StatefulSets of its nodes
     */
    public record PlacementAnalysis(
            RedisNodeSet set,
            boolean isBootstrapped,
            List<StatefulSet> statefulSets,
            Collection<Pod> pods,
            Placement placement,
            MoveDecision moveDecision) {

        public SpreadRule spreadRuleFor(String node) {
            return SpreadRule.choose(
                    set,
                    isBootstrapped,
                    node,
                    statefulSets,
                    placement,
                    moveDecision.equals(new MoveDecision.Move(node)));
        }
    }

    /** Determines where the Redis pods run and whether one can be moved. Changes nothing. */
    public PlacementAnalysis analyzePlacement(
            RedisNodeSet set,
            List<StatefulSet> statefulSets,
            Collection<Pod> pods,
            boolean isBootstrapped,
            boolean areAllPodsReady) {
        Placement placement = Placement.of(set, pods);
        return new PlacementAnalysis(
                set,
                isBootstrapped,
                statefulSets,
                pods,
                placement,
                moveTargetFinder.decide(set, placement, areAllPodsReady));
    }

    /**
     * Evicts one Redis pod that shares its Kubernetes node with another, so that the scheduler places it elsewhere. The
     * eviction requires that {@code canSpareRedisNode} returns true, and that the backoff since the last eviction has
     * elapsed. The number of evictions is also limited; see {@link MoveHistory}.
     *
     * @param nodes the set's StatefulSets in order, read before the nodes were inspected
     * @param canSpareRedisNode whether one Redis node may be down now; it may inspect the nodes again
     * @param errors collects the requests that the API server rejected
     * @return the {@code NodesSpread} condition; empty for a single-node set
     */
    public Optional<SpreadCondition> moveNextIfSafe(
            PlacementAnalysis placementAnalysis,
            List<StatefulSet> nodes,
            BooleanSupplier canSpareRedisNode,
            ApplyErrors errors) {
        int size = placementAnalysis.set().getSpec().nodes();
        if (size == 1) {
            return Optional.empty();
        }
        MoveHistory moveHistory = nodes.size() < size
                ? MoveHistory.NONE
                : MoveHistory.parse(
                        nodes.getFirst().getMetadata().getAnnotations().get(MoveHistory.ANNOTATION));
        if (placementAnalysis.moveDecision() instanceof MoveDecision.Move(String node)) {
            boolean isDue =
                    !moveHistory.isLimitReached(size) && !wallClock.instant().isBefore(moveHistory.backoffEndsAt());
            if (isDue && hasPodSeparationRule(nodes, node) && canSpareRedisNode.getAsBoolean()) {
                errors.applyAndRecordFailure(
                        "Eviction",
                        () -> ignoreStaleCacheErrors(() -> move(placementAnalysis, nodes, node, moveHistory)));
            }
        } else if (areAllPodsScheduledWithNoMovePending(placementAnalysis)
                && moveHistory.isExpired(wallClock.instant())) {
            errors.applyAndRecordFailure(
                    "StatefulSet", () -> ignoreStaleCacheErrors(() -> writeMoveHistory(nodes.getFirst(), null)));
        }
        return Optional.of(SpreadCondition.of(placementAnalysis, moveHistory, wallClock.instant()));
    }

    /**
     * Whether the node's pod template has a rule that keeps Redis pods apart. A pod with a weaker {@code LEGACY_}
     * rule is not evicted here. It gets a new template instead, and moves in the rolling update.
     */
    private static boolean hasPodSeparationRule(List<StatefulSet> nodes, String node) {
        return nodes.stream()
                .anyMatch(it -> it.getMetadata().getName().equals(node)
                        && SpreadRule.of(it).separatesPods());
    }

    private static boolean areAllPodsScheduledWithNoMovePending(PlacementAnalysis placementAnalysis) {
        return placementAnalysis.placement().unscheduledRedisNodes().isEmpty()
                && placementAnalysis.moveDecision() instanceof MoveDecision.NoMove noMove
                && noMove != MoveDecision.NoMove.PODS_NOT_READY;
    }

    private void move(
            PlacementAnalysis placementAnalysis, List<StatefulSet> nodes, String node, MoveHistory moveHistory) {
        if (evictor.hasTerminatingPod(nodes)) {
            return;
        }
        Pod pod = placementAnalysis.pods().stream()
                .filter(it -> it.getMetadata().getName().equals(NodeSetNames.podName(node)))
                .findAny()
                .orElseThrow();
        // Record the move before the eviction, so that none goes uncounted.
        writeMoveHistory(
                nodes.getFirst(), moveHistory.withMoveAt(wallClock.instant()).toAnnotationValue());
        if (evictor.evict(pod)) {
            String kubernetesNode = pod.getSpec().getNodeName();
            events.normal(
                    placementAnalysis.set(),
                    "MovingNode",
                    pod.getMetadata().getUid(),
                    SpreadCondition.describeColocation(placementAnalysis.placement(), kubernetesNode)
                            + "; the operator evicts the pod of " + node
                            + ", because another Kubernetes node can take it");
        }
    }

    /**
     * Writes the move history annotation. The patch includes the resource version, so it fails if the cache is stale,
     * and a move is never based on an outdated history.
     *
     * @param moves the new value, or null to remove the annotation
     */
    private void writeMoveHistory(StatefulSet firstStatefulSet, @Nullable String moves) {
        String version = firstStatefulSet.getMetadata().getResourceVersion();
        var metadata = object("resourceVersion", version, "annotations", object(MoveHistory.ANNOTATION, moves));
        client.resource(firstStatefulSet)
                .patch(PatchContext.of(PatchType.JSON_MERGE), Json.serialize(object("metadata", metadata)));
    }

    private static void ignoreStaleCacheErrors(Runnable write) {
        try {
            write.run();
        } catch (KubernetesClientException e) {
            if (!STALE_CACHE_STATUS_CODES.contains(e.getCode())) {
                throw e;
            }
        }
    }
}
