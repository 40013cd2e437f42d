package dev.holdfast.operator.nodeset;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.clusters.ClusterAgreement;
import dev.holdfast.operator.nodeset.clusters.LocalNodeCondition;
import dev.holdfast.operator.nodeset.managed.NodeBootstrap.Progress;
import dev.holdfast.operator.nodeset.managed.NodeReplacement.ReplacementPlan;
import dev.holdfast.operator.nodeset.placement.SpreadCondition;
import dev.holdfast.operator.nodeset.redis.KeptKeysProgress;
import dev.holdfast.redlock.internal.protocol.FailureCause;
import io.fabric8.kubernetes.api.model.Condition;
import java.time.Clock;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Collects the results of one reconciliation, and builds the RedisNodeSet's status from them. The reconciliation steps
 * set the fields directly. Not thread-safe.
 */
final class NodeSetStatusBuilder {

    private final RedisNodeSet set;
    final Progress bootstrapProgress;

    /** The state of each Redis node. Empty before the bootstrap, and if the nodes' Secret could not be written. */
    final List<Node> nodes;

    /** The machine-readable cause of why a Redis node does not count toward the quorum, by node name. */
    Map<String, FailureCause> failureCausesByNode = Map.of();

    /**
     * The progress of the rolling update. Empty before the bootstrap, and if the operator runs none of the set's nodes.
     */
    Optional<ReplacementPlan> rollingUpdatePlan = Optional.empty();

    /**
     * The message of the {@code InUse} condition, which describes the locks that use the set. Empty if there are none.
     */
    String inUseConditionMessage = "";

    /** A message that lists the objects that the API server rejected. Empty if there are none. */
    String applyErrorMessage = "";

    /** Whether a password rotation is in progress, so that the nodes accept both the old and the new password. */
    boolean isRotatingPassword;

    /** The {@code CapacitySufficient} condition, which only the cluster-wide node set has. */
    Optional<CapacityCondition> capacityCondition = Optional.empty();

    /** The {@code Configured} condition, which only the set that the Helm chart configures has. */
    Optional<ConfiguredCondition> configuredCondition = Optional.empty();

    /** The {@code NodesSpread} condition. Empty for external and single-node sets. */
    Optional<SpreadCondition> spreadCondition = Optional.empty();

    /** The {@code KeptKeysCopied} condition. */
    KeptKeysProgress keptKeys = KeptKeysProgress.NONE;

    /** When a quorum is expected again. Empty unless locks are waiting for a quarantine to end. */
    Optional<Instant> quorumExpectedAt = Optional.empty();

    /** Why pods cannot mount the credentials Secret of an external set. Empty if they can. */
    Optional<String> credentialsSecretError = Optional.empty();

    /** The {@code LocalNodeReady} condition. Empty unless this cluster runs one of the set's external nodes. */
    Optional<LocalNodeCondition> localNodeCondition = Optional.empty();

    /** The {@code ClustersAgree} condition. Empty unless this cluster shares the set with others. */
    Optional<ClusterAgreement> clusterAgreementCondition = Optional.empty();

    NodeSetStatusBuilder(RedisNodeSet set, Progress bootstrapProgress, List<Node> nodes) {
        this.set = set;
        this.bootstrapProgress = bootstrapProgress;
        this.nodes = nodes;
    }

    boolean isHealthy() {
        return areAllNodesVoting()
                && rollingUpdatePlan.map(ReplacementPlan::isComplete).orElse(true)
                && keptKeys.awaitedNodes().isEmpty()
                && !isRotatingPassword;
    }

    boolean hasQuorum() {
        return votingNodeCount() > nodeCount() / 2;
    }

    /** Returns a message suffix that says when a quorum is expected, or an empty string if {@code quorumAt} is null. */
    static String quorumExpectedSuffix(@Nullable Instant quorumAt) {
        return quorumAt == null
                ? ""
                : "; a quorum is expected after the quarantine, at " + quorumAt.truncatedTo(ChronoUnit.SECONDS);
    }

    private boolean areAllNodesVoting() {
        return votingNodeCount() == nodeCount();
    }

    private int votingNodeCount() {
        return (int) nodes.stream().filter(node -> node.state() == State.Voting).count();
    }

    private int nodeCount() {
        return NodeSetNames.addresses(set).size();
    }

    RedisNodeSetStatus build(Clock wallClock) {
        int quorum = nodeCount() / 2 + 1;
        boolean isQuorate = hasQuorum();
        Instant expectedAt = quorumExpectedAt.filter(_ -> !isQuorate).orElse(null);
        NonVotingNodes missing = NonVotingNodes.among(nodes);
        String votes = votingNodeCount() + " of " + nodeCount() + " Redis nodes vote, " + quorum + " needed"
                + missing.messageSuffix() + quorumExpectedSuffix(expectedAt);
        String strength = areAllNodesVoting() ? "AllVote" : "SomeDoNotVote";
        List<Condition> before =
                set.getStatus() == null ? List.of() : set.getStatus().conditions();
        String reason = bootstrapProgress.isComplete() ? "NoQuorum" : bootstrapProgress.reason();
        Conditions conditions = new Conditions(before, set.getMetadata().getGeneration(), wallClock);
        clusterAgreementCondition
                .filter(ClusterAgreement::excludesThisCluster)
                .ifPresentOrElse(
                        refusal -> conditions.set("Ready", false, refusal.reason(), refusal.message()),
                        () -> conditions.set(
                                "Ready",
                                isQuorate,
                                isQuorate ? "Ready" : reason,
                                appendSecretError(isQuorate ? votes : notReadyMessage(votes))));
        conditions
                .set(
                        Progress.CONDITION_TYPE,
                        bootstrapProgress.isComplete(),
                        bootstrapProgress.reason(),
                        bootstrapProgress.message())
                .set("QuorumAvailable", isQuorate, isQuorate ? "Quorum" : "NoQuorum", votes)
                .set(
                        "AllNodesVoting",
                        areAllNodesVoting(),
                        missing.misconfigurationReason(failureCausesByNode).orElse(strength),
                        votes);
        if (applyErrorMessage.isEmpty()) {
            rollingUpdatePlan.ifPresent(it -> setUpToDateCondition(it, conditions));
        } else {
            conditions.set("UpToDate", false, "ObjectRefused", applyErrorMessage);
        }
        keptKeys.addTo(conditions);
        spreadCondition.ifPresent(it -> it.addTo(conditions));
        localNodeCondition.ifPresent(it -> it.addTo(conditions));
        clusterAgreementCondition.ifPresent(
                it -> conditions.set("ClustersAgree", it.doClustersAgree(), it.reason(), it.message()));
        conditions.set(
                "InUse",
                !inUseConditionMessage.isEmpty(),
                inUseConditionMessage.isEmpty() ? "NoLock" : "Locks",
                inUseConditionMessage.isEmpty() ? "no lock uses it" : inUseConditionMessage);
        capacityCondition.ifPresent(it -> it.addTo(conditions));
        configuredCondition.ifPresent(it -> it.addTo(conditions));
        return new RedisNodeSetStatus(
                conditions.list(),
                nodes,
                votingNodeCount(),
                quorum,
                set.getMetadata().getGeneration(),
                expectedAt == null
                        ? null
                        : expectedAt.truncatedTo(ChronoUnit.SECONDS).toString());
    }

    private String notReadyMessage(String votes) {
        String cause = clusterAgreementCondition
                .filter(it -> !it.doClustersAgree())
                .map(it -> "a new set starts when every cluster reaches every Redis node; " + it.message() + "; ")
                .orElse("");
        return bootstrapProgress.isComplete() ? cause + votes : bootstrapProgress.message();
    }

    /**
     * Appends the credentials Secret's error to a message, unless it is already there. Redis nodes that need no
     * password work despite such an error, so it could otherwise go unreported.
     */
    private String appendSecretError(String message) {
        return credentialsSecretError
                .filter(defect -> !message.contains(defect))
                .map(defect -> message + "; new pods cannot start, because " + defect)
                .orElse(message);
    }

    private void setUpToDateCondition(ReplacementPlan progress, Conditions conditions) {
        boolean isOver = progress.isComplete() && !isRotatingPassword;
        String reason = progress.isComplete() ? "ChangingPassword" : "Replacing";
        conditions.set(
                "UpToDate",
                isOver,
                isOver ? "AllReplaced" : reason,
                progress.message()
                        + (isRotatingPassword
                                ? "; the Redis nodes accept an old password until all sidecars have the new one"
                                : ""));
    }
}
