package dev.holdfast.operator.nodeset.placement;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Maps the Redis nodes of a set to the Kubernetes nodes that they run on.
 *
 * @param nodes the names of all Redis nodes, in order
 * @param machineOf the Kubernetes node of each Redis node; omits those whose pod is missing, unscheduled or terminating
 */
public record Placement(List<String> nodes, Map<String, String> machineOf) {

    static Placement of(RedisNodeSet set, Collection<Pod> pods) {
        List<String> nodes = IntStream.range(0, set.getSpec().nodes())
                .mapToObj(NodeSetNames.of(set)::nodeName)
                .toList();
        Map<String, String> machineOf = new HashMap<>();
        for (String node : nodes) {
            pods.stream()
                    .filter(pod -> pod.getMetadata().getName().equals(NodeSetNames.podName(node)))
                    .flatMap(pod -> machineOf(pod).stream())
                    .forEach(machine -> machineOf.put(node, machine));
        }
        return new Placement(nodes, Map.copyOf(machineOf));
    }

    /** Returns the name of the pod's Kubernetes node, or empty if the pod is unscheduled or terminating. */
    public static Optional<String> machineOf(Pod pod) {
        return Optional.ofNullable(pod.getSpec().getNodeName())
                .filter(_ -> pod.getMetadata().getDeletionTimestamp() == null);
    }

    /** Returns the Redis nodes that run on a Kubernetes node, in order. */
    List<String> on(String machine) {
        return nodes.stream()
                .filter(node -> machine.equals(machineOf.get(node)))
                .toList();
    }

    /** Returns the Kubernetes nodes that run more than one Redis node, those with the most first. */
    List<String> shared() {
        return machineOf.values().stream()
                .distinct()
                .filter(machine -> on(machine).size() > 1)
                .sorted(Comparator.<String>comparingInt(machine -> -on(machine).size())
                        .thenComparing(Comparator.naturalOrder()))
                .toList();
    }

    List<String> unscheduled() {
        return nodes.stream().filter(node -> !machineOf.containsKey(node)).toList();
    }

    /** Whether each Redis node runs on its own Kubernetes node. */
    boolean isSpread() {
        return shared().isEmpty() && unscheduled().isEmpty();
    }

    /**
     * Whether several Redis nodes that form a majority share one Kubernetes node, whose failure would lose the quorum.
     */
    boolean hasMajorityOnOneMachine() {
        return shared().stream().anyMatch(machine -> on(machine).size() > nodes.size() / 2);
    }

    /**
     * Returns the Redis nodes that would share a Kubernetes node with fewer others if they moved to the given one.
     * Those on the most crowded Kubernetes node come first.
     */
    List<String> betterOffOn(String machine) {
        return shared().stream()
                .map(this::on)
                .filter(neighbours -> neighbours.size() > on(machine).size() + 1)
                .flatMap(neighbours -> neighbours.reversed().stream())
                .toList();
    }
}
