package dev.holdfast.operator.access;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.nodeset.CapacityCondition;
import dev.holdfast.operator.nodeset.Tenants;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.redlock.internal.admission.EarlyAdmission;
import io.javaoperatorsdk.operator.processing.event.source.informer.InformerEventSource;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/**
 * The tenants of the cluster's Redis: the pods of all namespaces. Each namespace has its own Redis ACL user and its own
 * logical node set, which is a separate key space with its own quorum on the shared Redis nodes.
 */
record ClusterWideTenants(
        RedisNodeSet set,
        NodeSetSecrets secrets,
        InformerEventSource<DistributedLock, RedisNodeSet> locks,
        NamespaceNodeSets namespaceNodeSets,
        Runnable requestReconcile)
        implements Tenants {

    /**
     * Updates the Redis ACL users of all namespaces. Adds nothing to {@code errors}: the API server may reject one
     * namespace's Secret forever, and that must not show in the status of a node set that all namespaces share.
     */
    @Override
    public NodeFiles updateUsers(ApplyErrors errors) {
        return namespaceNodeSets.reconcileUsers(set, secrets);
    }

    @Override
    public boolean isRotatingPassword(NodeFiles files) {
        return secrets.isRotatingPassword(set, files);
    }

    @Override
    public boolean spansAllNamespaces() {
        return true;
    }

    @Override
    public List<Node> requireNodesToVoteInAllNamespaces(List<Node> nodeStates, Set<String> readyNodeNames) {
        return namespaceNodeSets.refreshVotingNodesPerNamespace(nodeStates, readyNodeNames);
    }

    @Override
    public Set<String> logicalSetUidsWithNonVotingNodes() {
        return namespaceNodeSets.setUidsWithNonVotingNodes();
    }

    @Override
    public Function<String, Optional<EarlyAdmission>> earlyQuarantineEndPolicies() {
        return namespaceNodeSets.earlyQuarantineEndPolicies();
    }

    @Override
    public void recordExpectedQuorumTimes(Map<String, Instant> byUid) {
        namespaceNodeSets.recordExpectedQuorumTimes(byUid);
    }

    @Override
    public Optional<CapacityCondition> capacityCondition() {
        return Optional.of(namespaceNodeSets
                .monitorRedisLoadAndGetCapacityCondition(requestReconcile)
                .orElseGet(() -> CapacityCondition.forPodCount(
                        namespaceNodeSets.maxConnectionsPerNode(), set.getSpec().pods())));
    }

    @Override
    public String inUseConditionMessage() {
        long count = locks.list(lock -> lock.getSpec().nodeSet() == null)
                .map(lock -> lock.getMetadata().getNamespace())
                .distinct()
                .count();
        return count == 0 ? "" : "locks of " + count + (count == 1 ? " namespace" : " namespaces") + " use it";
    }

    @Override
    public boolean isNamespaceCleanupComplete() {
        return namespaceNodeSets.isNamespaceCleanupComplete();
    }
}
