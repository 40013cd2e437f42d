package dev.holdfast.redlock.redis;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.ExternalNode.Voter;
import dev.holdfast.redlock.FailureCause;
import dev.holdfast.redlock.LockNode;
import dev.holdfast.redlock.Members;
import dev.holdfast.redlock.Reply;
import dev.holdfast.redlock.Request;
import dev.holdfast.redlock.Serial;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.redis.Failures.Failure;
import dev.holdfast.redlock.redis.Handshake.Marker;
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
 * unresponsive, a second connection is opened, and replaces the first one unless that responds in the meantime. So an
 * overloaded node is spared a new round of subscriptions, and its late replies show how slow it is. {@link Timeouts}
 * defines the limits.
 */
final class RedisLockNode implements LockNode {

    /**
     * A queued request is sent immediately while fewer calls than this are in flight. It is more than one, because the
     * slowest node may still owe the reply to the previous request.
     */
    private static final int FEW = 2;

    /**
     * The maximum number of requests in one call, and of calls in flight. This many requests, of up to 1.2 KB each, fit
     * into the connection's send buffer, so a write does not block.
     */
    private static final int MOST = 64;

    /**
     * The first reconnect backoff. It grows exponentially, and has jitter because many processes lose a node at the
     * same time.
     */
    private static final long FIRST_PAUSE = 20_000_000;

    private static final long LONGEST_PAUSE = 1_000_000_000;

    private final NodeSet set;
    private final Optional<NodeResolver> resolver;
    private final int node;
    private final Environment environment;
    private final Scripts scripts;
    private final Serial tasks;
    /** Runs the callbacks for replies and notifications, in the order in which the Redis node sent them. */
    private final Serial deliveries;

    /** The number of replies that the reader thread has dispatched, but that no task has handled yet. */
    private final AtomicInteger unhandledAnswers = new AtomicInteger();

    /**
     * The most recently opened connection, even during its handshake, so that {@link #close} can abort it from any
     * thread.
     */
    private volatile @Nullable NodeConnection opened;

    private volatile boolean closed;
    private volatile @Nullable Tick sentAt;
    private volatile Optional<FailureCause> failureCause = Optional.empty();
    private volatile Runnable changed = () -> {};

    // The following fields are confined to the serial executor in the field "tasks".
    private final ArrayDeque<Pending> renewals = new ArrayDeque<>();
    /** The queued requests other than renewals. */
    private final ArrayDeque<Pending> queued = new ArrayDeque<>();
    /** The calls that are sent before any queued request: subscription commands and retries. */
    private final ArrayDeque<NodeCall> urgent = new ArrayDeque<>(1);

    private final ArrayDeque<NodeCall> inFlight = new ArrayDeque<>();
    private final Subscriptions subscriptions = new Subscriptions(this::subscribe, this::deliver);
    private @Nullable NodeConnection connection;
    /** The handshake of the current connection, or of the last one while there is none. */
    private Handshake handshake;

    private @Nullable Marker marker;
    /**
     * The failure with which new requests are rejected immediately. Null while there is a connection or one is being
     * opened.
     */
    private @Nullable Failure downReason;

    /** The backoff before the next attempt to connect. */
    private long pause = FIRST_PAUSE;

    /** Whether an attempt to connect, or the backoff before one, is in progress. */
    private boolean isConnecting;

    private boolean started;
    private final Timeouts timeouts;
    private boolean checkIsDue;

    RedisLockNode(NodeSet set, int node, Environment environment) {
        this(set, Optional.empty(), node, environment);
    }

    RedisLockNode(NodeSet set, Optional<NodeResolver> resolver, int node, Environment environment) {
        this.set = set;
        this.resolver = resolver;
        this.node = node;
        this.environment = environment;
        this.handshake = new Handshake(set, node);
        this.scripts = new Scripts(set, node);
        this.tasks = new Serial(environment);
        this.deliveries = new Serial(environment);
        this.timeouts = new Timeouts(environment.now());
    }

    @Override
    public String address() {
        return set.nodes().get(node).toString();
    }

    @Override
    public void send(Request request, Consumer<Reply> reply) {
        vote(request, (answer, _) -> reply.accept(answer));
    }

    /**
     * Queues a request, whose reply comes with the identity of the voting server if the node is external. See
     * {@link dev.holdfast.redlock.ExternalNode#vote}.
     */
    void vote(Request request, BiConsumer<Reply, Optional<Voter>> reply) {
        Pending pending = new Pending(request, reply, environment.now());
        tasks.add(() -> queue(pending));
    }

    /**
     * Reports that the node's address now leads to the server process with this {@code run_id}. Reconnects if the
     * current connection leads to another one.
     */
    void follow(String run) {
        tasks.run(() -> {
            if (connection != null && !handshake.runId().equals(run)) {
                disconnect(new Failure("its address leads to another server now"));
            }
        });
    }

    @Override
    public void flush() {
        tasks.run(this::write);
    }

    @Override
    public boolean hasSentSince(Tick time) {
        Tick last = sentAt;
        return last != null && last.mostSince(time) >= 0;
    }

    @Override
    public Optional<FailureCause> failureCause() {
        return failureCause;
    }

    @Override
    public Subscription subscribe(String lock, Runnable missed, Consumer<Reply.Observed> observer) {
        String name = set.keys().entry(lock);
        var added = new Subscriptions.Observer(missed, observer);
        tasks.add(() -> {
            start();
            subscriptions.join(name, added);
        });
        return () -> tasks.add(() -> subscriptions.leave(name, added));
    }

    @Override
    public void observe(Runnable onChange) {
        changed = onChange;
    }

    @Override
    public void close() {
        closed = true;
        abortOpened();
        tasks.run(() -> disconnect(new Failure("closed")));
    }

    private void abortOpened() {
        NodeConnection now = opened;
        if (now != null) {
            now.abort();
        }
    }

    /**
     * Makes one attempt to connect and perform the handshake. It runs on its own thread, because both DNS and the
     * handshake block. A node can send anything, so any exception means that it is unreachable.
     */
    private void open() {
        NodeConnection fresh = null;
        try {
            NodeConnection connected = NodeConnection.open(set.nodes().get(node), set.security(), resolver);
            opened = connected;
            fresh = connected;
            Handshake checked = new Handshake(set, node);
            Optional<Marker> admitted = checked.perform(connected);
            tasks.run(() -> begin(connected, checked, admitted));
        } catch (RuntimeException | Error e) {
            Optional.ofNullable(fresh).ifPresent(NodeConnection::abort);
            tasks.run(() -> onConnectFailure(e));
        }
    }

    // Everything below runs on the serial executor in the field "tasks".

    private void onConnectFailure(Throwable e) {
        isConnecting = false;
        if (connection == null) {
            downReason = null;
            fail(e);
        } else {
            connectLater();
        }
    }

    private void begin(NodeConnection fresh, Handshake checked, Optional<Marker> admitted) {
        isConnecting = false;
        if (closed || (connection != null && (!isSilent(environment.now()) || hasResponded(connection)))) {
            fresh.abort();
            return;
        }
        endConnection(Failures.NO_ANSWER);
        downReason = null;
        handshake = checked;
        connection = fresh;
        try {
            fresh.listen(
                    Thread.ofPlatform().daemon().name("holdfast-replies-" + node),
                    answer -> {
                        unhandledAnswers.incrementAndGet();
                        tasks.run(() -> {
                            unhandledAnswers.decrementAndGet();
                            take(fresh, () -> onAnswer(answer));
                        });
                    },
                    message -> tasks.run(() -> take(fresh, () -> onMessage(message))),
                    failure -> tasks.run(() -> take(fresh, () -> fail(failure))));
        } catch (RuntimeException | Error e) {
            fail(e);
            return;
        }
        marker = admitted.orElse(null);
        subscriptions.onConnected();
        deliver(changed);
        write();
    }

    /**
     * Closes the connection, fails all pending requests and schedules a reconnect. Subscribers poll the node when it is
     * back.
     */
    private void disconnect(Failure failure) {
        if (connection == null && downReason != null) {
            return; // Already disconnected. Keep the first reason, which is more useful.
        }
        downReason = failure;
        endConnection(failure);
        forEachPending(pending -> answer(pending, failure));
        renewals.clear();
        queued.clear();
        deliver(changed);
        if (!closed && !isConnecting) {
            connectLater();
        }
    }

    /**
     * Closes the current connection, and fails the calls that are in flight or waiting for a retry. Queued requests
     * stay queued.
     */
    private void endConnection(Failure failure) {
        NodeConnection ended = connection;
        connection = null;
        marker = null;
        for (ArrayDeque<NodeCall> calls : List.of(urgent, inFlight)) {
            calls.forEach(call -> call.requests.forEach(pending -> answer(pending, failure)));
            calls.clear();
        }
        subscriptions.onDisconnected();
        if (ended != null) {
            ended.abort();
        }
    }

    private void connectLater() {
        isConnecting = true;
        long jittered = (long) (pause * (0.5 + environment.random().nextDouble() / 2));
        pause = Math.min(2 * pause, LONGEST_PAUSE);
        environment.after(
                jittered,
                () -> tasks.run(() -> {
                    isConnecting = false;
                    if (connection == null) {
                        connect();
                    }
                }));
    }

    private void fail(Throwable e) {
        disconnect(Failures.of(e));
        if (e instanceof Error) {
            environment.report(e);
        }
    }

    private void deliver(Runnable next) {
        deliveries.add(next);
        tasks.afterwards(deliveries::drain);
    }

    private void answer(Pending pending, Failure failure) {
        failureCause = failure.cause();
        answer(pending, new Reply.Unreachable(failure.reason()));
    }

    private void answer(Pending pending, Reply reply) {
        answer(pending, reply, Optional.empty());
    }

    private void answer(Pending pending, Reply reply, Optional<Voter> voter) {
        if (!pending.answered) {
            pending.answered = true;
            deliver(() -> pending.reply.accept(reply, voter));
        }
    }

    private void queue(Pending pending) {
        if (closed || downReason != null) {
            answer(pending, downReason == null ? new Failure("closed") : downReason);
            return;
        }
        (pending.request instanceof Request.Renew ? renewals : queued).add(pending);
        start();
        checkLater();
    }

    private void start() {
        if (!started) {
            started = true;
            connect();
        }
    }

    private void connect() {
        if (!closed && !isConnecting) {
            isConnecting = true;
            downReason = null;
            try {
                Thread.ofPlatform().daemon().name("holdfast-connect-" + node).start(this::open);
            } catch (OutOfMemoryError noThread) {
                onConnectFailure(noThread); // Schedule a retry, or no further attempt would follow.
            }
        }
    }

    private void write() {
        while (connection != null
                && ((!urgent.isEmpty() && inFlight.size() < MOST)
                        || (!nextQueue().isEmpty() && inFlight.size() < FEW))) {
            NodeCall call = urgent.isEmpty() ? nextCall() : urgent.remove();
            if (call != null) {
                write(connection, call);
            }
        }
    }

    private void write(NodeConnection to, NodeCall call) {
        Tick now = environment.now();
        sentAt = now;
        if (inFlight.isEmpty()) {
            timeouts.restartSilence(now);
        }
        checkLater();
        try {
            CommandArguments command = call.command(scripts);
            inFlight.add(call);
            to.send(command);
        } catch (RuntimeException | Error e) {
            // Take the call out of flight, because a partly sent call must not be matched to the next reply.
            inFlight.remove(call);
            urgent.add(call);
            fail(e);
        }
    }

    private ArrayDeque<Pending> nextQueue() {
        return renewals.isEmpty() ? queued : renewals;
    }

    private void forEachPending(Consumer<Pending> action) {
        inFlight.forEach(call -> call.requests.forEach(action));
        renewals.forEach(action);
        queued.forEach(action);
    }

    /**
     * Takes as many queued requests as one call can carry. Returns null if all of them were refused because the node
     * may not vote.
     */
    private @Nullable NodeCall nextCall() {
        List<Pending> requests = new ArrayList<>(Math.min(renewals.size() + queued.size(), MOST));
        Pending first = nextQueue().remove();
        requests.add(first);
        if (first.request instanceof Request.OnLock) {
            Pending next = nextQueue().peek();
            while (next != null && next.request instanceof Request.OnLock && requests.size() < MOST) {
                requests.add(nextQueue().remove());
                next = nextQueue().peek();
            }
            if (marker == null || marker.isOfLoss()) {
                refuseWithoutVote(requests);
            }
        }
        return requests.isEmpty() ? null : new NodeCall(requests, marker);
    }

    /**
     * Refuses the requests that a node without a vote cannot handle, and removes them from the list. Only those that a
     * quarantined node stores remain.
     */
    private void refuseWithoutVote(List<Pending> requests) {
        for (Pending pending : requests) {
            if (marker == null || !((Request.OnLock) pending.request).isStoredInQuarantine()) {
                answer(pending, new Reply.NoVote(handshake.objection()));
            }
        }
        requests.removeIf(pending -> pending.answered);
    }

    /**
     * Handles an event from a connection, unless that connection has been replaced. An exception counts as a failure of
     * the Redis node.
     */
    private void take(NodeConnection from, Runnable received) {
        if (from != connection) {
            return; // The event is from a connection that has been closed.
        }
        timeouts.restartSilence(environment.now());
        try {
            received.run();
        } catch (RuntimeException | Error e) {
            fail(e);
        }
        write();
    }

    private void onAnswer(Object answer) {
        pause = FIRST_PAUSE; // Reset only now: a node may accept connections but never reply.
        failureCause = Optional.empty();
        NodeCall call = inFlight.peek();
        if (call == null) {
            throw new IllegalStateException(Failures.UNREQUESTED);
        }
        if (answer instanceof JedisDataException e && Failures.isNoScript(e) && !call.whole) {
            // The node has lost its script cache. Retry with the script's full source, which the node then caches.
            call.whole = true;
            urgent.add(call);
        } else if (answer instanceof JedisDataException e
                && Failures.isFull(e)
                && call.marker != null
                && !call.marker.isOfLoss()
                && call.memory != Functions.Memory.FULL
                && scripts.serveFullNodes()) {
            // The node is out of memory, and has executed nothing of the call. Retry in the next memory mode.
            if (call.memory == Functions.Memory.FREE) {
                call.memory = Functions.Memory.RESERVE;
                urgent.add(call);
            } else {
                askFullNode(call.requests, call.marker);
            }
        } else if (call.channel == null) {
            onReplies(call, answer);
        } else if (!(answer instanceof JedisDataException)) {
            throw new IllegalStateException("unexpected answer to a subscription: " + answer);
        } // Otherwise the user lacks the permission to subscribe. Waiters still poll periodically.
        inFlight.remove();
    }

    private void onReplies(NodeCall call, Object answer) {
        Tick now = environment.now();
        timeouts.onResponse(call.requests.getFirst().age.elapsed(now), now);
        Object answers = answer;
        Optional<Voter> voter = Optional.empty();
        if (set.external() && call.isOnLocks() && call.marker != null && answer instanceof List<?> vote) {
            // The vote belongs to the call's marker, because lock requests take effect only if the server has the
            // marker that they carry.
            Members members = Replies.members(Replies.text(vote, 0), set.nodes().size());
            voter = Optional.of(new Voter(node, call.marker.generation(), members));
            answers = (List<?>) vote.get(1);
        } else if (set.external() && call.isOnLocks() && !(answer instanceof JedisDataException)) {
            throw new IllegalArgumentException("a vote without its members: " + answer);
        }
        List<Request> requests = new ArrayList<>(call.requests.size());
        call.requests.forEach(pending -> requests.add(pending.request));
        // Parse the whole reply before completing any request, because a call with a malformed reply counts as
        // unanswered.
        boolean isInQuarantine = call.isOnLocks() && call.marker != null && call.marker.isOfLoss();
        List<Reply> replies = Replies.ofCall(requests, answers, isInQuarantine ? Reply.NoVote::new : this::adopt);
        for (int i = 0; i < replies.size(); i++) {
            Reply reply = replies.get(i);
            // Send renewals to a quarantined node only if it has no marker at all. A renewal raises the node's greatest
            // token, which would hide that its disk was restored from an older state.
            if (reply instanceof Reply.Forgotten loss && loss.generation().isEmpty() && !set.external()) {
                marker = Marker.ofLoss(loss.nonce());
            }
            answer(
                    call.requests.get(i),
                    isInQuarantine ? ((Request.OnLock) requests.get(i)).inQuarantine(reply) : reply,
                    voter);
        }
    }

    /**
     * Retries, in a separate call, those of the refused requests that a node can still execute while it is out of
     * memory. The others get no vote.
     */
    private void askFullNode(List<Pending> refused, Marker of) {
        List<Pending> possible = new ArrayList<>(refused.size());
        for (Pending pending : refused) {
            Optional<Request> request = Scripts.onFullNode(pending.request);
            if (request.isPresent()) {
                pending.request = request.get();
                possible.add(pending);
            } else {
                answer(pending, new Reply.NoVote(Failures.FULL));
            }
        }
        if (!possible.isEmpty()) {
            NodeCall call = new NodeCall(possible, of);
            call.memory = Functions.Memory.FULL;
            urgent.add(call);
        }
    }

    /**
     * Adopts the admission marker that the node has reported, if it belongs to this node and this server process.
     * Returns the reply for requests that carried an outdated marker.
     */
    private Reply adopt(String text) {
        marker = text.isEmpty() ? null : handshake.accept(Marker.parse(text)).orElse(null);
        return new Reply.NoVote(marker == null ? Handshake.UNADMITTED : "it can vote again; retry");
    }

    // Timeouts.

    private void checkLater() {
        if (!checkIsDue) {
            checkIsDue = true;
            Tick now = environment.now();
            long delay = timeouts.untilCheck();
            environment.after(delay, () -> tasks.run(() -> check(now, delay)));
        }
    }

    private void check(Tick setAt, long delay) {
        checkIsDue = false;
        Tick now = environment.now();
        long stalled = timeouts.onCheck(setAt, delay, now);
        if (stalled > 0) {
            forEachPending(pending -> pending.age.skip(stalled, now));
        }
        if (connection == null || !timeouts.mayWaitForReader(now) || !hasResponded(connection)) {
            failOverdue(now);
        }
        if (!inFlight.isEmpty() || !nextQueue().isEmpty()) {
            checkLater();
        }
    }

    /**
     * Whether a response has arrived but has not been handled yet. It checks the stages in the order in which a
     * response passes them, so that it cannot miss one that is moving on.
     */
    private boolean hasResponded(NodeConnection open) {
        return open.hasUnread() || unhandledAnswers.get() > 0;
    }

    private void failOverdue(Tick now) {
        boolean isConnected = connection != null;
        Failure failure = isConnected ? Failures.NO_ANSWER : whyNotConnected();
        forEachPending(pending -> {
            if (pending.age.elapsed(now) >= timeouts.of(pending.request, isConnected)) {
                answer(pending, failure);
            }
        });
        renewals.removeIf(pending -> pending.answered);
        queued.removeIf(pending -> pending.answered);
        if (isSilent(now) && timeouts.isGone(now)) {
            disconnect(failure);
        } else if (isSilent(now)) {
            connect();
        }
    }

    private boolean isSilent(Tick now) {
        return !inFlight.isEmpty() && timeouts.isSilent(now);
    }

    private Failure whyNotConnected() {
        NodeSet.Endpoint endpoint = set.nodes().get(node);
        boolean waitsForDns = resolver.filter(it -> it.isWaiting(endpoint)).isPresent();
        return waitsForDns ? Failures.NO_DNS_RESPONSE : Failures.NO_CONNECTION;
    }

    // Notifications.

    private void subscribe(Command command, String name) {
        if (connection != null) {
            urgent.add(new NodeCall(command, name));
        }
    }

    private void onMessage(List<?> message) {
        String kind = Replies.text(message, 0);
        String name = Replies.text(message, 1);
        if (!kind.equals("message")) {
            NodeCall call = inFlight.peek();
            if (call == null || !name.equals(call.channel)) {
                throw new IllegalStateException("it confirms a subscription that it was not asked for");
            }
            inFlight.remove();
        }
        subscriptions.onMessage(kind, name, message);
    }

    /** A request that is waiting for its reply. */
    private static final class Pending {
        private Request request;
        private final BiConsumer<Reply, Optional<Voter>> reply;
        private final Stopwatch age;
        private boolean answered;

        Pending(Request request, BiConsumer<Reply, Optional<Voter>> reply, Tick sent) {
            this.request = request;
            this.reply = reply;
            this.age = new Stopwatch(sent);
        }
    }

    /**
     * One Redis command, which gets one reply. It carries a batch of lock requests, one request about the node itself,
     * or a subscription change.
     */
    private static final class NodeCall {
        private final List<Pending> requests;
        private final @Nullable Marker marker;
        private final @Nullable Command command;
        private final @Nullable String channel;
        private boolean whole;
        private Functions.Memory memory = Functions.Memory.FREE;

        NodeCall(List<Pending> requests, @Nullable Marker marker) {
            this.requests = requests;
            this.marker = marker;
            this.command = null;
            this.channel = null;
        }

        NodeCall(Command command, String channel) {
            this.requests = List.of();
            this.marker = null;
            this.command = command;
            this.channel = channel;
        }

        boolean isOnLocks() {
            return !requests.isEmpty() && requests.getFirst().request instanceof Request.OnLock;
        }

        CommandArguments command(Scripts scripts) {
            if (command != null && channel != null) {
                return new CommandArguments(command).add(channel);
            }
            List<Request.OnLock> onLocks = new ArrayList<>(requests.size());
            for (Pending pending : requests) {
                if (pending.request instanceof Request.OnLock onLock) {
                    onLocks.add(onLock);
                }
            }
            return marker == null || onLocks.isEmpty()
                    ? scripts.onNode(requests.getFirst().request, whole)
                    : scripts.onLocks(onLocks, marker, whole, memory);
        }
    }
}
