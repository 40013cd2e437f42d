package dev.holdfast.operator.lock.handover;

import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.OwnerReference;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.apps.ReplicaSet;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The workload revisions of a lock's pods, which show the pods that a rollout is about to replace. Only pods of
 * Deployments and StatefulSets have revisions.
 *
 * @param revisionsByPodName the revisions by pod name
 * @param wereOwnersReadable false if the pods' owners could not be read from the API server
 */
record Revisions(Map<String, PodRevision> revisionsByPodName, boolean wereOwnersReadable) {

    /** The result in which no pod counts as outdated. */
    static final Revisions NONE = new Revisions(Map.of(), true);

    /**
     * The result when the pods' owners cannot be read. Every pod counts as outdated, so neither a rollout nor a
     * preference moves the lock.
     */
    static final Revisions UNREADABLE = new Revisions(Map.of(), false);

    private static final String REVISION_ANNOTATION = "deployment.kubernetes.io/revision";
    private static final String REVISION_HASH_LABEL = "controller-revision-hash";

    /**
     * The revision of the template from which a pod was created.
     *
     * @param workloadUid the uid of its Deployment or StatefulSet
     * @param revisionNumber greater for a newer template
     */
    record PodRevision(String workloadUid, long revisionNumber) {}

    /**
     * Determines the pods' revisions from their owners. Reads the owners from the API server each time, so that the
     * operator need not watch all workloads. Makes no request if all pods have the same template.
     */
    static Revisions read(KubernetesClient client, List<Pod> pods) {
        if (pods.stream().map(Revisions::templateKey).distinct().count() < 2) {
            return NONE;
        }
        Map<OwnerReference, Optional<HasMetadata>> owners = new HashMap<>();
        Map<String, PodRevision> revisionsByPodName = new HashMap<>();
        for (Pod pod : pods) {
            controllerReference(pod)
                    .flatMap(reference -> owners.computeIfAbsent(reference, _ -> readOwner(client, reference, pod)))
                    .flatMap(owner -> revision(pod, owner))
                    .ifPresent(
                            revision -> revisionsByPodName.put(pod.getMetadata().getName(), revision));
        }
        return new Revisions(revisionsByPodName, true);
    }

    /** Whether another pod of the same workload has a newer revision than this pod. */
    boolean isOutdated(String pod) {
        PodRevision own = revisionsByPodName.get(pod);
        if (own == null) {
            return !wereOwnersReadable;
        }
        return revisionsByPodName.values().stream()
                .anyMatch(other ->
                        other.workloadUid.equals(own.workloadUid) && other.revisionNumber > own.revisionNumber);
    }

    /** The uid of the pod's Deployment or StatefulSet, or an empty string if the pod has no known revision. */
    String workloadUid(String pod) {
        PodRevision own = revisionsByPodName.get(pod);
        return own == null ? "" : own.workloadUid;
    }

    private static Optional<HasMetadata> readOwner(KubernetesClient client, OwnerReference reference, Pod pod) {
        return switch (reference.getKind()) {
            case "ReplicaSet" -> readOwner(client, ReplicaSet.class, reference, pod);
            case "StatefulSet" -> readOwner(client, StatefulSet.class, reference, pod);
            default -> Optional.empty();
        };
    }

    /**
     * Reads the pod's owner. Checks its uid, because the owner may have been replaced by another object of the same
     * name.
     */
    private static Optional<HasMetadata> readOwner(
            KubernetesClient client, Class<? extends HasMetadata> type, OwnerReference reference, Pod pod) {
        HasMetadata found = client.resources(type)
                .inNamespace(pod.getMetadata().getNamespace())
                .withName(reference.getName())
                .get();
        return Optional.ofNullable(found)
                .filter(owner -> owner.getMetadata().getUid().equals(reference.getUid()));
    }

    private static Optional<PodRevision> revision(Pod pod, HasMetadata owner) {
        if (owner instanceof StatefulSet set) {
            boolean isNewest = set.getStatus() != null
                    && revisionHash(pod).equals(set.getStatus().getUpdateRevision());
            return Optional.of(new PodRevision(set.getMetadata().getUid(), isNewest ? 1 : 0));
        }
        String number = owner.getMetadata().getAnnotations().getOrDefault(REVISION_ANNOTATION, "");
        return controllerReference(owner)
                .filter(_ -> number.matches("\\d{1,18}"))
                .map(deployment -> new PodRevision(deployment.getUid(), Long.parseLong(number)));
    }

    /** A key for the pod's template. It is equal for all pods of a ReplicaSet, or of one revision of a StatefulSet. */
    private static List<String> templateKey(Pod pod) {
        return List.of(controllerReference(pod).map(OwnerReference::getUid).orElse(""), revisionHash(pod));
    }

    private static String revisionHash(Pod pod) {
        return pod.getMetadata().getLabels().getOrDefault(REVISION_HASH_LABEL, "");
    }

    static Optional<OwnerReference> controllerReference(HasMetadata resource) {
        return resource.getMetadata().getOwnerReferences().stream()
                .filter(owner -> Boolean.TRUE.equals(owner.getController()))
                .findAny();
    }
}
