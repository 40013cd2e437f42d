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
 * Decides which nodes may vote. A node that may have forgotten what it acknowledged has no vote until every lease that
 * it may have forgotten has expired. Every process decides this independently, all the time. Each step on a node is a
 * compare-and-set, so one of many processes wins, and a late request changes nothing.
 *
 * <ul>
 *   <li>(a) A durable node that restarted with all its data is admitted at once.
 *   <li>(b) Any other node is watched for longer than the longest lease. Only then the process reads the largest
 *       numbers of the other nodes. It admits the node with a floor, so that its new numbers are above all of them.
 *   <li>(c) If too few other nodes can be read, the process admits the node anyway. Exclusion holds, but the order of
 *       tokens then depends on the wall clocks. While another node is unreachable, the quarantine lasts twice as long,
 *       so that the unreachable node can come back and be read.
 * </ul>
 *
 * <p>The operator may know that the leases are shorter than the node set allows; see {@link EarlyAdmission}.
 *
 * <p>Meanwhile an empty node stores renewals, which {@linkplain SafetyRules#mayExtend extend} the votes that it gave before.
 *
 * <p>On external nodes, {@link Membership} takes the place of (b) and (c).
 */
final class Quarantine {

    /** In nanoseconds. How often this process requests the status of a node that does not vote. */
    private static final long EVERY = Duration.ofSeconds(1).toNanos();

    /** The same for a node that votes. If it loses its vote, the next reply about a lock triggers a request. */
    private static final long EVERY_WHILE_VOTING = Duration.ofSeconds(4).toNanos();

    private final Engine engine;
    private final SafetyRules rules;
    private final Environment environment;
    private final List<Node> nodes = new ArrayList<>();
    private final Optional<Membership> membership;
    private final IntConsumer onVoting;
    private final List<Consumer<List<NodeStatus>>> observers = new ArrayList<>(1);
    private final Serial notices;

    /** The same for all nodes, so that they need one wake-up. Different in each process, to spread the load. */
    private final double jitter;

    private boolean started;
    private @Nullable EarlyAdmission early;
    private volatile Optional<Instant> quorumAt = Optional.empty();

    /** Replaced with each change, for readers outside of tasks. */
    private volatile List<NodeStatus> status;

    private volatile List<FailureCause> failureCauses = List.of();

    /**
     * @param clusters those that share external nodes, beginning with that of this process
     * @param onVoting runs when a node begins to vote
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

    /** See {@link Redlock#failureCauses}. */
    List<FailureCause> failureCauses() {
        return failureCauses;
    }

    /** See {@link Redlock#quorumExpectedAt}. */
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

    /** See {@link Redlock#observeNodes}. */
    void observe(Consumer<List<NodeStatus>> observer) {
        engine.run(() -> {
            observers.add(observer);
            notifyObservers();
        });
    }

    // Everything below runs in tasks of the engine.

    /** See {@link Redlock#shareWith}. */
    void shareWith(List<String> clusters) {
        membership.ifPresent(members -> members.shareWith(clusters));
    }

    /** See {@link Redlock#admitEarly}. */
    void admitEarly(EarlyAdmission knowledge) {
        early = knowledge;
    }

    private void notifyObservers() {
        List<NodeStatus> now = status;
        List<Consumer<List<NodeStatus>>> all = List.copyOf(observers);
        notices.add(() -> all.forEach(each -> each.accept(now)));
        engine.callBack(notices::drain);
    }

    /** A node gave no vote or did not answer. If it voted before, request its status now. */
    void recheck(int index) {
        if (!started && membership.isPresent()) {
            ask(nodes.get(index)); // No vote of an external node counts before a look.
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

    /** Admits the node if enough others were read, or if the wait for them is over. Otherwise tries again later. */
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

    /** Without a quorum, too few nodes can be read, so the nodes that make it up are admitted by the clock. */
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

    /** Requests the status now instead of a second later, because waiters wake up when the node votes. */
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

    /** What this process knows of one node. */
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

    /** One loss of memory, and what this process has read of the other nodes since. */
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
