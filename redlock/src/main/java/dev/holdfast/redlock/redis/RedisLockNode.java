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
 * One node on Redis. A single connection carries requests, replies and notifications. Thread-safe.
 *
 * <p>While few answers are outstanding, a request is sent at once, on its caller's thread. Otherwise it waits for an
 * answer, and then leaves together with all other queued requests. So a single caller needs no switch between threads,
 * and many callers share round trips. Renewals leave first.
 *
 * <p>Answers are matched to calls by their order. If a request is not answered in time, only that request fails. If the
 * node stays silent, a second connection replaces the first one, unless that responds sooner. So an overloaded node gets
 * no subscriptions again, and its late responses show how slow it is. {@link Timeouts} has the times.
 */
final class RedisLockNode implements LockNode {

    /** A request leaves at once while fewer calls are in flight. The slowest node may still owe one reply. */
    private static final int FEW = 2;

    /** This many requests, of up to 1.2 KB each, fit into the connection's send buffer, so a write does not fail. */
    private static final int MOST = 64;

    /** In nanoseconds. Pauses between reconnects grow, and are random, because many processes lose a node at once. */
    private static final long FIRST_PAUSE = 20_000_000;

    private static final long LONGEST_PAUSE = 1_000_000_000;

    private final NodeSet set;
    private final Optional<NodeResolver> resolver;
    private final int node;
    private final Environment environment;
    private final Scripts scripts;
    private final ReplyReader reader;
    private final Serial tasks;
    /** Replies and notifications, in the order in which the node sent them. */
    private final Serial deliveries;

    /** Those that the reader has passed on, and that wait for a task. */
    private final AtomicInteger unhandledAnswers = new AtomicInteger();

    private volatile @Nullable PolledConnection opened;
    private volatile boolean closed;
    private volatile @Nullable Tick sentAt;
    private volatile Optional<FailureCause> failureCause = Optional.empty();
    private volatile Runnable changed = () -> {};

    // Only tasks use these fields.
    private final ArrayDeque<Pending> renewals = new ArrayDeque<>();
    /** All other requests. */
    private final ArrayDeque<Pending> queued = new ArrayDeque<>();
    /** Calls that leave before all queued requests. These are subscriptions, and calls that are sent again. */
    private final ArrayDeque<NodeCall> urgent = new ArrayDeque<>(1);

    private final ArrayDeque<NodeCall> inFlight = new ArrayDeque<>();
    private final Subscriptions subscriptions = new Subscriptions(this::subscribe, this::deliver);
    private @Nullable PolledConnection connection;
    /** Of the present connection, or else of the last one. */
    private Handshake handshake;

    private @Nullable Marker marker;
    /** Why requests fail at once. Null while there is a connection or one is being made. */
    private @Nullable Failure downReason;

    /** In nanoseconds. The pause before the next attempt to connect. */
    private long pause = FIRST_PAUSE;

    /** Whether an attempt to connect runs, or the pause before one. */
    private boolean isConnecting;

    private boolean started;
    private final Timeouts timeouts;
    private boolean checkIsDue;

    RedisLockNode(NodeSet set, int node, Environment environment, ReplyReader reader) {
        this(set, Optional.empty(), node, environment, reader);
    }

    RedisLockNode(NodeSet set, Optional<NodeResolver> resolver, int node, Environment environment, ReplyReader reader) {
        this.set = set;
        this.resolver = resolver;
        this.node = node;
        this.environment = environment;
        this.handshake = new Handshake(set, node);
        this.scripts = new Scripts(set, node);
        this.reader = reader;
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

    /** See {@link dev.holdfast.redlock.ExternalNode#vote}. */
    void vote(Request request, BiConsumer<Reply, Optional<Voter>> reply) {
        Pending pending = new Pending(request, reply, environment.now());
        tasks.add(() -> queue(pending));
    }

    /** The address leads to the server process with this id now. Connects again if the connection leads elsewhere. */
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
        PolledConnection now = opened;
        if (now != null) {
            now.abort();
        }
    }

    /**
     * One attempt to connect, on a thread of its own, because DNS and the handshake block. A node may send anything, so
     * any exception means that the node is unreachable.
     */
    private void open() {
        PolledConnection fresh = null;
        try {
            PolledConnection connected = PolledConnection.open(set.nodes().get(node), set.security(), resolver, reader);
            opened = connected;
            fresh = connected;
            Handshake checked = new Handshake(set, node);
            Optional<Marker> admitted = checked.perform(connected.commands());
            tasks.run(() -> begin(connected, checked, admitted));
        } catch (RuntimeException | Error e) {
            Optional.ofNullable(fresh).ifPresent(PolledConnection::abort);
            tasks.run(() -> onConnectFailure(e));
        }
    }

    // Everything below runs in tasks.

    private void onConnectFailure(Throwable e) {
        isConnecting = false;
        if (connection == null) {
            downReason = null;
            fail(e);
        } else {
            connectLater();
        }
    }

    private void begin(PolledConnection fresh, Handshake checked, Optional<Marker> admitted) {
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

    /** Fails all requests that wait for this node. Observers poll the node when it is back. */
    private void disconnect(Failure failure) {
        if (connection == null && downReason != null) {
            return; // It has ended already, with a better reason.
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

    /** Fails the requests that have been sent. */
    private void endConnection(Failure failure) {
        PolledConnection ended = connection;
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
                onConnectFailure(noThread); // Otherwise no further attempt would follow.
            }
        }
    }

    private void write() {
        while (connection != null
                && ((!urgent.isEmpty() && inFlight.size() < MOST)
                        || (!nextQueue().isEmpty() && inFlight.size() < FEW))) {
            NodeCall call = urgent.isEmpty() ? nextCall() : urgent.remove();
            if (call != null) {
                write(connection.commands(), call);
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
            to.write(command);
            to.flush();
        } catch (RuntimeException | Error e) {
            // A call that was sent in part must not be matched to the next answer.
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

    /** As many queued requests as one call can carry; null if the node has no vote on them. */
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

    /** Leaves only those requests in the list that an empty node stores. */
    private void refuseWithoutVote(List<Pending> requests) {
        for (Pending pending : requests) {
            if (marker == null || !((Request.OnLock) pending.request).isStoredInQuarantine()) {
                answer(pending, new Reply.NoVote(handshake.objection()));
            }
        }
        requests.removeIf(pending -> pending.answered);
    }

    /** Handles something that the node sent. An exception counts as the node's fault. */
    private void take(PolledConnection from, Runnable received) {
        if (from != connection) {
            return; // That connection has ended.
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
        pause = FIRST_PAUSE; // Not earlier, because a node may accept connections and answer nothing.
        failureCause = Optional.empty();
        NodeCall call = inFlight.peek();
        if (call == null) {
            throw new IllegalStateException(Failures.UNREQUESTED);
        }
        if (answer instanceof JedisDataException e && Failures.isNoScript(e) && !call.whole) {
            // The node forgot the scripts. Send the call again with the script's whole text, which the node then
            // remembers.
            call.whole = true;
            urgent.add(call);
        } else if (answer instanceof JedisDataException e
                && Failures.isFull(e)
                && call.marker != null
                && !call.marker.isOfLoss()
                && call.memory != Functions.Memory.FULL
                && scripts.serveFullNodes()) {
            // The node has carried out nothing of the call.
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
        } // Otherwise the user may not subscribe. Waiters still poll from time to time.
        inFlight.remove();
    }

    private void onReplies(NodeCall call, Object answer) {
        Tick now = environment.now();
        timeouts.onResponse(call.requests.getFirst().age.elapsed(now), now);
        Object answers = answer;
        Optional<Voter> voter = Optional.empty();
        if (set.external() && call.isOnLocks() && call.marker != null && answer instanceof List<?> vote) {
            // Requests on locks take effect only if the server has the marker that they carry.
            Members members = Replies.members(Replies.text(vote, 0), set.nodes().size());
            voter = Optional.of(new Voter(node, call.marker.generation(), members));
            answers = (List<?>) vote.get(1);
        } else if (set.external() && call.isOnLocks() && !(answer instanceof JedisDataException)) {
            throw new IllegalArgumentException("a vote without its members: " + answer);
        }
        List<Request> requests = new ArrayList<>(call.requests.size());
        call.requests.forEach(pending -> requests.add(pending.request));
        // Parses the whole answer first, because a call with a malformed answer counts as unanswered.
        boolean isInQuarantine = call.isOnLocks() && call.marker != null && call.marker.isOfLoss();
        List<Reply> replies = Replies.ofCall(requests, answers, isInQuarantine ? Reply.NoVote::new : this::adopt);
        for (int i = 0; i < replies.size(); i++) {
            Reply reply = replies.get(i);
            // Only without a marker, because a renewal raises the largest number, which would hide a restored disk.
            if (reply instanceof Reply.Forgotten loss && loss.generation().isEmpty() && !set.external()) {
                marker = Marker.ofLoss(loss.nonce());
            }
            answer(
                    call.requests.get(i),
                    isInQuarantine ? ((Request.OnLock) requests.get(i)).inQuarantine(reply) : reply,
                    voter);
        }
    }

    /** Sends the requests again that a full node still carries out, in a separate call. The others get no vote. */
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

    /** Adopts the marker that the node has now, if it belongs to this node and to this server process. */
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

    /** Looks in the order in which a response travels, so that it cannot slip past. */
    private boolean hasResponded(PolledConnection open) {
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

    /** One request, until it is answered. */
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
     * One command with one answer. Carries several requests on locks, one request on the node itself, or a
     * subscription.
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
