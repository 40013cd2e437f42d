package dev.holdfast.redlock.redis;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.redis.BarScript.OpenSlot;
import dev.holdfast.redlock.redis.BarScript.View;
import dev.holdfast.redlock.redis.SharedNodes.Outcome;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Makes the nodes refuse all slots of a lock to every client, of any version, until the bar is lifted. Calls block for
 * round trips. Only one thread at a time may call. A new object may take over at any time, and only waits again.
 *
 * <ol>
 *   <li>A node bars each slot that is free. No client may take a bar over, so it needs no renewal.
 *   <li>A holder should release its slot in favour of the successor, which stands first in the queue.
 *   <li>Otherwise the bar displaces the holder's record. For the holder, the node seems not to answer. So it keeps its
 *       lease for as long as it has promised. If the bar is lifted in that time, the record comes back.
 *   <li>When that record has been displaced for its whole lease, the node forgets it, as in a take-over.
 * </ol>
 *
 * <p>A slot is barred when a quorum of voting nodes has come to step 1 or 4. Each lease needs one of those nodes.
 *
 * @hidden
 */
public final class LockBar {

    /** In nanoseconds. Well below the time for which other waiters stay back after a release. */
    private static final long POLL = Duration.ofMillis(25).toNanos();

    /** A holder renews after a third of its lease. Its record must be displaced before waiters take it over. */
    private static final double OVERDUE = 0.75;

    /** Other locks get fewer bars, because older versions lift only those. */
    private static final int MOST_SHARDS = Long.SIZE;

    private final String lock;
    private final int slots;
    private final String successor;
    private final Environment environment;
    private List<Map<Integer, Watched>> watched = List.of();
    private Set<Integer> heldSlots = Set.of();
    private boolean wasBarred;

    /** @param successor the name in whose favour holders should release the lock */
    public LockBar(String lock, String successor, Environment environment) {
        this(lock, Lock.MOST_HOLDERS, successor, environment);
    }

    /** The bar of all shards that a lock can have. See the constructor for the parameters. */
    public static LockBar ofShards(String lock, String successor, Environment environment) {
        return new LockBar(lock, MOST_SHARDS, successor, environment);
    }

    private LockBar(String lock, int slots, String successor, Environment environment) {
        this.slots = slots;
        this.lock = lock;
        this.successor = successor;
        this.environment = environment;
    }

    /**
     * What the nodes have shown.
     *
     * @param isBarred whether no process holds a slot or can acquire one
     * @param greatestToken if the lock is barred, no holder on these nodes had a greater fencing token
     * @param leases those that may still run
     * @param faults why nodes do not count, for people
     * @hidden
     */
    public record Survey(boolean isBarred, long greatestToken, List<Remaining> leases, List<String> faults) {}

    /**
     * A lease that may still run.
     *
     * @param token its fencing token, or rarely a greater number
     * @param isDisplaced whether no node that answers renews it any more
     * @hidden
     */
    public record Remaining(int slot, String holder, long token, boolean isDisplaced) {}

    /** A slot on one node, and since when this object has seen it unchanged. */
    private record Watched(OpenSlot slot, Tick since) {}

    private record Seen(View view, Map<Integer, Watched> watched) {}

    /**
     * Takes the next step on each node. Call it again until the lock is barred, and then more often than a quarantine
     * lasts. A node that has lost its memory then has the bar again before it votes.
     *
     * @param mayDisplace by the name of a holder. A holder that has stopped renewing is displaced anyway
     * @param watchFor how long to wait for releases, if slots are held
     */
    public Survey advance(NodeSet set, Predicate<String> mayDisplace, Duration watchFor) {
        return advance(set, Optional.empty(), mayDisplace, watchFor);
    }

    /**
     * Like {@link #advance(NodeSet, Predicate, Duration)}, with a resolver for the names of the nodes.
     *
     * @hidden
     */
    public Survey advance(
            NodeSet set, Optional<NodeResolver> resolver, Predicate<String> mayDisplace, Duration watchFor) {
        List<Map<Integer, Watched>> before = watched;
        Set<Integer> spared = heldSlots;
        Tick began = environment.now();
        List<Outcome<Seen>> outcomes = SharedNodes.outcomes(set, resolver, (node, connection) -> {
            BarScript script = new BarScript(set, node, connection, lock);
            Map<Integer, Watched> known = node < before.size() ? before.get(node) : Map.of();
            Seen seen = step(script, successor, known, spared, mayDisplace);
            while (seen.view.open().values().stream().anyMatch(OpenSlot::isHeld)
                    && environment.now().mostSince(began) < watchFor.toNanos()
                    && !Thread.currentThread().isInterrupted()) {
                LockSupport.parkNanos(POLL);
                seen = step(script, "", seen.watched, spared, mayDisplace);
            }
            return seen;
        });
        watched = outcomes.stream()
                .map(outcome ->
                        outcome instanceof Outcome.Done<Seen>(var seen) ? seen.watched : Map.<Integer, Watched>of())
                .toList();
        Survey survey = survey(set, outcomes);
        wasBarred = survey.isBarred;
        heldSlots = survey.leases.stream()
                .filter(lease -> !lease.isDisplaced)
                .map(Remaining::slot)
                .collect(Collectors.toUnmodifiableSet());
        return survey;
    }

    private Seen step(
            BarScript script,
            String queueAs,
            Map<Integer, Watched> known,
            Set<Integer> spared,
            Predicate<String> mayDisplace) {
        Tick sent = environment.now();
        View view = script.call(
                slots,
                queueAs,
                slot -> Optional.ofNullable(known.get(slot))
                        .flatMap(at -> nextStep(at, sent, mayDisplace))
                        .orElse(spared.contains(slot) ? BarScript.SPARE : BarScript.BAR));
        // Like a contender, count from the answer.
        Tick received = environment.now();
        Map<Integer, Watched> now = new HashMap<>();
        view.open().forEach((slot, open) -> {
            Watched earlier = known.get(slot);
            now.put(slot, earlier != null && earlier.slot.equals(open) ? earlier : new Watched(open, received));
        });
        return new Seen(view, now);
    }

    private static Optional<String> nextStep(Watched at, Tick now, Predicate<String> mayDisplace) {
        double leases = now.leastSince(at.since) / (at.slot.leaseMillis() * 1e6);
        if (at.slot.isDisplaced()) {
            return leases >= 1 ? Optional.of(at.slot.record()) : Optional.empty();
        }
        return at.slot.isHeld() && (leases >= OVERDUE || mayDisplace.test(holder(at.slot)))
                ? Optional.of(at.slot.attempt())
                : Optional.empty();
    }

    private static String holder(OpenSlot slot) {
        return slot.attempt().substring(slot.attempt().indexOf('@') + 1);
    }

    private Survey survey(NodeSet set, List<Outcome<Seen>> outcomes) {
        // An external server votes only if the others record it. That check opens many connections, so it runs only
        // before the first proof.
        List<NodeStatus> external = set.external()
                        && !wasBarred
                        && watched.stream().filter(Map::isEmpty).count() >= NodeCalls.quorum(set)
                ? NodeSetAdmin.inspect(set)
                : List.of();
        List<View> voting = new ArrayList<>();
        List<String> faults = new ArrayList<>();
        for (int node = 0; node < outcomes.size(); node++) {
            boolean isRecorded = external.isEmpty() || external.get(node).state() == NodeStatus.State.VOTING;
            switch (outcomes.get(node)) {
                case Outcome.Done<Seen>(var seen) when seen.view.votes() && isRecorded -> voting.add(seen.view);
                case Outcome.Done<Seen> _ -> faults.add(set.nodes().get(node) + ": it does not vote yet");
                case Outcome.Failed<Seen>(var reason) -> faults.add(set.nodes().get(node) + ": " + reason);
            }
        }
        List<Integer> open = IntStream.range(0, slots)
                .filter(slot -> voting.stream()
                                .filter(view -> !view.open().containsKey(slot))
                                .count()
                        < NodeCalls.quorum(set))
                .boxed()
                .toList();
        return new Survey(
                open.isEmpty(),
                voting.stream().mapToLong(View::greatest).max().orElse(0),
                open.stream().flatMap(slot -> leases(slot, voting).stream()).toList(),
                List.copyOf(faults));
    }

    private static List<Remaining> leases(int slot, List<View> voting) {
        Map<String, Remaining> byAttempt = new LinkedHashMap<>();
        voting.stream()
                .map(view -> view.open().get(slot))
                .filter(Objects::nonNull)
                .filter(open -> !open.attempt().isEmpty())
                .forEach(open -> byAttempt.merge(
                        open.attempt(),
                        new Remaining(slot, holder(open), open.number(), open.isDisplaced()),
                        (one, other) -> new Remaining(
                                slot,
                                one.holder,
                                Math.min(one.token, other.token),
                                one.isDisplaced && other.isDisplaced)));
        return List.copyOf(byAttempt.values());
    }

    /**
     * Lifts the bar of a lock, and wakes its waiters. Changes nothing on a node without a bar. If clusters share the
     * set, the bar stays until each cluster that has set it has lifted it.
     *
     * @return whether all nodes have confirmed it
     */
    public static boolean lift(NodeSet set, String lock) {
        return lift(set, Optional.empty(), lock);
    }

    /**
     * Like {@link #lift(NodeSet, String)}, with a resolver for the names of the nodes.
     *
     * @hidden
     */
    public static boolean lift(NodeSet set, Optional<NodeResolver> resolver, String lock) {
        return SharedNodes.outcomes(
                        set,
                        resolver,
                        (node, connection) ->
                                new BarScript(set, node, connection, lock).call(MOST_SHARDS, "", _ -> BarScript.LIFT))
                .stream()
                .allMatch(outcome -> outcome instanceof Outcome.Done<View>);
    }
}
