package dev.holdfast.operator.nodeset.placement;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/** Builds placements of the Redis nodes of the set {@code data} on Kubernetes nodes. */
public final class Placements {

    private Placements() {}

    /**
     * A placement from its short form.
     *
     * @param machines a letter for each node, or '-' if it has no machine
     */
    public static Placement of(String machines) {
        List<String> nodes = IntStream.range(0, machines.length())
                .mapToObj(slot -> "holdfast-data-" + slot)
                .toList();
        Map<String, String> machineOf = new HashMap<>();
        IntStream.range(0, machines.length())
                .filter(slot -> machines.charAt(slot) != '-')
                .forEach(slot -> machineOf.put(nodes.get(slot), machines.substring(slot, slot + 1)));
        return new Placement(nodes, machineOf);
    }
}
