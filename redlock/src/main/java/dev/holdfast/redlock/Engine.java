package dev.holdfast.redlock;

import dev.holdfast.redlock.ExternalNode.Change;
import dev.holdfast.redlock.ExternalNode.Look;
import dev.holdfast.redlock.ExternalNode.Sight;
import dev.holdfast.redlock.ExternalNode.Voter;
import dev.holdfast.redlock.LockNode.Subscription;
import java.time.Duration;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;

/**
 * The event loop for one node set in one process. It runs tasks and timers, sends requests to the Redis nodes, and
 * tracks the greatest fencing token seen.
 *
 * <p>All calls, replies and timers enter the engine as <i>engine tasks</i>, which run one at a time. The engine
 * therefore needs no locks, and the simulation can produce every order in which the tasks may run. A task never writes
 * to a socket and never runs callers' code.
 */
final class Engine {

    final Duration longestLease;
    final Environment environment;
    final SafetyRules rules;
    final int quorum;
    /** Tracks which server is behind each node's address; empty unless the nodes are external. */
    final Optional<Servers> servers;

    final ValidityLimit validityLimit = new ValidityLimit();

    final ProcessEnd processEnd = new ProcessEnd();
    final Retries retries = new Retries();
    final SharedRounds rounds;

    private final List<LockNode> nodes;
    private final Answers answers;
    private final Serial tasks;

    /** Whether a flush is already scheduled. That flush also sends the requests that are queued before it runs. */
    private volatile boolean flushIsDue;

    // Set once, before the first task.
    private IntConsumer onDoubt = _ -> {};
    private Runnable onEnd = () -> {};

    // Only engine tasks use the fields below.
    private boolean closed;
    private long largestNumber;
    private final Congestion congestion;

    Engine(List<LockNode> nodes, Duration longestLease, Environment environment, SafetyRules rules, Answers answers) {
        this.nodes = List.copyOf(nodes);
        this.longestLease = longestLease;
        this.environment = environment;
        this.rules = rules;
        this.answers = answers;
        this.quorum = rules.quorum(nodes.size());
        this.servers = nodes.stream().allMatch(ExternalNode.class::isInstance)
                ? Optional.of(new Servers(rules, nodes.size(), longestLease.toNanos()))
                : Optional.empty();
        this.congestion = new Congestion(nodes.size(), quorum, environment.now());
        this.tasks = new Serial(environment);
        this.rounds = new SharedRounds(environment, tasks);
    }

    /** Receives each reply with its response time in nanoseconds, on the thread that read it. */
    @FunctionalInterface
    interface Answers {
        void answered(int node, Request request, Reply reply, long took);
    }

    /**
     * Sets the handler that receives the index of a node whose status may have changed, for example after a reply
     * without a vote.
     */
    void onDoubt(IntConsumer task) {
        onDoubt = task;
    }

    /** Sets the handler that runs when the engine closes. */
    void onEnd(Runnable task) {
        onEnd = task;
    }

    // Any thread may call these methods.

    int nodes() {
        return nodes.size();
    }

    BitSet allNodes() {
        BitSet all = new BitSet();
        all.set(0, nodes());
        return all;
    }

    String address(int node) {
        return nodes.get(node).address();
    }

    Optional<FailureCause> failureCause(int node) {
        return nodes.get(node).failureCause();
    }

    /** Whether a request may have been sent to the node since this time. See {@link LockNode#hasSentSince}. */
    boolean hasSentSince(int node, Tick time) {
        return nodes.get(node).hasSentSince(time);
    }

    Tick now() {
        return environment.now();
    }

    /** Validates the lock's lease duration and returns its timing. See {@link Redlock#check}. */
    LeaseTiming timing(Lock lock) {
        if (lock.leaseDuration().compareTo(longestLease) > 0) {
            throw new IllegalArgumentException("leaseDuration " + lock.leaseDuration() + " of lock " + lock.name()
                    + " is above the node set's maxLeaseDuration " + longestLease
                    + "; shorten leaseDuration, and renew the lease for as long as you need the lock");
        }
        return LeaseTiming.of(lock.leaseDuration(), environment.drift());
    }

    /**
     * Runs a task after all earlier ones, on this thread or on the thread that is already running tasks. An exception
     * in the task closes the engine.
     */
    void run(Runnable task) {
        tasks.add(() -> {
            try {
                task.run();
            } catch (RuntimeException | Error bug) {
                end(); // The engine's state is unknown. Other processes wait until its leases expire.
                throw bug;
            }
        });
        environment.work(tasks::drain);
    }

    /** Runs a task whenever the connection to a node is lost or established. */
    void onConnection(int node, Runnable task) {
        nodes.get(node).observe(() -> run(task));
    }

    /** Whether the calling thread is running an engine task. Used in assertions. */
    boolean inTask() {
        return tasks.inTask();
    }

    void close() {
        run(this::end);
    }

    // Only engine tasks call the methods below.

    private void end() {
        if (!closed) {
            closed = true;
            outside(() -> nodes.forEach(LockNode::close));
            servers.ifPresent(all -> IntStream.range(0, nodes()).forEach(all::letGo));
            onEnd.run();
        }
    }

    boolean isClosed() {
        assert inTask();
        return closed;
    }

    /**
     * Runs code after the current task, outside of the task queue. The code must not block. See
     * {@link Serial#afterwards}.
     */
    void outside(Runnable next) {
        assert inTask();
        tasks.afterwards(next);
    }

    /** Runs callers' code on the callback executor, after the current task. */
    void callBack(Runnable code) {
        outside(() -> environment.callbacks().execute(code));
    }

    /** Schedules an engine task. It does not run if an earlier task cancels the timer or closes the engine. */
    Environment.Timer after(long nanos, Runnable task) {
        assert inTask();
        boolean[] cancelled = {false};
        Environment.Timer timer = environment.after(
                nanos,
                () -> run(() -> {
                    if (!cancelled[0] && !closed) {
                        task.run();
                    }
                }));
        return () -> {
            cancelled[0] = true;
            timer.cancel();
        };
    }

    /** Sends a request to a node. The reply arrives exactly once, in a separate task. */
    void ask(int node, Request request, Consumer<Reply> onReply) {
        if (isClosed()) { // Fail here, or a release could still reach some nodes together with requests queued earlier.
            run(() -> onReply.accept(new Reply.Unreachable("closed")));
            return;
        }
        if (servers.isPresent()) {
            askExternal(servers.get(), node, request, onReply);
            return;
        }
        Tick sent = now();
        congestion.onRequest(node, sent);
        nodes.get(node).send(request, reply -> {
            Tick received = now();
            long took = received.mostSince(sent);
            answers.answered(node, request, reply, took);
            run(() -> {
                congestion.onReply(node, reply, took, received);
                deliver(node, reply, onReply);
            });
        });
        flushLater();
    }

    private void askExternal(Servers all, int node, Request request, Consumer<Reply> onReply) {
        if (all.holdBack(node, () -> ask(node, request, onReply))) {
            onDoubt.accept(node); // Triggers the first probe if the engine has not been started.
            return;
        }
        Tick sent = now();
        boolean isVote = isVote(request);
        String objection = isVote ? all.objection(node, sent) : "";
        if (!objection.isEmpty()) {
            Reply refusal = new Reply.NoVote(objection);
            outside(() -> answers.answered(node, request, refusal, 0));
            run(() -> deliver(node, refusal, onReply));
            return;
        }
        congestion.onRequest(node, sent);
        external(node).vote(request, (reply, voter) -> {
            Tick received = now();
            long took = received.mostSince(sent);
            answers.answered(node, request, reply, took);
            run(() -> {
                congestion.onReply(node, reply, took, received);
                boolean counts = voter.map(all::voted).orElse(true) || !isVote;
                // Unreachable instead of NoVote, because the server has executed the request and needs a release.
                deliver(node, counts ? reply : new Reply.Unreachable("another server answered"), onReply);
                if (voter.isPresent()
                        && !voter.get().members().equals(all.sights().at(node).members())) {
                    onDoubt.accept(node);
                }
            });
        });
        flushLater();
    }

    /** The current queueing delay in nanoseconds, or 0 without congestion. See {@link Congestion#delay}. */
    long congestion() {
        return congestion.delay(now());
    }

    /** Whether the node has stopped responding. See {@link Congestion#isFailing}. */
    boolean isFailing(int node) {
        return congestion.isFailing(node, now());
    }

    /** How many nodes are unresponsive or have recently failed. See {@link Congestion#failedLately}. */
    long failedLately() {
        return congestion.failedLately(now());
    }

    /** Whether the reply to this request counts towards a quorum that a lease or a waiter relies on. */
    private static boolean isVote(Request request) {
        return request instanceof Request.Acquire
                || request instanceof Request.Renew
                || request instanceof Request.Commit
                || request instanceof Request.Observe
                || request instanceof Request.Enlist;
    }

    /** The server that sent the reply which the current task delivers; empty unless the nodes are external. */
    Optional<Voter> voter(int node) {
        return servers.isPresent() ? servers.get().voter(node) : Optional.empty();
    }

    /** Probes an external node's status. The response arrives in a separate task, unless the engine is closed. */
    void look(int node, Look look, Consumer<Sight> onSight) {
        Tick sent = now();
        outside(() -> external(node).look(look, sight -> {
            answers.answered(node, new Request.Status(look.nonce()), sight.status(), now().mostSince(sent));
            run(() -> {
                if (!closed) {
                    saw(sight.max());
                    onSight.accept(sight);
                }
            });
        }));
    }

    /** Applies a membership change to an external node, and runs a task if the change took effect. */
    void change(int node, Change change, Runnable onChanged) {
        outside(() -> external(node).change(change, changed -> {
            if (changed) {
                run(onChanged);
            }
        }));
    }

    private ExternalNode external(int node) {
        return (ExternalNode) nodes.get(node);
    }

    Subscription subscribe(int node, String lock, Runnable look, Consumer<Reply.Observed> onChange) {
        flushLater();
        return nodes.get(node)
                .subscribe(
                        lock,
                        () -> run(look),
                        change -> run(() -> {
                            // Ignore a node whose votes do not count, or each of its changes would trigger an attempt.
                            if (servers.isEmpty()
                                    || servers.get().objection(node, now()).isEmpty()) {
                                onChange.accept(change);
                            }
                        }));
    }

    private void flushLater() {
        if (!flushIsDue) {
            flushIsDue = true;
            outside(() -> {
                flushIsDue = false; // Reset first, because requests queued from now on need another flush.
                nodes.forEach(LockNode::flush);
            });
        }
    }

    private void deliver(int node, Reply reply, Consumer<Reply> onReply) {
        switch (reply) {
            case Reply.Granted granted -> saw(granted.number());
            case Reply.Held held -> saw(held.number());
            case Reply.Observed observed -> saw(observed.number());
            case Reply.Overtaken overtaken -> saw(overtaken.number());
            case Reply.Admitted admitted -> saw(admitted.max());
            case Reply.NoVote _, Reply.Unreachable _ -> onDoubt.accept(node);
            case Reply.Done _, Reply.Listed _, Reply.Stale _, Reply.Gone _, Reply.Forgotten _ -> {}
        }
        onReply.accept(reply);
    }

    private void saw(long number) {
        assert inTask();
        largestNumber = Math.max(largestNumber, number);
    }

    /**
     * Returns the fencing token that a new attempt proposes to all nodes. It exceeds every token seen in any reply so
     * far.
     */
    long newHint() {
        long hint = rules.hint(largestNumber, environment.wallMicros());
        saw(hint);
        return hint;
    }
}
