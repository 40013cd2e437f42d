package dev.holdfast.operator.nodeset.clusters;

import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.clusters.LocalNodes.Applied;
import dev.holdfast.operator.nodeset.managed.NodeReplacement;
import dev.holdfast.operator.nodeset.managed.NodeReplacement.ReplacementPlan;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.nodeset.redis.NodeClient.Credentials;
import dev.holdfast.redlock.redis.RestartTurn;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Replaces the pod of a {@link LocalNode} after its template has changed. The same change reaches all clusters at once,
 * and no disruption budget spans them. So a voting node is replaced only while all nodes vote, and while this cluster
 * has the {@link RestartTurn}. Thread-safe.
 */
final class LocalNodeRestart {

    /** The rest of the turn is for the eviction, and for the next reconciliation, which extends it. */
    private static final Duration LATEST_EVICTION = RestartTurn.LENGTH.dividedBy(2);

    /** How Redis refuses a login, and how Java refuses a certificate of another CA or an expired one. */
    private static final List<String> MISFITS =
            List.of("WRONGPASS", "certification path", "Path does not chain", "Signature does not match", "NotAfter:");

    private final NodeClient nodes;
    private final NodeReplacement replacement;

    LocalNodeRestart(NodeClient nodes, NodeReplacement replacement) {
        this.nodes = nodes;
        this.replacement = replacement;
    }

    /** The plan counts only the node of this cluster. */
    ReplacementPlan advance(Applied applied, Credentials credentials, List<Node> seen, ApplyErrors errors) {
        LocalNode node = applied.node();
        if (applied.statefulSet().isEmpty()) {
            return waiting("Redis node " + node.name() + " has a StatefulSet");
        }
        StatefulSet statefulSet = applied.statefulSet().get();
        Node own = seen.get(node.place());
        List<Node> asPod = List.of(new Node(node.objectName(), own.address(), own.state(), own.reason()));
        errors.applyOrThrow("Pod", () -> replacement.showVotes(List.of(statefulSet), asPod));
        boolean isEnding = applied.pod()
                .map(pod -> pod.getMetadata().getDeletionTimestamp() != null)
                .orElse(true);
        if (isEnding || own.state() != State.Voting) {
            onTurn(node, credentials, turn -> {
                turn.extend();
                return true;
            });
        }
        ReplacementPlan.Member member = ReplacementPlan.Member.of(statefulSet, ReplacementPlan.Vote.UNKNOWN);
        if (member.isUpToDate()) {
            return new ReplacementPlan(1, 1, Optional.empty(), Optional.empty());
        }
        if (isEnding || !member.isOutdated()) {
            return waiting("Redis node " + node.name() + " has a new pod");
        }
        if (applied.defect().isPresent()) {
            return waiting("the credentials are corrected");
        }
        Optional<String> obstacle = hasNoVote(own, applied.pod().orElseThrow())
                ? Optional.empty()
                : missingVote(seen).or(() -> takeTurn(node, credentials));
        if (obstacle.isPresent()) {
            return waiting(obstacle.get());
        }
        errors.collect("Eviction", () -> replacement.replace(node.set(), statefulSet));
        return new ReplacementPlan(1, 0, Optional.of(node.objectName()), Optional.empty());
    }

    /**
     * A running node that this operator does not reach may still vote for the other clusters. One that does not fit the
     * credentials any more needs its new files first: no turn could be taken on such nodes.
     */
    static boolean hasNoVote(Node own, Pod pod) {
        String reason = Objects.requireNonNullElse(own.reason(), "");
        return switch (own.state()) {
            case Voting -> false;
            case Quarantined -> true;
            case Unreachable -> !runs(pod) || MISFITS.stream().anyMatch(reason::contains);
        };
    }

    private static boolean runs(Pod pod) {
        return Stream.ofNullable(pod.getStatus())
                .flatMap(status -> status.getConditions().stream())
                .anyMatch(it ->
                        it.getType().equals("ContainersReady") && it.getStatus().equals("True"));
    }

    private static Optional<String> missingVote(List<Node> seen) {
        return seen.stream()
                .filter(node -> node.state() != State.Voting)
                .findFirst()
                .map(node -> "Redis node " + node.name() + " votes again");
    }

    /** @return what must happen first; empty if the node may stop now */
    private Optional<String> takeTurn(LocalNode node, Credentials credentials) {
        long began = System.nanoTime();
        if (!onTurn(node, credentials, RestartTurn::take)) {
            return Optional.of("another cluster has replaced its Redis node");
        }
        // The cluster that had the turn before may have stopped its node since the last look.
        return missingVote(nodes.inspect(node.set(), credentials).nodes())
                .or(() -> Optional.of("the Redis nodes answer faster")
                        .filter(_ -> System.nanoTime() - began > LATEST_EVICTION.toNanos()));
    }

    private boolean onTurn(LocalNode node, Credentials credentials, Function<RestartTurn, Boolean> work) {
        return nodes.shared(
                node.set(),
                credentials,
                shared -> work.apply(new RestartTurn(shared.set(NodeSetNames.uid(node.set())), node.name())));
    }

    private static ReplacementPlan waiting(String until) {
        return new ReplacementPlan(1, 0, Optional.empty(), Optional.of(until));
    }
}
