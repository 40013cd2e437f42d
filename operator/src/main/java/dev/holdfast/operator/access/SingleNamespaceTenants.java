package dev.holdfast.operator.access;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.nodeset.CapacityCondition;
import dev.holdfast.operator.nodeset.Tenants;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.redlock.internal.admin.NodeUser;
import dev.holdfast.redlock.internal.admin.NodeUser.Rights;
import io.javaoperatorsdk.operator.processing.event.source.informer.InformerEventSource;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The tenants of a node set that serves only its own namespace. All sidecars share one Redis user and one key space.
 */
record SingleNamespaceTenants(
        RedisNodeSet set, NodeSetSecrets secrets, InformerEventSource<DistributedLock, RedisNodeSet> locks)
        implements Tenants {

    private static final String REDIS_USER_NAME = "holdfast";

    /** Maximum number of lock names that the set's status lists. */
    private static final int MAX_LISTED_LOCKS = 10;

    @Override
    public NodeFiles updateUsers(ApplyErrors errors) {
        return secrets.reconcileUsers(set, this::withSingleSidecarUser, errors);
    }

    private NodeFiles withSingleSidecarUser(NodeFiles files) {
        List<String> hashes = files.users().stream()
                .flatMap(user -> user.passwordHashes().stream())
                .toList();
        return files.withUsersAndFunctions(
                List.of(new NodeUser(
                        REDIS_USER_NAME, Rights.SCRIPTS, set.getMetadata().getUid(), hashes)),
                "");
    }

    @Override
    public boolean isRotatingPassword(NodeFiles files) {
        return secrets.isRotatingPassword(set, files);
    }

    @Override
    public boolean spansAllNamespaces() {
        return false;
    }

    @Override
    public List<Node> requireNodesToVoteInAllNamespaces(List<Node> nodeStates, Set<String> readyNodeNames) {
        return nodeStates;
    }

    @Override
    public Set<String> logicalSetUidsWithNonVotingNodes() {
        return Set.of();
    }

    @Override
    public Optional<CapacityCondition> capacityCondition() {
        return Optional.empty();
    }

    @Override
    public String inUseConditionMessage() {
        List<String> names = locks.getSecondaryResources(set).stream()
                .map(lock -> lock.getMetadata().getName())
                .sorted()
                .toList();
        String named = names.stream().limit(MAX_LISTED_LOCKS).collect(Collectors.joining(", "));
        return switch (names.size()) {
            case 0 -> "";
            case 1 -> "lock " + named + " uses it";
            default ->
                "locks " + named
                        + (names.size() > MAX_LISTED_LOCKS ? " and " + (names.size() - MAX_LISTED_LOCKS) + " more" : "")
                        + " use it";
        };
    }

    @Override
    public boolean isNamespaceCleanupComplete() {
        return true;
    }
}
