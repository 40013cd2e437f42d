package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.internal.Statistics.Count;
import dev.holdfast.redlock.internal.protocol.LockNode;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * One client's connection to one node. Requests and replies of one connection stay in order. If a request is not
 * answered in time, the connection ends, and all its open requests fail. Some of these requests still reach the node,
 * perhaps twice, or after the requests of the next connection.
 */
final class SimLockNode implements LockNode {

    /** In nanoseconds. After a stall, a node may serve new connections for this long before it reads a closed one. */
    private static final long MAX_READ_DELAY_NANOS = 200_000_000;

    private final Simulation simulation;
    private final SimHost host;
    private final int slot;
    /** The server that a new connection reaches. */
    private final Supplier<SimNode> server;

    private final Map<SimNode.SimSubscription, String> subscriptions = new LinkedHashMap<>();
    private final int boot;
    private final String address;
    private final List<Call> queued = new ArrayList<>(4);
    private Connection connection;
    private Runnable lost = () -> {};

    SimLockNode(Simulation simulation, SimHost host, SimNode node) {
        this(simulation, host, () -> node);
    }

    SimLockNode(Simulation simulation, SimHost host, Supplier<SimNode> server) {
        this.simulation = simulation;
        this.host = host;
        this.server = server;
        this.connection = new Connection(server.get());
        this.slot = connection.node.slot;
        this.boot = host.processNumber;
        this.address = "node" + slot;
    }

    private static final class Connection {
        private final SimNode node;
        private final List<Call> open = new ArrayList<>(4);
        private boolean broken;
        private long lastArrival;
        private long lastReply;
        private long readAt;

        Connection(SimNode node) {
            this.node = node;
        }
    }

    /** What a server does with a request, at this true time of sending. It returns how the sender gets the answer. */
    @FunctionalInterface
    interface ServerAction {
        Response on(SimNode node, long sentAt);
    }

    record Response(Reply reply, Runnable delivery) {}

    private static final class Call {
        private final Request request;
        private final ServerAction serverAction;
        private final Consumer<Reply> onFailure;
        private final Connection connection;
        private long sentAt;
        private long giveUpAt;
        private boolean timed;
        private boolean done;

        Call(Request request, ServerAction serverAction, Consumer<Reply> onFailure, Connection connection) {
            this.request = request;
            this.serverAction = serverAction;
            this.onFailure = onFailure;
            this.connection = connection;
        }
    }

    @Override
    public String address() {
        return address;
    }

    @Override
    public void send(Request request, Consumer<Reply> reply) {
        send(
                request,
                (node, sentAt) -> {
                    Reply answer = host.skipsQuarantineShortcuts(boot) || simulation.settings.mistake.isPresent()
                            ? node.apply(request, sentAt)
                            : node.applyAlsoInQuarantine(request, sentAt);
                    return new Response(answer, () -> reply.accept(answer));
                },
                reply);
    }

    void send(Request request, ServerAction serverAction, Consumer<Reply> onFailure) {
        host.onSending(request);
        queued.add(new Call(request, serverAction, onFailure, connection));
    }

    /** The server of the present connection. */
    SimNode server() {
        return connection.node;
    }

    /** Ends the present connection, and makes a new one. */
    void reconnect() {
        end(connection);
    }

    @Override
    public void flush() {
        for (int i = 0; i < queued.size(); i++) {
            transmit(queued.get(i));
        }
        queued.clear();
    }

    @Override
    public Subscription subscribe(String lock, Runnable active, Consumer<Reply.Observed> observer) {
        var subscription = new SimNode.SimSubscription(host, active, observer);
        subscriptions.put(subscription, lock);
        connection.node.subscribe(lock, subscription);
        return () -> {
            subscriptions.remove(subscription);
            connection.node.cancel(lock, subscription);
        };
    }

    @Override
    public void observe(Runnable onLoss) {
        lost = onLoss;
    }

    @Override
    public void close() {}

    private void transmit(Call call) {
        call.sentAt = simulation.now;
        call.giveUpAt = simulation.now + simulation.settings.operationTimeout;
        call.connection.open.add(call);
        if (host.cutTo[slot] || simulation.isLost()) {
            if (simulation.random.percent(50)) {
                arriveLate(call);
            }
            timeOut(call);
            return;
        }
        long arrival = Math.max(call.connection.lastArrival, simulation.now + simulation.nextMessageDelay());
        call.connection.lastArrival = arrival;
        if (arrival >= call.giveUpAt) {
            timeOut(call);
        }
        simulation.scheduleAt(arrival, () -> arrive(call));
        // A status request that arrives twice could give two losses of memory the same nonce. But no real connection
        // delivers a request twice.
        boolean mayComeTwice = !(call.request instanceof Request.Status);
        if (mayComeTwice && !simulation.faultsEnded && simulation.random.percent(simulation.settings.duplicates)) {
            arriveLate(call);
        }
    }

    private void arriveLate(Call call) {
        simulation.scheduleAt(simulation.now + simulation.random.below(simulation.settings.longDelay), () -> {
            if (call.connection.node.isUp && !simulation.faultsEnded) {
                simulation.statistics.add(Count.LATE_REQUESTS);
                apply(call);
            }
        });
    }

    private void arrive(Call call) {
        SimNode node = call.connection.node;
        if (simulation.now < node.pausedUntil) {
            if (node.pausedUntil >= call.giveUpAt) {
                timeOut(call);
            }
            simulation.scheduleAt(node.pausedUntil, () -> arrive(call));
        } else if (!node.isUp) {
            if (simulation.random.percent(50)) { // The connection is refused.
                simulation.scheduleAt(
                        simulation.now + simulation.nextMessageDelay(),
                        () -> host.deliver(SimHost.EventKind.REPLY, boot, () -> giveUp(call)));
            } else {
                timeOut(call);
            }
        } else if (!call.connection.broken) {
            reply(call, apply(call));
        } else if (node.keepsRequests) {
            readAfterStall(call);
        } else if (!simulation.faultsEnded && simulation.random.percent(50)) {
            simulation.statistics.add(Count.LATE_REQUESTS);
            apply(call);
        }
    }

    /** The requests of one socket keep their order. */
    private void readAfterStall(Call call) {
        Connection closed = call.connection;
        if (closed.readAt < simulation.now) {
            closed.readAt = simulation.now + simulation.random.below(MAX_READ_DELAY_NANOS);
        }
        simulation.scheduleAt(closed.readAt, () -> {
            if (closed.node.isUp && closed.node.keepsRequests) {
                simulation.statistics.add(Count.AFTER_STALL);
                apply(call);
            }
        });
    }

    private Response apply(Call call) {
        Response response = call.serverAction.on(call.connection.node, call.sentAt);
        Reply reply = response.reply;
        if (reply instanceof Reply.Done && call.request instanceof Request.Readmit) {
            simulation.statistics.add(Count.RULE_A);
        } else if (reply instanceof Reply.Done && call.request instanceof Request.Admit) {
            boolean byClock = host.processNumber == boot && host.admittedByClock(slot);
            simulation.statistics.add(byClock ? Count.RULE_C : Count.RULE_B);
        }
        return response;
    }

    private void reply(Call call, Response reply) {
        if (call.done || host.processNumber != boot) {
            return;
        }
        long arrival = Math.max(call.connection.lastReply, simulation.now + simulation.nextMessageDelay());
        call.connection.lastReply = arrival;
        if (host.cutFrom[slot] || simulation.isLost() || arrival >= call.giveUpAt) {
            timeOut(call);
        } else {
            simulation.scheduleAt(
                    arrival, () -> host.deliver(SimHost.EventKind.REPLY, boot, () -> answer(call, reply)));
        }
    }

    private void answer(Call call, Response response) {
        Reply reply = response.reply;
        if (call.done) {
            return;
        }
        if (host.timeoutsFirst && simulation.now > call.giveUpAt) {
            giveUp(call);
            return;
        }
        call.done = true;
        call.connection.open.remove(call);
        simulation.trace(host.index, reply.getClass().getSimpleName().hashCode());
        if (reply instanceof Reply.Granted granted && call.request instanceof Request.Acquire acquire) {
            // In a separate task, because the engine may process the reply later.
            host.engine()
                    .contenderContext()
                    .engine
                    .run(() -> host.app(acquire.lock())
                            .onGranted(Settings.entry(acquire.lock()), acquire.attempt(), granted.needsLockDelay()));
        }
        host.onResponse(call.request);
        response.delivery.run();
    }

    private void timeOut(Call call) {
        if (!call.timed) {
            call.timed = true;
            long at = Math.max(simulation.now, call.giveUpAt);
            simulation.scheduleAt(at, () -> host.deliver(SimHost.EventKind.TIMER, boot, () -> giveUp(call)));
        }
    }

    /** Closes the connection, so that no late reply is matched to another request. */
    private void giveUp(Call call) {
        if (!call.done) {
            end(call.connection);
        }
    }

    private void end(Connection broken) {
        broken.broken = true;
        if (connection == broken) {
            connection = new Connection(server.get());
            if (connection.node != broken.node) {
                subscriptions.forEach(
                        (subscription, lock) -> broken.node.moveSubscription(lock, subscription, connection.node));
            }
        }
        List<Call> unanswered = List.copyOf(broken.open);
        broken.open.clear();
        unanswered.forEach(each -> each.done = true);
        unanswered.forEach(each -> host.onResponse(each.request));
        unanswered.forEach(each -> each.onFailure.accept(new Reply.Unreachable("no answer in time")));
        lost.run();
    }
}
