package dev.holdfast.operator.lock.pods;

import static dev.holdfast.operator.api.Json.object;

import dev.holdfast.contract.ConditionReasons;
import dev.holdfast.contract.PodContract;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.time.Clock;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Patches pods: sets the holder label, writes annotations such as hand-over requests, and corrects the condition of a
 * pod whose sidecar has exited, is superseded, or is contradicted by Redis.
 */
public final class PodPatches {

    private static final int HTTP_NOT_FOUND = 404;
    private static final int HTTP_CONFLICT = 409;
    private static final int HTTP_UNPROCESSABLE_ENTITY = 422;
    private static final String DELETION_COST_ANNOTATION = "controller.kubernetes.io/pod-deletion-cost";
    /**
     * The value of the {@code pod-deletion-cost} annotation on a holder, which makes a ReplicaSet remove that pod last.
     * No user would choose this number, so the operator can tell its own annotation from a user's and removes only its
     * own.
     */
    private static final String HOLDER_DELETION_COST = "1000000007";

    private final Logger log = LoggerFactory.getLogger(PodPatches.class);
    private final KubernetesClient client;
    private final Clock wallClock;
    private final PodPatchBatcher batcher = new PodPatchBatcher();

    public PodPatches(KubernetesClient client, Clock wallClock) {
        this.client = client;
        this.wallClock = wallClock;
    }

    /**
     * Sets the lock's holder label and the deletion cost on the pod if it is a holder, and otherwise removes them. The
     * deletion cost stays while the pod has another lock's holder label, or if a user has set it.
     */
    public void updateHolderLabelAndDeletionCost(String lock, Pod pod, boolean isHolder) {
        String label = PodContract.holderLabel(lock);
        var cost = deletionCostPatch(pod, label, isHolder);
        if (pod.getMetadata().getLabels().containsKey(label) != isHolder || !cost.isEmpty()) {
            var metadata = metadataWithUid(pod);
            metadata.put("labels", object(label, isHolder ? "true" : null));
            if (!cost.isEmpty()) {
                metadata.put("annotations", cost);
            }
            patch(pod, object("metadata", metadata));
        }
    }

    /**
     * Creates the metadata of a patch, with the pod's uid as a precondition. The API server then rejects the patch if
     * the pod has been replaced by another one of the same name.
     */
    private static Map<String, @Nullable Object> metadataWithUid(Pod pod) {
        return object("uid", pod.getMetadata().getUid());
    }

    /**
     * Returns the change to the pod's deletion cost annotation, or an empty map if it needs none. The annotation makes
     * a ReplicaSet remove the holder last when it scales down. A value that a user has set is kept.
     *
     * <p>Call this even if the holder label needs no change. If a pod loses two locks at once, each lock's
     * reconciliation still sees the other lock's label and keeps the annotation. A later reconciliation must then
     * remove it.
     */
    private static Map<String, @Nullable Object> deletionCostPatch(Pod pod, String label, boolean holds) {
        String cost = pod.getMetadata().getAnnotations().get(DELETION_COST_ANNOTATION);
        boolean isHolder = holds
                || pod.getMetadata().getLabels().keySet().stream()
                        .anyMatch(other -> other.startsWith(PodContract.HOLDER_LABEL_PREFIX) && !other.equals(label));
        if (isHolder && cost == null) {
            return object(DELETION_COST_ANNOTATION, HOLDER_DELETION_COST);
        }
        return !isHolder && HOLDER_DELETION_COST.equals(cost) ? object(DELETION_COST_ANNOTATION, null) : object();
    }

    /** Sets an annotation. Returns false if the pod was deleted, or replaced by another one of the same name. */
    public boolean annotate(Pod pod, String name, String value) {
        return annotate(pod, Map.of(name, value));
    }

    public void removeAnnotation(Pod pod, String name) {
        var metadata = metadataWithUid(pod);
        metadata.put("annotations", object(name, null));
        patch(pod, object("metadata", metadata));
    }

    /** Sets several annotations in one request. */
    public boolean annotate(Pod pod, Map<String, String> annotations) {
        var metadata = metadataWithUid(pod);
        metadata.put("annotations", annotations);
        return patch(pod, object("metadata", metadata));
    }

    /**
     * Sets the condition of a pod that wrongly claims the lock to false. Writes nothing if the pod has changed since it
     * was read.
     *
     * <p>A pod with the readiness gate also gets {@code Ready=False}. Its kubelet would do the same, but not if the
     * Kubernetes node is down, which Kubernetes notices only after about a minute.
     */
    public void markPodAsNotHolding(String lock, Pod pod) {
        markPodAsNotHolding(lock, pod, "the sidecar has ended, or another pod has a later fencing token");
    }

    /**
     * Sets a pod's lock condition to false like {@link #markPodAsNotHolding}, with a message saying that Redis shows its
     * lease as ended. The message stays until the sidecar next updates the condition.
     */
    public void markPodAsNotHoldingAfterRedisCheck(String lock, Pod pod) {
        markPodAsNotHolding(lock, pod, LockHolders.CONTRADICTED_BY_REDIS_MESSAGE);
    }

    private void markPodAsNotHolding(String lock, Pod pod, String message) {
        String now = wallClock.instant().truncatedTo(ChronoUnit.SECONDS).toString();
        var metadata = metadataWithUid(pod);
        metadata.put("resourceVersion", pod.getMetadata().getResourceVersion());
        metadata.put(
                "annotations",
                object(PodContract.fencingTokenAnnotation(lock), null, PodContract.shardsAnnotation(lock), null));
        List<Object> conditions = new ArrayList<>();
        conditions.add(falseCondition(PodContract.conditionType(lock), ConditionReasons.SUPERSEDED, message, now));
        if (hasReadinessGate(lock, pod)) {
            conditions.add(falseCondition("Ready", "ReadinessGatesNotReady", "it does not hold " + lock, now));
        }
        if (patch(pod, object("metadata", metadata, "status", object("conditions", conditions)))) {
            log.atInfo()
                    .addKeyValue("lock", lock)
                    .addKeyValue("namespace", pod.getMetadata().getNamespace())
                    .addKeyValue("pod", pod.getMetadata().getName())
                    .log("corrected the condition of a pod that no longer holds the lock");
        }
    }

    private static Object falseCondition(String type, String reason, String message, String now) {
        return object("type", type, "status", "False", "reason", reason, "message", message, "lastTransitionTime", now);
    }

    private static boolean hasReadinessGate(String lock, Pod pod) {
        return pod.getSpec().getReadinessGates().stream()
                .anyMatch(gate -> PodContract.conditionType(lock).equals(gate.getConditionType()));
    }

    /**
     * Patches the pod through its {@code status} subresource. That subresource also accepts labels and annotations but
     * never changes the spec, so the operator needs no permission to patch the pods themselves.
     *
     * @return false if the pod was deleted, was replaced by another one of the same name, or no longer has the patch's
     *     resource version
     */
    private boolean patch(Pod pod, Map<String, @Nullable Object> patch) {
        try {
            // Pass the pod object: given only a name, the client would read the pod first.
            batcher.send(
                    patch,
                    text -> client.resource(pod)
                            .subresource("status")
                            .patch(PatchContext.of(PatchType.STRATEGIC_MERGE), text));
            return true;
        } catch (KubernetesClientException e) {
            boolean isAnotherPod = e.getCode() == HTTP_UNPROCESSABLE_ENTITY
                    && Objects.requireNonNullElse(e.getMessage(), "").contains("metadata.uid");
            if (e.getCode() != HTTP_NOT_FOUND && e.getCode() != HTTP_CONFLICT && !isAnotherPod) {
                throw e;
            }
            return false;
        }
    }
}
