package dev.holdfast.operator.nodeset;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.NodeBootstrap.Progress;
import dev.holdfast.operator.nodeset.NodeReplacement.ReplacementPlan;
import dev.holdfast.operator.nodeset.placement.SpreadCondition;
import io.fabric8.kubernetes.api.model.Condition;
import java.time.Clock;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * What a reconciliation has found out about a node set, and the status that follows from it.
 *
 * @param seen the state of each node; empty before they are admitted
 * @param plan the replacement of nodes; absent if the operator runs none, and before the nodes are admitted
 * @param usage the locks that use the set, in words; empty if there are none
 * @param isPasswordChanging whether nodes accept an old password beside a new one
 * @param refused the objects that the API server refused; empty if there are none
 * @param capacity of the cluster's Redis; absent for other sets
 * @param spread whether nodes share machines; absent for external nodes, and for a set of one node
 * @param secretDefect why pods cannot mount the Secret of external nodes; absent if they can
 * @param localNode absent unless this cluster runs one of the set's external nodes
 * @param quorumExpectedAt absent unless locks wait for a quarantine
 */
record NodeSetStatus(
        RedisNodeSet set,
        Progress bootstrap,
        List<Node> seen,
        Optional<ReplacementPlan> plan,
        String usage,
        boolean isPasswordChanging,
        String refused,
        Optional<Capacity> capacity,
        Optional<SpreadCondition> spread,
        Optional<String> secretDefect,
        Optional<LocalNodeCondition> localNode,
        Optional<Instant> quorumExpectedAt) {

    /** The status before the nodes are inspected. */
    static NodeSetStatus of(RedisNodeSet set, Progress bootstrap) {
        return new NodeSetStatus(
                set,
                bootstrap,
                List.of(),
                Optional.empty(),
                "",
                false,
                "",
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty());
    }

    /** The status if the API server refused the nodes' Secret. Without it, the operator cannot inspect the nodes. */
    static NodeSetStatus refused(RedisNodeSet set, String usage, ApplyErrors errors) {
        Progress bootstrap = Progress.recorded(set).orElseGet(() -> Progress.refused(errors.text()));
        return new NodeSetStatus(
                set,
                bootstrap,
                List.of(),
                Optional.empty(),
                usage,
                false,
                errors.text(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty());
    }

    boolean isWell() {
        return voting() == size() && plan.map(ReplacementPlan::isOver).orElse(true) && !isPasswordChanging;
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

    boolean allVote() {
        return voting() == size();
    }

    private int voting() {
        return (int) seen.stream().filter(node -> node.state() == State.Voting).count();
    }

    private int size() {
        return NodeSetNames.addresses(set).size();
    }

    RedisNodeSetStatus status(Clock wallClock) {
        return status(wallClock, Optional.empty());
    }

    /** @param agreement absent unless this cluster shares the set with others */
    RedisNodeSetStatus status(Clock wallClock, Optional<ClusterAgreement> agreement) {
        int quorum = size() / 2 + 1;
        boolean isQuorate = hasQuorum();
        Instant expectedAt = quorumExpectedAt.filter(_ -> !isQuorate).orElse(null);
        MissingVotes missing = MissingVotes.among(seen);
        String votes = voting() + " of " + size() + " nodes vote, " + quorum + " needed" + missing.text()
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
                                withDefect(isQuorate ? votes : whyNot(votes, agreement))));
        conditions
                .set(Progress.CONDITION, bootstrap.isOver(), bootstrap.reason(), bootstrap.message())
                .set(Progress.FORMER_CONDITION, bootstrap.isOver(), bootstrap.formerReason(), bootstrap.message())
                .set("QuorumAvailable", isQuorate, isQuorate ? "Quorum" : "NoQuorum", votes)
                .set("AllNodesVoting", allVote(), missing.mistake().orElse(strength), votes)
                // The name in format 0. Scripts wait for it, and know only two reasons.
                .set("FullStrength", allVote(), strength, votes);
        if (refused.isEmpty()) {
            plan.ifPresent(it -> describe(it, conditions));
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
        return new RedisNodeSetStatus(
                conditions.list(),
                seen,
                voting(),
                quorum,
                set.getMetadata().getGeneration(),
                expectedAt == null
                        ? null
                        : expectedAt.truncatedTo(ChronoUnit.SECONDS).toString());
    }

    private String whyNot(String votes, Optional<ClusterAgreement> agreement) {
        String cause = agreement
                .filter(it -> !it.isAgreed())
                .map(it -> "a new set starts when every cluster reaches every node; " + it.message() + "; ")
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
                                ? "; nodes accept an old password until all sidecars have the new one"
                                : ""));
    }
}
