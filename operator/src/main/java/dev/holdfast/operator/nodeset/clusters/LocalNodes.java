package dev.holdfast.operator.nodeset.clusters;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.nodeset.clusters.LocalNodeFiles.UnusableCredentialsException;
import dev.holdfast.operator.nodeset.external.ExternalCredentialsSecret;
import dev.holdfast.operator.nodeset.managed.NodeDependentResources;
import dev.holdfast.operator.nodeset.managed.NodeReplacement;
import dev.holdfast.operator.nodeset.managed.NodeReplacement.ReplacementPlan;
import dev.holdfast.operator.nodeset.redis.KeptKeysProgress;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.javaoperatorsdk.operator.api.reconciler.Context;
import java.time.Clock;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Creates, updates and restarts the Redis node that this cluster contributes to each multi-cluster node set.
 * Thread-safe.
 */
public final class LocalNodes {

    private final String clusterName;
    private final Clock wallClock;
    private final NodeDependentResources dependentResources;
    private final EventRecorder events;
    private final LocalNodeRestart localNodeRestart;

    /**
     * A snapshot of the StatefulSet and pod of this cluster's Redis node. It is taken after the objects are applied and
     * before the Redis nodes are inspected. If it were taken after the inspection, a pod that has just been replaced
     * would appear to count toward the quorum because its predecessor did.
     *
     * @param credentialsError why the credentials are unusable, if they are; the node's files and pod template are then
     *     left unchanged
     */
    public record LocalNodeSnapshot(
            LocalNode node, Optional<String> credentialsError, Optional<StatefulSet> statefulSet, Optional<Pod> pod) {}

    /**
     * Creates the manager of this cluster's Redis nodes.
     *
     * @param clusterName the name of this cluster; empty if it has none
     */
    public LocalNodes(
            String clusterName,
            Clock wallClock,
            NodeDependentResources dependentResources,
            NodeClient nodes,
            NodeReplacement replacement,
            EventRecorder events) {
        this.clusterName = clusterName;
        this.wallClock = wallClock;
        this.dependentResources = dependentResources;
        this.events = events;
        this.localNodeRestart = new LocalNodeRestart(nodes, replacement);
    }

    /**
     * Creates or updates the Kubernetes objects of this cluster's Redis node. Returns empty if this cluster runs no
     * node of the set.
     */
    public Optional<LocalNodeSnapshot> apply(
            RedisNodeSet set,
            ExternalCredentialsSecret credentialsSecret,
            SecretStore store,
            Context<RedisNodeSet> context,
            ApplyErrors errors) {
        return LocalNode.of(set, clusterName).map(node -> {
            errors.applyAndRecordFailure(
                    "Service", () -> dependentResources.services.apply(set, List.of(node.service()), context));
            errors.applyAndRecordFailure(
                    "NetworkPolicy",
                    () -> dependentResources.networkPolicies.apply(set, List.of(node.networkPolicy()), context));
            errors.applyAndRecordFailure(
                    "PodDisruptionBudget",
                    () -> dependentResources.disruptionBudgets.apply(set, node.disruptionBudgets(), context));
            Optional<String> credentialsError = Optional.empty();
            try {
                LocalNodeFiles files = LocalNodeFiles.of(node, credentialsSecret, wallClock.instant());
                files.imminentCaExpiry(wallClock.instant())
                        .ifPresent(end -> warnOfCaExpiry(set, credentialsSecret, end));
                errors.applyOrThrowIfTransient("Secret", () -> files.write(store, wallClock.instant()))
                        .ifPresent(fingerprint -> errors.applyAndRecordFailure(
                                "StatefulSet", () -> applyStatefulSet(node, fingerprint, context)));
            } catch (UnusableCredentialsException e) {
                credentialsError = Optional.of(String.valueOf(e.getMessage()));
            }
            return new LocalNodeSnapshot(
                    node,
                    credentialsError,
                    findCached(context, StatefulSet.class, node.objectName()),
                    findCached(context, Pod.class, NodeSetNames.podName(node.objectName())));
        });
    }

    /**
     * Records a warning Event that the CA expires soon. Kubernetes drops Events after an hour, and the next
     * reconciliation then records it again.
     */
    private void warnOfCaExpiry(RedisNodeSet set, ExternalCredentialsSecret credentialsSecret, Instant expiresAt) {
        events.warning(
                set,
                "AuthorityExpiring",
                Long.toString(expiresAt.getEpochSecond()),
                "the CA in Secret " + credentialsSecret.name() + " expires at " + expiresAt
                        + "; renew it in all clusters before then");
    }

    private void applyStatefulSet(LocalNode node, String fingerprint, Context<RedisNodeSet> context) {
        List<StatefulSet> present = findCached(context, StatefulSet.class, node.objectName()).stream()
                .toList();
        dependentResources.statefulSets.apply(
                node.set(),
                List.of(node.statefulSet(fingerprint, dependentResources.platformAssignsUserIds, present)),
                context);
    }

    private static <R extends HasMetadata> Optional<R> findCached(
            Context<RedisNodeSet> context, Class<R> kind, String name) {
        return context.getSecondaryResourcesAsStream(kind)
                .filter(found -> found.getMetadata().getName().equals(name))
                .findAny();
    }

    /**
     * Makes the pod of this cluster's Redis node Ready or not, depending on whether the node counts toward the quorum.
     * Also evicts the pod if its template is outdated and the quorum can spare the node now.
     */
    public ReplacementPlan updatePodReadinessAndEvictIfOutdated(
            LocalNodeSnapshot localNodeSnapshot,
            NodeClient.Credentials credentials,
            List<Node> nodeStates,
            KeptKeysProgress keptKeys,
            ApplyErrors errors) {
        return localNodeRestart.updatePodReadinessAndEvictIfOutdated(
                localNodeSnapshot, credentials, nodeStates, keptKeys, errors);
    }
}
