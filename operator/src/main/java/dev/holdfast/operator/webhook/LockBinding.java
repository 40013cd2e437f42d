package dev.holdfast.operator.webhook;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.webhook.AdmissionHandler.Lookup;
import dev.holdfast.operator.webhook.Injection.Addition;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/**
 * The decision about a lock without {@code nodeSet}, in a namespace that asks for its own nodes. The webhook writes it
 * into the lock. So the lock keeps its nodes whatever happens to the namespace's label, and every version of the
 * operator knows them.
 *
 * <p>The API server reads the namespace's label, by the selector of the webhook's configuration.
 */
enum LockBinding {
    /** A new lock gets the namespace's own nodes. */
    OWN_NODES,
    /** A lock is created again while its pods use the cluster's Redis. On other nodes, its new pods would wait. */
    PODS_ON_CLUSTER,
    /** An update leaves out the {@code nodeSet} that the webhook has set, as {@code kubectl replace} does. */
    KEPT;

    /** The name of the decision in metrics, logs and audit annotations. */
    static final String DECISION = "bind";

    /** Empty if the request is not about a lock, or if the lock needs no change. */
    static Optional<LockBinding> decide(JsonNode request, InjectionSettings settings, Lookup lookup) {
        JsonNode lock = request.path("object");
        if (!isAboutALock(request) || lock.path("spec").hasNonNull("nodeSet")) {
            return Optional.empty();
        }
        String namespace = request.path("namespace").asText();
        String name = lock.path("metadata").path("name").asText();
        return switch (request.path("operation").asText()) {
            case "CREATE" ->
                Optional.of(
                        settings.hasClusterRedis() && lookup.hasPodsOnClusterRedis(namespace, name)
                                ? PODS_ON_CLUSTER
                                : OWN_NODES);
            case "UPDATE" -> isBound(request.path("oldObject")) ? Optional.of(KEPT) : Optional.empty();
            default -> Optional.empty();
        };
    }

    private static boolean isAboutALock(JsonNode request) {
        return DistributedLock.GROUP.equals(request.at("/kind/group").asText())
                && DistributedLock.KIND.equals(request.at("/kind/kind").asText())
                && request.path("subResource").asText().isEmpty()
                && request.at("/object/metadata").isObject();
    }

    private static boolean isBound(JsonNode lock) {
        return PodContract.OWN_NODE_SET.equals(lock.at("/spec/nodeSet").asText())
                && PodContract.OWN_NODE_SET.equals(lock.at("/metadata/labels")
                        .path(PodContract.NODES_LABEL)
                        .asText());
    }

    /** What the lock gets. */
    List<Addition> patch(JsonNode lock) {
        String nodes = this == PODS_ON_CLUSTER ? PodContract.CLUSTER_NODE_SET : PodContract.OWN_NODE_SET;
        List<Addition> patch = new ArrayList<>();
        patch.add(add(lock, "/metadata/labels", PodContract.NODES_LABEL, nodes));
        if (this != PODS_ON_CLUSTER) {
            patch.add(add(lock, "/spec", "nodeSet", nodes));
        }
        return patch;
    }

    /** A JSON patch cannot add to an object that is missing. */
    private static Addition add(JsonNode lock, String parent, String key, String value) {
        return lock.at(parent).isMissingNode() || lock.at(parent).isNull()
                ? new Addition(parent, Map.of(key, value))
                : new Addition(parent + '/' + key.replace("/", "~1"), value);
    }

    /** The name of the reason in metrics, logs and audit annotations. */
    String reasonName() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
