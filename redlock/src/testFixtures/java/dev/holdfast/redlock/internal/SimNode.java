package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.Invariant.I11;
import static dev.holdfast.redlock.internal.Invariant.I12;
import static dev.holdfast.redlock.internal.Invariant.I5;
import static dev.holdfast.redlock.internal.Invariant.I6;
import static dev.holdfast.redlock.internal.Invariant.I7;

import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.internal.Statistics.Count;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Change;
import dev.holdfast.redlock.internal.protocol.LockRecord;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A simulated node. It checks each {@link Invariant} of a single node. */
final class SimNode {

    private final Simulation simulation;
    final int slot;
    private final String name;
    final NodeState state;
    final boolean durableStorage;
    private final Map<String, LockState> observed = new HashMap<>(4);
    private final Map<String, List<SimSubscription>> subscriptions = new HashMap<>(4);
    boolean isUp = true;
    long pausedUntil;

    /** Whether the last pause is a stall, after which the node carries out all that waited in its sockets. */
    boolean keepsRequests;

    long jumpedAt;
    private long clockOffsetMillis;
    private long lostAt = Long.MIN_VALUE / 2;
    private boolean hasLostData;

    /** The end of the last lease that this node has stored, and of the last one that it has forgotten. */
    private long storedUntil;

    private long forgottenUntil;
    private int runs = 1;
    private @Nullable NodeState snapshot;

    SimNode(Simulation simulation, int slot, NodeRules rules) {
        this(simulation, slot, String.valueOf(slot), rules);
    }

    /** @param name differs from that of every other server */
    SimNode(Simulation simulation, int slot, String name, NodeRules rules) {
        this.name = name;
        this.simulation = simulation;
        this.slot = slot;
        this.state = new NodeState(rules, name + ".1", this::publish);
        this.durableStorage = simulation.random.percent(simulation.settings.durableNodes);
        state.beginGeneration("first", durableStorage);
    }

    /** The observed state of one lock on this node, in true time. */
    private static final class LockState {
        private String attempt = LockRecord.FREE_LOCK_ATTEMPT_ID;
        private long leaseMillis;
        private long sentAt;
        private long number;
        private String generation = "";
        private final Map<Long, String> owners = new HashMap<>();
    }

    /** One observer's notifications. */
    static final class SimSubscription {
        private final SimHost host;
        private final int boot;
        private final Runnable active;
        private final Consumer<Reply.Observed> observer;
        private boolean cancelled;

        SimSubscription(SimHost host, Runnable active, Consumer<Reply.Observed> observer) {
            this.host = host;
            this.boot = host.processNumber;
            this.active = active;
            this.observer = observer;
        }
    }

    long clockMillis() {
        return simulation.now / 1_000_000 + clockOffsetMillis;
    }

    void jumpClock(long millis) {
        clockOffsetMillis += millis;
        jumpedAt = simulation.now;
    }

    // ------ faults

    void restartWithData() {
        state.restart(name + "." + ++runs);
        simulation.statistics.add(Count.RESTARTS);
    }

    void takeSnapshot() {
        if (!state.isDurable()) {
            snapshot = state.snapshot();
        }
    }

    /**
     * Restarts the node after a loss of memory. It may be empty, have an old snapshot, or have all the data of a
     * volatile node.
     */
    void restartWithDataLoss() {
        boolean markerIsVolatile = !state.isDurable();
        NodeState old = snapshot;
        switch ((int) simulation.random.below(4)) {
            case 0 -> loseData(true);
            case 1 -> {
                loseData(old == null);
                if (old != null) {
                    state.restore(old);
                }
            }
            default -> loseData(!markerIsVolatile);
        }
        state.restart(name + "." + ++runs);
    }

    /** Deletes all data, like FLUSHALL. */
    void wipe() {
        loseData(true);
    }

    private void loseData(boolean wiped) {
        if (wiped) {
            state.wipe();
            observed.clear();
        }
        observed.values().forEach(seen -> seen.generation = "");
        lostAt = simulation.now;
        forgottenUntil = storedUntil;
        hasLostData = true;
        simulation.statistics.add(Count.DATA_LOSSES);
    }

    // ------ requests

    /** @param sentAt the true time at which the request was sent. It may arrive late, or twice */
    Reply apply(Request request, long sentAt) {
        boolean voting = state.isAdmitted();
        long clock = clockMillis();
        Reply reply;
        if (request instanceof Request.OnLock lockRequest) {
            NodeState.Entry before = state.entry(lockRequest.lock(), clock);
            reply = state.apply(request, clock);
            simulation.log("node", slot, request, reply);
            check(lockRequest, before, state.entry(lockRequest.lock(), clock), reply, voting, sentAt);
        } else {
            reply = state.apply(request, clock);
            simulation.log("node", slot, request, reply);
            if (reply instanceof Reply.Done) {
                checkAdmit(request);
            }
        }
        simulation.trace(slot, reply.getClass().getSimpleName().hashCode());
        return reply;
    }

    /** Like {@link #apply}, for a client that also sends requests to a node in quarantine. */
    Reply applyAlsoInQuarantine(Request request, long sentAt) {
        if (!state.storesInQuarantine(request)) {
            return apply(request, sentAt);
        }
        String lock = ((Request.OnLock) request).lock();
        Reply reply = state.applyAlsoInQuarantine(request, clockMillis());
        simulation.log("node", slot, request, reply);
        NodeState.Entry after = state.entry(lock, clockMillis());
        LockState seen = observed.computeIfAbsent(lock, _ -> new LockState());
        if (reply.equals(Reply.NoVote.STORED)) {
            simulation.checker.onVoteExtended(lock, slot, after.attempt(), sentAt, after.leaseMillis());
            noteLease(after, sentAt);
            seen.sentAt = seen.attempt.equals(after.attempt()) ? Math.max(seen.sentAt, sentAt) : sentAt;
        }
        seen.attempt = after.attempt();
        seen.leaseMillis = after.leaseMillis();
        return reply;
    }

    /** Changes an external node. Returns whether that had an effect. */
    boolean change(int nodeIndex, Change change) {
        boolean changed = state.external.change(nodeIndex, withStorage(change), clockMillis());
        simulation.log("node", slot, change, changed);
        if (changed && change instanceof Change.Admit admission) {
            checkAdmit(admission.admit());
        } else if (changed && change instanceof Change.Expel) {
            simulation.statistics.add(Count.EXPELLED);
        }
        return changed;
    }

    /** The real client adds {@code durable} from the set. Only sets of two clusters have it here, as all their servers are new. */
    private Change withStorage(Change change) {
        if (durableStorage
                && simulation.settings.scene.isPresent()
                && change instanceof Change.Admit(var lockRequest, var expected, var inherited)) {
            var durable = new Request.Admit(
                    lockRequest.run(),
                    lockRequest.nonce(),
                    lockRequest.tokenFloor(),
                    lockRequest.longestLeaseMillis(),
                    true);
            return new Change.Admit(durable, expected, inherited);
        }
        return change;
    }

    private void checkAdmit(Request request) {
        if (request instanceof Request.Readmit) {
            require(!hasLostData, I11, "a node that forgot was admitted at once");
        } else {
            require(quarantineIsOver(), I11, "a node was admitted within the longest lease of its loss of memory");
            hasLostData = false;
            if (simulation.now - lostAt < simulation.settings.maxLeaseDuration.toNanos()) {
                simulation.statistics.add(Count.EARLY_ADMISSIONS);
            }
        }
    }

    private boolean quarantineIsOver() {
        return simulation.settings.admitsEarly
                ? simulation.now >= forgottenUntil
                : simulation.now - lostAt >= simulation.settings.maxLeaseDuration.toNanos();
    }

    private void check(
            Request.OnLock lockRequest,
            NodeState.Entry before,
            NodeState.Entry after,
            Reply reply,
            boolean voting,
            long sentAt) {
        if (!voting) {
            require(reply instanceof Reply.NoVote, I11, "a vote from a node that was not admitted");
            return;
        }
        LockState seen = observed.computeIfAbsent(lockRequest.lock(), _ -> new LockState());
        if (!seen.generation.equals(state.generation())) {
            seen.generation = state.generation();
            seen.owners.clear();
            seen.number = 0;
        }
        require(after.token() >= seen.number, I5, "a lock's number fell within one generation of a node");
        seen.number = after.token();
        if (!after.owner().equals("-")) {
            String owner = seen.owners.putIfAbsent(after.token(), after.owner());
            require(owner == null || owner.equals(after.owner()), I6, "a number has two owners on one node");
        }
        if (before.expiresAt() == 0 && !seen.attempt.equals(LockRecord.FREE_LOCK_ATTEMPT_ID)) {
            seen.attempt = LockRecord.FREE_LOCK_ATTEMPT_ID;
            simulation.statistics.add(Count.EXPIRED);
        }
        if (reply instanceof Reply.Granted
                || (reply instanceof Reply.Done && !(lockRequest instanceof Request.Withdraw))) {
            boolean sameAttempt = seen.attempt.equals(after.attempt());
            checkChange(lockRequest, before, after, seen);
            // An acknowledgement counts from when its request was sent. A request that arrives twice is acknowledged
            // once.
            simulation.checker.onRecordWritten(lockRequest.lock(), slot, after.attempt(), sentAt, after.leaseMillis());
            noteLease(after, sentAt);
            seen.sentAt = sameAttempt ? Math.max(seen.sentAt, sentAt) : sentAt;
        }
    }

    private void noteLease(NodeState.Entry stored, long sentAt) {
        if (!stored.attempt().equals(LockRecord.BLOCKED_AFTER_RELEASE_ATTEMPT_ID)) {
            storedUntil = Math.max(storedUntil, sentAt + stored.leaseMillis() * 1_000_000);
        }
    }

    private void checkChange(
            Request.OnLock lockRequest, NodeState.Entry before, NodeState.Entry after, LockState seen) {
        require(quarantineIsOver(), I11, "a grant within the longest lease of a loss of memory");
        if (before.needsLockDelay() && !after.needsLockDelay()) {
            require(
                    lockRequest instanceof Request.Keep
                            || (lockRequest instanceof Request.Release release
                                    && release.departure() == Departure.IN_ORDER),
                    I12,
                    "a node became clean without an orderly release");
        }
        boolean sameAttempt = seen.attempt.equals(after.attempt());
        if (!sameAttempt && !seen.attempt.equals(LockRecord.FREE_LOCK_ATTEMPT_ID) && !isGivenBack(lockRequest)) {
            boolean reserved =
                    lockRequest instanceof Request.Acquire acquire && seen.attempt.equals("~" + acquire.waiter());
            long unchangedFor = simulation.now - seen.sentAt;
            // A reserved or kept record is no lease, and a late request may write it a second time.
            boolean watched = seen.attempt.startsWith("~")
                    || seen.attempt.equals(LockRecord.BLOCKED_AFTER_RELEASE_ATTEMPT_ID)
                    || unchangedFor * (1 + simulation.settings.drift) + 1000 >= seen.leaseMillis * 1_000_000.0;
            require(reserved || watched, I7, "a record was taken over before its lease had passed");
            simulation.statistics.add(reserved ? Count.HANDOVERS : Count.TAKEOVERS);
        }
        count(lockRequest, sameAttempt);
        seen.attempt = after.attempt();
        seen.leaseMillis = after.leaseMillis();
        simulation.checker.onTokenStored(lockRequest.lock(), slot, after.token(), after.owner());
    }

    private static boolean isGivenBack(Request lockRequest) {
        return lockRequest instanceof Request.Release || lockRequest instanceof Request.Keep;
    }

    private void count(Request.OnLock lockRequest, boolean sameAttempt) {
        if (lockRequest instanceof Request.Commit) {
            simulation.statistics.add(Count.COMMITS);
        } else if (lockRequest instanceof Request.Renew && !sameAttempt) {
            simulation.statistics.add(Count.JOINS);
        }
    }

    private void require(boolean holds, Invariant invariant, String otherwise) {
        if (!holds && !simulation.checksOnlyOutcomes) {
            throw new Violation(invariant, otherwise + ", node " + slot);
        }
    }

    // ------ notifications

    void subscribe(String lock, SimSubscription subscription) {
        subscriptions.computeIfAbsent(lock, _ -> new ArrayList<>()).add(subscription);
        begin(subscription, simulation.now + 2 * simulation.nextMessageDelay());
    }

    /** Reports that notifications begin, perhaps again. */
    private void begin(SimSubscription subscription, long at) {
        simulation.scheduleAt(at, () -> notifyObserver(subscription, subscription.active));
    }

    private static void notifyObserver(SimSubscription subscription, Runnable notice) {
        subscription.host.deliver(SimHost.EventKind.PUSH, subscription.boot, () -> {
            if (!subscription.cancelled) {
                notice.run();
            }
        });
    }

    void cancel(String lock, SimSubscription subscription) {
        subscription.cancelled = true;
        List<SimSubscription> all = subscriptions.get(lock);
        if (all != null) {
            all.remove(subscription);
        }
    }

    /** The observer's connection leads to another server now. */
    void moveSubscription(String lock, SimSubscription subscription, SimNode to) {
        subscriptions.getOrDefault(lock, new ArrayList<>()).remove(subscription);
        to.subscribe(lock, subscription);
    }

    private void publish(String lock, Reply.Observed change) {
        List<SimSubscription> all = subscriptions.get(lock);
        if (all == null || all.isEmpty()) {
            return;
        }
        all.removeIf(subscription -> subscription.host.processNumber != subscription.boot);
        for (SimSubscription subscription : all) {
            if (subscription.host.cutFrom[slot] || simulation.isLost()) {
                begin(subscription, simulation.now + simulation.random.below(simulation.settings.lease));
            } else {
                simulation.scheduleAt(
                        simulation.now + simulation.nextMessageDelay(),
                        () -> notifyObserver(subscription, () -> subscription.observer.accept(change)));
            }
        }
    }

    /** The number of subscriptions of processes that still run. */
    int observerCount() {
        int count = 0;
        for (List<SimSubscription> all : subscriptions.values()) {
            for (SimSubscription subscription : all) {
                count += subscription.host.processNumber == subscription.boot ? 1 : 0;
            }
        }
        return count;
    }
}
