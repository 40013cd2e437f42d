package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.internal.protocol.ExternalNode.Change;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Probe;
import dev.holdfast.redlock.internal.protocol.ExternalNode.ProbeResult;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Voter;
import dev.holdfast.redlock.internal.protocol.Members;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The model of the state that an external node adds to {@link NodeState}. It mirrors external.lua step for step. Not
 * thread-safe.
 */
final class ExternalState {

    private final NodeState node;
    private final NodeRules rules;
    private final Map<Integer, Use> used = new HashMap<>();
    private final Map<String, String> signed = new HashMap<>();
    private Members members = new Members(List.of());
    private @Nullable History history;
    private @Nullable NodeSetSettings nodeSetSettings;
    private int histories;

    ExternalState(NodeState node, NodeRules rules) {
        this.node = node;
        this.rules = rules;
    }

    private record Use(String generation, long until) {}

    /** The replication id under which a server process began to vote. */
    private record History(String run, String replicationId) {}

    /** What the marker says about the node set. */
    private record NodeSetSettings(int nodeIndex, long maxLeaseMillis) {}

    boolean hasOtherPlace(int nodeIndex) {
        return nodeSetSettings != null && !node.generation().isEmpty() && nodeSetSettings.nodeIndex != nodeIndex;
    }

    /** Whether the server votes for a set with another longest lease. Clients see that in its marker. */
    boolean hasOtherMaxLease(long millis) {
        return nodeSetSettings != null && node.isAdmitted() && nodeSetSettings.maxLeaseMillis != millis;
    }

    private String replicationId() {
        return node.runId + "/" + histories + "/";
    }

    /** Changes the replication id, as a restart, the first replica and each promotion do. */
    void changeReplicationId() {
        histories++;
    }

    void wipe() {
        used.clear();
        signed.clear();
        members = new Members(List.of());
        history = null;
        nodeSetSettings = null;
    }

    void restore(ExternalState snapshot) {
        used.putAll(snapshot.used);
        signed.putAll(snapshot.signed);
        members = snapshot.members;
        history = snapshot.history;
        nodeSetSettings = snapshot.nodeSetSettings;
    }

    /** Comes before every step. */
    void guard() {
        if (node.isAdmitted()) {
            if (history == null || !history.run.equals(node.runId)) {
                history = new History(node.runId, replicationId());
            } else if (!rules.keepsVote(history.replicationId, replicationId())) {
                endGeneration();
            }
        }
        node.keepNonceIf(nonce -> rules.keepsNonce(nonce, replicationId()));
    }

    private void endGeneration() {
        node.endGeneration();
        history = null;
    }

    /** What the server shows with a vote; empty if it has none. */
    Optional<Voter> voter(int nodeIndex, int nodeCount) {
        Members shown = members.places().isEmpty() ? Members.noServersRecorded(nodeCount) : members;
        return node.isAdmitted() ? Optional.of(new Voter(nodeIndex, node.generation(), shown)) : Optional.empty();
    }

    ProbeResult probe(Probe probe, long now) {
        boolean hadMarker = !node.generation().isEmpty();
        guard();
        int recorded = members.places().size();
        if (!hadMarker
                && recorded > 0
                && recorded != probe.reached().size()
                && IntStream.range(0, recorded).noneMatch(nodeIndex -> isInUse(nodeIndex, now))) {
            node.keepNonceIf(_ -> false);
            members = new Members(List.of());
        }
        Reply status = node.apply(new Request.Status(replicationId() + probe.nonce()), now);
        if (members.places().isEmpty()) {
            members = Members.noServersRecorded(probe.reached().size());
        }
        Set<Integer> inUse = new HashSet<>();
        for (int nodeIndex = 0; nodeIndex < members.places().size(); nodeIndex++) {
            String reached = probe.reached().size() == members.places().size()
                    ? probe.reached().get(nodeIndex)
                    : Probe.NOBODY;
            if (reached.equals(members.memberAt(nodeIndex).generation()) && probe.inUseMillis() > 0) {
                used.put(nodeIndex, new Use(reached, now + rules.inUseMillis(probe.inUseMillis())));
            }
            if (isInUse(nodeIndex, now)) {
                inUse.add(nodeIndex);
            }
        }
        Set<String> clusters = new HashSet<>();
        if (!probe.signature().isEmpty()) {
            signed.put(probe.clusters().getFirst(), probe.signature());
            probe.clusters().stream()
                    .filter(cluster -> probe.signature().equals(signed.get(cluster)))
                    .forEach(clusters::add);
        }
        return new ProbeResult(node.runId, status, members, inUse, clusters);
    }

    private boolean isInUse(int nodeIndex, long now) {
        Use use = used.get(nodeIndex);
        return use != null
                && nodeIndex < members.places().size()
                && use.until > now
                && use.generation.equals(members.memberAt(nodeIndex).generation());
    }

    /** @param own the place of this server */
    boolean change(int own, Change change, long now) {
        guard();
        return switch (change) {
            case Change.Enter(var nodeIndex, var expected, var member) -> {
                boolean may = nodeIndex < members.places().size()
                        && members.memberAt(nodeIndex).equals(expected)
                        && member.epoch() > expected.epoch()
                        && (nodeIndex != own || rules.mayChangeOwnTurn(node.isAdmitted()))
                        && (member.generation().equals(expected.generation()) || !isInUse(nodeIndex, now));
                if (may) {
                    members = members.withMember(nodeIndex, member);
                }
                yield may;
            }
            case Change.Expel(var generation) -> {
                boolean may = node.isAdmitted() && node.generation().equals(generation) && !isInUse(own, now);
                if (may) {
                    endGeneration();
                }
                yield may;
            }
            case Change.Admit(var admit, var expected, var inherited) -> {
                boolean admitted = !members.places().isEmpty()
                        && !hasOtherPlace(own)
                        && rules.isWatchedRecord(members, expected)
                        && node.apply(admit, now) instanceof Reply.Done;
                if (admitted) {
                    nodeSetSettings = new NodeSetSettings(own, admit.longestLeaseMillis());
                    history = new History(node.runId, replicationId());
                    members = rules.inheritsRecords()
                            ? members.merge(inherited).withMember(own, members.memberAt(own))
                            : members;
                }
                yield admitted;
            }
        };
    }
}
