package dev.holdfast.operator.nodeset.placement;

import static dev.holdfast.operator.api.Json.object;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.Json;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.placement.Machines.Remedy;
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
public final class NodeSpread {

    /**
     * The HTTP status codes that mean that the cached object was deleted or modified. They are ignored, and the next
     * reconciliation retries.
     */
    private static final Set<Integer> OUTDATED = Set.of(404, 409);

    private final KubernetesClient client;
    private final Machines machines;
    private final Evictor evictor;
    private final EventRecorder events;
    private final Clock wallClock;

    public NodeSpread(KubernetesClient client, Evictor evictor, EventRecorder events, Clock wallClock) {
        this.client = client;
        this.machines = new Machines(client);
        this.evictor = evictor;
        this.events = events;
        this.wallClock = wallClock;
    }

    /** Evicts Redis pods. */
    public interface Evictor {

        /** Whether any of these StatefulSets has a terminating pod. */
        boolean isUnderWay(List<StatefulSet> nodes);

        /** Evicts a pod. Returns false if the PodDisruptionBudget does not allow it. */
        boolean evict(Pod pod);
    }

    /**
     * The current placement of a set's Redis pods, and whether one of them can be moved.
     *
     * @param isAdmitted whether the set is bootstrapped, so that sidecars may use it
     * @param present the existing StatefulSets of its nodes
     */
    public record Survey(
            RedisNodeSet set,
            boolean isAdmitted,
            List<StatefulSet> present,
            Collection<Pod> pods,
            Placement placement,
            Remedy remedy) {

        public SpreadRule ruleOf(String node) {
            return SpreadRule.choose(set, isAdmitted, node, present, placement, remedy.equals(new Remedy.Move(node)));
        }
    }

    /** Determines where the Redis pods run and whether one can be moved. Changes nothing. */
    public Survey survey(
            RedisNodeSet set, List<StatefulSet> present, Collection<Pod> pods, boolean isAdmitted, boolean areReady) {
        Placement placement = Placement.of(set, pods);
        return new Survey(set, isAdmitted, present, pods, placement, machines.find(set, placement, areReady));
    }

    /**
     * Evicts the next Redis pod to move, if that is safe and the backoff has elapsed.
     *
     * @param nodes the set's StatefulSets in order, read before the nodes were inspected
     * @param isSafe whether the set can spare a vote now; it may inspect the nodes again
     * @param errors collects the requests that the API server rejected
     * @return the {@code NodesSpread} condition; empty for a single-node set
     */
    public Optional<SpreadCondition> advance(
            Survey survey, List<StatefulSet> nodes, BooleanSupplier isSafe, ApplyErrors errors) {
        int size = survey.set().getSpec().nodes();
        if (size == 1) {
            return Optional.empty();
        }
        Moves moves = nodes.size() < size
                ? Moves.NONE
                : Moves.parse(nodes.getFirst().getMetadata().getAnnotations().get(Moves.ANNOTATION));
        if (survey.remedy() instanceof Remedy.Move(String node)) {
            boolean isDue = !moves.areUsedUp(size) && !wallClock.instant().isBefore(moves.pauseEnds());
            if (isDue && keepsApart(nodes, node) && isSafe.getAsBoolean()) {
                errors.applyOptional("Eviction", () -> unlessOutdated(() -> move(survey, nodes, node, moves)));
            }
        } else if (isAtRest(survey) && moves.mayBeForgotten(wallClock.instant())) {
            errors.applyOptional("StatefulSet", () -> unlessOutdated(() -> note(nodes.getFirst(), null)));
        }
        return Optional.of(SpreadCondition.of(survey, moves, wallClock.instant()));
    }

    /**
     * Whether the node's pod template has a rule that keeps Redis pods apart. A node with a legacy rule is not evicted
     * here. It gets a new template, and moves in the rolling update.
     */
    private static boolean keepsApart(List<StatefulSet> nodes, String node) {
        return nodes.stream()
                .anyMatch(it -> it.getMetadata().getName().equals(node)
                        && SpreadRule.of(it).keepsApart());
    }

    private static boolean isAtRest(Survey survey) {
        return survey.placement().unscheduled().isEmpty()
                && survey.remedy() instanceof Remedy.Stay stay
                && stay != Remedy.Stay.NOT_READY;
    }

    private void move(Survey survey, List<StatefulSet> nodes, String node, Moves moves) {
        if (evictor.isUnderWay(nodes)) {
            return;
        }
        Pod pod = survey.pods().stream()
                .filter(it -> it.getMetadata().getName().equals(NodeSetNames.podName(node)))
                .findAny()
                .orElseThrow();
        // Record the move before the eviction, so that none goes uncounted.
        note(nodes.getFirst(), moves.andOneAt(wallClock.instant()).text());
        if (evictor.evict(pod)) {
            String machine = pod.getSpec().getNodeName();
            events.normal(
                    survey.set(),
                    "MovingNode",
                    pod.getMetadata().getUid(),
                    SpreadCondition.neighbours(survey.placement(), machine) + "; the operator evicts the pod of " + node
                            + ", because another Kubernetes node can take it");
        }
    }

    /**
     * Writes the move history annotation. The patch includes the resource version, so it fails if the cache is stale,
     * and a move is never based on an outdated history.
     *
     * @param moves the new value, or null to remove the annotation
     */
    private void note(StatefulSet first, @Nullable String moves) {
        String version = first.getMetadata().getResourceVersion();
        var metadata = object("resourceVersion", version, "annotations", object(Moves.ANNOTATION, moves));
        client.resource(first).patch(PatchContext.of(PatchType.JSON_MERGE), Json.serialize(object("metadata", metadata)));
    }

    private static void unlessOutdated(Runnable write) {
        try {
            write.run();
        } catch (KubernetesClientException e) {
            if (!OUTDATED.contains(e.getCode())) {
                throw e;
            }
        }
    }
}
