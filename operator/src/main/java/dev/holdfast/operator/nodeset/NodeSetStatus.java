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

/** What a reconciliation has found out about a node set, and the status that follows from it. Its steps set the fields. Not thread-safe. */
final class NodeSetStatus {

    private final RedisNodeSet set;
    final Progress bootstrap;

    /** The state of each node; empty before they are admitted. */
    final List<Node> nodes;

    /** Why nodes do not vote, by their names. */
    Map<String, FailureCause> causes = Map.of();

    /** Absent if the operator runs no node of the set, and before the nodes are admitted. */
    Optional<ReplacementPlan> replacement = Optional.empty();

    /** The locks that use the set, in words; empty if there are none. */
    String usage = "";

    /** The objects that the API server refused; empty if there are none. */
    String refused = "";

    /** Whether nodes accept an old password beside a new one. */
    boolean isPasswordChanging;

    /** Absent unless the set is the cluster's Redis. */
    Optional<Capacity> capacity = Optional.empty();

    /** Absent unless the chart configures the set. */
    Optional<ConfiguredCondition> configured = Optional.empty();

    /** Whether nodes share machines; absent for external nodes, and for a set of one node. */
    Optional<SpreadCondition> spread = Optional.empty();

    /** Absent unless locks wait for a quarantine. */
    Optional<Instant> quorumExpectedAt = Optional.empty();

    /** Why pods cannot mount the Secret of external nodes; absent if they can. */
    Optional<String> secretDefect = Optional.empty();

    /** Absent unless this cluster runs one of the set's external nodes. */
    Optional<LocalNodeCondition> localNode = Optional.empty();

    /** Absent unless this cluster shares the set with others. */
    Optional<ClusterAgreement> agreement = Optional.empty();

    NodeSetStatus(RedisNodeSet set, Progress bootstrap, List<Node> nodes) {
        this.set = set;
        this.bootstrap = bootstrap;
        this.nodes = nodes;
    }

    boolean isHealthy() {
        return allVote() && replacement.map(ReplacementPlan::isOver).orElse(true) && !isPasswordChanging;
    }

    boolean hasQuorum() {
        return voting() > size() / 2;
    }

    /** The end of a message about a missing quorum. */
    static String expectation(@Nullable Instant quorumAt) {
        return quorumAt == null
                ? ""
                : "; a quorum is expected after the quarantine, at " + quorumAt.truncatedTo(ChronoUnit.SECONDS);
    }

    private boolean allVote() {
        return voting() == size();
    }

    private int voting() {
        return (int) nodes.stream().filter(node -> node.state() == State.Voting).count();
    }

    private int size() {
        return NodeSetNames.addresses(set).size();
    }

    RedisNodeSetStatus build(Clock wallClock) {
        int quorum = size() / 2 + 1;
        boolean isQuorate = hasQuorum();
        Instant expectedAt = quorumExpectedAt.filter(_ -> !isQuorate).orElse(null);
        MissingVotes missing = MissingVotes.among(nodes);
        String votes = voting() + " of " + size() + " Redis nodes vote, " + quorum + " needed" + missing.text()
                + expectation(expectedAt);
        String strength = allVote() ? "AllVote" : "SomeDoNotVote";
        List<Condition> before =
                set.getStatus() == null ? List.of() : set.getStatus().conditions();
        String reason = bootstrap.isOver() ? "NoQuorum" : bootstrap.reason();
        Conditions conditions = new Conditions(before, set.getMetadata().getGeneration(), wallClock);
        agreement
                .filter(ClusterAgreement::keepsThisClusterOut)
                .ifPresentOrElse(
                        refusal -> conditions.set("Ready", false, refusal.reason(), refusal.message()),
                        () -> conditions.set(
                                "Ready",
                                isQuorate,
                                isQuorate ? "Ready" : reason,
                                withDefect(isQuorate ? votes : whyNot(votes))));
        conditions
                .set(Progress.CONDITION, bootstrap.isOver(), bootstrap.reason(), bootstrap.message())
                .set(Progress.FORMER_CONDITION, bootstrap.isOver(), bootstrap.formerReason(), bootstrap.message())
                .set("QuorumAvailable", isQuorate, isQuorate ? "Quorum" : "NoQuorum", votes)
                .set("AllNodesVoting", allVote(), missing.mistake(causes).orElse(strength), votes)
                // The name in format 0. Scripts wait for it, and know only two reasons.
                .set("FullStrength", allVote(), strength, votes);
        if (refused.isEmpty()) {
            replacement.ifPresent(it -> describe(it, conditions));
        } else {
            conditions.set("UpToDate", false, "ObjectRefused", refused);
        }
        spread.ifPresent(it -> it.addTo(conditions));
        localNode.ifPresent(it -> it.addTo(conditions));
        agreement.ifPresent(it -> conditions.set("ClustersAgree", it.isAgreed(), it.reason(), it.message()));
        conditions.set(
                "InUse",
                !usage.isEmpty(),
                usage.isEmpty() ? "NoLock" : "Locks",
                usage.isEmpty() ? "no lock uses it" : usage);
        capacity.ifPresent(it -> it.addTo(conditions));
        configured.ifPresent(it -> it.addTo(conditions));
        return new RedisNodeSetStatus(
                conditions.list(),
                nodes,
                voting(),
                quorum,
                set.getMetadata().getGeneration(),
                expectedAt == null
                        ? null
                        : expectedAt.truncatedTo(ChronoUnit.SECONDS).toString());
    }

    private String whyNot(String votes) {
        String cause = agreement
                .filter(it -> !it.isAgreed())
                .map(it -> "a new set starts when every cluster reaches every Redis node; " + it.message() + "; ")
                .orElse("");
        return bootstrap.isOver() ? cause + votes : bootstrap.message();
    }

    /** Nodes that need no password vote in spite of a defect of the Secret. */
    private String withDefect(String message) {
        return secretDefect
                .filter(defect -> !message.contains(defect))
                .map(defect -> message + "; new pods cannot start, because " + defect)
                .orElse(message);
    }

    private void describe(ReplacementPlan progress, Conditions conditions) {
        boolean isOver = progress.isOver() && !isPasswordChanging;
        String reason = progress.isOver() ? "ChangingPassword" : "Replacing";
        conditions.set(
                "UpToDate",
                isOver,
                isOver ? "AllReplaced" : reason,
                progress.message()
                        + (isPasswordChanging
                                ? "; the Redis nodes accept an old password until all sidecars have the new one"
                                : ""));
    }
}
