package dev.holdfast.redlock.internal.admission;

import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.loop.Engine;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Change;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Probe;
import dev.holdfast.redlock.internal.protocol.ExternalNode.ProbeResult;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Voter;
import dev.holdfast.redlock.internal.protocol.ExternalServerTracker;
import dev.holdfast.redlock.internal.protocol.LruMap;
import dev.holdfast.redlock.internal.protocol.Members;
import dev.holdfast.redlock.internal.protocol.Members.Member;
import dev.holdfast.redlock.internal.protocol.ProbeResults;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.internal.protocol.SafetyRules;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a new server may start to vote in a set of external Redis nodes (admission). Only engine tasks use this
 * class.
 *
 * <p>A quarantine (a waiting period without a vote) alone is not enough. The server that previously had a node's
 * address may still be running, and other processes may still count its votes. So each server stores a member list,
 * which names the server that belongs at each node index, and four rules apply:
 *
 * <ol>
 *   <li><b>Replace.</b> The new server is written into the member lists of the voting servers. Its quarantine begins
 *       once every quorum that includes the old server also includes a server that lists the new one.
 *   <li><b>Start.</b> If there are too few voting servers for a replacement, the whole set bootstraps. All servers must
 *       store the same member list, and every Kubernetes cluster must confirm that it reaches these servers, by storing
 *       a fingerprint of them. The quarantine then lasts twice as long.
 *   <li><b>Forget.</b> Each vote includes its server's member list. {@code Claim} drops the acknowledgements of a
 *       server that is missing from another voter's list.
 *   <li><b>Look again.</b> A server's votes count only while probes on new connections still reach it
 *       ({@link ExternalServerTracker}).
 * </ol>
 *
 * <p>Two more steps serve availability, not safety. A member that some process still uses is not replaced, so that one
 * process with wrong addresses cannot take a node from the others. And a replaced server is expelled: it loses its
 * right to vote, so that it can join again as a new server.
 */
public final class Membership {

    /** The placeholder list of clusters for a node set that only one cluster uses. */
    public static final List<String> CLUSTER_NAMES_OF_UNSHARED_SET = List.of("-");

    private static final long SECOND_NANOS = Duration.ofSeconds(1).toNanos();

    private final Engine engine;
    private final SafetyRules rules;
    private final ExternalServerTracker externalServerTracker;
    private final IntConsumer probeNow;
    private final long maxLeaseNanos;
    private final List<NodeState> nodeStates;
    private List<String> clusters;
    private @Nullable BootstrapAgreement bootstrapAgreement;

    /**
     * Creates the membership protocol of one engine.
     *
     * @param clusters see {@link Probe#clusters}
     * @param probeNow triggers an immediate probe of the node with the given index
     */
    Membership(
            Engine engine, ExternalServerTracker externalServerTracker, List<String> clusters, IntConsumer probeNow) {
        this.engine = engine;
        this.rules = engine.rules;
        this.externalServerTracker = externalServerTracker;
        this.clusters = List.copyOf(clusters);
        this.probeNow = probeNow;
        this.maxLeaseNanos = engine.maxLeaseDuration.toNanos();
        this.nodeStates = Stream.generate(() -> new NodeState(engine.now()))
                .limit(engine.nodeCount())
                .toList();
    }

    /** Updates the clusters that share the set. See {@link Redlock#shareWith}. */
    void setClusters(List<String> updated) {
        if (!rules.doesAgreementCoverAllClusters(clusters, updated)) {
            bootstrapAgreement = null;
        }
        clusters = updated;
    }

    /**
     * Returns the interval in nanoseconds between probes of a node in this state. In quarantine it is short enough for
     * at least 32 probes before a new node set starts to vote. That many probes should reveal an address that
     * alternates between several servers.
     */
    long probeIntervalNanos(NodeStatus.State state) {
        return switch (state) {
            case VOTING -> Math.min(4 * SECOND_NANOS, maxLeaseNanos / 4);
            case UNREACHABLE -> Math.min(SECOND_NANOS, maxLeaseNanos / 4);
            case QUARANTINED -> Math.min(SECOND_NANOS, maxLeaseNanos / 16);
        };
    }

    /**
     * Probes a node, and passes its status to the callback. If the server reports that it may vote but the other
     * servers do not list it as a member, the status is {@link Reply.NoVote}.
     */
    void probe(int node, String nonce, Consumer<Reply> onStatus) {
        ProbeResults before = externalServerTracker.probeResults();
        Tick sent = engine.now();
        long inUseMillis = probeIntervalNanos(NodeStatus.State.VOTING) * 5 / 2 / 1_000_000;
        Probe probe = new Probe(
                nonce,
                externalServerTracker.needsNewConnection(node, sent),
                before.generationsOfReachedServers(),
                inUseMillis,
                reachedServersFingerprint(),
                clusters);
        engine.probe(node, probe, probeResult -> {
            NodeState nodeState = nodeStates.get(node);
            nodeState.lastProbeSentAt = sent;
            nodeState.serversFingerprintOfLastProbe = probe.signature();
            nodeState.membershipEpochBeforeProbe =
                    before.latestMembers().memberAt(node).epoch();
            ProbeResults earlier = externalServerTracker.probeResults();
            externalServerTracker.recordProbeResult(node, probe.afresh(), sent, probeResult);
            externalServerTracker.runDeferredRequests(node);
            ProbeResults updated = externalServerTracker.probeResults();
            otherNodes(node)
                    .filter(other -> updated.voterWithDisputedMembership(other).isPresent()
                            && earlier.voterWithDisputedMembership(other).isEmpty())
                    .forEach(probeNow);
            Optional<Voter> disputed = updated.voterWithDisputedMembership(node);
            nodeState.membershipDisputeStartedAt = disputed.isPresent()
                            && earlier.voterWithDisputedMembership(node).isPresent()
                    ? nodeState.membershipDisputeStartedAt
                    : sent;
            disputed.ifPresent(server -> confirmOrExpelDisputedServer(server, updated));
            onStatus.accept(
                    disputed.isPresent()
                            ? new Reply.NoVote(updated.objection(node))
                            : updated.probeResultAt(node).status());
        });
    }

    /**
     * Resolves the case that a Redis server has left quarantine, but some other server's member list does not name it.
     *
     * <ul>
     *   <li>If enough voters list the server, it is added to the remaining lists.
     *   <li>If the server has been replaced, or all nodes have responded and too few list it, it is expelled: it loses
     *       its vote, and must join as a new server. The expulsion waits until the other nodes have been probed again,
     *       because one of them may only have been restarting with its data.
     * </ul>
     */
    private void confirmOrExpelDisputedServer(Voter server, ProbeResults probeResults) {
        long disputedFor = engine.now().leastSince(nodeStates.get(server.nodeIndex()).membershipDisputeStartedAt);
        if (probeResults.isMembershipConfirmed(server)) {
            recordMemberOnServers(server.nodeIndex(), server.member(), probeResults);
        } else if (probeResults.isMembershipRejected(server)
                && disputedFor > probeIntervalNanos(NodeStatus.State.VOTING) * 3 / 2) {
            applyChangeAndProbe(server.nodeIndex(), new Change.Expel(server.generation()));
        }
    }

    /**
     * Returns a fingerprint of the Redis servers that this process reaches; empty if one did not respond. A new node
     * set starts to vote only after all Kubernetes clusters that share it have reported the same fingerprint. The
     * fingerprint includes {@code maxLeaseDuration}, so that processes with different quarantine lengths never match.
     */
    private String reachedServersFingerprint() {
        String reached = externalServerTracker.probeResults().serversFingerprint();
        return reached.isEmpty() ? "" : engine.maxLeaseDuration.toMillis() + ":" + reached;
    }

    private IntStream allNodes() {
        return IntStream.range(0, nodeStates.size());
    }

    private IntStream otherNodes(int node) {
        return allNodes().filter(other -> other != node);
    }

    private void applyChangeAndProbe(int node, Change change) {
        engine.applyMembershipChange(node, change, () -> probeNow.accept(node));
    }

    /**
     * How far a new server is from being allowed to vote.
     *
     * @param reason a human-readable reason why the server has no vote yet
     * @param joinsWithWallClockTokenFloor whether it leaves quarantine although too few other servers could be read, so that the
     *     order of its fencing tokens depends on the wall clock
     */
    record JoinProgress(String reason, boolean joinsWithWallClockTokenFloor) {}

    /** Takes the next step towards letting a new server vote. A server that has lost its data counts as new. */
    JoinProgress advanceJoinOfNewServer(int node, Reply.PossibleDataLoss loss) {
        ProbeResults probeResults = externalServerTracker.probeResults();
        updateBootstrapAgreement(probeResults);
        Optional<JoiningServer> candidate = probeResults.isInUseByAnotherServer(node)
                ? Optional.empty()
                : findOrCreateJoiningServer(node, loss, probeResults);
        boolean byClock = false;
        if (candidate.isPresent()) {
            Member member = candidate.get().member;
            recordMemberOnServers(node, member, probeResults);
            boolean isRecorded = hasBeenListedAsMemberForFullQuarantine(node, candidate.get(), probeResults);
            byClock = !isRecorded
                    && rules.mayRestartTokensFromWallClock()
                    && hasAgreementOutlastedQuarantine(probeResults);
            if ((isRecorded || byClock)
                    && probeResults.probeResultAt(node).members().memberAt(node).equals(member)) {
                grantVotingRights(node, loss, probeResults);
            }
        }
        return new JoinProgress(
                noVoteReason(node, probeResults), byClock && !probeResults.hasEnoughVotersToReplaceServer());
    }

    private String noVoteReason(int node, ProbeResults observations) {
        List<String> missing = clusters.stream()
                .skip(1)
                .filter(cluster -> !hasClusterConfirmedSameServers(cluster, observations))
                .toList();
        return observations.hasEnoughVotersToReplaceServer()
                        || !observations.doAllServersAgreeOnMembers()
                        || missing.isEmpty()
                ? observations.objection(node)
                : "it waits until cluster " + missing.getFirst() + " reaches the same servers";
    }

    /**
     * Returns the join state of the new Redis server at this node index, including the entry that it should get in the
     * servers' member lists. Empty if those lists already name another server that may have joined at this index after
     * the last probe was sent, because the probed server may no longer be at the address.
     */
    private Optional<JoiningServer> findOrCreateJoiningServer(
            int node, Reply.PossibleDataLoss loss, ProbeResults probeResults) {
        NodeState nodeState = nodeStates.get(node);
        Member member = probeResults.latestMembers().memberAt(node);
        if (!member.generation().equals(loss.nonce()) || !probeResults.hasNoRivalMemberInSameEpoch(node, member)) {
            if (member.epoch()
                    > Math.max(
                            nodeState.membershipEpochBeforeProbe,
                            probeResults
                                    .probeResultAt(node)
                                    .members()
                                    .memberAt(node)
                                    .epoch())) {
                return Optional.empty();
            }
            // The new member needs a greater epoch (the version number of a node index's member) than all earlier ones.
            // With too few voters, the latest epoch may be known only to a server that has left, and that could return
            // and dispute the new member. In that case use the wall clock in seconds, which exceeds that epoch.
            long clock =
                    probeResults.hasEnoughVotersToReplaceServer() ? 0 : engine.environment.wallMicros() / 1_000_000;
            member = new Member(Math.max(member.epoch() + 1, clock), loss.nonce());
        }
        JoiningServer known = nodeState.joiningServer;
        if (known == null || !known.member.equals(member)) {
            nodeState.joiningServer = new JoiningServer(member, engine.now());
        }
        return Optional.ofNullable(nodeState.joiningServer);
    }

    /**
     * Writes {@code member} into the member list of each responding Redis server, as the server that belongs at this
     * node index. Skips a list whose entry for that index already has the same or a later epoch (version number).
     */
    private void recordMemberOnServers(int nodeIndex, Member member, ProbeResults probeResults) {
        for (int node = 0; node < nodeStates.size(); node++) {
            ProbeResult probeResult = probeResults.probeResultAt(node);
            if (!probeResult.generation().isEmpty()
                    && probeResult.members().memberAt(nodeIndex).epoch() < member.epoch()) {
                applyChangeAndProbe(
                        node, new Change.Enter(nodeIndex, probeResult.members().memberAt(nodeIndex), member));
            }
        }
    }

    /**
     * Whether enough voting servers have listed the new server as a member for a whole quarantine. If a voter loses its
     * data, the time for which it has listed the server starts again from zero.
     */
    private boolean hasBeenListedAsMemberForFullQuarantine(
            int node, JoiningServer joiningServer, ProbeResults probeResults) {
        Map<Integer, Tick> recorders = new HashMap<>();
        otherNodes(node)
                .forEach(other -> probeResults
                        .acceptedVoter(other)
                        .filter(voter -> voter.members().memberAt(node).equals(joiningServer.member))
                        .map(Voter::generation)
                        .ifPresent(generation -> recorders.put(
                                other,
                                joiningServer.recordedAtByVoter.computeIfAbsent(
                                        other + "/" + generation, _ -> engine.now()))));
        int needed = rules.votersNeededToReplaceServer(nodeStates.size());
        return recorders.values().stream().anyMatch(begin -> {
            List<Integer> early = recorders.keySet().stream()
                    .filter(other -> begin.leastSince(recorders.getOrDefault(other, begin)) >= 0)
                    .toList();
            return early.size() >= needed
                    && countNodesProbedAfterQuarantine(
                                    rules.replacementQuarantineStart(joiningServer.dataLossSeenAt, begin),
                                    maxLeaseNanos,
                                    early)
                            >= needed;
        });
    }

    /**
     * Tracks since when all Redis servers and all Kubernetes clusters have agreed on which servers form the node set.
     * The quarantine of a new node set counts from that time. An unanswered probe does not reset the time: the epochs
     * (version numbers) in the member lists never decrease, so a list cannot change and change back unnoticed.
     */
    private void updateBootstrapAgreement(ProbeResults probeResults) {
        boolean isAnyRefused =
                allNodes().anyMatch(node -> probeResults.probeResultAt(node).status() instanceof Reply.NoVote);
        if (doAllServersAndClustersAgree(probeResults)) {
            if (bootstrapAgreement == null
                    || !bootstrapAgreement.members.equals(probeResults.latestMembers())
                    || !bootstrapAgreement.hasServersFingerprint(reachedServersFingerprint())) {
                bootstrapAgreement =
                        new BootstrapAgreement(probeResults.latestMembers(), reachedServersFingerprint(), engine.now());
            }
        } else if (isAnyRefused
                || (bootstrapAgreement != null
                        && !reachedServersFingerprint().isEmpty()
                        && !bootstrapAgreement.hasServersFingerprint(reachedServersFingerprint()))) {
            bootstrapAgreement = null;
        }
    }

    private boolean doAllServersAndClustersAgree(ProbeResults probeResults) {
        int confirmedClusterCount = (int) clusters.stream()
                .filter(cluster -> hasClusterConfirmedSameServers(cluster, probeResults))
                .count();
        return probeResults.doAllServersAgreeOnMembers()
                && rules.haveAllClustersConfirmed(confirmedClusterCount, clusters.size());
    }

    private boolean hasClusterConfirmedSameServers(String cluster, ProbeResults probeResults) {
        String signature = reachedServersFingerprint();
        return allNodes()
                .allMatch(node ->
                        nodeStates.get(node).serversFingerprintOfLastProbe.equals(signature)
                                && probeResults.probeResultAt(node).signed().contains(cluster));
    }

    private boolean hasAgreementOutlastedQuarantine(ProbeResults probeResults) {
        BootstrapAgreement agreed = bootstrapAgreement;
        return agreed != null
                && doAllServersAndClustersAgree(probeResults)
                && countNodesProbedAfterQuarantine(
                                agreed.since,
                                rules.bootstrapQuarantineNanos(maxLeaseNanos),
                                allNodes().boxed().toList())
                        == nodeStates.size();
    }

    /**
     * Counts the nodes whose last probe was sent after the quarantine ended. Only such a probe shows all fencing tokens
     * that were issued until then. Once the quarantine has ended, this also triggers a new probe of each node whose
     * last probe is too old.
     */
    private int countNodesProbedAfterQuarantine(Tick quarantineStart, long quarantineNanos, List<Integer> nodes) {
        double drift = engine.environment.drift();
        int after = 0;
        for (int node : nodes) {
            if (rules.isQuarantineOver(quarantineStart, nodeStates.get(node).lastProbeSentAt, quarantineNanos, drift)) {
                after++;
            } else if (rules.isQuarantineOver(quarantineStart, engine.now(), quarantineNanos, drift)) {
                probeNow.accept(node);
            }
        }
        return after;
    }

    private void grantVotingRights(int node, Reply.PossibleDataLoss loss, ProbeResults probeResults) {
        long read = allNodes()
                .mapToLong(each -> probeResults.probeResultAt(each).greatestToken())
                .max()
                .orElse(0);
        long floor = rules.tokenFloor(read, loss.max(), engine.environment.wallMicros());
        var admit =
                new Request.Admit(loss.run(), loss.nonce(), floor, engine.maxLeaseDuration.toMillis(), loss.durable());
        applyChangeAndProbe(
                node,
                new Change.Admit(
                        admit,
                        probeResults.probeResultAt(node).members(),
                        probeResults.membersForNewServerToInherit()));
    }

    /** The state of one node index: its last probe, and the new server there that is waiting to be allowed to vote. */
    private static final class NodeState {
        private Tick lastProbeSentAt;
        /**
         * Since when the other servers have disputed this server's membership: the send time of the first probe that
         * showed it. Without a dispute, it is the send time of the last probe.
         */
        private Tick membershipDisputeStartedAt;

        private String serversFingerprintOfLastProbe = "";
        /**
         * The greatest membership epoch of this node index that this process knew when it sent the last probe. The
         * epoch increases whenever a new Redis server takes the index. A server with a greater epoch may have joined
         * after the probe, which makes the probe's result stale.
         */
        private long membershipEpochBeforeProbe;

        private @Nullable JoiningServer joiningServer;

        NodeState(Tick now) {
            this.lastProbeSentAt = now;
            this.membershipDisputeStartedAt = now;
        }
    }

    /**
     * A new server that is waiting to be allowed to vote.
     *
     * @param dataLossSeenAt when this process made the server a candidate, after seeing its data loss
     * @param recordedAtByVoter when this process first saw each voter record the member, keyed by the voter's node index and
     *     generation
     */
    private record JoiningServer(Member member, Tick dataLossSeenAt, Map<String, Tick> recordedAtByVoter) {
        JoiningServer(Member member, Tick dataLossSeenAt) {
            this(member, dataLossSeenAt, new LruMap<>(64));
        }
    }

    /** A member list on which all servers and all clusters agree, and when this process first saw them agree. */
    private record BootstrapAgreement(Members members, String serversFingerprint, Tick since) {
        boolean hasServersFingerprint(String other) {
            return serversFingerprint.equals(other);
        }
    }
}
