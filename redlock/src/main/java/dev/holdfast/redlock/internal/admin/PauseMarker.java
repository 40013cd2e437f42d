package dev.holdfast.redlock.internal.admin;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.admin.MultiTenantNodes.Outcome;
import dev.holdfast.redlock.internal.admin.PauseScript.NodePauseState;
import dev.holdfast.redlock.internal.admin.PauseScript.UnpausedSlot;
import dev.holdfast.redlock.internal.redis.NodeResolver;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSetAdmin;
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
 * Pauses a lock by writing a pause marker, called a <i>bar</i>, into each of its slots. The Redis nodes then refuse the
 * lock to clients of every version, until the marker is lifted. Calls block for several round trips. Only one thread at
 * a time may call it. A new instance may take over at any time, which only restarts the timing of the steps below.
 *
 * <ol>
 *   <li>A node writes the marker into each free slot. No client may take a marker over, so it needs no renewal.
 *   <li>For a held slot, the {@code successor} name is placed first in the wait queue. The holder is expected to
 *       release the slot to that name, which keeps other waiters out until the marker is written.
 *   <li>If the holder does not release the slot, the marker displaces the holder's record. To the holder, the node then
 *       seems unresponsive: the holder cannot renew there, but keeps its lease for the validity that it has granted. If
 *       the marker is lifted within that time, the record is restored.
 *   <li>When the record has been displaced for its whole lease, the node discards it, as in a failover.
 * </ol>
 *
 * <p>A slot is paused when a quorum of voting nodes has the marker and no holder's record (step 1 or 4). Any two
 * quorums overlap, so no lease can then be valid.
 */
public final class PauseMarker {

    /**
     * How often held slots are polled for a release. A released slot is reserved for the successor only briefly, so the
     * pause marker must be written well before other waiters may take the slot.
     */
    private static final long RELEASE_POLL_INTERVAL_NANOS =
            Duration.ofMillis(25).toNanos();

    /**
     * The fraction of the lease duration after which the pause marker replaces a holder that has not renewed. A live
     * holder renews after a third of its lease, so the value must be greater than that. A waiter takes the lock over
     * after a whole lease, so the value must be less than 1.
     */
    private static final double RENEWAL_OVERDUE_LEASE_FRACTION = 0.75;

    /**
     * The maximum number of shards of a lock. Pausing a sharded lock writes a pause marker for each possible shard. A
     * lock without shards gets only {@link Lock#MOST_HOLDERS} markers, one per possible slot, because the last release
     * removes only those when it lifts a pause, for example after a rollback.
     */
    private static final int MAX_SHARDS = Long.SIZE;

    private final String lock;
    private final int slotCount;
    private final String successorThatHoldersReleaseTo;
    private final Environment environment;
    private List<Map<Integer, SlotObservation>> observationsByNode = List.of();
    private Set<Integer> heldSlots = Set.of();
    private boolean wasFullyPausedAtLastCheck;

    /**
     * Prepares to pause a lock without shards.
     *
     * @param successor the name to which holders should release the lock
     */
    public PauseMarker(String lock, String successor, Environment environment) {
        this(lock, Lock.MOST_HOLDERS, successor, environment);
    }

    /**
     * Prepares to pause a sharded lock, covering every shard that it could have. See the constructor for the
     * parameters.
     */
    public static PauseMarker ofShards(String lock, String successor, Environment environment) {
        return new PauseMarker(lock, MAX_SHARDS, successor, environment);
    }

    private PauseMarker(String lock, int slots, String successor, Environment environment) {
        this.slotCount = slots;
        this.lock = lock;
        this.successorThatHoldersReleaseTo = successor;
        this.environment = environment;
    }

    /**
     * The progress of the pause, as the Redis nodes report it.
     *
     * @param isBarred whether the lock is fully paused: no process holds a slot or can acquire one
     * @param greatestToken once the lock is paused, an upper limit of the fencing tokens of all holders on these nodes
     * @param leases the leases that may still be valid
     * @param faults a message for users about each Redis node that is unreachable or may not vote yet
     */
    public record Survey(boolean isBarred, long greatestToken, List<Remaining> leases, List<String> faults) {}

    /**
     * A lease that may still be valid, and that the pause is waiting for.
     *
     * @param token the lease's fencing token, or in rare cases a greater number
     * @param isDisplaced whether all responding nodes have replaced the lease with a pause marker, so that none renews
     *     it any more
     */
    public record Remaining(int slot, String holder, long token, boolean isDisplaced) {}

    /** The state of a slot on one Redis node, and since when this instance has seen that state unchanged. */
    private record SlotObservation(UnpausedSlot slot, Tick unchangedSince) {}

    private record NodeObservation(NodePauseState pauseState, Map<Integer, SlotObservation> slotObservations) {}

    /**
     * Advances the pause by one step on each Redis node. Repeat the call until the lock is paused, and then at
     * intervals shorter than a quarantine, so that a node that has lost its data gets the marker again before it votes.
     *
     * @param mayDisplace tests, by the holder's name, whether the pause marker may replace a lease that is still held.
     *     The lease of a holder that has stopped renewing is replaced anyway
     * @param watchFor how long to wait for releases while slots are held
     */
    public Survey advance(NodeSet set, Predicate<String> mayDisplace, Duration watchFor) {
        return advance(set, Optional.empty(), mayDisplace, watchFor);
    }

    /**
     * Like {@link #advance(NodeSet, Predicate, Duration)}, with a resolver for the host names of the Redis nodes.
     */
    public Survey advance(
            NodeSet set, Optional<NodeResolver> resolver, Predicate<String> mayDisplace, Duration watchFor) {
        List<Map<Integer, SlotObservation>> before = observationsByNode;
        Set<Integer> spared = heldSlots;
        Tick began = environment.now();
        List<Outcome<NodeObservation>> outcomes = MultiTenantNodes.callEachNode(set, resolver, (node, connection) -> {
            PauseScript script = new PauseScript(set, node, connection, lock);
            Map<Integer, SlotObservation> known = node < before.size() ? before.get(node) : Map.of();
            NodeObservation nodeObservation =
                    advancePauseOnNode(script, successorThatHoldersReleaseTo, known, spared, mayDisplace);
            while (nodeObservation.pauseState.unpausedSlots().values().stream().anyMatch(UnpausedSlot::isHeld)
                    && environment.now().mostSince(began) < watchFor.toNanos()
                    && !Thread.currentThread().isInterrupted()) {
                LockSupport.parkNanos(RELEASE_POLL_INTERVAL_NANOS);
                nodeObservation = advancePauseOnNode(script, "", nodeObservation.slotObservations, spared, mayDisplace);
            }
            return nodeObservation;
        });
        observationsByNode = outcomes.stream()
                .map(outcome -> outcome instanceof Outcome.Done<NodeObservation>(var nodeObservation)
                        ? nodeObservation.slotObservations
                        : Map.<Integer, SlotObservation>of())
                .toList();
        Survey survey = summarizeOutcomes(set, outcomes);
        wasFullyPausedAtLastCheck = survey.isBarred;
        heldSlots = survey.leases.stream()
                .filter(lease -> !lease.isDisplaced)
                .map(Remaining::slot)
                .collect(Collectors.toUnmodifiableSet());
        return survey;
    }

    private NodeObservation advancePauseOnNode(
            PauseScript script,
            String successorToEnqueue,
            Map<Integer, SlotObservation> previousObservations,
            Set<Integer> stillHeldSlots,
            Predicate<String> mayDisplace) {
        Tick sent = environment.now();
        NodePauseState nodePauseState = script.runSteps(
                slotCount,
                successorToEnqueue,
                slot -> Optional.ofNullable(previousObservations.get(slot))
                        .flatMap(at -> nextPauseScriptStep(at, sent, mayDisplace))
                        .orElse(
                                stillHeldSlots.contains(slot)
                                        ? PauseScript.STEP_PAUSE_IF_ENTRY_EXISTS
                                        : PauseScript.STEP_PAUSE));
        // Time an unchanged lease from the arrival of the response, as waiters do, so that its age is never
        // overestimated.
        Tick received = environment.now();
        Map<Integer, SlotObservation> updated = new HashMap<>();
        nodePauseState.unpausedSlots().forEach((slot, open) -> {
            SlotObservation earlier = previousObservations.get(slot);
            updated.put(
                    slot, earlier != null && earlier.slot.equals(open) ? earlier : new SlotObservation(open, received));
        });
        return new NodeObservation(nodePauseState, updated);
    }

    private static Optional<String> nextPauseScriptStep(
            SlotObservation observation, Tick now, Predicate<String> mayDisplace) {
        double elapsedLeases = now.leastSince(observation.unchangedSince) / (observation.slot.leaseMillis() * 1e6);
        if (observation.slot.isReplacedByPauseMarker()) {
            return elapsedLeases >= 1 ? Optional.of(observation.slot.leaseRecord()) : Optional.empty();
        }
        return observation.slot.isHeld()
                        && (elapsedLeases >= RENEWAL_OVERDUE_LEASE_FRACTION
                                || mayDisplace.test(holderName(observation.slot)))
                ? Optional.of(observation.slot.attemptId())
                : Optional.empty();
    }

    private static String holderName(UnpausedSlot slot) {
        return slot.attemptId().substring(slot.attemptId().indexOf('@') + 1);
    }

    private Survey summarizeOutcomes(NodeSet set, List<Outcome<NodeObservation>> outcomes) {
        // An external (user-run) Redis server may vote only if the other Redis nodes list it as part of the node set.
        // Checking that opens many connections, so skip the check once the lock has been confirmed as paused.
        List<NodeStatus> external = set.external()
                        && !wasFullyPausedAtLastCheck
                        && observationsByNode.stream().filter(Map::isEmpty).count() >= NodeCalls.quorum(set)
                ? NodeSetAdmin.inspect(set)
                : List.of();
        List<NodePauseState> voting = new ArrayList<>();
        List<String> faults = new ArrayList<>();
        for (int node = 0; node < outcomes.size(); node++) {
            boolean isRecorded = external.isEmpty() || external.get(node).state() == NodeStatus.State.VOTING;
            switch (outcomes.get(node)) {
                case Outcome.Done<NodeObservation>(var nodeObservation)
                when nodeObservation.pauseState.mayVote() && isRecorded -> voting.add(nodeObservation.pauseState);
                case Outcome.Done<NodeObservation> _ -> faults.add(set.nodes().get(node) + ": it does not vote yet");
                case Outcome.Failed<NodeObservation>(var reason) ->
                    faults.add(set.nodes().get(node) + ": " + reason);
            }
        }
        List<Integer> open = IntStream.range(0, slotCount)
                .filter(slot -> voting.stream()
                                .filter(nodePauseState ->
                                        !nodePauseState.unpausedSlots().containsKey(slot))
                                .count()
                        < NodeCalls.quorum(set))
                .boxed()
                .toList();
        return new Survey(
                open.isEmpty(),
                voting.stream().mapToLong(NodePauseState::greatestToken).max().orElse(0),
                open.stream()
                        .flatMap(slot -> remainingLeases(slot, voting).stream())
                        .toList(),
                List.copyOf(faults));
    }

    private static List<Remaining> remainingLeases(int slot, List<NodePauseState> voting) {
        Map<String, Remaining> byAttempt = new LinkedHashMap<>();
        voting.stream()
                .map(nodePauseState -> nodePauseState.unpausedSlots().get(slot))
                .filter(Objects::nonNull)
                .filter(open -> !open.attemptId().isEmpty())
                .forEach(open -> byAttempt.merge(
                        open.attemptId(),
                        new Remaining(slot, holderName(open), open.token(), open.isReplacedByPauseMarker()),
                        (one, other) -> new Remaining(
                                slot,
                                one.holder,
                                Math.min(one.token, other.token),
                                one.isDisplaced && other.isDisplaced)));
        return List.copyOf(byAttempt.values());
    }

    /**
     * Lifts the pause markers of a lock, and wakes its waiters. It changes nothing on a Redis node without markers. If
     * several clusters share the set, the markers stay until each cluster that has set them has lifted them.
     *
     * @return whether all nodes have confirmed the call
     */
    public static boolean lift(NodeSet set, String lock) {
        return lift(set, Optional.empty(), lock);
    }

    /**
     * Like {@link #lift(NodeSet, String)}, with a resolver for the host names of the Redis nodes.
     */
    public static boolean lift(NodeSet set, Optional<NodeResolver> resolver, String lock) {
        return MultiTenantNodes.callEachNode(
                        set,
                        resolver,
                        (node, connection) -> new PauseScript(set, node, connection, lock)
                                .runSteps(MAX_SHARDS, "", _ -> PauseScript.STEP_LIFT_PAUSE))
                .stream()
                .allMatch(outcome -> outcome instanceof Outcome.Done<NodePauseState>);
    }
}
