package dev.holdfast.redlock.internal.admission;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.NodeStatus.State;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.loop.Engine;
import dev.holdfast.redlock.internal.loop.SerialExecutor;
import dev.holdfast.redlock.internal.protocol.FailureCause;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.internal.protocol.SafetyRules;
import dev.holdfast.redlock.internal.protocol.SafetyRules.LastSeenDataGeneration;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Polls the status of each Redis node. After a node has restarted or lost its data, this class lets it vote again as
 * soon as that is safe.
 *
 * <p><b>Problem.</b> A node that has lost its data could grant a lock that is still held, or issue a fencing token that
 * was already used. So a node votes only while its marker key names the running Redis process. After a restart or a
 * wipe it has no vote until some process <i>admits</i> it by writing that marker.
 *
 * <p><b>States.</b> For this process, a node is {@code VOTING}, {@code QUARANTINED} or {@code UNREACHABLE}, according
 * to its last status reply. Each data loss has a nonce, and a new loss restarts the quarantine.
 *
 * <p><b>Admission.</b> One of three rules admits a node:
 *
 * <ul>
 *   <li>(a) A durable node that restarted with all its data is readmitted at once.
 *   <li>(b) Any other node waits for longer than {@code maxLeaseDuration}, counted from when this process first saw the
 *       loss. The process then reads the greatest tokens of the other nodes, and admits the node with a token
 *       <i>floor</i>, so that its new tokens exceed all of them.
 *   <li>(c) If too few other nodes can be read, the process admits the node anyway. While another node is unreachable,
 *       the quarantine lasts twice as long, so that this other node can return and be read.
 * </ul>
 *
 * <p>The operator may know that the leases in use are shorter, and then shortens the wait; see {@link EarlyAdmission}.
 * On external nodes, {@link Membership} replaces (b) and (c). During its quarantine, an empty node stores renewals,
 * which {@linkplain SafetyRules#mayQuarantinedNodeExtendVote extend} its earlier votes but create none.
 *
 * <p><b>Invariants.</b> Mutual exclusion holds, because every lease that the node has forgotten expires before it votes
 * again. Under (b), tokens keep increasing, because the floor is read after the quarantine, from enough nodes to
 * intersect every quorum. Each admission is a compare-and-set on the observed loss, so all processes can run this class
 * independently: one wins, and a late request changes nothing.
 *
 * <p><b>Threading.</b> All state changes run in engine tasks. Other threads read immutable snapshots.
 *
 * <p><b>Not guaranteed.</b> Under (c), the order of fencing tokens depends on wall clocks.
 * {@link NodeStatus#recoveredByClock} counts these admissions.
 */
public final class Quarantine {

    /** The interval between status requests to a node that does not vote. */
    private static final long NON_VOTING_NODE_POLL_INTERVAL_NANOS =
            Duration.ofSeconds(1).toNanos();

    /**
     * The interval between status requests to a voting node. It can be longer than for other nodes, because the status
     * is also requested at once whenever the node fails or refuses to vote.
     */
    private static final long VOTING_NODE_POLL_INTERVAL_NANOS =
            Duration.ofSeconds(4).toNanos();

    private final Engine engine;
    private final SafetyRules rules;
    private final Environment environment;
    private final List<TrackedNode> nodes = new ArrayList<>();
    private final Optional<Membership> externalNodeMembership;
    private final IntConsumer onNodeStartedVoting;
    private final List<Consumer<List<NodeStatus>>> observers = new ArrayList<>(1);
    private final SerialExecutor observerEvents;

    /**
     * A random factor for the poll intervals. It is the same for all nodes, so that their polls need one wake-up, and
     * differs between processes, to spread the load.
     */
    private final double jitterFactor;

    private boolean hasStartedPolling;
    private @Nullable EarlyAdmission earlyQuarantineEndPolicy;
    private volatile Optional<Instant> expectedQuorumTime = Optional.empty();

    /** A snapshot of all nodes' status for readers outside of engine tasks. It is replaced with each change. */
    private volatile List<NodeStatus> status;

    private volatile List<FailureCause> failureCauses = List.of();

    /**
     * Creates a monitor, which does not poll periodically until {@link #start}.
     *
     * @param clusters the clusters that share external nodes, beginning with that of this process
     * @param onNodeStartedVoting receives the index of a node that begins to vote
     */
    public Quarantine(Engine engine, List<String> clusters, IntConsumer onNodeStartedVoting) {
        this.engine = engine;
        this.externalNodeMembership = engine.externalServerTracker.map(externalServerTracker ->
                new Membership(engine, externalServerTracker, clusters, this::requestStatusNow));
        this.onNodeStartedVoting = onNodeStartedVoting;
        this.observerEvents = new SerialExecutor(engine.environment, Long.MAX_VALUE);
        this.rules = engine.rules;
        this.environment = engine.environment;
        this.jitterFactor = 0.875 + environment.random().nextDouble() / 4;
        for (int node = 0; node < engine.nodeCount(); node++) {
            nodes.add(new TrackedNode(node));
        }
        this.status = nodes.stream().map(this::status).toList();
    }

    public List<NodeStatus> status() {
        return status;
    }

    /** The known failure causes of the unreachable nodes. See {@code InternalRedlock.failureCauses}. */
    public List<FailureCause> failureCauses() {
        return failureCauses;
    }

    /** When a quorum will probably vote again. See {@link Redlock#quorumExpectedAt}. */
    public Optional<Instant> quorumExpectedAt() {
        return expectedQuorumTime;
    }

    private NodeStatus status(TrackedNode node) {
        return new NodeStatus(
                engine.address(node.index), node.state, node.statusReason, node.wallClockTokenFallbackCount);
    }

    /** Begins to poll the status of each node, until the engine is closed. */
    public void start() {
        nodes.forEach(node -> engine.onConnectionChange(node.index, () -> requestStatusNow(node.index)));
        engine.run(() -> {
            hasStartedPolling = true;
            nodes.forEach(this::requestStatus);
        });
    }

    /** Adds an observer of the nodes' status. See {@link Redlock#observeNodes}. */
    public void addStatusObserver(Consumer<List<NodeStatus>> observer) {
        engine.run(() -> {
            observers.add(observer);
            notifyObservers();
        });
    }

    // The methods below run in engine tasks.

    /** Updates the clusters that share external nodes. See {@link Redlock#shareWith}. */
    public void setSharingClusters(List<String> clusters) {
        externalNodeMembership.ifPresent(members -> members.setClusters(clusters));
    }

    /** Enables shortened quarantines. See {@code InternalRedlock.admitEarly}. */
    public void enableShortenedQuarantines(EarlyAdmission admission) {
        earlyQuarantineEndPolicy = admission;
    }

    private void notifyObservers() {
        List<NodeStatus> snapshot = status;
        List<Consumer<List<NodeStatus>>> all = List.copyOf(observers);
        observerEvents.add(() -> all.forEach(each -> each.accept(snapshot)));
        engine.runCallback(observerEvents::drain);
    }

    /**
     * Handles a node that refused to vote or did not respond. If it was voting until now, this requests its status at
     * once. Before {@link #start}, it also triggers the first probe of an external node.
     */
    public void recheckStatus(int index) {
        if (!hasStartedPolling && externalNodeMembership.isPresent()) {
            requestStatus(nodes.get(index)); // An external node's votes count only after its first probe.
        } else if (nodes.get(index).state == State.VOTING) {
            requestStatusNow(index);
        }
    }

    /** Requests the status now, because the node's connection has changed or its quarantine may be over. */
    private void requestStatusNow(int index) {
        if (hasStartedPolling && !engine.isClosed()) {
            requestStatus(nodes.get(index));
        }
    }

    private void requestStatus(TrackedNode node) {
        if (node.isStatusRequestInFlight) {
            return;
        }
        node.isStatusRequestInFlight = true;
        node.pollTimer.cancel();
        Tick startedAt = engine.now();
        Consumer<Reply> onReply = reply -> {
            onStatus(node, reply);
            node.isStatusRequestInFlight = false;
            long left = (long) (pollIntervalNanos(node.state) * jitterFactor)
                    - engine.now().mostSince(startedAt);
            node.pollTimer = engine.schedule(Math.max(left, 0), () -> requestStatus(node));
        };
        externalNodeMembership.ifPresentOrElse(
                members -> members.probe(node.index, newNonce(), onReply),
                () -> engine.send(node.index, new Request.Status(newNonce()), onReply));
    }

    private long pollIntervalNanos(State state) {
        return externalNodeMembership.isPresent()
                ? externalNodeMembership.get().probeIntervalNanos(state)
                : state == State.VOTING ? VOTING_NODE_POLL_INTERVAL_NANOS : NON_VOTING_NODE_POLL_INTERVAL_NANOS;
    }

    private void onStatus(TrackedNode node, Reply reply) {
        State before = node.state;
        switch (reply) {
            case Reply.Admitted admitted -> {
                node.setState(State.VOTING, "");
                node.recovery = null;
                node.rememberDataGeneration(admitted.generation(), admitted.max());
            }
            case Reply.PossibleDataLoss forgotten -> advanceDataLossRecovery(node, forgotten);
            case Reply.NoVote(var reason) -> node.setState(State.QUARANTINED, reason);
            case Reply.Unreachable(var reason) -> node.setState(State.UNREACHABLE, reason);
            default -> throw new IllegalStateException("not an answer to a status request: " + reply);
        }
        node.failureCause = node.state == State.UNREACHABLE ? engine.failureCause(node.index) : Optional.empty();
        failureCauses =
                nodes.stream().flatMap(each -> each.failureCause.stream()).toList();
        status = nodes.stream().map(this::status).toList();
        expectedQuorumTime = estimateQuorumTime();
        if (node.state != before) {
            notifyObservers();
            if (node.state == State.VOTING) {
                onNodeStartedVoting.accept(node.index);
            }
            if (node.state == State.QUARANTINED) {
                engine.renewalRetries.runAll();
            }
        }
    }

    /** Takes the next step towards letting a node vote again after it has reported a restart or a data loss. */
    private void advanceDataLossRecovery(TrackedNode node, Reply.PossibleDataLoss dataLoss) {
        if (rules.maySkipQuarantine(node.lastSeenDataGeneration, dataLoss)) {
            node.setState(State.QUARANTINED, "restarted with its data; votes again soon");
            String generation = node.lastSeenDataGeneration == null ? "" : node.lastSeenDataGeneration.generation();
            long max = node.lastSeenDataGeneration == null ? 0 : node.lastSeenDataGeneration.greatestToken();
            engine.send(node.index, new Request.Readmit(generation, max), reply -> onEndQuarantineReply(node, reply));
            return;
        }
        if (externalNodeMembership.isPresent()) {
            Membership.JoinProgress progress =
                    externalNodeMembership.get().advanceJoinOfNewServer(node.index, dataLoss);
            node.setState(State.QUARANTINED, progress.reason());
            node.wallClockTokenFallbackCount += progress.joinsWithWallClockTokenFloor() ? 1 : 0;
            return;
        }
        DataLossRecovery recovery = node.recovery;
        if (recovery == null || !rules.isSameDataLoss(recovery.dataLoss.run(), recovery.dataLoss.nonce(), dataLoss)) {
            recovery = new DataLossRecovery(
                    dataLoss,
                    new QuarantineTimer(engine, earlyQuarantineEndPolicy, () -> requestStatusNow(node.index)));
            node.recovery = recovery;
        }
        recovery.quarantineTimer.requestShorterQuarantineFromOperator();
        boolean over = recovery.quarantineTimer.isOver();
        node.setState(
                State.QUARANTINED,
                over
                        ? "the quarantine is over; reading the tokens of the other Redis nodes"
                        : "in quarantine, as it may have lost its data");
        if (rules.mayReadTokenFloor(over) && !recovery.isReadingTokensOfOtherNodes) {
            readGreatestTokensOfOtherNodes(node, recovery);
        }
    }

    /**
     * Requests the greatest fencing token of every other node. The recovering node's new tokens must start above all of
     * them.
     */
    private void readGreatestTokensOfOtherNodes(TrackedNode node, DataLossRecovery recovery) {
        recovery.isReadingTokensOfOtherNodes = true;
        recovery.greatestTokenByNode.clear();
        recovery.pendingReplies = nodes.size() - 1;
        recovery.otherNodesWithDataLossCount = 0;
        for (TrackedNode other : nodes) {
            if (other != node) {
                engine.send(
                        other.index,
                        new Request.Status(newNonce()),
                        reply -> onGreatestTokenReply(node, recovery, other, reply));
            }
        }
        if (nodes.size() == 1) {
            endQuarantineIfEnoughTokensRead(node, recovery);
        }
    }

    private void onGreatestTokenReply(TrackedNode node, DataLossRecovery recovery, TrackedNode other, Reply reply) {
        if (reply instanceof Reply.Admitted admitted) {
            recovery.greatestTokenByNode.merge(other.index, admitted.max(), Math::max);
        } else if (reply instanceof Reply.PossibleDataLoss dataLoss
                && !rules.maySkipQuarantine(other.lastSeenDataGeneration, dataLoss)) {
            recovery.otherNodesWithDataLossCount++;
        }
        recovery.pendingReplies--;
        if (recovery.pendingReplies == 0 && node.recovery == recovery) {
            endQuarantineIfEnoughTokensRead(node, recovery);
        }
    }

    /**
     * Ends the node's quarantine if enough other nodes have reported their greatest fencing token, or if the wait for
     * them has timed out. Otherwise a later status poll tries again.
     */
    private void endQuarantineIfEnoughTokensRead(TrackedNode node, DataLossRecovery recovery) {
        int size = nodes.size();
        int responding = 1 + recovery.greatestTokenByNode.size() + recovery.otherNodesWithDataLossCount;
        if (recovery.greatestTokenByNode.size() >= rules.nodeReadsNeededForTokenFloor(size)) {
            endQuarantine(node, recovery, 0);
        } else if (rules.mayRestartTokensFromWallClock()
                && recovery.quarantineTimer.mayEndByRestartingTokensFromClock(
                        responding < size ? 2 : 1, responding >= engine.quorum)) {
            node.wallClockTokenFallbackCount++;
            status = nodes.stream().map(this::status).toList();
            endQuarantine(node, recovery, recovery.quarantineTimer.tokenFloorLeadOverWallClockMicros());
        }
        recovery.isReadingTokensOfOtherNodes = false;
    }

    private void endQuarantine(TrackedNode node, DataLossRecovery recovery, long tokenFloorLeadMicros) {
        long read = recovery.greatestTokenByNode.values().stream()
                .mapToLong(Long::longValue)
                .max()
                .orElse(0);
        Reply.PossibleDataLoss dataLoss = recovery.dataLoss;
        long floor = rules.tokenFloor(read, dataLoss.max(), environment.wallMicros() + tokenFloorLeadMicros);
        long longest = engine.maxLeaseDuration.toMillis();
        engine.send(
                node.index,
                new Request.Admit(dataLoss.run(), dataLoss.nonce(), floor, longest, dataLoss.durable()),
                reply -> onEndQuarantineReply(node, reply));
    }

    /**
     * Estimates when enough quarantines will have ended for a quorum to vote. Without a quorum, too few nodes can
     * report their fencing tokens. The estimate therefore assumes the fallback in which tokens restart from the wall
     * clock, which takes twice as long while a node is unreachable.
     */
    private Optional<Instant> estimateQuorumTime() {
        long missing = engine.quorum
                - nodes.stream().filter(node -> node.state == State.VOTING).count();
        int times = nodes.stream().anyMatch(node -> node.state == State.UNREACHABLE) ? 2 : 1;
        return missing <= 0
                ? Optional.empty()
                : nodes.stream()
                        .filter(node -> node.state == State.QUARANTINED)
                        .flatMap(node -> Stream.ofNullable(node.recovery))
                        .map(recovery -> recovery.quarantineTimer.expectedEnd(times))
                        .sorted()
                        .skip(missing - 1)
                        .findFirst();
    }

    /**
     * Requests the node's status as soon as its quarantine has ended, instead of at the next poll. Waiters are woken
     * only when a status reply shows that the node votes again.
     */
    private void onEndQuarantineReply(TrackedNode node, Reply reply) {
        if (reply instanceof Reply.Done) {
            requestStatusNow(node.index);
        }
    }

    private String newNonce() {
        byte[] bits = new byte[16];
        environment.random().nextBytes(bits);
        return Base64.getUrlEncoder().withoutPadding().encodeToString(bits);
    }

    /** What this process knows about one Redis node. */
    private static final class TrackedNode {
        private final int index;
        private State state = State.UNREACHABLE;
        private String statusReason = "status not known yet";
        private Optional<FailureCause> failureCause = Optional.empty();
        private @Nullable LastSeenDataGeneration lastSeenDataGeneration;
        private @Nullable DataLossRecovery recovery;
        private int wallClockTokenFallbackCount;
        private boolean isStatusRequestInFlight;
        private Environment.Timer pollTimer = () -> {};

        TrackedNode(int index) {
            this.index = index;
        }

        void setState(State updated, String why) {
            state = updated;
            statusReason = why;
        }

        void rememberDataGeneration(String generation, long max) {
            LastSeenDataGeneration known = lastSeenDataGeneration;
            lastSeenDataGeneration = known != null && known.generation().equals(generation)
                    ? new LastSeenDataGeneration(generation, Math.max(known.greatestToken(), max))
                    : new LastSeenDataGeneration(generation, max);
        }
    }

    /** The recovery from one data loss of a node: its quarantine timer, and the tokens read from the other nodes. */
    private static final class DataLossRecovery {
        private final Reply.PossibleDataLoss dataLoss;
        private final QuarantineTimer quarantineTimer;
        private final Map<Integer, Long> greatestTokenByNode = new HashMap<>();
        private boolean isReadingTokensOfOtherNodes;
        private int pendingReplies;
        private int otherNodesWithDataLossCount;

        DataLossRecovery(Reply.PossibleDataLoss dataLoss, QuarantineTimer timer) {
            this.dataLoss = dataLoss;
            this.quarantineTimer = timer;
        }
    }
}
