package dev.holdfast.operator.nodeset;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import io.fabric8.kubernetes.api.model.GenericKubernetesResourceBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.fabric8.kubernetes.client.dsl.base.ResourceDefinitionContext;
import java.net.HttpURLConnection;
import java.util.Map;

/**
 * Creates a dedicated RedisNodeSet for a namespace that requests its own Redis nodes. The set then belongs to the
 * namespace's team: it has no owner reference, and the operator never updates or deletes it. Thread-safe.
 */
public final class DedicatedNodeSetCreator {

    private final KubernetesClient client;
    private final Map<String, Object> spec;

    /**
     * Sets the spec with which dedicated node sets are created.
     *
     * @param spec the fields that differ from the defaults; the API server validates them
     */
    public DedicatedNodeSetCreator(KubernetesClient client, Map<String, Object> spec) {
        this.client = client;
        this.spec = spec;
    }

    /**
     * Whether the webhook has bound the lock to the namespace's dedicated set, so that the operator must create that
     * set. Users who name the set in the lock themselves must also create it.
     */
    public static boolean isRequestedBy(DistributedLock lock) {
        Map<String, String> labels = lock.getMetadata().getLabels();
        return PodContract.OWN_NODE_SET.equals(lock.getSpec().nodeSet())
                && labels != null
                && PodContract.OWN_NODE_SET.equals(labels.get(PodContract.NODES_LABEL));
    }

    /**
     * Creates the dedicated node set in a namespace, unless it exists.
     *
     * @throws KubernetesClientException if the API server rejects the set or does not respond
     */
    public void createIfAbsent(String namespace) {
        try {
            client.genericKubernetesResources(ResourceDefinitionContext.fromResourceType(RedisNodeSet.class))
                    .inNamespace(namespace)
                    .resource(new GenericKubernetesResourceBuilder()
                            .withApiVersion(DistributedLock.API_VERSION)
                            .withKind(RedisNodeSet.KIND)
                            .withNewMetadata()
                            .withName(PodContract.OWN_NODE_SET)
                            .withNamespace(namespace)
                            .addToLabels(PodContract.NODES_LABEL, PodContract.OWN_NODE_SET)
                            .endMetadata()
                            .addToAdditionalProperties("spec", spec)
                            .build())
                    .create();
        } catch (KubernetesClientException e) {
            // A conflict means that a user or another lock's reconciliation created the set, and the cache is stale.
            if (e.getCode() != HttpURLConnection.HTTP_CONFLICT) {
                throw e;
            }
        }
    }
}
