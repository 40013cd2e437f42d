package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.loop.SerialExecutor;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Voter;
import dev.holdfast.redlock.internal.protocol.FailureCause;
import dev.holdfast.redlock.internal.protocol.LockNode;
import dev.holdfast.redlock.internal.protocol.Members;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.internal.redis.Failures.Failure;
import dev.holdfast.redlock.internal.redis.Handshake.AdmissionMarker;
import dev.holdfast.redlock.redis.NodeSet;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;
import redis.clients.jedis.exceptions.JedisDataException;

/**
 * The Redis implementation of {@link LockNode}: the client for one Redis node. A single pipelined connection carries
 * requests, replies and notifications. Thread-safe.
 *
 * <p>While few calls are in flight, a request is sent immediately, on its caller's thread. Otherwise it is queued until
 * a reply arrives, and is then sent in one batch with the other queued requests. So a single caller needs no thread
 * switch, and many callers share round trips. Renewals are sent first.
 *
 * <p>Replies are matched to calls by their order. If a request times out, only that request fails. If the node stays
 * unresponsive, a second connection is opened, and replaces the first one unless that responds in the meantime. Keeping
 * the first connection spares an overloaded node from subscribing to all channels again, and its late replies show how
 * slow it is. {@link Timeouts} defines the limits.
 */
final class RedisLockNode implements LockNode {

    /**
     * A queued request is sent immediately while fewer calls than this are in flight. It is more than one, because a
     * caller continues once a quorum has replied, so the slowest Redis node often still has the previous call in
     * flight.
     */
    private static final int MAX_CALLS_IN_FLIGHT_BEFORE_BATCHING = 2;

    /**
     * The maximum number of requests that are batched into one Redis command. Subscription commands and retries, which
     * are not batched, use it as their limit of commands in flight. This many requests, of up to 1.2 KB each, fit into
     * the connection's send buffer, so a write does not block.
     */
    private static final int MAX_BATCH_SIZE = 64;

    private final NodeSet set;
    private final int nodeIndex;
    private final Environment environment;
    private final Scripts scripts;
    private final NodeConnector connector;
    private final SerialExecutor serialExecutor;
    /** Runs the callbacks for replies and notifications, in the order in which the Redis node sent them. */
    private final SerialExecutor callbackExecutor;

    /** The number of replies that the reader thread has dispatched, but that no task has handled yet. */
    private final AtomicInteger unhandledReplyCount = new AtomicInteger();

    private volatile boolean closed;
    private volatile @Nullable Tick lastSentAt;
    private volatile Optional<FailureCause> failureCause = Optional.empty();
    private volatile Runnable connectionListener = () -> {};

    // Only tasks on the serial executor access the following fields, so they need no lock.
    private final ArrayDeque<PendingRequest> queuedRenewals = new ArrayDeque<>();
    /** The queued requests other than renewals. */
    private final ArrayDeque<PendingRequest> queuedRequests = new ArrayDeque<>();
    /** The calls that are sent before any queued request: subscription commands and retries. */
    private final ArrayDeque<NodeCall> priorityCalls = new ArrayDeque<>(1);

    private final ArrayDeque<NodeCall> callsInFlight = new ArrayDeque<>();
    private final Subscriptions subscriptions = new Subscriptions(this::subscribe, this::scheduleCallback);
    private @Nullable NodeConnection connection;
    /**
     * The handshake with the Redis server, which knows its {@code run_id} and why it may not vote. It belongs to the
     * current connection, or to the last one while there is none.
     */
    private Handshake handshake;

    private @Nullable AdmissionMarker admissionMarker;
    /**
     * The failure with which new requests are rejected immediately. Null while there is a connection or one is being
     * opened.
     */
    private @Nullable Failure disconnectFailure;

    private boolean hasAttemptedConnect;
    private final Timeouts timeouts;
    private boolean isTimeoutCheckScheduled;
    private boolean hadUnhandledResponseAtLastCheck;

    RedisLockNode(NodeSet set, int nodeIndex, Environment environment) {
        this(set, Optional.empty(), nodeIndex, environment);
    }

    RedisLockNode(NodeSet set, Optional<NodeResolver> resolver, int nodeIndex, Environment environment) {
        this.set = set;
        this.nodeIndex = nodeIndex;
        this.environment = environment;
        this.handshake = new Handshake(set, nodeIndex);
        this.scripts = new Scripts(set, nodeIndex);
        this.serialExecutor = new SerialExecutor(environment);
        this.connector = new NodeConnector(set, resolver, nodeIndex, environment, serialExecutor);
        this.callbackExecutor = new SerialExecutor(environment);
        this.timeouts = new Timeouts(environment.now());
    }

    @Override
    public String address() {
        return set.nodes().get(nodeIndex).toString();
    }

    @Override
    public void send(Request request, Consumer<Reply> reply) {
        sendAndIdentifyServer(request, (answer, _) -> reply.accept(answer));
    }

    /**
     * Queues a request. If the Redis node is external, the callback also receives the identity of the server that
     * replied. See {@link dev.holdfast.redlock.internal.protocol.ExternalNode#vote}.
     */
    void sendAndIdentifyServer(Request request, BiConsumer<Reply, Optional<Voter>> reply) {
        PendingRequest pendingRequest = new PendingRequest(request, reply, environment.now());
        serialExecutor.add(() -> enqueue(pendingRequest));
    }

    /**
     * Reports that the node's address now leads to the server process with this {@code run_id}. Reconnects if the
     * current connection leads to another one.
     */
    void reconnectIfServerChanged(String runId) {
        serialExecutor.run(() -> {
            if (connection != null && !handshake.runId().equals(runId)) {
                disconnect(new Failure("its address leads to another server now"));
            }
        });
    }

    @Override
    public void flush() {
        serialExecutor.run(this::write);
    }

    @Override
    public boolean hasSentSince(Tick time) {
        Tick last = lastSentAt;
        return last != null && last.mostSince(time) >= 0;
    }

    @Override
    public Optional<FailureCause> failureCause() {
        return failureCause;
    }

    @Override
    public Subscription subscribe(String lock, Runnable missed, Consumer<Reply.Observed> observer) {
        String channelName = NodeKeys.of(set).entryKey(lock);
        var added = new Subscriptions.Observer(missed, observer);
        serialExecutor.add(() -> {
            connectOnFirstUse();
            subscriptions.addObserver(channelName, added);
        });
        return () -> serialExecutor.add(() -> subscriptions.removeObserver(channelName, added));
    }

    @Override
    public void observe(Runnable onChange) {
        connectionListener = onChange;
    }

    @Override
    public void close() {
        closed = true;
        connector.abort();
        serialExecutor.run(() -> disconnect(new Failure("closed")));
    }

    // Everything below runs on the serial executor, one task at a time.

    private void onConnectFailure(Throwable e) {
        if (connection == null) {
            disconnectFailure = null;
            disconnectOnError(e);
        } else {
            scheduleReconnect();
        }
    }

    private void onConnected(NodeConnector.Connected connected) {
        NodeConnection fresh = connected.connection();
        if (closed
                || (connection != null && (!isUnresponsive(environment.now()) || hasUnhandledResponse(connection)))) {
            fresh.abort();
            return;
        }
        closeCurrentConnection(Failures.RESPONSE_TIMED_OUT);
        disconnectFailure = null;
        handshake = connected.handshake();
        connection = fresh;
        try {
            fresh.startReaderThread(
                    Thread.ofPlatform().daemon().name("holdfast-replies-" + nodeIndex),
                    answer -> {
                        unhandledReplyCount.incrementAndGet();
                        serialExecutor.run(() -> {
                            unhandledReplyCount.decrementAndGet();
                            handleConnectionEvent(fresh, () -> onCommandReply(answer));
                        });
                    },
                    message -> serialExecutor.run(() -> handleConnectionEvent(fresh, () -> onPushMessage(message))),
                    failure ->
                            serialExecutor.run(() -> handleConnectionEvent(fresh, () -> disconnectOnError(failure))));
        } catch (RuntimeException | Error e) {
            disconnectOnError(e);
            return;
        }
        admissionMarker = connected.marker().orElse(null);
        subscriptions.onConnected();
        scheduleCallback(connectionListener);
        write();
    }

    /**
     * Closes the connection, fails all pending requests and schedules a reconnect. Subscribers may miss notifications
     * in the meantime, so they poll the Redis node after the reconnect.
     */
    private void disconnect(Failure failure) {
        if (connection == null && disconnectFailure != null) {
            return; // Already disconnected. Keep the first reason, which is more useful.
        }
        disconnectFailure = failure;
        closeCurrentConnection(failure);
        forEachPending(pendingRequest -> completeRequest(pendingRequest, failure));
        queuedRenewals.clear();
        queuedRequests.clear();
        scheduleCallback(connectionListener);
        if (!closed && !connector.isBusy()) {
            scheduleReconnect();
        }
    }

    /**
     * Closes the current connection, and fails the calls that are in flight or waiting for a retry. Queued requests
     * stay queued.
     */
    private void closeCurrentConnection(Failure failure) {
        NodeConnection ended = connection;
        connection = null;
        admissionMarker = null;
        for (ArrayDeque<NodeCall> calls : List.of(priorityCalls, callsInFlight)) {
            calls.forEach(call -> call.requests.forEach(pendingRequest -> completeRequest(pendingRequest, failure)));
            calls.clear();
        }
        subscriptions.onDisconnected();
        if (ended != null) {
            ended.abort();
        }
    }

    private void scheduleReconnect() {
        connector.backOff(() -> {
            if (connection == null) {
                connect();
            }
        });
    }

    private void disconnectOnError(Throwable e) {
        disconnect(Failures.of(e));
        if (e instanceof Error) {
            environment.report(e);
        }
    }

    private void scheduleCallback(Runnable next) {
        callbackExecutor.add(next);
        serialExecutor.afterwards(callbackExecutor::drain);
    }

    private void completeRequest(PendingRequest pendingRequest, Failure failure) {
        failureCause = failure.cause();
        completeRequest(pendingRequest, new Reply.Unreachable(failure.reason()));
    }

    private void completeRequest(PendingRequest pendingRequest, Reply reply) {
        completeRequest(pendingRequest, reply, Optional.empty());
    }

    private void completeRequest(PendingRequest pendingRequest, Reply reply, Optional<Voter> voter) {
        if (!pendingRequest.isCompleted) {
            pendingRequest.isCompleted = true;
            scheduleCallback(() -> pendingRequest.onReply.accept(reply, voter));
        }
    }

    private void enqueue(PendingRequest pendingRequest) {
        if (closed || disconnectFailure != null) {
            completeRequest(pendingRequest, disconnectFailure == null ? new Failure("closed") : disconnectFailure);
            return;
        }
        (pendingRequest.request instanceof Request.Renew ? queuedRenewals : queuedRequests).add(pendingRequest);
        connectOnFirstUse();
        scheduleTimeoutCheck();
    }

    private void connectOnFirstUse() {
        if (!hasAttemptedConnect) {
            hasAttemptedConnect = true;
            connect();
        }
    }

    private void connect() {
        if (!closed && !connector.isBusy()) {
            disconnectFailure = null;
            connector.connect(this::onConnected, this::onConnectFailure);
        }
    }

    private void write() {
        while (connection != null
                && ((!priorityCalls.isEmpty() && callsInFlight.size() < MAX_BATCH_SIZE)
                        || (!nextQueueToSend().isEmpty()
                                && callsInFlight.size() < MAX_CALLS_IN_FLIGHT_BEFORE_BATCHING))) {
            NodeCall call = priorityCalls.isEmpty() ? takeNextBatch() : priorityCalls.remove();
            if (call != null) {
                write(connection, call);
            }
        }
    }

    private void write(NodeConnection to, NodeCall call) {
        Tick now = environment.now();
        lastSentAt = now;
        if (callsInFlight.isEmpty()) {
            timeouts.resetUnresponsiveTimer(now);
        }
        scheduleTimeoutCheck();
        try {
            CommandArguments command = call.encode(scripts);
            callsInFlight.add(call);
            to.send(command);
        } catch (RuntimeException | Error e) {
            // Remove the call from the calls in flight, because a partly sent call must not be matched to the next
            // reply. The disconnect then fails its requests.
            callsInFlight.remove(call);
            priorityCalls.add(call);
            disconnectOnError(e);
        }
    }

    private ArrayDeque<PendingRequest> nextQueueToSend() {
        return queuedRenewals.isEmpty() ? queuedRequests : queuedRenewals;
    }

    private void forEachPending(Consumer<PendingRequest> action) {
        callsInFlight.forEach(call -> call.requests.forEach(action));
        queuedRenewals.forEach(action);
        queuedRequests.forEach(action);
    }

    /**
     * Takes as many queued requests as fit into one Redis command. Returns null if all of them were refused without
     * being sent, because the node may not vote, as in a quarantine.
     */
    private @Nullable NodeCall takeNextBatch() {
        List<PendingRequest> requests =
                new ArrayList<>(Math.min(queuedRenewals.size() + queuedRequests.size(), MAX_BATCH_SIZE));
        PendingRequest first = nextQueueToSend().remove();
        requests.add(first);
        if (first.request instanceof Request.OnLock) {
            PendingRequest next = nextQueueToSend().peek();
            while (next != null && next.request instanceof Request.OnLock && requests.size() < MAX_BATCH_SIZE) {
                requests.add(nextQueueToSend().remove());
                next = nextQueueToSend().peek();
            }
            if (admissionMarker == null || admissionMarker.isForQuarantine()) {
                failRequestsThatNeedVote(requests);
            }
        }
        return requests.isEmpty() ? null : new NodeCall(requests, admissionMarker);
    }

    /**
     * Fails lock requests without sending them, because the Redis node may not vote, and removes them from the list. A
     * request stays if the node is in quarantine and can store it anyway, such as a renewal.
     */
    private void failRequestsThatNeedVote(List<PendingRequest> requests) {
        for (PendingRequest pendingRequest : requests) {
            if (admissionMarker == null || !((Request.OnLock) pendingRequest.request).isStoredInQuarantine()) {
                completeRequest(pendingRequest, new Reply.NoVote(handshake.noVoteReason()));
            }
        }
        requests.removeIf(pendingRequest -> pendingRequest.isCompleted);
    }

    /**
     * Handles an event from a connection, unless that connection has been replaced. An exception counts as a failure of
     * the Redis node.
     */
    private void handleConnectionEvent(NodeConnection from, Runnable received) {
        if (from != connection) {
            return; // The event is from a connection that has been closed.
        }
        timeouts.resetUnresponsiveTimer(environment.now());
        try {
            received.run();
        } catch (RuntimeException | Error e) {
            disconnectOnError(e);
        }
        write();
    }

    private void onCommandReply(Object answer) {
        connector.resetBackoff(); // Reset only now: a node may accept connections but never reply.
        failureCause = Optional.empty();
        NodeCall call = callsInFlight.peek();
        if (call == null) {
            throw new IllegalStateException(Failures.UNEXPECTED_REPLY_MESSAGE);
        }
        if (answer instanceof JedisDataException e && Failures.isNoScriptError(e) && !call.sendScriptSource) {
            // The node has lost its script cache. Retry with the script's full source, which the node then caches.
            call.sendScriptSource = true;
            priorityCalls.add(call);
        } else if (answer instanceof JedisDataException e
                && Failures.isOutOfMemory(e)
                && call.admissionMarker != null
                && !call.admissionMarker.isForQuarantine()
                && call.memoryMode != Functions.MemoryMode.FULL
                && scripts.supportsOutOfMemoryNodes()) {
            // The node is out of memory, and has executed nothing of the call. Retry in the next memory mode.
            if (call.memoryMode == Functions.MemoryMode.NORMAL) {
                call.memoryMode = Functions.MemoryMode.RESERVE;
                priorityCalls.add(call);
            } else {
                retryOnOutOfMemoryNode(call.requests, call.admissionMarker);
            }
        } else if (call.channel == null) {
            completeCall(call, answer);
        } else if (!(answer instanceof JedisDataException)) {
            throw new IllegalStateException("unexpected answer to a subscription: " + answer);
        } // Ignore a refused subscription (the Redis user lacks the permission). Waiters still poll periodically.
        callsInFlight.remove();
    }

    private void completeCall(NodeCall call, Object answer) {
        Tick now = environment.now();
        timeouts.onResponse(call.requests.getFirst().ageStopwatch.elapsedNanos(now), now);
        Object answers = answer;
        Optional<Voter> voter = Optional.empty();
        if (set.external()
                && call.hasLockRequests()
                && call.admissionMarker != null
                && answer instanceof List<?> membersAndAnswers) {
            // Identify the replying server by the admission marker that the call carried. It cannot be another server's
            // marker, because a server executes lock requests only if it stores the same marker.
            Members members = Replies.parseMembers(
                    Replies.stringAt(membersAndAnswers, 0), set.nodes().size());
            voter = Optional.of(new Voter(nodeIndex, call.admissionMarker.generation(), members));
            answers = (List<?>) membersAndAnswers.get(1);
        } else if (set.external() && call.hasLockRequests() && !(answer instanceof JedisDataException)) {
            throw new IllegalArgumentException("a vote without its members: " + answer);
        }
        List<Request> requests = new ArrayList<>(call.requests.size());
        call.requests.forEach(pendingRequest -> requests.add(pendingRequest.request));
        // Parse the whole reply before completing any request, so that a malformed reply fails all requests of the
        // call.
        boolean isInQuarantine =
                call.hasLockRequests() && call.admissionMarker != null && call.admissionMarker.isForQuarantine();
        List<Reply> replies = Replies.parseCallReply(
                requests, answers, isInQuarantine ? Reply.NoVote::new : this::updateAdmissionMarker);
        for (int i = 0; i < replies.size(); i++) {
            Reply reply = replies.get(i);
            // Start sending renewals to a quarantined Redis node only if it is empty, with no admission marker at all.
            // A node with an old marker may have been restored from an older copy of its disk. Its greatest stored
            // fencing token is the evidence of such a rollback, and a renewal would raise that token.
            if (reply instanceof Reply.PossibleDataLoss loss
                    && loss.generation().isEmpty()
                    && !set.external()) {
                admissionMarker = AdmissionMarker.forQuarantine(loss.nonce());
            }
            completeRequest(
                    call.requests.get(i),
                    isInQuarantine ? ((Request.OnLock) requests.get(i)).inQuarantine(reply) : reply,
                    voter);
        }
    }

    /**
     * Handles requests that the Redis node refused for lack of memory. Those that need no more memory, such as renewals
     * and releases, are retried in a separate call. The others fail with {@link Reply.NoVote}.
     */
    private void retryOnOutOfMemoryNode(List<PendingRequest> refused, AdmissionMarker callMarker) {
        List<PendingRequest> possible = new ArrayList<>(refused.size());
        for (PendingRequest pendingRequest : refused) {
            Optional<Request> request = Scripts.toRequestThatNeedsNoMemory(pendingRequest.request);
            if (request.isPresent()) {
                pendingRequest.request = request.get();
                possible.add(pendingRequest);
            } else {
                completeRequest(pendingRequest, new Reply.NoVote(Failures.OUT_OF_MEMORY_MESSAGE));
            }
        }
        if (!possible.isEmpty()) {
            NodeCall call = new NodeCall(possible, callMarker);
            call.memoryMode = Functions.MemoryMode.FULL;
            priorityCalls.add(call);
        }
    }

    /**
     * Stores the admission marker (the permission to vote) that the Redis node has reported, so that later lock
     * requests carry it. A marker of another node or server process is discarded. Returns the refusal for the requests
     * that carried an outdated marker.
     */
    private Reply updateAdmissionMarker(String text) {
        admissionMarker = text.isEmpty()
                ? null
                : handshake.validateAdmissionMarker(AdmissionMarker.parse(text)).orElse(null);
        return new Reply.NoVote(admissionMarker == null ? Handshake.QUARANTINED_MESSAGE : "it can vote again; retry");
    }

    // The following methods detect and handle timeouts.

    private void scheduleTimeoutCheck() {
        if (!isTimeoutCheckScheduled) {
            isTimeoutCheckScheduled = true;
            Tick now = environment.now();
            long delay = timeouts.checkIntervalNanos();
            environment.after(delay, () -> serialExecutor.run(() -> checkTimeouts(now, delay)));
        }
    }

    private void checkTimeouts(Tick scheduledAt, long delay) {
        isTimeoutCheckScheduled = false;
        Tick now = environment.now();
        long stalled = timeouts.detectProcessStallNanos(scheduledAt, delay, now);
        if (stalled > 0) {
            forEachPending(pendingRequest -> pendingRequest.ageStopwatch.exclude(stalled, now));
        }
        boolean mayDefer = timeouts.mayDeferTimeoutsForUnreadReply(now);
        boolean hasUnhandled = mayDefer && connection != null && hasUnhandledResponse(connection);
        // Also defer timeouts if the previous check found an unhandled response. The current check alone is not
        // reliable: a response is briefly invisible after the reader thread has taken it from the socket, until that
        // thread flags it as being processed.
        boolean defers = hasUnhandled || (mayDefer && hadUnhandledResponseAtLastCheck);
        hadUnhandledResponseAtLastCheck = hasUnhandled;
        if (!defers) {
            failTimedOutRequests(now);
        }
        if (!callsInFlight.isEmpty() || !nextQueueToSend().isEmpty()) {
            scheduleTimeoutCheck();
        }
    }

    /**
     * Whether a response has arrived but has not been handled yet. It checks the connection first, and the task queue
     * second, because a response moves in that order.
     */
    private boolean hasUnhandledResponse(NodeConnection open) {
        return open.hasUnreadBytes() || unhandledReplyCount.get() > 0;
    }

    private void failTimedOutRequests(Tick now) {
        boolean isConnected = connection != null;
        Failure failure = isConnected ? Failures.RESPONSE_TIMED_OUT : connector.timeoutFailure();
        forEachPending(pendingRequest -> {
            if (pendingRequest.ageStopwatch.elapsedNanos(now)
                    >= timeouts.requestTimeoutNanos(pendingRequest.request, isConnected)) {
                completeRequest(pendingRequest, failure);
            }
        });
        queuedRenewals.removeIf(pendingRequest -> pendingRequest.isCompleted);
        queuedRequests.removeIf(pendingRequest -> pendingRequest.isCompleted);
        if (isUnresponsive(now) && timeouts.shouldDisconnect(now)) {
            disconnect(failure);
        } else if (isUnresponsive(now)) {
            connect();
        }
    }

    private boolean isUnresponsive(Tick now) {
        return !callsInFlight.isEmpty() && timeouts.isUnresponsive(now);
    }

    // The following methods handle Pub/Sub subscriptions and their notifications.

    private void subscribe(Command command, String channelName) {
        if (connection != null) {
            priorityCalls.add(new NodeCall(command, channelName));
        }
    }

    private void onPushMessage(List<?> message) {
        String kind = Replies.stringAt(message, 0);
        String name = Replies.stringAt(message, 1);
        if (!kind.equals("message")) {
            NodeCall call = callsInFlight.peek();
            if (call == null || !name.equals(call.channel)) {
                throw new IllegalStateException("it confirms a subscription that it was not asked for");
            }
            callsInFlight.remove();
        }
        subscriptions.onMessage(kind, name, message);
    }
}
