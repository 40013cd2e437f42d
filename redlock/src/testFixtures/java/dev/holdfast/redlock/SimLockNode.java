package dev.holdfast.redlock;

import dev.holdfast.redlock.Statistics.Count;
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
    private static final long LATEST_READ = 200_000_000;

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
        this.boot = host.boot;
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
    interface Step {
        Answer on(SimNode node, long sentAt);
    }

    record Answer(Reply reply, Runnable delivery) {}

    private static final class Call {
        private final Request request;
        private final Step step;
        private final Consumer<Reply> onFailure;
        private final Connection connection;
        private long sentAt;
        private long giveUpAt;
        private boolean timed;
        private boolean done;

        Call(Request request, Step step, Consumer<Reply> onFailure, Connection connection) {
            this.request = request;
            this.step = step;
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
                    Reply answer = host.isReleased(boot) || simulation.settings.mistake.isPresent()
                            ? node.apply(request, sentAt)
                            : node.applyAlsoInQuarantine(request, sentAt);
                    return new Answer(answer, () -> reply.accept(answer));
                },
                reply);
    }

    void send(Request request, Step step, Consumer<Reply> onFailure) {
        host.sending(request);
        queued.add(new Call(request, step, onFailure, connection));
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
        long arrival = Math.max(call.connection.lastArrival, simulation.now + simulation.delay());
        call.connection.lastArrival = arrival;
        if (arrival >= call.giveUpAt) {
            timeOut(call);
        }
        simulation.at(arrival, () -> arrive(call));
        // A status request that arrives twice could give two losses of memory the same nonce. But no real connection
        // delivers a request twice.
        boolean mayComeTwice = !(call.request instanceof Request.Status);
        if (mayComeTwice && !simulation.calm && simulation.random.percent(simulation.settings.duplicates)) {
            arriveLate(call);
        }
    }

    private void arriveLate(Call call) {
        simulation.at(simulation.now + simulation.random.below(simulation.settings.longDelay), () -> {
            if (call.connection.node.up && !simulation.calm) {
                simulation.statistics.add(Count.LATE);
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
            simulation.at(node.pausedUntil, () -> arrive(call));
        } else if (!node.up) {
            if (simulation.random.percent(50)) { // The connection is refused.
                simulation.at(
                        simulation.now + simulation.delay(),
                        () -> host.deliver(SimHost.Kind.REPLY, boot, () -> giveUp(call)));
            } else {
                timeOut(call);
            }
        } else if (!call.connection.broken) {
            reply(call, apply(call));
        } else if (node.keepsRequests) {
            readAfterStall(call);
        } else if (!simulation.calm && simulation.random.percent(50)) {
            simulation.statistics.add(Count.LATE);
            apply(call);
        }
    }

    /** The requests of one socket keep their order. */
    private void readAfterStall(Call call) {
        Connection closed = call.connection;
        if (closed.readAt < simulation.now) {
            closed.readAt = simulation.now + simulation.random.below(LATEST_READ);
        }
        simulation.at(closed.readAt, () -> {
            if (closed.node.up && closed.node.keepsRequests) {
                simulation.statistics.add(Count.AFTER_STALL);
                apply(call);
            }
        });
    }

    private Answer apply(Call call) {
        Answer answer = call.step.on(call.connection.node, call.sentAt);
        Reply reply = answer.reply;
        if (reply instanceof Reply.Done && call.request instanceof Request.Readmit) {
            simulation.statistics.add(Count.RULE_A);
        } else if (reply instanceof Reply.Done && call.request instanceof Request.Admit) {
            boolean byClock = host.boot == boot && host.admittedByClock(slot);
            simulation.statistics.add(byClock ? Count.RULE_C : Count.RULE_B);
        }
        return answer;
    }

    private void reply(Call call, Answer reply) {
        if (call.done || host.boot != boot) {
            return;
        }
        long arrival = Math.max(call.connection.lastReply, simulation.now + simulation.delay());
        call.connection.lastReply = arrival;
        if (host.cutFrom[slot] || simulation.isLost() || arrival >= call.giveUpAt) {
            timeOut(call);
        } else {
            simulation.at(arrival, () -> host.deliver(SimHost.Kind.REPLY, boot, () -> answer(call, reply)));
        }
    }

    private void answer(Call call, Answer answer) {
        Reply reply = answer.reply;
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
                            .granted(Settings.entry(acquire.lock()), acquire.attempt(), granted.dirty()));
        }
        host.answered(call.request);
        answer.delivery.run();
    }

    private void timeOut(Call call) {
        if (!call.timed) {
            call.timed = true;
            long at = Math.max(simulation.now, call.giveUpAt);
            simulation.at(at, () -> host.deliver(SimHost.Kind.TIMER, boot, () -> giveUp(call)));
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
                subscriptions.forEach((subscription, lock) -> broken.node.move(lock, subscription, connection.node));
            }
        }
        List<Call> unanswered = List.copyOf(broken.open);
        broken.open.clear();
        unanswered.forEach(each -> each.done = true);
        unanswered.forEach(each -> host.answered(each.request));
        unanswered.forEach(each -> each.onFailure.accept(new Reply.Unreachable("no answer in time")));
        lost.run();
    }
}
