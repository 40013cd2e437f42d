package dev.holdfast.redlock.internal.loop;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.ExternalNode;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Change;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Probe;
import dev.holdfast.redlock.internal.protocol.ExternalNode.ProbeResult;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Voter;
import dev.holdfast.redlock.internal.protocol.ExternalServerTracker;
import dev.holdfast.redlock.internal.protocol.FailureCause;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.redlock.internal.protocol.LockNode;
import dev.holdfast.redlock.internal.protocol.LockNode.Subscription;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.internal.protocol.SafetyRules;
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
public final class Engine {

    public final Duration maxLeaseDuration;
    public final Environment environment;
    public final SafetyRules rules;
    public final int quorum;
    /** Tracks which server is behind each Redis node's address; empty if Holdfast manages the nodes itself. */
    public final Optional<ExternalServerTracker> externalServerTracker;

    public final ValidityLimit validityLimit = new ValidityLimit();

    public final ProcessExitDeadline processExitDeadline = new ProcessExitDeadline();
    public final RenewalRetries renewalRetries = new RenewalRetries();
    public final RequestBatcher batcher;

    private final List<LockNode> nodes;
    private final ReplyObserver replyObserver;
    private final SerialExecutor serialExecutor;

    /** Whether a flush is already scheduled. That flush also sends the requests that are queued before it runs. */
    private volatile boolean isRequestFlushScheduled;

    // Set once, before the first task.
    private IntConsumer nodeRecheckHandler = _ -> {};
    private Runnable closeHandler = () -> {};

    // Only engine tasks use the fields below.
    private boolean closed;
    private long greatestSeenToken;
    private final CongestionMonitor congestionMonitor;

    public Engine(
            List<LockNode> nodes,
            Duration maxLeaseDuration,
            Environment environment,
            SafetyRules rules,
            ReplyObserver replyObserver) {
        this.nodes = List.copyOf(nodes);
        this.maxLeaseDuration = maxLeaseDuration;
        this.environment = environment;
        this.rules = rules;
        this.replyObserver = replyObserver;
        this.quorum = rules.quorum(nodes.size());
        this.externalServerTracker = nodes.stream().allMatch(ExternalNode.class::isInstance)
                ? Optional.of(new ExternalServerTracker(rules, nodes.size(), maxLeaseDuration.toNanos()))
                : Optional.empty();
        this.congestionMonitor = new CongestionMonitor(nodes.size(), quorum, environment.now());
        this.serialExecutor = new SerialExecutor(environment);
        this.batcher = new RequestBatcher(environment, serialExecutor);
    }

    /** Receives each reply with its response time in nanoseconds, on the thread that read it. */
    @FunctionalInterface
    public interface ReplyObserver {
        void onReply(int node, Request request, Reply reply, long responseNanos);
    }

    /**
     * Sets the handler that receives the index of a Redis node whose status should be checked again, for example
     * because it was unreachable or refused to vote.
     */
    public void setNodeRecheckHandler(IntConsumer task) {
        nodeRecheckHandler = task;
    }

    /** Sets the handler that runs when the engine closes. */
    public void setCloseHandler(Runnable task) {
        closeHandler = task;
    }

    // Any thread may call these methods.

    public int nodeCount() {
        return nodes.size();
    }

    public BitSet allNodes() {
        BitSet all = new BitSet();
        all.set(0, nodeCount());
        return all;
    }

    public String address(int node) {
        return nodes.get(node).address();
    }

    public Optional<FailureCause> failureCause(int node) {
        return nodes.get(node).failureCause();
    }

    /** Whether a request may have been sent to the node since this time. See {@link LockNode#hasSentSince}. */
    public boolean mayHaveSentRequestSince(int node, Tick time) {
        return nodes.get(node).hasSentSince(time);
    }

    public Tick now() {
        return environment.now();
    }

    /** Validates the lock's lease duration and returns its timing. See {@code InternalRedlock.check}. */
    public LeaseTiming validatedTiming(Lock lock) {
        if (lock.leaseDuration().compareTo(maxLeaseDuration) > 0) {
            throw new IllegalArgumentException("leaseDuration " + lock.leaseDuration() + " of lock " + lock.name()
                    + " is above the node set's maxLeaseDuration " + maxLeaseDuration
                    + "; shorten leaseDuration, and renew the lease for as long as you need the lock");
        }
        return LeaseTiming.of(lock.leaseDuration(), environment.drift());
    }

    /**
     * Runs a task after all earlier ones: on this thread, on the thread that is already running tasks, or on the timer
     * thread if there is a backlog. An exception in the task closes the engine.
     */
    public void run(Runnable task) {
        serialExecutor.add(() -> {
            try {
                task.run();
            } catch (RuntimeException | Error bug) {
                closeNow(); // The engine's state is unknown. Other processes wait until its leases expire.
                throw bug;
            }
        });
        environment.work(serialExecutor::drain);
    }

    /** Runs a task whenever the connection to a node is lost or established. */
    public void onConnectionChange(int node, Runnable task) {
        nodes.get(node).observe(() -> run(task));
    }

    /** Whether the calling thread is running an engine task. Used in assertions. */
    public boolean inTask() {
        return serialExecutor.inTask();
    }

    public void close() {
        run(this::closeNow);
    }

    // Only engine tasks call the methods below.

    private void closeNow() {
        if (!closed) {
            closed = true;
            runAfterTask(() -> nodes.forEach(LockNode::close));
            externalServerTracker.ifPresent(
                    all -> IntStream.range(0, nodeCount()).forEach(all::runDeferredRequests));
            closeHandler.run();
        }
    }

    public boolean isClosed() {
        assert inTask();
        return closed;
    }

    /**
     * Runs code after the current task, outside of the task queue. The code must not block. See
     * {@link SerialExecutor#afterwards}.
     */
    public void runAfterTask(Runnable next) {
        assert inTask();
        serialExecutor.afterwards(next);
    }

    /** Runs callers' code on the callback executor, after the current task. */
    public void runCallback(Runnable code) {
        runAfterTask(() -> environment.callbacks().execute(code));
    }

    /** Schedules an engine task. It does not run if an earlier task cancels the timer or closes the engine. */
    public Environment.Timer schedule(long nanos, Runnable task) {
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
    public void send(int node, Request request, Consumer<Reply> onReply) {
        if (isClosed()) {
            // Fail the request without queueing it. Otherwise a release could still reach some nodes after the close,
            // together with requests that were queued earlier.
            run(() -> onReply.accept(new Reply.Unreachable("closed")));
            return;
        }
        if (externalServerTracker.isPresent()) {
            sendToExternalNode(externalServerTracker.get(), node, request, onReply);
            return;
        }
        Tick sent = now();
        congestionMonitor.onRequest(node, sent);
        nodes.get(node).send(request, reply -> {
            Tick received = now();
            long responseNanos = received.mostSince(sent);
            replyObserver.onReply(node, request, reply, responseNanos);
            run(() -> {
                congestionMonitor.onReply(node, reply, responseNanos, received);
                deliverReply(node, reply, onReply);
            });
        });
        scheduleRequestFlush();
    }

    private void sendToExternalNode(
            ExternalServerTracker serverTracker, int node, Request request, Consumer<Reply> onReply) {
        if (serverTracker.deferUntilFirstProbe(node, () -> send(node, request, onReply))) {
            nodeRecheckHandler.accept(node); // Triggers the first probe if the engine has not been started.
            return;
        }
        Tick sent = now();
        boolean isVote = countsTowardsLockQuorum(request);
        String noVoteReason = isVote ? serverTracker.noVoteReason(node, sent) : "";
        if (!noVoteReason.isEmpty()) {
            Reply refusal = new Reply.NoVote(noVoteReason);
            runAfterTask(() -> replyObserver.onReply(node, request, refusal, 0));
            run(() -> deliverReply(node, refusal, onReply));
            return;
        }
        congestionMonitor.onRequest(node, sent);
        externalNode(node).vote(request, (reply, voter) -> {
            Tick received = now();
            long responseNanos = received.mostSince(sent);
            replyObserver.onReply(node, request, reply, responseNanos);
            run(() -> {
                congestionMonitor.onReply(node, reply, responseNanos, received);
                boolean counts = voter.map(serverTracker::recordAndVerifyRespondingServer)
                                .orElse(true)
                        || !isVote;
                // A reply from an unexpected server must not count. Report it as Unreachable instead of NoVote, because
                // that server has executed the request, and the caller must still send it a release.
                deliverReply(node, counts ? reply : new Reply.Unreachable("another server answered"), onReply);
                if (voter.isPresent()
                        && !voter.get()
                                .members()
                                .equals(serverTracker
                                        .probeResults()
                                        .probeResultAt(node)
                                        .members())) {
                    nodeRecheckHandler.accept(node);
                }
            });
        });
        scheduleRequestFlush();
    }

    /** The current queueing delay in nanoseconds, or 0 without congestion. See {@link CongestionMonitor#quorumQueueingDelayNanos}. */
    public long congestionDelayNanos() {
        return congestionMonitor.quorumQueueingDelayNanos(now());
    }

    /**
     * Whether the node's last request failed, or the node has stopped responding. See
     * {@link CongestionMonitor#isFailing}.
     */
    public boolean isFailing(int node) {
        return congestionMonitor.isFailing(node, now());
    }

    /** How many nodes are unresponsive or have recently failed. See {@link CongestionMonitor#countRecentlyFailedNodes}. */
    public long countRecentlyFailedNodes() {
        return congestionMonitor.countRecentlyFailedNodes(now());
    }

    /** Whether the reply to this request counts towards a quorum that a lease or a waiter relies on. */
    private static boolean countsTowardsLockQuorum(Request request) {
        return request instanceof Request.Acquire
                || request instanceof Request.Renew
                || request instanceof Request.Commit
                || request instanceof Request.Observe
                || request instanceof Request.Register;
    }

    /**
     * Returns the external Redis server that last voted at this node's address; empty if Holdfast manages the nodes.
     * Inside the callback for a vote, that is the server that sent the vote.
     */
    public Optional<Voter> lastRespondingServer(int node) {
        return externalServerTracker.isPresent() ? externalServerTracker.get().lastVoter(node) : Optional.empty();
    }

    /** Probes an external node's status. The response arrives in a separate task, unless the engine is closed. */
    public void probe(int node, Probe probe, Consumer<ProbeResult> onResult) {
        Tick sent = now();
        runAfterTask(() -> externalNode(node).probe(probe, probeResult -> {
            replyObserver.onReply(node, new Request.Status(probe.nonce()), probeResult.status(), now().mostSince(sent));
            run(() -> {
                if (!closed) {
                    updateGreatestSeenToken(probeResult.greatestToken());
                    onResult.accept(probeResult);
                }
            });
        }));
    }

    /** Applies a membership change to an external node, and runs a task if the change took effect. */
    public void applyMembershipChange(int node, Change change, Runnable onChanged) {
        runAfterTask(() -> externalNode(node).change(change, changed -> {
            if (changed) {
                run(onChanged);
            }
        }));
    }

    private ExternalNode externalNode(int node) {
        return (ExternalNode) nodes.get(node);
    }

    public Subscription subscribe(int node, String lock, Runnable onPossiblyMissed, Consumer<Reply.Observed> onChange) {
        scheduleRequestFlush();
        return nodes.get(node)
                .subscribe(
                        lock,
                        () -> run(onPossiblyMissed),
                        change -> run(() -> {
                            // Ignore notifications from an external server whose votes do not count. Otherwise each of
                            // them would trigger a useless attempt to acquire the lock.
                            if (externalServerTracker.isEmpty()
                                    || externalServerTracker
                                            .get()
                                            .noVoteReason(node, now())
                                            .isEmpty()) {
                                onChange.accept(change);
                            }
                        }));
    }

    private void scheduleRequestFlush() {
        if (!isRequestFlushScheduled) {
            isRequestFlushScheduled = true;
            runAfterTask(() -> {
                isRequestFlushScheduled = false; // Reset first, because requests queued from now on need another flush.
                nodes.forEach(LockNode::flush);
            });
        }
    }

    private void deliverReply(int node, Reply reply, Consumer<Reply> onReply) {
        switch (reply) {
            case Reply.Granted granted -> updateGreatestSeenToken(granted.token());
            case Reply.Held held -> updateGreatestSeenToken(held.maxToken());
            case Reply.Observed observed -> updateGreatestSeenToken(observed.maxToken());
            case Reply.Overtaken overtaken -> updateGreatestSeenToken(overtaken.maxToken());
            case Reply.Admitted admitted -> updateGreatestSeenToken(admitted.max());
            case Reply.NoVote _, Reply.Unreachable _ -> nodeRecheckHandler.accept(node);
            case Reply.Done _, Reply.Listed _, Reply.Stale _, Reply.Gone _, Reply.PossibleDataLoss _ -> {}
        }
        onReply.accept(reply);
    }

    private void updateGreatestSeenToken(long token) {
        assert inTask();
        greatestSeenToken = Math.max(greatestSeenToken, token);
    }

    /**
     * Returns the fencing token that a new attempt proposes to all nodes. It exceeds every token seen in any reply so
     * far.
     */
    public long nextProposedToken() {
        long proposedToken = rules.proposedToken(greatestSeenToken, environment.wallMicros());
        updateGreatestSeenToken(proposedToken);
        return proposedToken;
    }
}
