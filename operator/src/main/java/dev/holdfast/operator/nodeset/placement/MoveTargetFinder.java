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
final class MoveTargetFinder {

    private static final long PAGE_SIZE = 50;
    /**
     * Limits the cost of one search, because the search is repeated for as long as Redis nodes share a Kubernetes node.
     */
    private static final int MAX_PAGES = 20;

    private final KubernetesClient client;

    MoveTargetFinder(KubernetesClient client) {
        this.client = client;
    }

    /** The result of the search: whether a Redis node that shares its Kubernetes node can be moved. */
    sealed interface MoveDecision {

        /** The named Redis node can move to another Kubernetes node. */
        record Move(String node) implements MoveDecision {}

        /** The Kubernetes nodes or the volumes could not be read. Holds the API server's HTTP status code. */
        record LookupFailed(int httpStatus) implements MoveDecision {}

        /** The reasons why no Redis node is moved. */
        enum NoMove implements MoveDecision {
            NOT_COLOCATED,
            SINGLE_KUBERNETES_NODE,
            PODS_NOT_READY,
            NO_TARGET_KUBERNETES_NODE,
            VOLUMES_CANNOT_MOVE
        }
    }

    /**
     * Decides whether a Redis node can be moved, and which. Calls the API server only if Redis nodes share a Kubernetes
     * node.
     *
     * @param areAllPodsReady whether all Redis pods are Ready
     */
    MoveDecision decide(RedisNodeSet set, Placement placement, boolean areAllPodsReady) {
        if (placement.kubernetesNodesWithSeveralRedisNodes().isEmpty()) {
            return MoveDecision.NoMove.NOT_COLOCATED;
        }
        try {
            if (hasSingleKubernetesNode(placement)) {
                return MoveDecision.NoMove.SINGLE_KUBERNETES_NODE;
            }
            return areAllPodsReady && placement.unscheduledRedisNodes().isEmpty()
                    ? findMove(set, placement)
                    : MoveDecision.NoMove.PODS_NOT_READY;
        } catch (KubernetesClientException e) {
            return new MoveDecision.LookupFailed(e.getCode());
        }
    }

    /**
     * Whether all Redis pods run on one Kubernetes node, and the cluster has no other worker node. A cordoned or failed
     * worker node makes the result false too, because the cluster is meant to have that node.
     */
    private boolean hasSingleKubernetesNode(Placement placement) {
        String used = placement.kubernetesNodesWithSeveralRedisNodes().getFirst();
        return placement.kubernetesNodeByRedisNode().values().stream().allMatch(used::equals)
                && findKubernetesNode(
                                Map.of(),
                                kubernetesNode -> !name(kubernetesNode).equals(used)
                                        && !SchedulingPredicates.isControlPlane(kubernetesNode))
                        .isEmpty();
    }

    private MoveDecision findMove(RedisNodeSet set, Placement placement) {
        Scheduling scheduling = set.getSpec().scheduling();
        VolumeCache volumeCache = new VolumeCache(set);
        return findKubernetesNode(
                        scheduling.nodeSelector(),
                        kubernetesNode -> SchedulingPredicates.isSchedulable(kubernetesNode, scheduling.tolerations())
                                && !movableRedisNodes(placement, volumeCache, kubernetesNode)
                                        .isEmpty())
                .<MoveDecision>map(kubernetesNode ->
                        new MoveDecision.Move(movableRedisNodes(placement, volumeCache, kubernetesNode)
                                .getFirst()))
                .orElseGet(() -> volumeCache.wasAnyVolumeRead()
                        ? MoveDecision.NoMove.VOLUMES_CANNOT_MOVE
                        : MoveDecision.NoMove.NO_TARGET_KUBERNETES_NODE);
    }

    private static List<String> movableRedisNodes(Placement placement, VolumeCache volumeCache, Node kubernetesNode) {
        return placement.redisNodesWorthMovingTo(name(kubernetesNode)).stream()
                .filter(node -> volumeCache.canMoveTo(node, kubernetesNode))
                .toList();
    }

    private Optional<Node> findKubernetesNode(Map<String, String> labels, Predicate<Node> isWanted) {
        String continueToken = null;
        for (int pages = 0; pages < MAX_PAGES; pages++) {
            NodeList page = listPage(labels, continueToken);
            Optional<Node> found = page.getItems().stream().filter(isWanted).findFirst();
            continueToken = page.getMetadata().getContinue();
            if (found.isPresent() || continueToken == null || continueToken.isEmpty()) {
                return found;
            }
        }
        return Optional.empty();
    }

    private NodeList listPage(Map<String, String> labels, @Nullable String continueToken) {
        return client.nodes()
                .withLabels(labels)
                .list(new ListOptionsBuilder()
                        .withLimit(PAGE_SIZE)
                        .withContinue(continueToken)
                        .build());
    }

    private static String name(Node kubernetesNode) {
        return kubernetesNode.getMetadata().getName();
    }

    /**
     * Lazily reads and caches the PersistentVolumes of a set's Redis nodes. A volume is read only once a target
     * Kubernetes node has been found for its pod.
     */
    private final class VolumeCache {

        private final RedisNodeSet set;
        private final Map<String, Optional<PersistentVolumeSpec>> volumesByRedisNode = new HashMap<>();

        VolumeCache(RedisNodeSet set) {
            this.set = set;
        }

        boolean canMoveTo(String node, Node kubernetesNode) {
            return set.getSpec().storage() == null
                    || volumesByRedisNode
                            .computeIfAbsent(node, this::read)
                            .filter(volume -> !SchedulingPredicates.isHostPathOrLocalVolume(volume)
                                    && SchedulingPredicates.canMount(kubernetesNode, volume))
                            .isPresent();
        }

        boolean wasAnyVolumeRead() {
            return !volumesByRedisNode.isEmpty();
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
