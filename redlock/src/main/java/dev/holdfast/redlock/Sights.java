package dev.holdfast.redlock;

import dev.holdfast.redlock.ExternalNode.Look;
import dev.holdfast.redlock.ExternalNode.Sight;
import dev.holdfast.redlock.ExternalNode.Voter;
import dev.holdfast.redlock.Members.Member;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The latest probe result of each external Redis node, and the conclusions from all of them about whose votes count.
 * Strictly for use by the engine and its nodes. Immutable.
 *
 * @hidden
 */
public final class Sights {

    /**
     * The reason that is reported for a node if new connections to its address reach different servers.
     *
     * @hidden
     */
    public static final String SEVERAL_SERVERS =
            "its address leads to several servers; use an address that always leads to the same one";

    static final String REPLACED =
            "another server has taken its place; stop this one, or let its address lead to the other one";

    private static final String UNCONFIRMED = "another Redis node does not record this server as a member yet";

    static final String IN_USE = "another server has this place and was in use a moment ago; if this lasts, stop that"
            + " server, and check that the address leads to the same server everywhere";

    private final SafetyRules rules;
    private final List<Sight> sights;
    private final List<Optional<Voter>> counted;
    private final String signature;

    /**
     * Evaluates one probe result for each node.
     *
     * @param sights the probe results, in node order
     */
    public Sights(List<Sight> sights) {
        this(SafetyRules.ALL, sights);
    }

    Sights(SafetyRules rules, List<Sight> sights) {
        this.rules = rules;
        this.sights = List.copyOf(sights);
        List<String> generations = answered().map(Sight::generation).toList();
        this.signature = generations.size() < sights.size() ? "" : String.join(",", generations);
        this.counted = places().mapToObj(
                        place -> voter(place).filter(voter -> !isReplaced(voter) && !isUnconfirmed(voter)))
                .toList();
    }

    /** Returns a human-readable reason why the server at this node index has no vote; empty if it votes. */
    public String objection(int place) {
        return switch (at(place).status()) {
            case Reply.Admitted _ when counted(place).isPresent() -> "";
            case Reply.Admitted _ -> cause(place).isPresent() ? REPLACED : UNCONFIRMED;
            case Reply.Forgotten _ when isTaken(place) -> IN_USE;
            case Reply.Forgotten _ when haveEnoughVoters() -> "in quarantine, as it may have lost its data";
            case Reply.Forgotten _
            when signature().isEmpty() -> "too few other Redis nodes vote, so this one waits until all of them answer";
            case Reply.Forgotten _ -> "in quarantine for twice maxLeaseDuration, as too few other Redis nodes vote";
            case Reply.NoVote(var reason) -> reason;
            case Reply.Unreachable(var reason) -> reason;
            default -> throw new IllegalStateException("not a status: " + at(place));
        };
    }

    /**
     * Returns the failure cause if the server at this node index has no vote because of another server with the same
     * index.
     */
    public Optional<FailureCause> cause(int place) {
        return at(place).status() instanceof Reply.Forgotten && isTaken(place)
                ? Optional.of(FailureCause.IN_USE)
                : voter(place).filter(this::isReplaced).map(_ -> FailureCause.REPLACED);
    }

    Sight at(int place) {
        return sights.get(place);
    }

    private IntStream places() {
        return IntStream.range(0, sights.size());
    }

    private Stream<Sight> answered() {
        return sights.stream().filter(sight -> !sight.generation().isEmpty());
    }

    private Optional<Voter> voter(int place) {
        Sight sight = at(place);
        return sight.status() instanceof Reply.Admitted admitted
                ? Optional.of(new Voter(place, admitted.generation(), sight.members()))
                : Optional.empty();
    }

    private Stream<Voter> otherVoters(Voter than) {
        return places().filter(place -> place != than.place()).boxed().flatMap(place -> voter(place).stream());
    }

    /** Whether another voter records a newer member for this server's node index. */
    private boolean isReplaced(Voter server) {
        return otherVoters(server)
                .anyMatch(other ->
                        rules.isReplaced(server.member(), other.members().at(server.place())));
    }

    /**
     * Whether a voter that has not been replaced still records an older member for this server's node index. If the set
     * must bootstrap again, the server is also unconfirmed unless every server records it. No process writes that
     * record to the new servers, because it cannot know whether they would have counted a different server.
     */
    private boolean isUnconfirmed(Voter server) {
        int place = server.place();
        boolean mustStart =
                !signature.isEmpty() && otherVoters(server).count() + 1 < rules.recordsNeeded(sights.size());
        return (mustStart
                        && !answered()
                                .allMatch(sight -> sight.members().at(place).equals(server.member())))
                || otherVoters(server)
                        .anyMatch(other -> rules.isUnconfirmed(
                                        server.member(), other.members().at(place), other.member())
                                && !isReplaced(other));
    }

    /** Returns the server at this node index if it has been admitted, but its votes do not count. */
    Optional<Voter> disputed(int place) {
        return voter(place).filter(_ -> counted(place).isEmpty());
    }

    /** Whether enough voters record this server to conclude that the others have only missed its admission. */
    boolean isConfirmed(Voter server) {
        long records = otherVoters(server)
                .filter(other -> other.members().at(server.place()).equals(server.member()) && !isReplaced(other))
                .count();
        return records >= rules.recordsNeeded(sights.size()) && !isReplaced(server);
    }

    /**
     * Whether this server can no longer be confirmed: it has been replaced, or all nodes responded and too few record
     * it.
     */
    boolean isRefuted(Voter server) {
        return isReplaced(server) || (!signature.isEmpty() && !isConfirmed(server));
    }

    /** Returns the server at this node index if its votes count. */
    Optional<Voter> counted(int place) {
        return counted.get(place);
    }

    /** Whether enough servers vote to admit a new one without bootstrapping the set again. */
    boolean haveEnoughVoters() {
        long voters = places().filter(place -> counted(place).isPresent()).count();
        return voters >= rules.recordsNeeded(sights.size());
    }

    /** Whether some process has recently used a different server for this node index. */
    boolean isTaken(int place) {
        String generation = at(place).generation();
        return answered()
                .anyMatch(sight -> sight.inUse().contains(place)
                        && !sight.members().at(place).generation().equals(generation));
    }

    /** For each node index, the newest member that any server records. */
    Members latest() {
        return answered().map(Sight::members).reduce(Members.unrecorded(sights.size()), Members::merge);
    }

    /** Whether no server records a different member with the same epoch for this node index. */
    boolean isOnlyOfItsTurn(int place, Member member) {
        return answered()
                .map(sight -> sight.members().at(place))
                .allMatch(recorded -> recorded.turn() != member.turn() || recorded.equals(member));
    }

    /**
     * For each node index, the newest member recorded by a server whose votes count. A newly admitted server inherits
     * these.
     */
    Members inherited() {
        return counted.stream()
                .flatMap(Optional::stream)
                .map(Voter::members)
                .reduce(Members.unrecorded(sights.size()), Members::merge);
    }

    /** For each node index, the generation of the member that this process reaches. See {@link Look#reached}. */
    List<String> reached() {
        return places().mapToObj(place -> at(place).status() instanceof Reply.Forgotten loss && !isTaken(place)
                        ? loss.nonce()
                        : counted(place)
                                .map(voter -> voter.member().generation())
                                .orElse(Look.NOBODY))
                .toList();
    }

    /** The generations of all servers, joined by commas; empty if one did not respond. */
    String signature() {
        return signature;
    }

    /** Whether all servers responded, and each records exactly these servers as the members. */
    boolean areUnanimous() {
        Members latest = latest();
        List<String> recorded = latest.places().stream().map(Member::generation).toList();
        return recorded.equals(reached())
                && sights.stream().allMatch(sight -> sight.members().equals(latest));
    }
}
