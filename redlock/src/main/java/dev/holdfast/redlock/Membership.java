package dev.holdfast.redlock;

import dev.holdfast.redlock.ExternalNode.Change;
import dev.holdfast.redlock.ExternalNode.Look;
import dev.holdfast.redlock.ExternalNode.Sight;
import dev.holdfast.redlock.ExternalNode.Voter;
import dev.holdfast.redlock.Members.Member;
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
 * Admits new servers to a set of external Redis nodes. The server that previously had a node's address may still be
 * running, and other processes may still count its votes, so a quarantine alone is not enough. Four rules close that
 * gap. Only engine tasks use this class.
 *
 * <ol>
 *   <li><b>Replace.</b> The voting servers record the new server. Its quarantine begins when so many have done so that
 *       every quorum with the old server contains one of them.
 *   <li><b>Start.</b> If too few servers vote for that, the set bootstraps: all servers must record the same members,
 *       and every cluster must have stored a signature to confirm that it reaches them. The quarantine then lasts twice
 *       as long.
 *   <li><b>Forget.</b> Each vote includes the membership that its server records. {@code Claim} drops the
 *       acknowledgements of a server that another voter does not record.
 *   <li><b>Look again.</b> A server's votes count only while probes on new connections still reach it
 *       ({@link ExternalServerTracker}).
 * </ol>
 *
 * <p>Two more steps serve availability, not safety. A member that is in use is not replaced, so that one process with
 * wrong addresses cannot take a node from the others. And a replaced server is expelled, so that it can become a member
 * again.
 */
final class Membership {

    /** The placeholder list of clusters for a node set that only one cluster uses. */
    static final List<String> SINGLE_CLUSTER = List.of("-");

    private static final long SECOND_NANOS = Duration.ofSeconds(1).toNanos();

    private final Engine engine;
    private final SafetyRules rules;
    private final ExternalServerTracker externalServerTracker;
    private final IntConsumer probeNow;
    private final long maxLeaseNanos;
    private final List<NodeState> nodeStates;
    private List<String> clusters;
    private @Nullable Agreement agreement;

    /**
     * Creates the membership protocol of one engine.
     *
     * @param clusters see {@link Look#clusters}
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
        if (!rules.keepsAgreement(clusters, updated)) {
            agreement = null;
        }
        clusters = updated;
    }

    /**
     * Returns the interval in nanoseconds between probes of a node in this state. A new server is probed at least 32
     * times before it bootstraps a set, so that several servers behind one address are not mistaken for one.
     */
    long probeIntervalNanos(NodeStatus.State state) {
        return switch (state) {
            case VOTING -> Math.min(4 * SECOND_NANOS, maxLeaseNanos / 4);
            case UNREACHABLE -> Math.min(SECOND_NANOS, maxLeaseNanos / 4);
            case QUARANTINED -> Math.min(SECOND_NANOS, maxLeaseNanos / 16);
        };
    }

    /**
     * Probes a node, and passes its status to the callback. The status is {@link Reply.NoVote} for an admitted server
     * whose votes do not count.
     */
    void probe(int node, String nonce, Consumer<Reply> onStatus) {
        Sights before = externalServerTracker.probeResults();
        Tick sent = engine.now();
        long inUseMillis = probeIntervalNanos(NodeStatus.State.VOTING) * 5 / 2 / 1_000_000;
        Look look = new Look(
                nonce,
                externalServerTracker.needsNewConnection(node, sent),
                before.reachedGenerations(),
                inUseMillis,
                signature(),
                clusters);
        engine.probe(node, look, sight -> {
            NodeState nodeState = nodeStates.get(node);
            nodeState.lastProbeSentAt = sent;
            nodeState.lastProbeSignature = look.signature();
            nodeState.epochBeforeProbe = before.latestMembers().memberAt(node).turn();
            Sights earlier = externalServerTracker.probeResults();
            externalServerTracker.recordProbeResult(node, look.afresh(), sent, sight);
            externalServerTracker.runDeferredRequests(node);
            Sights updated = externalServerTracker.probeResults();
            otherNodes(node)
                    .filter(other -> updated.disputedVoter(other).isPresent()
                            && earlier.disputedVoter(other).isEmpty())
                    .forEach(probeNow);
            Optional<Voter> disputed = updated.disputedVoter(node);
            nodeState.disputeStartedAt =
                    disputed.isPresent() && earlier.disputedVoter(node).isPresent() ? nodeState.disputeStartedAt : sent;
            disputed.ifPresent(server -> resolveDispute(server, updated));
            onStatus.accept(
                    disputed.isPresent()
                            ? new Reply.NoVote(updated.objection(node))
                            : updated.probeResultAt(node).status());
        });
    }

    /**
     * Resolves the dispute about an admitted server that the others do not all record. If enough voters confirm it, the
     * rest record it too. Otherwise it is expelled, and must join as a new server. The expulsion waits until the other
     * nodes have been probed again, because one of them may only have been restarting with its data.
     */
    private void resolveDispute(Voter server, Sights sights) {
        long disputedFor = engine.now().leastSince(nodeStates.get(server.place()).disputeStartedAt);
        if (sights.isConfirmed(server)) {
            recordMemberOnServers(server.place(), server.member(), sights);
        } else if (sights.isRefuted(server) && disputedFor > probeIntervalNanos(NodeStatus.State.VOTING) * 3 / 2) {
            applyChangeAndProbe(server.place(), new Change.Expel(server.generation()));
        }
    }

    /**
     * Identifies the servers that this process reaches; empty if one did not respond. It includes
     * {@code maxLeaseDuration}, because processes whose quarantines differ must not reach an agreement.
     */
    private String signature() {
        String reached = externalServerTracker.probeResults().signature();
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
     * The state of a new server's admission.
     *
     * @param reason a human-readable reason why the server has no vote yet
     * @param admittedByClock whether it is being admitted although too few other servers could be read
     */
    record AdmissionProgress(String reason, boolean admittedByClock) {}

    /** Takes the next step towards admitting a server that has just reported this data loss. */
    AdmissionProgress advanceAdmission(int node, Reply.Forgotten loss) {
        Sights sights = externalServerTracker.probeResults();
        updateAgreement(sights);
        Optional<Candidate> candidate =
                sights.isInUseByAnotherServer(node) ? Optional.empty() : findOrCreateCandidate(node, loss, sights);
        boolean byClock = false;
        if (candidate.isPresent()) {
            Member member = candidate.get().member;
            recordMemberOnServers(node, member, sights);
            boolean isRecorded = isRecordedLongEnough(node, candidate.get(), sights);
            byClock = !isRecorded && rules.mayAdmitByClock() && isAgreedLongEnough(sights);
            if ((isRecorded || byClock)
                    && sights.probeResultAt(node).members().memberAt(node).equals(member)) {
                admit(node, loss, sights);
            }
        }
        return new AdmissionProgress(noVoteReason(node, sights), byClock && !sights.haveEnoughVoters());
    }

    private String noVoteReason(int node, Sights observations) {
        List<String> missing = clusters.stream()
                .skip(1)
                .filter(cluster -> !hasClusterConfirmed(cluster, observations))
                .toList();
        return observations.haveEnoughVoters() || !observations.areUnanimous() || missing.isEmpty()
                ? observations.objection(node)
                : "it waits until cluster " + missing.getFirst() + " reaches the same servers";
    }

    /**
     * Returns the member that the new server is to become. Empty if another server's record may be newer than the probe
     * of this one.
     */
    private Optional<Candidate> findOrCreateCandidate(int node, Reply.Forgotten loss, Sights sights) {
        NodeState nodeState = nodeStates.get(node);
        Member member = sights.latestMembers().memberAt(node);
        if (!member.generation().equals(loss.nonce()) || !sights.isUniqueInEpoch(node, member)) {
            if (member.turn()
                    > Math.max(
                            nodeState.epochBeforeProbe,
                            sights.probeResultAt(node).members().memberAt(node).turn())) {
                return Optional.empty();
            }
            // With few voters, the latest epoch may be known only to servers that have left. Such a server would
            // dispute the new ones if its address moved back, so use the wall clock, which is above its epoch.
            long clock = sights.haveEnoughVoters() ? 0 : engine.environment.wallMicros() / 1_000_000;
            member = new Member(Math.max(member.turn() + 1, clock), loss.nonce());
        }
        Candidate known = nodeState.candidate;
        if (known == null || !known.member.equals(member)) {
            nodeState.candidate = new Candidate(member, engine.now());
        }
        return Optional.ofNullable(nodeState.candidate);
    }

    /**
     * Makes each responding server record this member for the node index, unless it already has that epoch or a later
     * one.
     */
    private void recordMemberOnServers(int place, Member member, Sights sights) {
        for (int node = 0; node < nodeStates.size(); node++) {
            Sight sight = sights.probeResultAt(node);
            if (!sight.generation().isEmpty() && sight.members().memberAt(place).turn() < member.turn()) {
                applyChangeAndProbe(
                        node, new Change.Enter(place, sight.members().memberAt(place), member));
            }
        }
    }

    /**
     * Checks the <i>replace</i> rule: whether enough voters have recorded the candidate for a whole quarantine. For a
     * voter that has lost its data since, the earlier record does not count, even if it records the candidate again.
     */
    private boolean isRecordedLongEnough(int node, Candidate candidate, Sights sights) {
        Map<Integer, Tick> recorders = new HashMap<>();
        otherNodes(node)
                .forEach(other -> sights.countedVoter(other)
                        .filter(voter -> voter.members().memberAt(node).equals(candidate.member))
                        .map(Voter::generation)
                        .ifPresent(generation -> recorders.put(
                                other,
                                candidate.recordedAtByVoter.computeIfAbsent(
                                        other + "/" + generation, _ -> engine.now()))));
        int needed = rules.votersNeededToReplace(nodeStates.size());
        return recorders.values().stream().anyMatch(begin -> {
            List<Integer> early = recorders.keySet().stream()
                    .filter(other -> begin.leastSince(recorders.getOrDefault(other, begin)) >= 0)
                    .toList();
            return early.size() >= needed
                    && countProbesAfterQuarantine(
                                    rules.replacementQuarantineStart(candidate.dataLossSeenAt, begin),
                                    maxLeaseNanos,
                                    early)
                            >= needed;
        });
    }

    /**
     * Tracks since when all servers and clusters have agreed, for the <i>start</i> rule. A probe without a response
     * does not restart that wait, because epochs never decrease.
     */
    private void updateAgreement(Sights sights) {
        boolean isAnyRefused =
                allNodes().anyMatch(node -> sights.probeResultAt(node).status() instanceof Reply.NoVote);
        if (isAgreed(sights)) {
            if (agreement == null
                    || !agreement.members.equals(sights.latestMembers())
                    || !agreement.hasSignature(signature())) {
                agreement = new Agreement(sights.latestMembers(), signature(), engine.now());
            }
        } else if (isAnyRefused
                || (agreement != null && !signature().isEmpty() && !agreement.hasSignature(signature()))) {
            agreement = null;
        }
    }

    private boolean isAgreed(Sights sights) {
        int signed = (int) clusters.stream()
                .filter(cluster -> hasClusterConfirmed(cluster, sights))
                .count();
        return sights.areUnanimous() && rules.haveAllClustersConfirmed(signed, clusters.size());
    }

    private boolean hasClusterConfirmed(String cluster, Sights sights) {
        String signature = signature();
        return allNodes()
                .allMatch(node -> nodeStates.get(node).lastProbeSignature.equals(signature)
                        && sights.probeResultAt(node).signed().contains(cluster));
    }

    private boolean isAgreedLongEnough(Sights sights) {
        Agreement agreed = agreement;
        return agreed != null
                && isAgreed(sights)
                && countProbesAfterQuarantine(
                                agreed.since,
                                rules.bootstrapQuarantineNanos(maxLeaseNanos),
                                allNodes().boxed().toList())
                        == nodeStates.size();
    }

    /**
     * Counts the nodes whose last probe was sent after the quarantine ended. Only such a probe shows all fencing tokens
     * from before it. If the quarantine has ended, probes the other nodes again.
     */
    private int countProbesAfterQuarantine(Tick begin, long quarantine, List<Integer> nodes) {
        double drift = engine.environment.drift();
        int after = 0;
        for (int node : nodes) {
            if (rules.isQuarantineOver(begin, nodeStates.get(node).lastProbeSentAt, quarantine, drift)) {
                after++;
            } else if (rules.isQuarantineOver(begin, engine.now(), quarantine, drift)) {
                probeNow.accept(node);
            }
        }
        return after;
    }

    private void admit(int node, Reply.Forgotten loss, Sights sights) {
        long read = allNodes()
                .mapToLong(each -> sights.probeResultAt(each).greatestToken())
                .max()
                .orElse(0);
        long floor = rules.tokenFloor(read, loss.max(), engine.environment.wallMicros());
        var admit =
                new Request.Admit(loss.run(), loss.nonce(), floor, engine.maxLeaseDuration.toMillis(), loss.durable());
        applyChangeAndProbe(
                node, new Change.Admit(admit, sights.probeResultAt(node).members(), sights.membersToInherit()));
    }

    /** The state of one node index: its last probe, and the new server that waits for admission there. */
    private static final class NodeState {
        private Tick lastProbeSentAt;
        /**
         * When the last probe was sent that did not continue a dispute about the server. The age of a dispute counts
         * from here.
         */
        private Tick disputeStartedAt;

        private String lastProbeSignature = "";
        /**
         * The latest epoch that this process knew when it sent the probe. The server that responded is not older than
         * that epoch.
         */
        private long epochBeforeProbe;

        private @Nullable Candidate candidate;

        NodeState(Tick now) {
            this.lastProbeSentAt = now;
            this.disputeStartedAt = now;
        }
    }

    /**
     * A new server that waits for admission.
     *
     * @param dataLossSeenAt when this process made the server a candidate, after seeing its data loss
     * @param recordedAtByVoter when this process first saw each voter record the member, keyed by the voter's node index and
     *     generation
     */
    private record Candidate(Member member, Tick dataLossSeenAt, Map<String, Tick> recordedAtByVoter) {
        Candidate(Member member, Tick dataLossSeenAt) {
            this(member, dataLossSeenAt, new LruMap<>(64));
        }
    }

    /** A membership on which all servers and all clusters agree, and the time since when they have. */
    private record Agreement(Members members, String signature, Tick since) {
        boolean hasSignature(String other) {
            return signature.equals(other);
        }
    }
}
