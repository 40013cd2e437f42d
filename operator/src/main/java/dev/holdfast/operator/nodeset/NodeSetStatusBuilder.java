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
import dev.holdfast.redlock.FailureCause;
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
    final Progress bootstrap;

    /** The state of each Redis node. Empty before the bootstrap. */
    final List<Node> nodes;

    /** The classified reason why a Redis node does not vote, by node name. */
    Map<String, FailureCause> failureCauses = Map.of();

    /**
     * The progress of the rolling update. Empty before the bootstrap, and if the operator runs none of the set's nodes.
     */
    Optional<ReplacementPlan> replacement = Optional.empty();

    /**
     * The message of the {@code InUse} condition, which describes the locks that use the set. Empty if there are none.
     */
    String usageMessage = "";

    /** A message that lists the objects that the API server rejected. Empty if there are none. */
    String applyErrorMessage = "";

    /** Whether a password rotation is in progress, so that the nodes accept both the old and the new password. */
    boolean isRotatingPassword;

    /** The {@code CapacitySufficient} condition, which only the cluster-wide node set has. */
    Optional<CapacityCondition> capacity = Optional.empty();

    /** The {@code Configured} condition, which only the set that the Helm chart configures has. */
    Optional<ConfiguredCondition> configured = Optional.empty();

    /** The {@code NodesSpread} condition. Empty for external and single-node sets. */
    Optional<SpreadCondition> spread = Optional.empty();

    /** When a quorum is expected again. Empty unless locks are waiting for a quarantine to end. */
    Optional<Instant> quorumExpectedAt = Optional.empty();

    /** Why pods cannot mount the credentials Secret of an external set. Empty if they can. */
    Optional<String> credentialsSecretError = Optional.empty();

    /** The {@code LocalNodeReady} condition. Empty unless this cluster runs one of the set's external nodes. */
    Optional<LocalNodeCondition> localNode = Optional.empty();

    /** The {@code ClustersAgree} condition. Empty unless this cluster shares the set with others. */
    Optional<ClusterAgreement> agreement = Optional.empty();

    NodeSetStatusBuilder(RedisNodeSet set, Progress bootstrap, List<Node> nodes) {
        this.set = set;
        this.bootstrap = bootstrap;
        this.nodes = nodes;
    }

    boolean isHealthy() {
        return allVote() && replacement.map(ReplacementPlan::isComplete).orElse(true) && !isRotatingPassword;
    }

    boolean hasQuorum() {
        return votingCount() > nodeCount() / 2;
    }

    /** Returns a message suffix that says when a quorum is expected, or an empty string if {@code quorumAt} is null. */
    static String quorumExpectedSuffix(@Nullable Instant quorumAt) {
        return quorumAt == null
                ? ""
                : "; a quorum is expected after the quarantine, at " + quorumAt.truncatedTo(ChronoUnit.SECONDS);
    }

    private boolean allVote() {
        return votingCount() == nodeCount();
    }

    private int votingCount() {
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
        String votes = votingCount() + " of " + nodeCount() + " Redis nodes vote, " + quorum + " needed"
                + missing.messageSuffix() + quorumExpectedSuffix(expectedAt);
        String strength = allVote() ? "AllVote" : "SomeDoNotVote";
        List<Condition> before =
                set.getStatus() == null ? List.of() : set.getStatus().conditions();
        String reason = bootstrap.isComplete() ? "NoQuorum" : bootstrap.reason();
        Conditions conditions = new Conditions(before, set.getMetadata().getGeneration(), wallClock);
        agreement
                .filter(ClusterAgreement::excludesThisCluster)
                .ifPresentOrElse(
                        refusal -> conditions.set("Ready", false, refusal.reason(), refusal.message()),
                        () -> conditions.set(
                                "Ready",
                                isQuorate,
                                isQuorate ? "Ready" : reason,
                                appendSecretError(isQuorate ? votes : notReadyMessage(votes))));
        conditions
                .set(Progress.CONDITION_TYPE, bootstrap.isComplete(), bootstrap.reason(), bootstrap.message())
                .set(
                        Progress.LEGACY_CONDITION_TYPE,
                        bootstrap.isComplete(),
                        bootstrap.legacyReason(),
                        bootstrap.message())
                .set("QuorumAvailable", isQuorate, isQuorate ? "Quorum" : "NoQuorum", votes)
                .set(
                        "AllNodesVoting",
                        allVote(),
                        missing.misconfigurationReason(failureCauses).orElse(strength),
                        votes)
                // FullStrength is the former name of AllNodesVoting. It is still written because users' scripts wait
                // for it, and it keeps its two original reasons.
                .set("FullStrength", allVote(), strength, votes);
        if (applyErrorMessage.isEmpty()) {
            replacement.ifPresent(it -> setUpToDateCondition(it, conditions));
        } else {
            conditions.set("UpToDate", false, "ObjectRefused", applyErrorMessage);
        }
        spread.ifPresent(it -> it.addTo(conditions));
        localNode.ifPresent(it -> it.addTo(conditions));
        agreement.ifPresent(it -> conditions.set("ClustersAgree", it.isAgreed(), it.reason(), it.message()));
        conditions.set(
                "InUse",
                !usageMessage.isEmpty(),
                usageMessage.isEmpty() ? "NoLock" : "Locks",
                usageMessage.isEmpty() ? "no lock uses it" : usageMessage);
        capacity.ifPresent(it -> it.addTo(conditions));
        configured.ifPresent(it -> it.addTo(conditions));
        return new RedisNodeSetStatus(
                conditions.list(),
                nodes,
                votingCount(),
                quorum,
                set.getMetadata().getGeneration(),
                expectedAt == null
                        ? null
                        : expectedAt.truncatedTo(ChronoUnit.SECONDS).toString());
    }

    private String notReadyMessage(String votes) {
        String cause = agreement
                .filter(it -> !it.isAgreed())
                .map(it -> "a new set starts when every cluster reaches every Redis node; " + it.message() + "; ")
                .orElse("");
        return bootstrap.isComplete() ? cause + votes : bootstrap.message();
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
