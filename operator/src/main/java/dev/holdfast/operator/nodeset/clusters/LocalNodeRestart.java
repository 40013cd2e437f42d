package dev.holdfast.operator.nodeset.clusters;

import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.clusters.LocalNodes.LocalNodeSnapshot;
import dev.holdfast.operator.nodeset.managed.NodeReplacement;
import dev.holdfast.operator.nodeset.managed.NodeReplacement.ReplacementPlan;
import dev.holdfast.operator.nodeset.redis.KeptKeysProgress;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.nodeset.redis.NodeClient.Credentials;
import dev.holdfast.redlock.internal.admin.RestartLease;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Replaces the pod of a {@link LocalNode} after its pod template has changed.
 *
 * <p>The same change reaches all clusters at once, and no PodDisruptionBudget spans clusters. To keep the quorum, a
 * voting node is therefore replaced only while all nodes vote and this cluster holds the {@link RestartLease}, a
 * cross-cluster restart lock. Thread-safe.
 */
final class LocalNodeRestart {

    /**
     * How long after requesting the restart lock the eviction may still start. The rest of the lock's duration is
     * reserved for the eviction and for the next reconciliation, which extends the lock.
     */
    private static final Duration MAX_EVICTION_DELAY = RestartLease.LENGTH.dividedBy(2);

    /**
     * Substrings of errors that show that a node runs with outdated credentials: Redis rejects the login, or Java
     * rejects a certificate that has expired or comes from another CA.
     */
    private static final List<String> CREDENTIAL_MISMATCH_ERRORS =
            List.of("WRONGPASS", "certification path", "Path does not chain", "Signature does not match", "NotAfter:");

    private final NodeClient nodeClient;
    private final NodeReplacement nodeReplacement;

    LocalNodeRestart(NodeClient nodeClient, NodeReplacement nodeReplacement) {
        this.nodeClient = nodeClient;
        this.nodeReplacement = nodeReplacement;
    }

    /**
     * Updates the readiness gate of this cluster's Redis pod, and evicts the pod if its template is outdated. Unless
     * {@link #canSkipRestartLock} is true, the eviction waits until all Redis nodes count toward the quorum, the others
     * have the kept keys, and this cluster holds the cross-cluster restart lock. The returned plan counts only this cluster's node.
     */
    ReplacementPlan updatePodReadinessAndEvictIfOutdated(
            LocalNodeSnapshot localNodeSnapshot,
            Credentials credentials,
            List<Node> nodeStates,
            KeptKeysProgress keptKeys,
            ApplyErrors errors) {
        LocalNode node = localNodeSnapshot.node();
        if (localNodeSnapshot.statefulSet().isEmpty()) {
            return planWaitingFor("Redis node " + node.name() + " has a StatefulSet");
        }
        StatefulSet statefulSet = localNodeSnapshot.statefulSet().get();
        Node own = nodeStates.get(node.nodeIndex());
        List<Node> asPod = List.of(new Node(node.objectName(), own.address(), own.state(), own.reason(), null));
        // The budget covers only this pod, so keeping it unready would not protect the other nodes' kept keys.
        errors.runOrThrowIfTransient(
                "Pod", () -> nodeReplacement.syncReadinessGates(List.of(statefulSet), asPod, KeptKeysProgress.NONE));
        boolean isTerminating = localNodeSnapshot
                .pod()
                .map(pod -> pod.getMetadata().getDeletionTimestamp() != null)
                .orElse(true);
        if (isTerminating || own.state() != State.Voting) {
            callRestartLock(node, credentials, turn -> {
                turn.extend();
                return true;
            });
        }
        ReplacementPlan.NodeUpdateState nodeUpdateState =
                ReplacementPlan.NodeUpdateState.of(statefulSet, ReplacementPlan.VoteState.UNKNOWN);
        if (nodeUpdateState.isUpToDate()) {
            return new ReplacementPlan(1, 1, Optional.empty(), Optional.empty());
        }
        if (isTerminating || !nodeUpdateState.isOutdated()) {
            return planWaitingFor("Redis node " + node.name() + " has a new pod");
        }
        if (localNodeSnapshot.credentialsError().isPresent()) {
            return planWaitingFor("the credentials are corrected");
        }
        Optional<String> obstacle =
                canSkipRestartLock(own, localNodeSnapshot.pod().orElseThrow())
                        ? Optional.empty()
                        : describeWaitForNonVotingNode(nodeStates)
                                .or(() -> describeWaitForKeptKeys(own, keptKeys))
                                .or(() -> acquireRestartLock(node, credentials));
        if (obstacle.isPresent()) {
            return planWaitingFor(obstacle.get());
        }
        errors.applyAndRecordFailure("Eviction", () -> nodeReplacement.evictIfOutdated(node.set(), statefulSet));
        return new ReplacementPlan(1, 0, Optional.of(node.objectName()), Optional.empty());
    }

    /**
     * Whether this cluster's Redis node can be restarted without the cross-cluster restart lock. True in these cases:
     *
     * <ul>
     *   <li>The node is quarantined, so it does not count toward the quorum anyway.
     *   <li>The node is unreachable, and its containers are not ready.
     *   <li>The node runs with an outdated password or certificate. Waiting for the restart lock would deadlock,
     *       because the operator cannot acquire it on such nodes until they restart.
     * </ul>
     *
     * <p>Any other unreachable node needs the lock, because it may still serve other clusters.
     */
    static boolean canSkipRestartLock(Node localNodeState, Pod pod) {
        String reason = Objects.requireNonNullElse(localNodeState.reason(), "");
        return switch (localNodeState.state()) {
            case Voting -> false;
            case Quarantined -> true;
            case Unreachable ->
                !areContainersReady(pod) || CREDENTIAL_MISMATCH_ERRORS.stream().anyMatch(reason::contains);
        };
    }

    private static boolean areContainersReady(Pod pod) {
        return Stream.ofNullable(pod.getStatus())
                .flatMap(status -> status.getConditions().stream())
                .anyMatch(it ->
                        it.getType().equals("ContainersReady") && it.getStatus().equals("True"));
    }

    private static Optional<String> describeWaitForNonVotingNode(List<Node> nodeStates) {
        return nodeStates.stream()
                .filter(node -> node.state() != State.Voting)
                .findFirst()
                .map(node -> "Redis node " + node.name() + " votes again");
    }

    /** Of the nodes that lack kept keys, only the latest to restart may be replaced, because it has the fewest. */
    private static Optional<String> describeWaitForKeptKeys(Node own, KeptKeysProgress keptKeys) {
        return keptKeys.awaitedNodes().stream()
                .findFirst()
                .filter(node -> !node.equals(own.name()))
                .map(KeptKeysProgress::describeWaitFor);
    }

    /**
     * Acquires the cross-cluster restart lock, and checks again that all Redis nodes count toward the quorum.
     *
     * @return what the restart must wait for, or empty if the node may be stopped now
     */
    private Optional<String> acquireRestartLock(LocalNode node, Credentials credentials) {
        long startNanos = System.nanoTime();
        if (!callRestartLock(node, credentials, RestartLease::take)) {
            return Optional.of("another cluster has replaced its Redis node");
        }
        // Inspect again, because the previous holder of the restart lock may have stopped its node in the meantime.
        return describeWaitForNonVotingNode(
                        nodeClient.inspect(node.set(), credentials).nodes())
                .or(() -> Optional.of("the Redis nodes answer faster")
                        .filter(_ -> System.nanoTime() - startNanos > MAX_EVICTION_DELAY.toNanos()));
    }

    private boolean callRestartLock(LocalNode node, Credentials credentials, Function<RestartLease, Boolean> work) {
        return nodeClient.withAdminAccess(
                node.set(),
                credentials,
                shared -> work.apply(new RestartLease(shared.set(NodeSetNames.uid(node.set())), node.name())));
    }

    private static ReplacementPlan planWaitingFor(String awaitedCondition) {
        return new ReplacementPlan(1, 0, Optional.empty(), Optional.of(awaitedCondition));
    }
}
