package dev.holdfast.operator.nodeset;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.redlock.internal.admission.EarlyAdmission;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import io.javaoperatorsdk.operator.processing.event.source.informer.InformerEventSource;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The namespaces whose pods may use a node set: either the set's own namespace, or all namespaces. An instance serves
 * one reconciliation. Its methods may block on the API server and Redis.
 */
public interface Tenants {

    /**
     * Updates the Redis ACL users: first in the nodes' Secret, then on the running nodes, then in the sidecars'
     * Secrets. This order ensures that no sidecar gets a password that the nodes do not know.
     *
     * @param errors collects the rejected Secret writes that the set's status must report
     * @return the files that the Redis nodes load at startup
     */
    NodeFiles updateUsers(ApplyErrors errors);

    /** Whether a password rotation is in progress, so that the nodes still accept an old password. */
    boolean isRotatingPassword(NodeFiles files);

    /** Whether pods of every namespace must be able to reach the Redis nodes. */
    boolean spansAllNamespaces();

    /**
     * Returns the node states, adjusted so that a Redis node is reported as voting only if it also counts toward the
     * quorum of each namespace's logical node set. Call it only after the bootstrap.
     *
     * @param nodeStates the state of the nodes on the set itself
     * @param readyNodeNames the nodes whose pods are Ready
     */
    List<Node> requireNodesToVoteInAllNamespaces(List<Node> nodeStates, Set<String> readyNodeNames);

    /**
     * Returns the UIDs of the logical node sets in which at least one reachable Redis node does not count toward the
     * quorum. A logical node set is one namespace's share of the Redis nodes, with its own keys and quarantine.
     */
    Set<String> logicalSetUidsWithNonVotingNodes();

    /** Returns the policies that may end a quarantine early, by the UID of a logical set or of the set itself. */
    default Function<String, Optional<EarlyAdmission>> earlyQuarantineEndPolicies() {
        return _ -> Optional.empty();
    }

    /** Records when each logical set that lacks a quorum is expected to regain it. */
    default void recordExpectedQuorumTimes(Map<String, Instant> byUid) {}

    /**
     * Returns the condition that says whether the Redis nodes have enough memory and connections, or empty if that is
     * not checked for this set.
     */
    Optional<CapacityCondition> capacityCondition();

    /** Returns a status message that describes the locks that use the set, or an empty string if there are none. */
    String inUseConditionMessage();

    /**
     * Returns false while the Redis user and keys of a deleted namespace are still to be removed. No event signals the
     * progress of that, so the reconciler polls more often meanwhile.
     */
    boolean isNamespaceCleanupComplete();

    /** Looks up the namespaces that may use a node set. Thread-safe. */
    interface Directory {
        Tenants of(RedisNodeSet set);
    }

    /**
     * The caches and callbacks that the reconciler provides to the {@link Directory}.
     *
     * @param sets returns all existing node sets
     * @param locks all locks, each mapped to the set that it names
     */
    record DirectoryContext(
            Supplier<Stream<RedisNodeSet>> sets,
            InformerEventSource<DistributedLock, RedisNodeSet> locks,
            SecretStore secrets,
            EventRecorder events,
            Consumer<ResourceID> requestReconcile) {}
}
