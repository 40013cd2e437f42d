package dev.holdfast.operator;

import dev.holdfast.operator.leader.LeaderElection;
import io.fabric8.kubernetes.api.model.ObjectMeta;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.coordination.v1.Lease;
import io.fabric8.kubernetes.api.model.coordination.v1.LeaseBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.net.HttpURLConnection;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Records whether this installation began with an operator of format 3 or older, and keeps this operator from starting
 * beside that version's sidecars. The chart can do neither under Argo CD, which renders every upgrade as a fresh
 * installation.
 *
 * <p>Each of those operators has left its leader election Lease behind, and each later one creates this record before it
 * campaigns. The record is a Lease too, because the operator already has the RBAC permissions for that kind.
 * Thread-safe.
 */
final class InstallationRecord {
    private static final String RECORD_LEASE_NAME = "holdfast-installation";
    private static final String UPGRADED_ANNOTATION = "holdfast.dev/upgraded";

    private final KubernetesClient client;
    private final String namespace;
    private volatile @Nullable Lease record;

    InstallationRecord(KubernetesClient client, String namespace) {
        this.client = client;
        this.namespace = namespace;
    }

    /**
     * Whether the installation was upgraded from format 3 or older. Its administrator has never agreed to trust wall
     * clocks. Returns true while there is no record, because that is the safe choice.
     */
    boolean wasUpgradedFromOldVersion() {
        Lease known = record;
        return known == null
                || !"false".equals(known.getMetadata().getAnnotations().get(UPGRADED_ANNOTATION));
    }

    /**
     * Reads the record, or creates it in a new installation. Call it each time before this replica joins the leader
     * election.
     *
     * @throws KubernetesClientException if a request fails
     */
    void load() {
        if (record == null) {
            // In this order. Another replica may create the record and then the election Lease between the two reads.
            boolean hasElectionLease = findLease(LeaderElection.LEASE_NAME) != null;
            record = hasElectionLease ? findLease(RECORD_LEASE_NAME) : create(false);
        }
    }

    /**
     * Records an upgrade from format 3 or older, unless a pod may still run a sidecar of that version. Call it after
     * {@link #load}, and join the leader election only if the result is empty.
     *
     * @param findPod returns such a pod. It is called only if the last operator seems to be that old
     * @return a message that explains why this operator must not start yet, and what to do
     * @throws KubernetesClientException if a request fails
     */
    Optional<String> recordUpgradeUnlessInUse(Supplier<Optional<Pod>> findPod) {
        load();
        if (record != null) {
            return Optional.empty();
        }
        Optional<ObjectMeta> pod = findPod.get().map(Pod::getMetadata);
        if (pod.isEmpty()) {
            record = create(true);
        }
        return pod.map(it -> "the Lease " + RECORD_LEASE_NAME
                + " is missing, so the installed Holdfast is older than the"
                + " last release, and pod " + it.getNamespace() + '/' + it.getName() + " uses it; first upgrade to"
                + " c9a72772 and restart your pods, or stop all pods that use locks; see compatibility/UPGRADING.md");
    }

    private Lease create(boolean isUpgraded) {
        try {
            return client.resource(new LeaseBuilder()
                            .withNewMetadata()
                            .withNamespace(namespace)
                            .withName(RECORD_LEASE_NAME)
                            .addToAnnotations(UPGRADED_ANNOTATION, Boolean.toString(isUpgraded))
                            .endMetadata()
                            .build())
                    .create();
        } catch (KubernetesClientException e) {
            // On a conflict, the record exists already.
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
