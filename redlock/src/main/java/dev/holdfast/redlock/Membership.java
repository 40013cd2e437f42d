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
 * Admits new servers to a set of external nodes. The server that had the place before may still run, and other
 * processes may still count it. So the quarantine alone is not enough. Only tasks use this class.
 *
 * <ol>
 *   <li><b>Replace.</b> Voting servers record the new one. When so many have done so that every quorum with the old
 *       server contains one of them, the quarantine begins.
 *   <li><b>Start.</b> If too few servers vote for that, all servers must record the same members, and every cluster
 *       must have signed that it reaches them. The quarantine then lasts twice as long.
 *   <li><b>Forget.</b> Each vote shows what its server records. A {@code Claim} drops the acknowledgements of a server
 *       that another voter does not record.
 *   <li><b>Look again.</b> A server counts only while new connections reach it ({@link Servers}).
 * </ol>
 *
 * <p>Safety does not need two more steps. A member that is in use keeps its place, so that one wrong list of addresses
 * takes no node from the others. And a replaced server is expelled, so that it can become a member again.
 */
final class Membership {

    /** The clusters of a set that only one cluster uses. */
    static final List<String> ONE_CLUSTER = List.of("-");

    private static final long SECOND = Duration.ofSeconds(1).toNanos();

    private final Engine engine;
    private final SafetyRules rules;
    private final Servers servers;
    private final IntConsumer lookAgain;
    private final long longest;
    private final List<Place> places;
    private List<String> clusters;
    private @Nullable Agreement agreement;

    /**
     * @param clusters see {@link Look#clusters}
     * @param lookAgain makes the next look at a node begin now
     */
    Membership(Engine engine, Servers servers, List<String> clusters, IntConsumer lookAgain) {
        this.engine = engine;
        this.rules = engine.rules;
        this.servers = servers;
        this.clusters = List.copyOf(clusters);
        this.lookAgain = lookAgain;
        this.longest = engine.longestLease.toNanos();
        this.places = Stream.generate(() -> new Place(engine.now()))
                .limit(engine.nodes())
                .toList();
    }

    /** See {@link Redlock#shareWith}. */
    void shareWith(List<String> now) {
        if (!rules.keepsAgreement(clusters, now)) {
            agreement = null;
        }
        clusters = now;
    }

    /**
     * Nanoseconds from one look at a node to the next. A new server gets at least 32 looks before it starts a set, so
     * that several servers behind its address do not pass for one.
     */
    long pause(NodeStatus.State state) {
        return switch (state) {
            case VOTING -> Math.min(4 * SECOND, longest / 4);
            case UNREACHABLE -> Math.min(SECOND, longest / 4);
            case QUARANTINED -> Math.min(SECOND, longest / 16);
        };
    }

    /** Looks at a node, and passes on its status. A server whose votes do not count has {@link Reply.NoVote}. */
    void look(int node, String nonce, Consumer<Reply> onStatus) {
        Sights before = servers.sights();
        Tick sent = engine.now();
        long inUseMillis = pause(NodeStatus.State.VOTING) * 5 / 2 / 1_000_000;
        Look look = new Look(
                nonce, servers.needsNewConnection(node, sent), before.reached(), inUseMillis, signature(), clusters);
        engine.look(node, look, sight -> {
            Place place = places.get(node);
            place.lookedAt = sent;
            place.signature = look.signature();
            place.turnBefore = before.latest().at(node).turn();
            Sights earlier = servers.sights();
            servers.saw(node, look.afresh(), sent, sight);
            servers.letGo(node);
            Sights now = servers.sights();
            others(node)
                    .filter(other -> now.disputed(other).isPresent()
                            && earlier.disputed(other).isEmpty())
                    .forEach(lookAgain);
            Optional<Voter> disputed = now.disputed(node);
            place.undisputedAt = disputed.isPresent() && earlier.disputed(node).isPresent() ? place.undisputedAt : sent;
            disputed.ifPresent(server -> settle(server, now));
            onStatus.accept(
                    disputed.isPresent()
                            ? new Reply.NoVote(now.objection(node))
                            : now.at(node).status());
        });
    }

    /**
     * Makes the voters that missed a server's admission record it, or else makes it a new server. The latter waits until
     * the other nodes were looked at again, because one of them may only have been restarting with its data.
     */
    private void settle(Voter server, Sights sights) {
        long disputedFor = engine.now().leastSince(places.get(server.place()).undisputedAt);
        if (sights.isConfirmed(server)) {
            enter(server.place(), server.member(), sights);
        } else if (sights.isRefuted(server) && disputedFor > pause(NodeStatus.State.VOTING) * 3 / 2) {
            change(server.place(), new Change.Expel(server.generation()));
        }
    }

    /** Processes with another maxLeaseDuration must not agree, because their quarantines differ. */
    private String signature() {
        String reached = servers.sights().signature();
        return reached.isEmpty() ? "" : engine.longestLease.toMillis() + ":" + reached;
    }

    private IntStream all() {
        return IntStream.range(0, places.size());
    }

    private IntStream others(int node) {
        return all().filter(other -> other != node);
    }

    private void change(int node, Change change) {
        engine.change(node, change, () -> lookAgain.accept(node));
    }

    /**
     * How far a new server has come.
     *
     * @param reason why it has no vote yet, for people
     * @param admittedByClock whether it is being admitted although too few others could be read
     */
    record Progress(String reason, boolean admittedByClock) {}

    /** Takes the next step for a server that has just shown this loss of memory. */
    Progress advance(int node, Reply.Forgotten loss) {
        Sights sights = servers.sights();
        noteAgreement(sights);
        Optional<Candidate> candidate = sights.isTaken(node) ? Optional.empty() : candidate(node, loss, sights);
        boolean byClock = false;
        if (candidate.isPresent()) {
            Member member = candidate.get().member;
            enter(node, member, sights);
            boolean isRecorded = isRecordedLongEnough(node, candidate.get(), sights);
            byClock = !isRecorded && rules.mayAdmitByClock() && isAgreedLongEnough(sights);
            if ((isRecorded || byClock) && sights.at(node).members().at(node).equals(member)) {
                admit(node, loss, sights);
            }
        }
        return new Progress(reason(node, sights), byClock && !sights.haveEnoughVoters());
    }

    private String reason(int node, Sights sights) {
        List<String> missing = clusters.stream()
                .skip(1)
                .filter(cluster -> !hasSigned(cluster, sights))
                .toList();
        return sights.haveEnoughVoters() || !sights.areUnanimous() || missing.isEmpty()
                ? sights.objection(node)
                : "it waits until cluster " + missing.getFirst() + " reaches the same servers";
    }

    /** The member that the server is to become. Empty if its look may be older than another server's record. */
    private Optional<Candidate> candidate(int node, Reply.Forgotten loss, Sights sights) {
        Place place = places.get(node);
        Member member = sights.latest().at(node);
        if (!member.generation().equals(loss.nonce()) || !sights.isOnlyOfItsTurn(node, member)) {
            if (member.turn()
                    > Math.max(
                            place.turnBefore, sights.at(node).members().at(node).turn())) {
                return Optional.empty();
            }
            // With few voters, only servers that have left may know the latest turn. Such a server would dispute
            // the new ones if its address moved back. The clock is above its turn.
            long clock = sights.haveEnoughVoters() ? 0 : engine.environment.wallMicros() / 1_000_000;
            member = new Member(Math.max(member.turn() + 1, clock), loss.nonce());
        }
        Candidate known = place.candidate;
        if (known == null || !known.member.equals(member)) {
            place.candidate = new Candidate(member, engine.now());
        }
        return Optional.ofNullable(place.candidate);
    }

    /** Makes each server record this member, unless it has done so. */
    private void enter(int place, Member member, Sights sights) {
        for (int node = 0; node < places.size(); node++) {
            Sight sight = sights.at(node);
            if (!sight.generation().isEmpty() && sight.members().at(place).turn() < member.turn()) {
                change(node, new Change.Enter(place, sight.members().at(place), member));
            }
        }
    }

    /** Rule 1. A voter that has lost its memory since its record does not count, even if it records the server again. */
    private boolean isRecordedLongEnough(int node, Candidate candidate, Sights sights) {
        Map<Integer, Tick> recorders = new HashMap<>();
        others(node)
                .forEach(other -> sights.counted(other)
                        .filter(voter -> voter.members().at(node).equals(candidate.member))
                        .map(Voter::generation)
                        .ifPresent(generation -> recorders.put(
                                other,
                                candidate.recordedAt.computeIfAbsent(other + "/" + generation, _ -> engine.now()))));
        int needed = rules.recordsNeeded(places.size());
        return recorders.values().stream().anyMatch(begin -> {
            List<Integer> early = recorders.keySet().stream()
                    .filter(other -> begin.leastSince(recorders.getOrDefault(other, begin)) >= 0)
                    .toList();
            return early.size() >= needed
                    && looksAfter(rules.quarantineFrom(candidate.lostAt, begin), longest, early) >= needed;
        });
    }

    /** Rule 2. A look without an answer does not begin the wait again, because turns never fall. */
    private void noteAgreement(Sights sights) {
        boolean isAnyRefused = all().anyMatch(node -> sights.at(node).status() instanceof Reply.NoVote);
        if (isAgreed(sights)) {
            if (agreement == null || !agreement.members.equals(sights.latest()) || !agreement.is(signature())) {
                agreement = new Agreement(sights.latest(), signature(), engine.now());
            }
        } else if (isAnyRefused || (agreement != null && !signature().isEmpty() && !agreement.is(signature()))) {
            agreement = null;
        }
    }

    private boolean isAgreed(Sights sights) {
        int signed = (int)
                clusters.stream().filter(cluster -> hasSigned(cluster, sights)).count();
        return sights.areUnanimous() && rules.isAgreed(signed, clusters.size());
    }

    private boolean hasSigned(String cluster, Sights sights) {
        String signature = signature();
        return all().allMatch(node -> places.get(node).signature.equals(signature)
                && sights.at(node).signed().contains(cluster));
    }

    private boolean isAgreedLongEnough(Sights sights) {
        Agreement agreed = agreement;
        return agreed != null
                && isAgreed(sights)
                && looksAfter(
                                agreed.since,
                                rules.quarantineToStart(longest),
                                all().boxed().toList())
                        == places.size();
    }

    /**
     * How many of these nodes were last looked at after a quarantine. Only such a look shows all numbers from before it.
     * Looks at the others again if the quarantine is over.
     */
    private int looksAfter(Tick begin, long quarantine, List<Integer> nodes) {
        double drift = engine.environment.drift();
        int after = 0;
        for (int node : nodes) {
            if (rules.quarantineOver(begin, places.get(node).lookedAt, quarantine, drift)) {
                after++;
            } else if (rules.quarantineOver(begin, engine.now(), quarantine, drift)) {
                lookAgain.accept(node);
            }
        }
        return after;
    }

    private void admit(int node, Reply.Forgotten loss, Sights sights) {
        long read = all().mapToLong(each -> sights.at(each).max()).max().orElse(0);
        long floor = rules.floor(read, loss.max(), engine.environment.wallMicros());
        var admit = new Request.Admit(loss.run(), loss.nonce(), floor, engine.longestLease.toMillis(), loss.durable());
        change(node, new Change.Admit(admit, sights.at(node).members(), sights.inherited()));
    }

    /** The last look at one node, and the new server there. */
    private static final class Place {
        private Tick lookedAt;
        /** When the last look began that did not continue a dispute about the server. */
        private Tick undisputedAt;

        private String signature = "";
        /** The latest turn that this process knew when the look began. The server that answered is not older. */
        private long turnBefore;

        private @Nullable Candidate candidate;

        Place(Tick now) {
            this.lookedAt = now;
            this.undisputedAt = now;
        }
    }

    /** @param recordedAt since when this process knows that a voter records the member, by its place and generation */
    private record Candidate(Member member, Tick lostAt, Map<String, Tick> recordedAt) {
        Candidate(Member member, Tick lostAt) {
            this(member, lostAt, new LruMap<>(64));
        }
    }

    /** Since when all servers and all clusters agree on these members. */
    private record Agreement(Members members, String signature, Tick since) {
        boolean is(String other) {
            return signature.equals(other);
        }
    }
}
