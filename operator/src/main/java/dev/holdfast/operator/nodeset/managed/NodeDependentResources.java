package dev.holdfast.operator.nodeset.managed;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.ManagedResources;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.api.Orphans;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.Service;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.api.model.networking.v1.NetworkPolicy;
import io.fabric8.kubernetes.api.model.policy.v1.PodDisruptionBudget;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.javaoperatorsdk.operator.api.reconciler.Context;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;

/**
 * The dependent resources through which the operator applies the Services, StatefulSets, PodDisruptionBudgets and
 * NetworkPolicies of Redis nodes. One instance serves all node sets. Thread-safe.
 */
public final class NodeDependentResources {

    /** The API group whose presence identifies OpenShift. Discovering it needs no special permission. */
    private static final String OPENSHIFT_SECURITY_API_GROUP = "security.openshift.io";

    public final ManagedResources<Service, RedisNodeSet> services = new ManagedResources<>(Service.class);
    public final ManagedResources<StatefulSet, RedisNodeSet> statefulSets;
    public final ManagedResources<PodDisruptionBudget, RedisNodeSet> disruptionBudgets =
            new ManagedResources<>(PodDisruptionBudget.class, NodeDependentResources::isBudgetOf);
    public final ManagedResources<NetworkPolicy, RedisNodeSet> networkPolicies =
            new ManagedResources<>(NetworkPolicy.class);

    /** Whether the cluster assigns user and group IDs to pods and rejects fixed ones, as OpenShift does. */
    public final boolean platformAssignsUserIds;

    public NodeDependentResources(KubernetesClient client) {
        this.statefulSets = new ManagedResources<>(
                StatefulSet.class, (_, _) -> false, new NodeVolumes(client)::checkVolumeNotRestored);
        this.platformAssignsUserIds = client.hasApiGroup(OPENSHIFT_SECURITY_API_GROUP, true);
    }

    /**
     * Whether a Secret belongs to this node set: it has an owner reference to the set, or it has no owner and the set
     * is already bootstrapped. If the set is not bootstrapped yet, an ownerless Secret was restored from a backup
     * together with the set, and belongs to the original set.
     */
    public static boolean ownsSecret(RedisNodeSet set, Secret secret) {
        return secret.hasOwnerReferenceFor(set) || (Orphans.isOrphan(secret) && NodeBootstrap.isBootstrapped(set));
    }

    /** Returns the cached StatefulSets of a set's Redis nodes, sorted by name. */
    public static List<StatefulSet> statefulSetsOf(RedisNodeSet set, Context<RedisNodeSet> context) {
        return context.getSecondaryResourcesAsStream(StatefulSet.class)
                .filter(node ->
                        NodeSetNames.isNodeStatefulSet(set, node.getMetadata().getName()))
                .sorted(Comparator.comparing(node -> node.getMetadata().getName()))
                .toList();
    }

    /** Whether the set's PodDisruptionBudget currently allows an eviction, or is disabled. */
    public static boolean allowsEviction(RedisNodeSet set, Context<RedisNodeSet> context) {
        return !set.getSpec().wantsDisruptionBudget()
                || context.getSecondaryResourcesAsStream(PodDisruptionBudget.class)
                        .filter(budget -> isBudgetOf(set, budget))
                        .anyMatch(budget -> budget.getStatus() != null
                                && Objects.requireNonNullElse(budget.getStatus().getDisruptionsAllowed(), 0) > 0);
    }

    private static boolean isBudgetOf(RedisNodeSet set, PodDisruptionBudget budget) {
        return budget.getMetadata().getName().equals(NodeSetNames.of(set).disruptionBudgetAndNetworkPolicyName());
    }
}
