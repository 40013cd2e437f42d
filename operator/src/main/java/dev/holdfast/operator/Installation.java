package dev.holdfast.operator;

import io.fabric8.kubernetes.api.model.coordination.v1.Lease;
import io.fabric8.kubernetes.api.model.coordination.v1.LeaseBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.net.HttpURLConnection;
import org.jspecify.annotations.Nullable;

/**
 * Knows whether an operator of format 3 or older has run in this namespace. The chart cannot tell, because Argo CD renders
 * every upgrade as an installation. Each of those operators has left the Lease of its election, so the first newer one looks
 * for that before it campaigns, and records the result. The record is a Lease too, for which it has the rights. Thread-safe.
 */
final class Installation {
    private static final String NAME = "holdfast-installation";
    private static final String UPGRADED = "holdfast.dev/upgraded";

    private final KubernetesClient client;
    private final String namespace;
    private volatile @Nullable Boolean isUpgraded;

    Installation(KubernetesClient client, String namespace) {
        this.client = client;
        this.namespace = namespace;
    }

    /** True until it is known, because the older defaults surprise nobody. */
    boolean isUpgraded() {
        return !Boolean.FALSE.equals(isUpgraded);
    }

    /**
     * Reads the record, or creates it. Call it before each campaign.
     *
     * @return whether this call has found out
     * @throws KubernetesClientException if a request fails
     */
    boolean load() {
        if (isUpgraded != null) {
            return false;
        }
        Lease found = find(NAME);
        Lease record = found == null ? create(find(LeaderElection.LEASE) != null) : found;
        isUpgraded = !"false".equals(record.getMetadata().getAnnotations().get(UPGRADED));
        return true;
    }

    private Lease create(boolean hasElection) {
        try {
            return client.resource(new LeaseBuilder()
                            .withNewMetadata()
                            .withNamespace(namespace)
                            .withName(NAME)
                            .addToAnnotations(UPGRADED, Boolean.toString(hasElection))
                            .endMetadata()
                            .build())
                    .create();
        } catch (KubernetesClientException e) {
            // Another replica was faster, and the election may be its own.
            Lease other = e.getCode() == HttpURLConnection.HTTP_CONFLICT ? find(NAME) : null;
            if (other == null) {
                throw e;
            }
            return other;
        }
    }

    private @Nullable Lease find(String name) {
        return client.leases().inNamespace(namespace).withName(name).get();
    }
}
