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
 * Creates the RedisNodeSet of a namespace that asks for its own nodes. The set then belongs to the team: it has no
 * owner, and the operator never changes or deletes it. Thread-safe.
 */
public final class OwnNodeSet {

    private final KubernetesClient client;
    private final Map<String, Object> spec;

    /** @param spec the fields that differ from the defaults; the API server validates them */
    public OwnNodeSet(KubernetesClient client, Map<String, Object> spec) {
        this.client = client;
        this.spec = spec;
    }

    /** Whether the webhook has bound the lock to this set. An author who names the set also has to apply it. */
    public static boolean isWantedBy(DistributedLock lock) {
        Map<String, String> labels = lock.getMetadata().getLabels();
        return PodContract.OWN_NODE_SET.equals(lock.getSpec().nodeSet())
                && labels != null
                && PodContract.OWN_NODE_SET.equals(labels.get(PodContract.NODES_LABEL));
    }

    /**
     * Does nothing if the set exists.
     *
     * @throws KubernetesClientException if the API server refuses the set or does not answer
     */
    public void create(String namespace) {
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
            // The team or another lock was first, and the cache does not show the set yet.
            if (e.getCode() != HttpURLConnection.HTTP_CONFLICT) {
                throw e;
            }
        }
    }
}
