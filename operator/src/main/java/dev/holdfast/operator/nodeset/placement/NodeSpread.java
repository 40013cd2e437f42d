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
 * Moves nodes that share a machine, one at a time. Kubernetes never does, so they would stay together after a drain. The
 * operator only evicts the pod, and the scheduler chooses the machine.
 */
public final class NodeSpread {

    /** An object has changed or is gone since the cache saw it. The next reconciliation looks again. */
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

    /** Evicts the pods of nodes. */
    public interface Evictor {

        /** Whether the pod of one of these nodes is being deleted. */
        boolean isUnderWay(List<StatefulSet> nodes);

        /** Returns false if the disruption budget refuses. */
        boolean evict(Pod pod);
    }

    /**
     * Where the nodes of a set run, and what can be done about it.
     *
     * @param isAdmitted whether sidecars may use the set already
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

    /** Writes nothing. */
    public Survey survey(
            RedisNodeSet set, List<StatefulSet> present, Collection<Pod> pods, boolean isAdmitted, boolean areReady) {
        Placement placement = Placement.of(set, pods);
        return new Survey(set, isAdmitted, present, pods, placement, machines.find(set, placement, areReady));
    }

    /**
     * Moves the next node, if that is safe and due.
     *
     * @param nodes the set's StatefulSets in order, read before the nodes were inspected
     * @param isSafe whether the set can spare a vote now; it may inspect the nodes again
     * @param errors gets what the API server refused
     * @return the condition; empty for a set of one node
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
                errors.collect("Eviction", () -> unlessOutdated(() -> move(survey, nodes, node, moves)));
            }
        } else if (isAtRest(survey) && moves.mayBeForgotten(wallClock.instant())) {
            errors.collect("StatefulSet", () -> unlessOutdated(() -> note(nodes.getFirst(), null)));
        }
        return Optional.of(SpreadCondition.of(survey, moves, wallClock.instant()));
    }

    /** A node of an older version gets a new template instead, and moves when its pod is replaced. */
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
                .filter(it -> it.getMetadata().getName().equals(NodeSetNames.pod(node)))
                .findAny()
                .orElseThrow();
        // Before the eviction, so that no move goes uncounted.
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
     * The API server refuses this if the cache is behind, so a move never counts on an old record.
     *
     * @param moves null removes the record
     */
    private void note(StatefulSet first, @Nullable String moves) {
        String version = first.getMetadata().getResourceVersion();
        var metadata = object("resourceVersion", version, "annotations", object(Moves.ANNOTATION, moves));
        client.resource(first).patch(PatchContext.of(PatchType.JSON_MERGE), Json.text(object("metadata", metadata)));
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
