package dev.holdfast.operator.nodeset.placement;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetSpec.Scheduling;
import dev.holdfast.operator.api.NodeSetNames;
import io.fabric8.kubernetes.api.model.ListOptionsBuilder;
import io.fabric8.kubernetes.api.model.Node;
import io.fabric8.kubernetes.api.model.NodeList;
import io.fabric8.kubernetes.api.model.PersistentVolume;
import io.fabric8.kubernetes.api.model.PersistentVolumeSpec;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Searches for a Kubernetes node to which a co-located Redis node could move. It lists nodes on demand instead of
 * caching them, because a cluster may have thousands and Redis nodes rarely share one.
 */
final class Machines {

    private static final long PAGE_SIZE = 50;
    /**
     * Limits the cost of one search, because the search is repeated for as long as Redis nodes share a Kubernetes node.
     */
    private static final int MOST_PAGES = 20;

    private final KubernetesClient client;

    Machines(KubernetesClient client) {
        this.client = client;
    }

    /** The result of the search: whether a Redis node that shares its Kubernetes node can be moved. */
    sealed interface Remedy {

        /** The named Redis node can move to another Kubernetes node. */
        record Move(String node) implements Remedy {}

        /**
         * The Kubernetes nodes or the volumes could not be read. {@code status} is the API server's HTTP status code.
         */
        record Unknown(int status) implements Remedy {}

        /** The reasons why no Redis node is moved. */
        enum Stay implements Remedy {
            NOT_SHARED,
            ONLY_MACHINE,
            NOT_READY,
            NO_MACHINE,
            VOLUMES_BOUND
        }
    }

    /**
     * Decides whether a Redis node can be moved, and which. Calls the API server only if Redis nodes share a Kubernetes
     * node.
     *
     * @param areReady whether all Redis pods are Ready
     */
    Remedy find(RedisNodeSet set, Placement placement, boolean areReady) {
        if (placement.shared().isEmpty()) {
            return Remedy.Stay.NOT_SHARED;
        }
        try {
            if (hasOnlyOneMachine(placement)) {
                return Remedy.Stay.ONLY_MACHINE;
            }
            return areReady && placement.unscheduled().isEmpty() ? search(set, placement) : Remedy.Stay.NOT_READY;
        } catch (KubernetesClientException e) {
            return new Remedy.Unknown(e.getCode());
        }
    }

    /**
     * Whether the cluster has no Kubernetes node apart from the shared one and the control plane. Cordoned and failed
     * nodes count as existing, because the cluster is meant to have them.
     */
    private boolean hasOnlyOneMachine(Placement placement) {
        String used = placement.shared().getFirst();
        return placement.machineOf().values().stream().allMatch(used::equals)
                && first(Map.of(), machine -> !name(machine).equals(used) && !MachineFit.isReserved(machine))
                        .isEmpty();
    }

    private Remedy search(RedisNodeSet set, Placement placement) {
        Scheduling scheduling = set.getSpec().scheduling();
        Volumes volumes = new Volumes(set);
        return first(
                        scheduling.nodeSelector(),
                        machine -> MachineFit.takesPods(machine, scheduling.tolerations())
                                && !movable(placement, volumes, machine).isEmpty())
                .<Remedy>map(machine ->
                        new Remedy.Move(movable(placement, volumes, machine).getFirst()))
                .orElseGet(() -> volumes.wereRead() ? Remedy.Stay.VOLUMES_BOUND : Remedy.Stay.NO_MACHINE);
    }

    private static List<String> movable(Placement placement, Volumes volumes, Node machine) {
        return placement.betterOffOn(name(machine)).stream()
                .filter(node -> volumes.canFollow(node, machine))
                .toList();
    }

    private Optional<Node> first(Map<String, String> labels, Predicate<Node> isWanted) {
        String next = null;
        for (int pages = 0; pages < MOST_PAGES; pages++) {
            NodeList page = page(labels, next);
            Optional<Node> found = page.getItems().stream().filter(isWanted).findFirst();
            next = page.getMetadata().getContinue();
            if (found.isPresent() || next == null || next.isEmpty()) {
                return found;
            }
        }
        return Optional.empty();
    }

    private NodeList page(Map<String, String> labels, @Nullable String next) {
        return client.nodes()
                .withLabels(labels)
                .list(new ListOptionsBuilder()
                        .withLimit(PAGE_SIZE)
                        .withContinue(next)
                        .build());
    }

    private static String name(Node machine) {
        return machine.getMetadata().getName();
    }

    /**
     * Lazily reads and caches the PersistentVolumes of a set's Redis nodes. A volume is read only once a target
     * Kubernetes node has been found for its pod.
     */
    private final class Volumes {

        private final RedisNodeSet set;
        private final Map<String, Optional<PersistentVolumeSpec>> byNode = new HashMap<>();

        Volumes(RedisNodeSet set) {
            this.set = set;
        }

        boolean canFollow(String node, Node machine) {
            return set.getSpec().storage() == null
                    || byNode.computeIfAbsent(node, this::read)
                            .filter(volume -> !MachineFit.isLocal(volume) && MachineFit.reaches(machine, volume))
                            .isPresent();
        }

        boolean wereRead() {
            return !byNode.isEmpty();
        }

        private Optional<PersistentVolumeSpec> read(String node) {
            return Optional.ofNullable(client.persistentVolumeClaims()
                            .inNamespace(set.getMetadata().getNamespace())
                            .withName(NodeSetNames.volumeClaimName(node))
                            .get())
                    .map(claim -> claim.getSpec().getVolumeName())
                    .map(volume -> client.persistentVolumes().withName(volume).get())
                    .map(PersistentVolume::getSpec);
        }
    }
}
