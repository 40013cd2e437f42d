package dev.holdfast.operator.nodeset.managed;

import static dev.holdfast.operator.api.Json.object;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.Evictions;
import dev.holdfast.operator.api.Json;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.placement.NodeSpread;
import io.fabric8.kubernetes.api.model.ObjectMeta;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.api.model.apps.StatefulSetStatus;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.fabric8.kubernetes.client.dsl.PodResource;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Replaces the pod of a node after its template has changed. It evicts the pod, so the disruption budget applies. */
public final class NodeReplacement implements NodeSpread.Evictor {

    /** The label of a pod that shows from which template of its StatefulSet it was created. */
    private static final String REVISION = "controller-revision-hash";

    private static final int GONE = 404;

    private final KubernetesClient client;
    private final EventRecorder events;

    /** @param client must not repeat an eviction that was refused, because another node may be down by then */
    public NodeReplacement(KubernetesClient client, EventRecorder events) {
        this.client = client;
        this.events = events;
    }

    /**
     * Replaces the next node with an old template, if that is safe now.
     *
     * @param before the set's StatefulSets, read before the nodes were inspected
     * @param heldUntil no node may be replaced before this time, because sidecars may not trust its new certificate yet
     * @param lookAgain inspects the nodes again, because a pod that answered before may have been deleted since
     * @param errors gets a refused eviction, for example if two disruption budgets include the pod
     */
    public ReplacementPlan advance(
            RedisNodeSet set,
            List<StatefulSet> before,
            List<Node> seen,
            Optional<Instant> heldUntil,
            Supplier<List<Node>> lookAgain,
            ApplyErrors errors) {
        int size = set.getSpec().nodes();
        ReplacementPlan plan = ReplacementPlan.of(size, before, seen);
        if (heldUntil.isPresent()) {
            return plan.heldUntil("all sidecars have the new secrets of the Redis nodes, at " + heldUntil.get());
        }
        plan.next()
                .filter(node -> !isUnderWay(before)
                        && ReplacementPlan.of(size, before, lookAgain.get())
                                .next()
                                .equals(Optional.of(node)))
                .flatMap(name -> before.stream()
                        .filter(node -> node.getMetadata().getName().equals(name))
                        .findAny())
                .ifPresent(node -> errors.collect("Eviction", () -> replace(set, node)));
        return plan;
    }

    /** Whether a node's pod is being deleted. It may still answer, but soon has no vote. */
    @Override
    public boolean isUnderWay(List<StatefulSet> nodes) {
        return nodes.stream()
                .flatMap(node -> Stream.ofNullable(pod(node.getMetadata()).get()))
                .anyMatch(pod -> pod.getMetadata().getDeletionTimestamp() != null);
    }

    /** The only pod of a node's StatefulSet. */
    private PodResource pod(ObjectMeta node) {
        return client.pods().inNamespace(node.getNamespace()).withName(NodeSetNames.pod(node.getName()));
    }

    /**
     * Makes a node's pod Ready while the node votes, because the disruption budget counts Ready pods. Changes nothing
     * for an unreachable node, because perhaps only the operator cannot reach it.
     *
     * @param before the set's StatefulSets, read before the nodes were inspected
     */
    public void showVotes(List<StatefulSet> before, List<Node> seen) {
        for (StatefulSet set : before) {
            String name = set.getMetadata().getName();
            if (seen.isEmpty()
                    && isReady(set)
                    && ReplacementPlan.Member.of(set, ReplacementPlan.Vote.NONE).isOutdated()) {
                // Before the bootstrap, this is a pod of an earlier set. It has other passwords, and would wait for the
                // others' votes.
                showVote(set, false);
            }
            State needless = isReady(set) ? State.Voting : State.Quarantined;
            seen.stream()
                    .filter(node ->
                            node.name().equals(name) && node.state() != needless && node.state() != State.Unreachable)
                    .forEach(node -> showVote(set, node.state() == State.Voting));
        }
    }

    private void showVote(StatefulSet node, boolean votes) {
        var condition = object("type", "holdfast.dev/votes", "status", votes ? "True" : "False");
        try {
            pod(node.getMetadata())
                    .subresource("status")
                    .patch(
                            PatchContext.of(PatchType.STRATEGIC_MERGE),
                            Json.text(object("status", object("conditions", List.of(condition)))));
        } catch (KubernetesClientException e) {
            if (e.getCode() != GONE) {
                throw e;
            }
        }
    }

    /** Whether the node's pod is Ready. */
    public static boolean isReady(StatefulSet node) {
        return node.getStatus() != null
                && Objects.requireNonNullElse(node.getStatus().getReadyReplicas(), 0) > 0;
    }

    /** Evicts the pod of a node if it has an old template. The caller decides whether that is safe. */
    public void replace(RedisNodeSet set, StatefulSet node) {
        Pod pod = pod(node.getMetadata()).get();
        if (pod == null || pod.getMetadata().getDeletionTimestamp() != null) {
            return; // It is gone or being deleted.
        }
        if (Objects.equals(
                node.getStatus().getUpdateRevision(),
                pod.getMetadata().getLabels().get(REVISION))) {
            return; // The cache is behind.
        }
        if (evict(pod)) {
            events.normal(
                    set,
                    "ReplacingNode",
                    pod.getMetadata().getUid(),
                    "the operator replaces the pod of " + node.getMetadata().getName()
                            + " with one of the current template");
        }
    }

    @Override
    public boolean evict(Pod pod) {
        return Evictions.evict(client, pod);
    }

    /**
     * The next node to replace, if any. Has no side effects.
     *
     * <p>A voting node is replaced only while all others vote. So every lease and every fencing token keeps its quorum.
     * A node without a vote can be replaced at any time, and perhaps the new template repairs it. If the operator
     * cannot see whether nodes vote, it replaces one of them and then waits until that node votes. So an operator that
     * is cut off from all nodes removes one at most.
     *
     * @param size how many nodes there are
     * @param upToDate how many run the present template
     * @param next the StatefulSet whose pod is replaced next
     * @param waitsUntil what must happen before the next replacement
     */
    public record ReplacementPlan(int size, int upToDate, Optional<String> next, Optional<String> waitsUntil) {

        /** Plans from the StatefulSets and the inspected nodes. */
        static ReplacementPlan of(int size, List<StatefulSet> sets, List<Node> seen) {
            Map<String, State> states = seen.stream().collect(Collectors.toMap(Node::name, Node::state));
            return of(
                    size,
                    sets.stream()
                            .map(node -> Member.of(
                                    node,
                                    vote(
                                            node,
                                            states.getOrDefault(
                                                    node.getMetadata().getName(), State.Unreachable))))
                            .toList());
        }

        private static Vote vote(StatefulSet node, State state) {
            return switch (state) {
                case Voting -> Vote.HAS;
                case Quarantined -> Vote.NONE;
                case Unreachable -> isReady(node) ? Vote.UNKNOWN : Vote.NONE;
            };
        }

        /**
         * Plans from the members of the set.
         *
         * @param size how many nodes there should be; while one has no StatefulSet, none is replaced
         * @param members in order, read before the nodes were inspected. A pod that is replaced in between then still
         *     counts as the old one
         */
        static ReplacementPlan of(int size, List<Member> members) {
            if (members.size() < size) {
                return new ReplacementPlan(size, 0, Optional.empty(), Optional.of("each Redis node has a StatefulSet"));
            }
            int upToDate = (int) members.stream().filter(Member::isUpToDate).count();
            Optional<String> without = named(members, member -> member.isOutdated() && member.vote() == Vote.NONE);
            Optional<String> absent = named(members, member -> !member.isOutdated() && member.vote() != Vote.HAS);
            Optional<String> unknown = named(members, member -> member.isOutdated() && member.vote() == Vote.UNKNOWN);
            Optional<String> with = named(members, Member::isOutdated);
            Optional<String> next = without.or(() -> absent.isPresent() ? Optional.empty() : unknown.or(() -> with));
            return new ReplacementPlan(
                    members.size(),
                    upToDate,
                    next,
                    next.isPresent() ? Optional.empty() : absent.map(node -> node + " votes again"));
        }

        private static Optional<String> named(List<Member> members, Predicate<Member> predicate) {
            return members.stream().filter(predicate).findFirst().map(Member::node);
        }

        /** The same plan, but without a replacement for now. */
        ReplacementPlan heldUntil(String what) {
            return next.isEmpty() ? this : new ReplacementPlan(size, upToDate, Optional.empty(), Optional.of(what));
        }

        public boolean isOver() {
            return upToDate == size;
        }

        public String message() {
            String progress = upToDate + " of " + size + " Redis nodes run the current template";
            return isOver()
                    ? progress
                    : progress
                            + next.map(node -> "; " + node + " is being replaced")
                                    .or(() -> waitsUntil.map(what -> "; waits until " + what))
                                    .orElse("");
        }

        /** Whether a node has a vote. */
        public enum Vote {
            HAS,
            /**
             * Its pod is Ready, but the operator cannot reach it. It is replaced like a voting node, because perhaps it
             * votes.
             */
            UNKNOWN,
            NONE
        }

        /**
         * One node.
         *
         * @param node its StatefulSet
         * @param pods how many pods it has, as its controller last saw
         * @param updated how many of them have the present template
         * @param seen whether its controller has seen the present template
         */
        public record Member(String node, Vote vote, int pods, int updated, boolean seen) {

            public static Member of(StatefulSet set, Vote vote) {
                StatefulSetStatus status = Objects.requireNonNullElseGet(set.getStatus(), StatefulSetStatus::new);
                Long observed = status.getObservedGeneration();
                return new Member(
                        set.getMetadata().getName(),
                        vote,
                        Objects.requireNonNullElse(status.getReplicas(), 0),
                        Objects.requireNonNullElse(status.getUpdatedReplicas(), 0),
                        observed != null && observed >= set.getMetadata().getGeneration());
            }

            public boolean isOutdated() {
                return seen && pods > updated;
            }

            public boolean isUpToDate() {
                return seen && pods > 0 && pods == updated;
            }
        }
    }
}
