package dev.holdfast.redlock;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/** Three admitted nodes in memory, which answer after a millisecond of fake time, and their clients. */
final class FakeNodes {

    static final Duration ROUND_TRIP = Duration.ofMillis(1);

    final FakeTime time = new FakeTime();
    private final Duration longestLease;
    private final List<Server> servers;
    private final List<Runnable> delayed = new ArrayList<>();
    private Duration responseTime = ROUND_TRIP;
    private boolean delays;
    private int clients;

    FakeNodes(Duration longestLease) {
        this.longestLease = longestLease;
        this.servers = IntStream.range(0, 3).mapToObj(_ -> new Server()).toList();
    }

    Redlock client(String name) {
        return client(name, Duration.ZERO);
    }

    /** @param skew by how much its wall clock is ahead */
    Redlock client(String name, Duration skew) {
        return engine(name, time.environment(++clients, skew), SafetyRules.ALL).start();
    }

    /** A client that has not started. */
    Redlock engine(String name, Environment environment, SafetyRules rules) {
        List<LockNode> nodes = servers.stream().<LockNode>map(Node::new).toList();
        return new Redlock(nodes, name, longestLease, environment, RedlockObserver.NONE, rules, Membership.ONE_CLUSTER);
    }

    /** Whether new requests stay in the network until {@link #deliverDelayed}. They get no answer. */
    void delayRequests(boolean now) {
        delays = now;
    }

    /** From now on, the response to each request arrives this late. Notifications stay fast. */
    void respondAfter(Duration now) {
        responseTime = now;
    }

    void deliverDelayed() {
        delayed.forEach(Runnable::run);
        delayed.clear();
    }

    Server server(int slot) {
        return servers.get(slot);
    }

    /** The state of one node, which all clients share. */
    final class Server {
        private final NodeState state = new NodeState(NodeRules.ALL, "1", this::publish);
        private final List<Runnable> connections = new ArrayList<>();
        private final List<Subscriber> subscribers = new ArrayList<>();
        private Consumer<List<Request>> onCall = _ -> {};
        private boolean reachable = true;
        private int requests;
        private int notifications;
        private int waitersCounted;

        private Server() {
            beginGeneration();
        }

        /** Admits the node, without a quarantine. */
        void beginGeneration() {
            state.beginGeneration("first", false);
        }

        void write(Request request) {
            state.apply(request, time.now / 1_000_000);
        }

        void reachable(boolean now) {
            reachable = now;
            connections.forEach(Runnable::run);
        }

        /** Shows the requests that a client sends together. */
        void onCall(Consumer<List<Request>> observer) {
            onCall = observer;
        }

        /** How many requests clients have sent to this node so far. */
        int requests() {
            return requests;
        }

        /** The requests, the notifications of single waiters, and the waiters that polls have found ahead. */
        int work() {
            return requests + notifications + waitersCounted;
        }

        void forgetAll() {
            state.wipe();
        }

        private void publish(String lock, Reply.Observed change) {
            subscribers.stream()
                    .filter(subscriber -> subscriber.lock.equals(lock))
                    .forEach(subscriber -> {
                        notifications++;
                        time.after(ROUND_TRIP.toNanos() / 2, () -> subscriber.observer.accept(change));
                    });
        }
    }

    private record Subscriber(String lock, Consumer<Reply.Observed> observer) {}

    /** One client's connection to a node. */
    private final class Node implements LockNode {
        private final Server server;
        private final List<Runnable> queued = new ArrayList<>();
        private final List<Request> call = new ArrayList<>();

        Node(Server server) {
            this.server = server;
        }

        @Override
        public String address() {
            return "fake";
        }

        @Override
        public void send(Request request, Consumer<Reply> reply) {
            server.requests++;
            call.add(request);
            queued.add(() -> {
                if (delays) {
                    delayed.add(() -> server.write(request));
                } else if (server.reachable) {
                    Reply answer = server.state.apply(request, time.now / 1_000_000);
                    server.waitersCounted += answer instanceof Reply.Observed observed ? observed.rank() : 0;
                    time.after(responseTime.toNanos(), () -> reply.accept(answer));
                } else {
                    time.after(request.timeout().toNanos(), () -> reply.accept(new Reply.Unreachable("cut off")));
                }
            });
        }

        @Override
        public void flush() {
            List<Runnable> now = List.copyOf(queued);
            queued.clear();
            if (!call.isEmpty()) {
                server.onCall.accept(List.copyOf(call));
                call.clear();
            }
            now.forEach(Runnable::run);
        }

        @Override
        public Subscription subscribe(String lock, Runnable active, Consumer<Reply.Observed> observer) {
            Subscriber subscriber = new Subscriber(lock, observer);
            server.subscribers.add(subscriber);
            time.after(ROUND_TRIP.toNanos(), active);
            return () -> server.subscribers.remove(subscriber);
        }

        @Override
        public void observe(Runnable changed) {
            server.connections.add(changed);
        }

        @Override
        public void close() {}
    }
}
