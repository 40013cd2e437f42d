package dev.holdfast.operator.webhook;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.webhook.AdmissionHandler.ClusterLookup;
import dev.holdfast.operator.webhook.InjectionDecision.PatchOperation;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/**
 * The webhook's choice of node set for a lock without {@code nodeSet}, in a namespace that is labeled to use dedicated
 * Redis nodes. The choice is written into the lock, so that it survives changes to the namespace's label and every
 * operator version sees it.
 *
 * <p>The webhook does not read that label itself. The API server matches it against the webhook configuration's
 * namespace selector.
 */
enum LockBinding {
    /** A new lock is bound to the namespace's dedicated node set. */
    OWN_NODES,
    /**
     * The lock stays on the cluster-wide node set, because it is being recreated while its pods still use that set. On
     * the dedicated set, new pods would have to wait until all old pods are gone.
     */
    PODS_ON_CLUSTER,
    /**
     * The lock keeps its dedicated node set. The webhook sets {@code nodeSet} again, because an update such as {@code
     * kubectl replace} has omitted it.
     */
    KEPT;

    /** The name of the decision in metrics, logs and audit annotations. */
    static final String DECISION_NAME = "bind";

    /**
     * Chooses the binding for an admission request. Returns empty if the request is not for a lock, or the lock needs
     * no change.
     */
    static Optional<LockBinding> decide(JsonNode request, InjectionSettings settings, ClusterLookup lookup) {
        JsonNode lock = request.path("object");
        if (!isLockRequest(request) || lock.path("spec").hasNonNull("nodeSet")) {
            return Optional.empty();
        }
        String namespace = request.path("namespace").asText();
        String name = lock.path("metadata").path("name").asText();
        return switch (request.path("operation").asText()) {
            case "CREATE" ->
                Optional.of(
                        settings.hasClusterNodeSet() && lookup.hasPodsOnClusterNodeSet(namespace, name)
                                ? PODS_ON_CLUSTER
                                : OWN_NODES);
            case "UPDATE" -> isBoundToDedicatedSet(request.path("oldObject")) ? Optional.of(KEPT) : Optional.empty();
            default -> Optional.empty();
        };
    }

    private static boolean isLockRequest(JsonNode request) {
        return DistributedLock.GROUP.equals(request.at("/kind/group").asText())
                && DistributedLock.KIND.equals(request.at("/kind/kind").asText())
                && request.path("subResource").asText().isEmpty()
                && request.at("/object/metadata").isObject();
    }

    private static boolean isBoundToDedicatedSet(JsonNode lock) {
        return PodContract.OWN_NODE_SET.equals(lock.at("/spec/nodeSet").asText())
                && PodContract.OWN_NODE_SET.equals(lock.at("/metadata/labels")
                        .path(PodContract.NODES_LABEL)
                        .asText());
    }

    /**
     * Returns the JSON patch that records this binding in the lock's label and, for a dedicated set, in its
     * {@code nodeSet}.
     */
    List<PatchOperation> patch(JsonNode lock) {
        String nodes = this == PODS_ON_CLUSTER ? PodContract.CLUSTER_NODE_SET : PodContract.OWN_NODE_SET;
        List<PatchOperation> patch = new ArrayList<>();
        patch.add(setKeyOperation(lock, "/metadata/labels", PodContract.NODES_LABEL, nodes));
        if (this != PODS_ON_CLUSTER) {
            patch.add(setKeyOperation(lock, "/spec", "nodeSet", nodes));
        }
        return patch;
    }

    /**
     * Creates an operation that sets a key, and creates the parent object if it is missing, which JSON Patch does not
     * do by itself.
     */
    private static PatchOperation setKeyOperation(JsonNode lock, String parent, String key, String value) {
        return lock.at(parent).isMissingNode() || lock.at(parent).isNull()
                ? new PatchOperation(parent, Map.of(key, value))
                : new PatchOperation(parent + '/' + key.replace("/", "~1"), value);
    }

    /** The name of the reason in metrics, logs and audit annotations. */
    String reasonName() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
