package dev.holdfast.operator.nodeset.managed;

import static dev.holdfast.operator.api.Json.object;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.Json;
import dev.holdfast.operator.api.Labels;
import dev.holdfast.operator.api.NodeSetNames;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.PersistentVolumeClaim;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Optional;

/**
 * Excludes the volumes of Redis nodes from backups, and prevents nodes from starting on restored data. Calls block on
 * the API server. Thread-safe.
 */
public record NodeVolumes(KubernetesClient client) {

    /**
     * Adds the backup exclusion label to the Redis pods and their PersistentVolumeClaims. Pods need it too, because
     * Velero copies a volume's files when it backs up the pod.
     *
     * <p>The objects are patched directly, because a claim template is immutable and a changed pod template restarts
     * the node. A rejected patch is only logged, because the nodes work without the label.
     */
    public void excludeFromBackups(List<StatefulSet> nodes, Collection<Pod> pods) {
        PatchContext merge = PatchContext.of(PatchType.JSON_MERGE);
        String patch = Json.serialize(object("metadata", object("labels", object(Labels.EXCLUDE_FROM_BACKUP, "true"))));
        ApplyErrors errors = new ApplyErrors();
        for (StatefulSet node : nodes) {
            errors.applyAndRecordFailure(
                    "PersistentVolumeClaim",
                    () -> findVolumeClaim(node)
                            .filter(claim -> !Labels.isExcludedFromBackups(claim))
                            .ifPresent(claim -> client.resource(claim).patch(merge, patch)));
        }
        pods.stream()
                .filter(pod -> !Labels.isExcludedFromBackups(pod) && !pod.isMarkedForDeletion())
                .forEach(pod -> errors.applyAndRecordFailure(
                        "Pod", () -> client.resource(pod).subresource("status").patch(merge, patch)));
    }

    /**
     * Checks that a new StatefulSet would not mount a PersistentVolumeClaim from a backup or an earlier node set. A
     * StatefulSet reuses any existing claim with the matching name, and a Redis node with old data could grant a lock
     * twice. A claim that a user has prepared lacks the operator's labels, and is accepted.
     *
     * @param node a StatefulSet that does not exist yet, or has no owner
     * @throws IllegalArgumentException if the node would get the volume of another set
     */
    void checkVolumeNotRestored(RedisNodeSet set, StatefulSet node) {
        Optional<PersistentVolumeClaim> restored = findVolumeClaim(node)
                .filter(claim -> Labels.MANAGED_BY_VALUE.equals(
                        claim.getMetadata().getLabels().get(Labels.MANAGED_BY)))
                .filter(claim -> !claim.isMarkedForDeletion())
                .filter(claim -> !NodeBootstrap.isBootstrapped(set)
                        || creationTimeOf(claim).isBefore(creationTimeOf(set)));
        if (restored.isPresent()) {
            throw new IllegalArgumentException(
                    "the PersistentVolumeClaim " + restored.get().getMetadata().getName()
                            + " comes from a backup or an earlier set, and a Redis node with old data can grant a lock twice; delete"
                            + " the StatefulSets, pods and claims with the label " + Labels.NODE_SET + '='
                            + set.getMetadata().getName());
        }
    }

    private Optional<PersistentVolumeClaim> findVolumeClaim(StatefulSet node) {
        return node.getSpec().getVolumeClaimTemplates().isEmpty()
                ? Optional.empty()
                : Optional.ofNullable(client.persistentVolumeClaims()
                        .inNamespace(node.getMetadata().getNamespace())
                        .withName(
                                NodeSetNames.volumeClaimName(node.getMetadata().getName()))
                        .get());
    }

    private static Instant creationTimeOf(HasMetadata object) {
        return Instant.parse(object.getMetadata().getCreationTimestamp());
    }
}
