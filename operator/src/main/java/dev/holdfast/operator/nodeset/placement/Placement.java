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
 * On which machines the nodes of a set run.
 *
 * @param nodes all nodes of the set, in order
 * @param machineOf by node; without nodes whose pod is missing, not scheduled or being deleted
 */
public record Placement(List<String> nodes, Map<String, String> machineOf) {

    static Placement of(RedisNodeSet set, Collection<Pod> pods) {
        List<String> nodes = IntStream.range(0, set.getSpec().nodes())
                .mapToObj(NodeSetNames.of(set)::node)
                .toList();
        Map<String, String> machineOf = new HashMap<>();
        for (String node : nodes) {
            pods.stream()
                    .filter(pod -> pod.getMetadata().getName().equals(NodeSetNames.pod(node)))
                    .flatMap(pod -> machineOf(pod).stream())
                    .forEach(machine -> machineOf.put(node, machine));
        }
        return new Placement(nodes, Map.copyOf(machineOf));
    }

    /** Empty for a pod that is not scheduled, or is being deleted. */
    public static Optional<String> machineOf(Pod pod) {
        return Optional.ofNullable(pod.getSpec().getNodeName())
                .filter(_ -> pod.getMetadata().getDeletionTimestamp() == null);
    }

    /** The nodes on a machine, in order. */
    List<String> on(String machine) {
        return nodes.stream()
                .filter(node -> machine.equals(machineOf.get(node)))
                .toList();
    }

    /** The machines with several nodes, the fullest first. */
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

    /** Whether each node has a machine of its own. */
    boolean isSpread() {
        return shared().isEmpty() && unscheduled().isEmpty();
    }

    /** Whether the loss of one shared machine ends the quorum. */
    boolean hasMajorityOnOneMachine() {
        return shared().stream().anyMatch(machine -> on(machine).size() > nodes.size() / 2);
    }

    /** The nodes that would have fewer neighbours on this machine, those with the most neighbours first. */
    List<String> betterOffOn(String machine) {
        return shared().stream()
                .map(this::on)
                .filter(neighbours -> neighbours.size() > on(machine).size() + 1)
                .flatMap(neighbours -> neighbours.reversed().stream())
                .toList();
    }
}
