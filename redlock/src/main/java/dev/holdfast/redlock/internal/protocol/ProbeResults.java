package dev.holdfast.redlock.internal.protocol;

import dev.holdfast.redlock.internal.protocol.ExternalNode.Probe;
import dev.holdfast.redlock.internal.protocol.ExternalNode.ProbeResult;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Voter;
import dev.holdfast.redlock.internal.protocol.Members.Member;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The latest probe result of each external Redis node, and the conclusions from all of them about whose votes count.
 * Strictly for use by the engine and its nodes. Immutable.
 */
public final class ProbeResults {

    /**
     * The reason that is reported for a node if new connections to its address reach different servers.
     */
    public static final String SEVERAL_SERVERS =
            "its address leads to several servers; use an address that always leads to the same one";

    static final String REPLACED_REASON =
            "another server has taken its place; stop this one, or let its address lead to the other one";

    private static final String UNCONFIRMED_REASON = "another Redis node does not record this server as a member yet";

    static final String NODE_INDEX_IN_USE_REASON =
            "another server has this place and was in use a moment ago; if this lasts, stop that"
                    + " server, and check that the address leads to the same server everywhere";

    private final SafetyRules rules;
    private final List<ProbeResult> probeResults;
    private final List<Optional<Voter>> acceptedVotersByNode;
    private final String serversFingerprint;

    /**
     * Determines which Redis servers may vote, from one probe result for each node.
     *
     * @param probeResults the probe results, in node order
     */
    public ProbeResults(List<ProbeResult> probeResults) {
        this(SafetyRules.DEFAULT, probeResults);
    }

    ProbeResults(SafetyRules rules, List<ProbeResult> probeResults) {
        this.rules = rules;
        this.probeResults = List.copyOf(probeResults);
        List<String> generations =
                resultsWithResponse().map(ProbeResult::generation).toList();
        this.serversFingerprint = generations.size() < probeResults.size() ? "" : String.join(",", generations);
        this.acceptedVotersByNode = nodeIndexes()
                .mapToObj(nodeIndex ->
                        voter(nodeIndex).filter(voter -> !isReplaced(voter) && !isMembershipUnconfirmed(voter)))
                .toList();
    }

    /** Returns a human-readable reason why the server at this node index has no vote; empty if it votes. */
    public String objection(int nodeIndex) {
        return switch (probeResultAt(nodeIndex).status()) {
            case Reply.Admitted _ when acceptedVoter(nodeIndex).isPresent() -> "";
            case Reply.Admitted _ -> failureCause(nodeIndex).isPresent() ? REPLACED_REASON : UNCONFIRMED_REASON;
            case Reply.PossibleDataLoss _ when isInUseByAnotherServer(nodeIndex) -> NODE_INDEX_IN_USE_REASON;
            case Reply.PossibleDataLoss _
            when hasEnoughVotersToReplaceServer() -> "in quarantine, as it may have lost its data";
            case Reply.PossibleDataLoss _
            when serversFingerprint().isEmpty() ->
                "too few other Redis nodes vote, so this one waits until all of them answer";
            case Reply.PossibleDataLoss _ ->
                "in quarantine for twice maxLeaseDuration, as too few other Redis nodes vote";
            case Reply.NoVote(var reason) -> reason;
            case Reply.Unreachable(var reason) -> reason;
            default -> throw new IllegalStateException("not a status: " + probeResultAt(nodeIndex));
        };
    }

    /**
     * Returns the failure cause if the server at this node index has no vote because of another server with the same
     * index.
     */
    public Optional<FailureCause> failureCause(int nodeIndex) {
        return probeResultAt(nodeIndex).status() instanceof Reply.PossibleDataLoss && isInUseByAnotherServer(nodeIndex)
                ? Optional.of(FailureCause.IN_USE)
                : voter(nodeIndex).filter(this::isReplaced).map(_ -> FailureCause.REPLACED);
    }

    public ProbeResult probeResultAt(int nodeIndex) {
        return probeResults.get(nodeIndex);
    }

    private IntStream nodeIndexes() {
        return IntStream.range(0, probeResults.size());
    }

    private Stream<ProbeResult> resultsWithResponse() {
        return probeResults.stream()
                .filter(probeResult -> !probeResult.generation().isEmpty());
    }

    private Optional<Voter> voter(int nodeIndex) {
        ProbeResult probeResult = probeResultAt(nodeIndex);
        return probeResult.status() instanceof Reply.Admitted admitted
                ? Optional.of(new Voter(nodeIndex, admitted.generation(), probeResult.members()))
                : Optional.empty();
    }

    private Stream<Voter> otherVoters(Voter excluded) {
        return nodeIndexes()
                .filter(nodeIndex -> nodeIndex != excluded.nodeIndex())
                .boxed()
                .flatMap(nodeIndex -> voter(nodeIndex).stream());
    }

    /**
     * Whether another voting server lists a different member for this server's node index, with the same or a later
     * membership epoch.
     */
    private boolean isReplaced(Voter server) {
        return otherVoters(server)
                .anyMatch(other ->
                        rules.isReplaced(server.member(), other.members().memberAt(server.nodeIndex())));
    }

    /**
     * Whether this Redis server's votes must be ignored because the other servers' member lists do not name it yet.
     * There are two cases:
     *
     * <ul>
     *   <li>Another voter, which has not itself been replaced, still lists an earlier server at this node index.
     *   <li>So few servers vote that the node set must start anew, and some server does not list this one. No process
     *       may add the missing entry, because none can know whether the server that lacks it would have accepted a
     *       different member.
     * </ul>
     */
    private boolean isMembershipUnconfirmed(Voter server) {
        int nodeIndex = server.nodeIndex();
        boolean mustBootstrap = !serversFingerprint.isEmpty()
                && otherVoters(server).count() + 1 < rules.votersNeededToReplaceServer(probeResults.size());
        return (mustBootstrap
                        && !resultsWithResponse()
                                .allMatch(probeResult -> probeResult
                                        .members()
                                        .memberAt(nodeIndex)
                                        .equals(server.member())))
                || otherVoters(server)
                        .anyMatch(other -> rules.isMembershipUnconfirmed(
                                        server.member(), other.members().memberAt(nodeIndex), other.member())
                                && !isReplaced(other));
    }

    /**
     * Returns the server at this node index if it has left quarantine, but its votes do not count because the other
     * servers' member lists disagree.
     */
    public Optional<Voter> voterWithDisputedMembership(int nodeIndex) {
        return voter(nodeIndex).filter(_ -> acceptedVoter(nodeIndex).isEmpty());
    }

    /**
     * Whether enough other voting Redis servers list this server as a member of the node set, and none shows it as
     * replaced. If so, a member list that lacks this server is merely out of date.
     */
    public boolean isMembershipConfirmed(Voter server) {
        long records = otherVoters(server)
                .filter(other ->
                        other.members().memberAt(server.nodeIndex()).equals(server.member()) && !isReplaced(other))
                .count();
        return records >= rules.votersNeededToReplaceServer(probeResults.size()) && !isReplaced(server);
    }

    /**
     * Whether it is certain that this server is no member: it has been replaced, or all nodes have responded and too
     * few of them list it.
     */
    public boolean isMembershipRejected(Voter server) {
        return isReplaced(server) || (!serversFingerprint.isEmpty() && !isMembershipConfirmed(server));
    }

    /** Returns the server at this node index if its votes count. */
    public Optional<Voter> acceptedVoter(int nodeIndex) {
        return acceptedVotersByNode.get(nodeIndex);
    }

    /**
     * Whether enough servers vote for a new server to join as a replacement. Otherwise the whole node set must start
     * anew, with a longer quarantine.
     */
    public boolean hasEnoughVotersToReplaceServer() {
        long voters = nodeIndexes()
                .filter(nodeIndex -> acceptedVoter(nodeIndex).isPresent())
                .count();
        return voters >= rules.votersNeededToReplaceServer(probeResults.size());
    }

    /**
     * Whether some process has recently reached a different Redis server at this node index than this process does. The
     * servers record such use in their member lists, so that a server that is in use is not replaced.
     */
    public boolean isInUseByAnotherServer(int nodeIndex) {
        String generation = probeResultAt(nodeIndex).generation();
        return resultsWithResponse()
                .anyMatch(probeResult -> probeResult.inUse().contains(nodeIndex)
                        && !probeResult
                                .members()
                                .memberAt(nodeIndex)
                                .generation()
                                .equals(generation));
    }

    /**
     * Merges the member lists of all responding Redis servers, taking the entry with the greatest epoch for each node
     * index.
     */
    public Members latestMembers() {
        return resultsWithResponse()
                .map(ProbeResult::members)
                .reduce(Members.noServersRecorded(probeResults.size()), Members::merge);
    }

    /**
     * Whether {@code member} is the only Redis server that the member lists name for this node index with its epoch
     * (the version number of a list entry).
     */
    public boolean hasNoRivalMemberInSameEpoch(int nodeIndex, Member member) {
        return resultsWithResponse()
                .map(probeResult -> probeResult.members().memberAt(nodeIndex))
                .allMatch(recorded -> recorded.epoch() != member.epoch() || recorded.equals(member));
    }

    /**
     * For each node index, the newest member recorded by a server whose votes count. A new server copies these into its
     * own member list when its quarantine ends.
     */
    public Members membersForNewServerToInherit() {
        return acceptedVotersByNode.stream()
                .flatMap(Optional::stream)
                .map(Voter::members)
                .reduce(Members.noServersRecorded(probeResults.size()), Members::merge);
    }

    /**
     * For each node index, the generation (the id of a Redis server and its data) that this process reaches there, or
     * {@link Probe#NOBODY} if it reaches no server that is accepted as that node. See {@link Probe#reached}.
     */
    public List<String> generationsOfReachedServers() {
        return nodeIndexes()
                .mapToObj(nodeIndex -> probeResultAt(nodeIndex).status() instanceof Reply.PossibleDataLoss loss
                                && !isInUseByAnotherServer(nodeIndex)
                        ? loss.nonce()
                        : acceptedVoter(nodeIndex)
                                .map(voter -> voter.member().generation())
                                .orElse(Probe.NOBODY))
                .toList();
    }

    /**
     * The generations (ids of a server and its data) of all Redis servers, joined by commas; empty if one did not
     * respond.
     */
    public String serversFingerprint() {
        return serversFingerprint;
    }

    /** Whether all servers responded, and each records exactly these servers as the members. */
    public boolean doAllServersAgreeOnMembers() {
        Members latest = latestMembers();
        List<String> recorded = latest.places().stream().map(Member::generation).toList();
        return recorded.equals(generationsOfReachedServers())
                && probeResults.stream()
                        .allMatch(probeResult -> probeResult.members().equals(latest));
    }
}
