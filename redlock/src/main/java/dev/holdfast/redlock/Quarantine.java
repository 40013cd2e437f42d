package dev.holdfast.redlock;

import dev.holdfast.redlock.NodeStatus.State;
import dev.holdfast.redlock.SafetyRules.RememberedGeneration;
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
 * Polls the status of each Redis node, and readmits a node that has restarted or lost its data, once it can safely vote
 * again.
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
 * which {@linkplain SafetyRules#mayExtend extend} its earlier votes but create none.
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
final class Quarantine {

    /** The interval between status requests to a node that does not vote. */
    private static final long EVERY = Duration.ofSeconds(1).toNanos();

    /**
     * The interval between status requests to a voting node. It can be longer, because any reply without a vote
     * triggers a status request at once.
     */
    private static final long EVERY_WHILE_VOTING = Duration.ofSeconds(4).toNanos();

    private final Engine engine;
    private final SafetyRules rules;
    private final Environment environment;
    private final List<Node> nodes = new ArrayList<>();
    private final Optional<Membership> membership;
    private final IntConsumer onVoting;
    private final List<Consumer<List<NodeStatus>>> observers = new ArrayList<>(1);
    private final Serial notices;

    /**
     * A random factor for the poll intervals. It is the same for all nodes, so that their polls need one wake-up, and
     * differs between processes, to spread the load.
     */
    private final double jitter;

    private boolean started;
    private @Nullable EarlyAdmission early;
    private volatile Optional<Instant> quorumAt = Optional.empty();

    /** A snapshot of all nodes' status for readers outside of engine tasks. It is replaced with each change. */
    private volatile List<NodeStatus> status;

    private volatile List<FailureCause> failureCauses = List.of();

    /**
     * Creates a monitor, which does not poll periodically until {@link #start}.
     *
     * @param clusters the clusters that share external nodes, beginning with that of this process
     * @param onVoting receives the index of a node that begins to vote
     */
    Quarantine(Engine engine, List<String> clusters, IntConsumer onVoting) {
        this.engine = engine;
        this.membership = engine.servers.map(servers -> new Membership(engine, servers, clusters, this::askAgain));
        this.onVoting = onVoting;
        this.notices = new Serial(engine.environment, Long.MAX_VALUE);
        this.rules = engine.rules;
        this.environment = engine.environment;
        this.jitter = 0.875 + environment.random().nextDouble() / 4;
        for (int node = 0; node < engine.nodes(); node++) {
            nodes.add(new Node(node));
        }
        this.status = nodes.stream().map(this::status).toList();
    }

    List<NodeStatus> status() {
        return status;
    }

    /** The known failure causes of the unreachable nodes. See {@link Redlock#failureCauses}. */
    List<FailureCause> failureCauses() {
        return failureCauses;
    }

    /** When a quorum will probably vote again. See {@link Redlock#quorumExpectedAt}. */
    Optional<Instant> quorumExpectedAt() {
        return quorumAt;
    }

    private NodeStatus status(Node node) {
        return new NodeStatus(engine.address(node.index), node.state, node.reason, node.recoveredByClock);
    }

    /** Begins to poll the status of each node, until the engine is closed. */
    void start() {
        nodes.forEach(node -> engine.onConnection(node.index, () -> askAgain(node.index)));
        engine.run(() -> {
            started = true;
            nodes.forEach(this::ask);
        });
    }

    /** Adds an observer of the nodes' status. See {@link Redlock#observeNodes}. */
    void observe(Consumer<List<NodeStatus>> observer) {
        engine.run(() -> {
            observers.add(observer);
            notifyObservers();
        });
    }

    // The methods below run in engine tasks.

    /** Updates the clusters that share external nodes. See {@link Redlock#shareWith}. */
    void shareWith(List<String> clusters) {
        membership.ifPresent(members -> members.shareWith(clusters));
    }

    /** Enables shortened quarantines. See {@link Redlock#admitEarly}. */
    void admitEarly(EarlyAdmission knowledge) {
        early = knowledge;
    }

    private void notifyObservers() {
        List<NodeStatus> now = status;
        List<Consumer<List<NodeStatus>>> all = List.copyOf(observers);
        notices.add(() -> all.forEach(each -> each.accept(now)));
        engine.callBack(notices::drain);
    }

    /** Handles a node that did not vote or did not respond: if it was voting until now, requests its status at once. */
    void recheck(int index) {
        if (!started && membership.isPresent()) {
            ask(nodes.get(index)); // An external node's votes count only after its first probe.
        } else if (nodes.get(index).state == State.VOTING) {
            askAgain(index);
        }
    }

    /** Requests the status now, because the node's connection has changed or its quarantine may be over. */
    private void askAgain(int index) {
        if (started && !engine.isClosed()) {
            ask(nodes.get(index));
        }
    }

    private void ask(Node node) {
        if (node.asked) {
            return;
        }
        node.asked = true;
        node.next.cancel();
        Tick startedAt = engine.now();
        Consumer<Reply> onReply = reply -> {
            onStatus(node, reply);
            node.asked = false;
            long left = (long) (pause(node.state) * jitter) - engine.now().mostSince(startedAt);
            node.next = engine.after(Math.max(left, 0), () -> ask(node));
        };
        membership.ifPresentOrElse(
                members -> members.look(node.index, newNonce(), onReply),
                () -> engine.ask(node.index, new Request.Status(newNonce()), onReply));
    }

    private long pause(State state) {
        return membership.isPresent()
                ? membership.get().pause(state)
                : state == State.VOTING ? EVERY_WHILE_VOTING : EVERY;
    }

    private void onStatus(Node node, Reply reply) {
        State before = node.state;
        switch (reply) {
            case Reply.Admitted admitted -> {
                node.state(State.VOTING, "");
                node.watch = null;
                node.remember(admitted.generation(), admitted.max());
            }
            case Reply.Forgotten forgotten -> recover(node, forgotten);
            case Reply.NoVote(var reason) -> node.state(State.QUARANTINED, reason);
            case Reply.Unreachable(var reason) -> node.state(State.UNREACHABLE, reason);
            default -> throw new IllegalStateException("not an answer to a status request: " + reply);
        }
        node.cause = node.state == State.UNREACHABLE ? engine.failureCause(node.index) : Optional.empty();
        failureCauses = nodes.stream().flatMap(each -> each.cause.stream()).toList();
        status = nodes.stream().map(this::status).toList();
        quorumAt = expectQuorum();
        if (node.state != before) {
            notifyObservers();
            if (node.state == State.VOTING) {
                onVoting.accept(node.index);
            }
            if (node.state == State.QUARANTINED) {
                engine.retries.runAll();
            }
        }
    }

    /** Takes the next step towards admitting a node that has reported a restart or a data loss. */
    private void recover(Node node, Reply.Forgotten loss) {
        if (rules.mayReadmit(node.remembered, loss)) {
            node.state(State.QUARANTINED, "restarted with its data; votes again soon");
            String generation = node.remembered == null ? "" : node.remembered.generation();
            long max = node.remembered == null ? 0 : node.remembered.max();
            engine.ask(node.index, new Request.Readmit(generation, max), reply -> onAdmitted(node, reply));
            return;
        }
        if (membership.isPresent()) {
            Membership.Progress progress = membership.get().advance(node.index, loss);
            node.state(State.QUARANTINED, progress.reason());
            node.recoveredByClock += progress.admittedByClock() ? 1 : 0;
            return;
        }
        Watch watch = node.watch;
        if (watch == null || !rules.isSameLoss(watch.loss.run(), watch.loss.nonce(), loss)) {
            watch = new Watch(loss, new QuarantineTimer(engine, early, () -> askAgain(node.index)));
            node.watch = watch;
        }
        watch.timer.readBound();
        boolean over = watch.timer.isOver();
        node.state(
                State.QUARANTINED,
                over
                        ? "the quarantine is over; reading the tokens of the other Redis nodes"
                        : "in quarantine, as it may have lost its data");
        if (rules.mayReadFloor(over) && !watch.floorRead) {
            readFloor(node, watch);
        }
    }

    /**
     * Requests the greatest fencing token of every other node, from which the recovering node's token floor is
     * computed.
     */
    private void readFloor(Node node, Watch watch) {
        watch.floorRead = true;
        watch.largest.clear();
        watch.awaited = nodes.size() - 1;
        watch.forgotten = 0;
        for (Node other : nodes) {
            if (other != node) {
                engine.ask(
                        other.index, new Request.Status(newNonce()), reply -> onFloorRead(node, watch, other, reply));
            }
        }
        if (nodes.size() == 1) {
            admitIfEnoughRead(node, watch);
        }
    }

    private void onFloorRead(Node node, Watch watch, Node other, Reply reply) {
        if (reply instanceof Reply.Admitted admitted) {
            watch.largest.merge(other.index, admitted.max(), Math::max);
        } else if (reply instanceof Reply.Forgotten loss && !rules.mayReadmit(other.remembered, loss)) {
            watch.forgotten++;
        }
        watch.awaited--;
        if (watch.awaited == 0 && node.watch == watch) {
            admitIfEnoughRead(node, watch);
        }
    }

    /**
     * Admits the node if enough other nodes were read, or if the wait for them has timed out. Otherwise a later status
     * poll tries again.
     */
    private void admitIfEnoughRead(Node node, Watch watch) {
        int size = nodes.size();
        int responding = 1 + watch.largest.size() + watch.forgotten;
        if (watch.largest.size() >= rules.floorReadsNeeded(size)) {
            admit(node, watch, 0);
        } else if (rules.mayAdmitByClock()
                && watch.timer.mayAdmitByClock(responding < size ? 2 : 1, responding >= engine.quorum)) {
            node.recoveredByClock++;
            status = nodes.stream().map(this::status).toList();
            admit(node, watch, watch.timer.clockLeadMicros());
        }
        watch.floorRead = false;
    }

    private void admit(Node node, Watch watch, long leadMicros) {
        long read =
                watch.largest.values().stream().mapToLong(Long::longValue).max().orElse(0);
        Reply.Forgotten loss = watch.loss;
        long floor = rules.floor(read, loss.max(), environment.wallMicros() + leadMicros);
        long longest = engine.longestLease.toMillis();
        engine.ask(
                node.index,
                new Request.Admit(loss.run(), loss.nonce(), floor, longest, loss.durable()),
                reply -> onAdmitted(node, reply));
    }

    /**
     * Estimates when enough quarantines will have ended for a quorum to vote. Without a quorum, too few nodes can be
     * read, so the estimate assumes rule (c), admission by the wall clock.
     */
    private Optional<Instant> expectQuorum() {
        long missing = engine.quorum
                - nodes.stream().filter(node -> node.state == State.VOTING).count();
        int times = nodes.stream().anyMatch(node -> node.state == State.UNREACHABLE) ? 2 : 1;
        return missing <= 0
                ? Optional.empty()
                : nodes.stream()
                        .filter(node -> node.state == State.QUARANTINED)
                        .flatMap(node -> Stream.ofNullable(node.watch))
                        .map(watch -> watch.timer.expectedEnd(times))
                        .sorted()
                        .skip(missing - 1)
                        .findFirst();
    }

    /**
     * Requests the node's status right after its admission instead of at the next poll, because waiters wake up when
     * the node is seen to vote.
     */
    private void onAdmitted(Node node, Reply reply) {
        if (reply instanceof Reply.Done) {
            askAgain(node.index);
        }
    }

    private String newNonce() {
        byte[] bits = new byte[16];
        environment.random().nextBytes(bits);
        return Base64.getUrlEncoder().withoutPadding().encodeToString(bits);
    }

    /** This process's view of one Redis node. */
    private static final class Node {
        private final int index;
        private State state = State.UNREACHABLE;
        private String reason = "status not known yet";
        private Optional<FailureCause> cause = Optional.empty();
        private @Nullable RememberedGeneration remembered;
        private @Nullable Watch watch;
        private int recoveredByClock;
        private boolean asked;
        private Environment.Timer next = () -> {};

        Node(int index) {
            this.index = index;
        }

        void state(State now, String why) {
            state = now;
            reason = why;
        }

        void remember(String generation, long max) {
            RememberedGeneration known = remembered;
            remembered = known != null && known.generation().equals(generation)
                    ? new RememberedGeneration(generation, Math.max(known.max(), max))
                    : new RememberedGeneration(generation, max);
        }
    }

    /** The recovery from one data loss of a node: its quarantine timer, and the tokens read from the other nodes. */
    private static final class Watch {
        private final Reply.Forgotten loss;
        private final QuarantineTimer timer;
        private final Map<Integer, Long> largest = new HashMap<>();
        private boolean floorRead;
        private int awaited;
        private int forgotten;

        Watch(Reply.Forgotten loss, QuarantineTimer timer) {
            this.loss = loss;
            this.timer = timer;
        }
    }
}
