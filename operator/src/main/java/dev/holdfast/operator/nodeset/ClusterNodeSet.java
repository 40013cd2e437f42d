package dev.holdfast.operator.nodeset;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.redlock.redis.NodeUser;
import io.fabric8.kubernetes.api.model.GenericKubernetesResource;
import io.fabric8.kubernetes.api.model.GenericKubernetesResourceBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.fabric8.kubernetes.client.dsl.base.ResourceDefinitionContext;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Applies the RedisNodeSet of the cluster's Redis, which all locks without a {@code nodeSet} use. */
public final class ClusterNodeSet {

    /**
     * The annotation with a hash of the last applied configuration. The operator does not apply it again, so that users
     * can edit the set.
     */
    private static final String APPLIED = "holdfast.dev/applied";

    private static final int INVALID = 422;

    private static final Logger log = LoggerFactory.getLogger(ClusterNodeSet.class);

    private ClusterNodeSet() {}

    /**
     * Creates the set if there is none, and updates it if its configuration has changed. Call it again and again, because
     * the API server may refuse the configuration, and a user may delete the set.
     *
     * @param namespace the operator's namespace
     * @param spec the fields that differ from the defaults; the API server validates them
     */
    public static void apply(
            KubernetesClient client, EventRecorder events, String namespace, Map<String, Object> spec) {
        GenericKubernetesResource wanted = new GenericKubernetesResourceBuilder()
                .withApiVersion(DistributedLock.API_VERSION)
                .withKind(RedisNodeSet.KIND)
                .withNewMetadata()
                .withName(PodContract.CLUSTER_NODE_SET)
                .withNamespace(namespace)
                .addToAnnotations(APPLIED, NodeUser.hash(Serialization.asJson(spec)))
                .endMetadata()
                .addToAdditionalProperties("spec", spec)
                .build();
        var set = client.genericKubernetesResources(ResourceDefinitionContext.fromResourceType(RedisNodeSet.class))
                .inNamespace(namespace)
                .resource(wanted);
        GenericKubernetesResource found = null;
        try {
            found = set.get();
            if (found == null
                    || !SecretStore.annotation(found, APPLIED).equals(SecretStore.annotation(wanted, APPLIED))) {
                set.forceConflicts().serverSideApply();
            }
        } catch (KubernetesClientException e) {
            String reason =
                    e.getStatus() == null ? e.getMessage() : e.getStatus().getMessage();
            String message = "the API server refuses the chart's clusterNodeSet: " + reason;
            if (found == null || e.getCode() != INVALID) {
                log.warn(
                        e.getStatus() == null
                                ? "cannot apply the chart's clusterNodeSet; the operator tries again: " + reason
                                : message);
            } else {
                events.warning(
                        found,
                        "ConfigurationRefused",
                        SecretStore.annotation(wanted, APPLIED).substring(0, 8),
                        message + "; the old configuration stays");
            }
        }
    }
}
