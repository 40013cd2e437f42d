package dev.holdfast.operator;

import io.fabric8.kubernetes.api.model.coordination.v1.Lease;
import io.fabric8.kubernetes.api.model.coordination.v1.LeaseBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.net.HttpURLConnection;
import org.jspecify.annotations.Nullable;

/**
 * Records whether this installation was upgraded, which means that an old operator version (compatibility format 3 or
 * older) has run in this namespace. The chart cannot tell, because Argo CD renders every upgrade as a fresh
 * installation.
 *
 * <p>Each of those older operators has left its leader election Lease behind. So the first newer operator checks for
 * that Lease before it campaigns, and stores the result. The record is a Lease too, because the operator already has
 * the RBAC permissions for that kind. Thread-safe.
 */
final class InstallationRecord {
    private static final String RECORD_LEASE_NAME = "holdfast-installation";
    private static final String UPGRADED_ANNOTATION = "holdfast.dev/upgraded";

    private final KubernetesClient client;
    private final String namespace;
    private volatile @Nullable Boolean wasUpgradedFromOldVersion;

    InstallationRecord(KubernetesClient client, String namespace) {
        this.client = client;
        this.namespace = namespace;
    }

    /**
     * Whether the installation was upgraded from compatibility format 3 or older. Such an installation keeps the older
     * default settings. Returns true until {@link #loadOrCreateOnce} succeeds, because those defaults are the conservative choice.
     */
    boolean wasUpgradedFromOldVersion() {
        return !Boolean.FALSE.equals(wasUpgradedFromOldVersion);
    }

    /**
     * Reads the installation record, or creates it if there is none. Call it each time before this replica joins the
     * leader election.
     *
     * @return true if this call loaded the record, false if an earlier call already had
     * @throws KubernetesClientException if a request fails
     */
    boolean loadOrCreateOnce() {
        if (wasUpgradedFromOldVersion != null) {
            return false;
        }
        Lease found = findLease(RECORD_LEASE_NAME);
        Lease record = found == null ? create(findLease(LeaderElection.LEASE_NAME) != null) : found;
        wasUpgradedFromOldVersion =
                !"false".equals(record.getMetadata().getAnnotations().get(UPGRADED_ANNOTATION));
        return true;
    }

    private Lease create(boolean hasElectionLease) {
        try {
            return client.resource(new LeaseBuilder()
                            .withNewMetadata()
                            .withNamespace(namespace)
                            .withName(RECORD_LEASE_NAME)
                            .addToAnnotations(UPGRADED_ANNOTATION, Boolean.toString(hasElectionLease))
                            .endMetadata()
                            .build())
                    .create();
        } catch (KubernetesClientException e) {
            // On a conflict, another replica created the record first. Use its record: that replica may also have
            // created the election Lease, which this one has then mistaken for a sign of an upgrade.
            Lease other = e.getCode() == HttpURLConnection.HTTP_CONFLICT ? findLease(RECORD_LEASE_NAME) : null;
            if (other == null) {
                throw e;
            }
            return other;
        }
    }

    private @Nullable Lease findLease(String name) {
        return client.leases().inNamespace(namespace).withName(name).get();
    }
}
