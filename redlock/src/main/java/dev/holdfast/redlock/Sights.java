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
 * One look at each external node, and what follows from them together. Strictly for use by the engine and its nodes.
 * Immutable.
 */
public final class Sights {

    /** Why a node has no vote if new connections reach different servers. */
    public static final String SEVERAL_SERVERS =
            "its address leads to several servers; use an address that always leads to the same one";

    static final String REPLACED =
            "another server has taken its place; stop this one, or let its address lead to the other one";

    static final String IN_USE = "another server has this place and was in use a moment ago; if this lasts, stop that"
            + " server, and check that the address leads to the same server everywhere";

    private final SafetyRules rules;
    private final List<Sight> sights;
    private final List<Optional<Voter>> counted;
    private final String signature;

    /** @param sights in the order of the nodes */
    public Sights(List<Sight> sights) {
        this(SafetyRules.ALL, sights);
    }

    Sights(SafetyRules rules, List<Sight> sights) {
        this.rules = rules;
        this.sights = List.copyOf(sights);
        this.counted = places().mapToObj(place -> voter(place).filter(_ -> !isReplaced(place)))
                .toList();
        List<String> generations = answered().map(Sight::generation).toList();
        this.signature = generations.size() < sights.size() ? "" : String.join(",", generations);
    }

    /** Why the server at this place has no vote, for people; empty if it votes. */
    public String objection(int place) {
        return switch (at(place).status()) {
            case Reply.Admitted _ -> isReplaced(place) ? REPLACED : "";
            case Reply.Forgotten _ when isTaken(place) -> IN_USE;
            case Reply.Forgotten _ when haveEnoughVoters() -> "in quarantine, as it may have lost its memory";
            case Reply.Forgotten _
            when signature().isEmpty() -> "too few other nodes vote, so it waits until all nodes answer";
            case Reply.Forgotten _ -> "in quarantine for twice maxLeaseDuration, as too few other nodes vote";
            case Reply.NoVote(var reason) -> reason;
            case Reply.Unreachable(var reason) -> reason;
            default -> throw new IllegalStateException("not a status: " + at(place));
        };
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

    /**
     * Whether the server has a marker, but another voter records a later member in its place. If too few have a marker,
     * the record of any server counts, because the set starts again only when all agree.
     */
    boolean isReplaced(int place) {
        return voter(place)
                .filter(voter -> places().anyMatch(other -> other != place
                        && !at(other).generation().isEmpty()
                        && rules.isReplaced(voter.member(), at(other).members().at(place))
                        && (voter(other).isPresent() || areFewAdmitted())))
                .isPresent();
    }

    private boolean areFewAdmitted() {
        return places().filter(place -> voter(place).isPresent()).count() < rules.recordsNeeded(sights.size());
    }

    /** The server at this place, if its votes count. */
    Optional<Voter> counted(int place) {
        return counted.get(place);
    }

    /** Whether so many servers vote that they alone can admit another one. */
    boolean haveEnoughVoters() {
        long voters = places().filter(place -> counted(place).isPresent()).count();
        return voters >= rules.recordsNeeded(sights.size());
    }

    /** Whether some process uses another server in this place. */
    boolean isTaken(int place) {
        String generation = at(place).generation();
        return answered()
                .anyMatch(sight -> sight.inUse().contains(place)
                        && !sight.members().at(place).generation().equals(generation));
    }

    /** For each place, the latest member that any server records. */
    Members latest() {
        return answered().map(Sight::members).reduce(Members.unrecorded(sights.size()), Members::merge);
    }

    /** Whether no server records another member with this turn. */
    boolean isOnlyOfItsTurn(int place, Member member) {
        return answered()
                .map(sight -> sight.members().at(place))
                .allMatch(recorded -> recorded.turn() != member.turn() || recorded.equals(member));
    }

    /** The servers whose votes count. The other places are unrecorded. */
    Members voters() {
        return new Members(
                places().mapToObj(place -> counted(place).map(Voter::member).orElse(Member.UNRECORDED))
                        .toList());
    }

    /** See {@link Look#reached}. */
    List<String> reached() {
        return places().mapToObj(place -> at(place).status() instanceof Reply.Forgotten loss && !isTaken(place)
                        ? loss.nonce()
                        : counted(place)
                                .map(voter -> voter.member().generation())
                                .orElse(Look.NOBODY))
                .toList();
    }

    /** The generations of all servers; empty if one did not answer. */
    String signature() {
        return signature;
    }

    /** Whether all servers answered, and each records exactly these servers. */
    boolean areUnanimous() {
        Members latest = latest();
        List<String> recorded = latest.places().stream().map(Member::generation).toList();
        return recorded.equals(reached())
                && sights.stream().allMatch(sight -> sight.members().equals(latest));
    }
}
