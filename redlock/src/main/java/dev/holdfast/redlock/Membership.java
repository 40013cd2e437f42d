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
 *       ({@link Servers}).
 * </ol>
 *
 * <p>Two more steps serve availability, not safety. A member that is in use is not replaced, so that one process with
 * wrong addresses cannot take a node from the others. And a replaced server is expelled, so that it can become a member
 * again.
 */
final class Membership {

    /** The placeholder list of clusters for a node set that only one cluster uses. */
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
     * Creates the membership protocol of one engine.
     *
     * @param clusters see {@link Look#clusters}
     * @param lookAgain triggers an immediate probe of the node with the given index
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

    /** Updates the clusters that share the set. See {@link Redlock#shareWith}. */
    void shareWith(List<String> now) {
        if (!rules.keepsAgreement(clusters, now)) {
            agreement = null;
        }
        clusters = now;
    }

    /**
     * Returns the interval in nanoseconds between probes of a node in this state. A new server is probed at least 32
     * times before it bootstraps a set, so that several servers behind one address are not mistaken for one.
     */
    long pause(NodeStatus.State state) {
        return switch (state) {
            case VOTING -> Math.min(4 * SECOND, longest / 4);
            case UNREACHABLE -> Math.min(SECOND, longest / 4);
            case QUARANTINED -> Math.min(SECOND, longest / 16);
        };
    }

    /**
     * Probes a node, and passes its status to the callback. The status is {@link Reply.NoVote} for an admitted server
     * whose votes do not count.
     */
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
     * Resolves the dispute about an admitted server that the others do not all record. If enough voters confirm it, the
     * rest record it too. Otherwise it is expelled, and must join as a new server. The expulsion waits until the other
     * nodes have been probed again, because one of them may only have been restarting with its data.
     */
    private void settle(Voter server, Sights sights) {
        long disputedFor = engine.now().leastSince(places.get(server.place()).undisputedAt);
        if (sights.isConfirmed(server)) {
            enter(server.place(), server.member(), sights);
        } else if (sights.isRefuted(server) && disputedFor > pause(NodeStatus.State.VOTING) * 3 / 2) {
            change(server.place(), new Change.Expel(server.generation()));
        }
    }

    /**
     * Identifies the servers that this process reaches; empty if one did not respond. It includes
     * {@code maxLeaseDuration}, because processes whose quarantines differ must not reach an agreement.
     */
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
     * The state of a new server's admission.
     *
     * @param reason a human-readable reason why the server has no vote yet
     * @param admittedByClock whether it is being admitted although too few other servers could be read
     */
    record Progress(String reason, boolean admittedByClock) {}

    /** Takes the next step towards admitting a server that has just reported this data loss. */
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

    /**
     * Returns the member that the new server is to become. Empty if another server's record may be newer than the probe
     * of this one.
     */
    private Optional<Candidate> candidate(int node, Reply.Forgotten loss, Sights sights) {
        Place place = places.get(node);
        Member member = sights.latest().at(node);
        if (!member.generation().equals(loss.nonce()) || !sights.isOnlyOfItsTurn(node, member)) {
            if (member.turn()
                    > Math.max(
                            place.turnBefore, sights.at(node).members().at(node).turn())) {
                return Optional.empty();
            }
            // With few voters, the latest epoch may be known only to servers that have left. Such a server would
            // dispute the new ones if its address moved back, so use the wall clock, which is above its epoch.
            long clock = sights.haveEnoughVoters() ? 0 : engine.environment.wallMicros() / 1_000_000;
            member = new Member(Math.max(member.turn() + 1, clock), loss.nonce());
        }
        Candidate known = place.candidate;
        if (known == null || !known.member.equals(member)) {
            place.candidate = new Candidate(member, engine.now());
        }
        return Optional.ofNullable(place.candidate);
    }

    /**
     * Makes each responding server record this member for the node index, unless it already has that epoch or a later
     * one.
     */
    private void enter(int place, Member member, Sights sights) {
        for (int node = 0; node < places.size(); node++) {
            Sight sight = sights.at(node);
            if (!sight.generation().isEmpty() && sight.members().at(place).turn() < member.turn()) {
                change(node, new Change.Enter(place, sight.members().at(place), member));
            }
        }
    }

    /**
     * Checks the <i>replace</i> rule: whether enough voters have recorded the candidate for a whole quarantine. For a
     * voter that has lost its data since, the earlier record does not count, even if it records the candidate again.
     */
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

    /**
     * Tracks since when all servers and clusters have agreed, for the <i>start</i> rule. A probe without a response
     * does not restart that wait, because epochs never decrease.
     */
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
     * Counts the nodes whose last probe was sent after the quarantine ended. Only such a probe shows all fencing tokens
     * from before it. If the quarantine has ended, probes the other nodes again.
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

    /** The state of one node index: its last probe, and the new server that waits for admission there. */
    private static final class Place {
        private Tick lookedAt;
        /**
         * When the last probe was sent that did not continue a dispute about the server. The age of a dispute counts
         * from here.
         */
        private Tick undisputedAt;

        private String signature = "";
        /**
         * The latest epoch that this process knew when it sent the probe. The server that responded is not older than
         * that epoch.
         */
        private long turnBefore;

        private @Nullable Candidate candidate;

        Place(Tick now) {
            this.lookedAt = now;
            this.undisputedAt = now;
        }
    }

    /**
     * A new server that waits for admission.
     *
     * @param lostAt when this process made the server a candidate, after seeing its data loss
     * @param recordedAt when this process first saw each voter record the member, keyed by the voter's node index and
     *     generation
     */
    private record Candidate(Member member, Tick lostAt, Map<String, Tick> recordedAt) {
        Candidate(Member member, Tick lostAt) {
            this(member, lostAt, new LruMap<>(64));
        }
    }

    /** A membership on which all servers and all clusters agree, and the time since when they have. */
    private record Agreement(Members members, String signature, Tick since) {
        boolean is(String other) {
            return signature.equals(other);
        }
    }
}
