package dev.holdfast.redlock;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Three admitted nodes in virtual time, for many processes and many locks. One seed decides everything. Nodes can be full
 * or restart, and the network can mistreat requests on rosters. {@link Simulation} has the faults that concern a single lock.
 */
public final class VirtualNodes {

    /** In nanoseconds. A message takes from half this time to all of it. */
    private static final long ONE_WAY = 700_000;

    private static final long LATEST_ENTRY = Duration.ofSeconds(3).toNanos();

    public final Random random;

    private final EventQueue events = new EventQueue();
    private final List<Server> servers = Stream.generate(Server::new).limit(3).toList();
    private long now;
    private double rosterFaults;

    public VirtualNodes(long seed) {
        this.random = new Random(new SimRandom(seed).nextLong());
    }

    /** In nanoseconds. */
    public long now() {
        return now;
    }

    public void after(long nanos, Runnable event) {
        events.add(now + Math.min(nanos, Long.MAX_VALUE / 2), event);
    }

    public void pass(Duration duration) {
        long until = now + duration.toNanos();
        while (!events.isEmpty() && events.firstTime() <= until) {
            now = events.firstTime();
            events.remove().run();
        }
        now = until;
    }

    /** A client that has started. */
    public Redlock client(String name, Duration longestLease, VirtualProcess process) {
        return engine(name, longestLease, process, SafetyRules.ALL).start();
    }

    /** Starts an operator that ends each quarantine after this bound, also by the clock. */
    public Redlock operator(Duration longestLease, Duration bound) {
        return operator(longestLease, bound, new VirtualProcess(this), SafetyRules.ALL);
    }

    Redlock operator(Duration longestLease, Duration bound, VirtualProcess process, SafetyRules rules) {
        return engine("operator", longestLease, process, rules)
                .admitEarly(new EarlyAdmission() {
                    @Override
                    public CompletionStage<Bound> readBound() {
                        return CompletableFuture.completedFuture(new Bound(bound, true));
                    }

                    @Override
                    public CompletionStage<Boolean> mayUseClock(Duration watchedFor) {
                        return CompletableFuture.completedFuture(true);
                    }
                })
                .start();
    }

    Redlock engine(String name, Duration longestLease, VirtualProcess process, SafetyRules rules) {
        List<LockNode> links = servers.stream()
                .<LockNode>map(server -> new Link(server, process))
                .toList();
        return new Redlock(links, name, longestLease, process, RedlockObserver.NONE, rules, Membership.ONE_CLUSTER);
    }

    /** This share of the requests on rosters is late or lost, each node by itself, and as many notifications are lost. */
    public void mistreatRosters(double share) {
        rosterFaults = share;
    }

    /** A full node only renews, releases and shows what it has, as the function {@code full} does. */
    public void full(int node, boolean isFull) {
        servers.get(node).isFull = isFull;
    }

    /** The node loses its memory, and does not respond for this long. */
    public void restart(int node, Duration down) {
        Server server = servers.get(node);
        server.state.wipe();
        server.state.restart("at " + now);
        server.downUntil = now + down.toNanos();
        after(down.toNanos(), () -> server.onReturn.forEach(Runnable::run));
    }

    /** Bars the slots of one lock on all nodes, by the steps of {@code LockBar}. A new object only waits again. */
    public final class Bar {
        private final List<String> slots;
        private final Map<String, Long> displacedAt = new HashMap<>();

        public Bar(String lock) {
            this.slots = IntStream.range(0, Long.SIZE)
                    .mapToObj(slot -> slot == 0 ? lock : lock + '#' + slot)
                    .toList();
        }

        /** Returns whether no lease runs any more. */
        public boolean advance(boolean mayDisplace) {
            boolean isBarred = true;
            long millis = now / 1_000_000;
            for (Server server : servers) {
                isBarred &= server.state.isAdmitted();
                for (String slot : slots) {
                    var entry = server.state.entry(slot, millis);
                    String step = mayDisplace && !entry.attempt().equals(LockRecord.KEPT) ? entry.attempt() : "bar";
                    if (entry.attempt().equals(LockRecord.KEPT)
                            && !entry.owner().equals("-")) {
                        long lease = Long.parseLong(
                                entry.owner().substring(entry.owner().lastIndexOf(',') + 1));
                        step = millis - displacedAt.computeIfAbsent(entry.owner(), _ -> millis) >= lease
                                ? entry.owner()
                                : step;
                    }
                    server.state.bar(slot, step, millis);
                    entry = server.state.entry(slot, millis);
                    isBarred &= entry.attempt().equals(LockRecord.KEPT)
                            && entry.owner().equals("-");
                }
            }
            return isBarred;
        }

        public void lift() {
            servers.forEach(server -> slots.forEach(slot -> server.state.bar(slot, "lift", now / 1_000_000)));
        }
    }

    /** How many requests the first node has received. */
    public long requests() {
        return servers.getFirst().requests;
    }

    /** How many notifications the first node has sent. */
    long notifications() {
        return servers.getFirst().notifications;
    }

    private boolean isMistreated() {
        return rosterFaults > 0 && random.nextDouble() < rosterFaults;
    }

    private record Subscriber(Link link, Runnable missed, Consumer<Reply.Observed> observer) {}

    private final class Server {
        private final NodeState state = new NodeState(NodeRules.ALL, "1", this::publish);
        private final Map<String, List<Subscriber>> subscribers = new HashMap<>();
        private final List<Runnable> onReturn = new ArrayList<>();
        private long downUntil;
        private boolean isFull;
        private long requests;
        private long notifications;

        Server() {
            state.beginGeneration("first", false);
        }

        Reply apply(Request request) {
            requests++;
            long millis = now / 1_000_000;
            if (now < downUntil) {
                return new Reply.Unreachable("connection refused");
            }
            if (!isFull) {
                return state.applyAlsoInQuarantine(request, millis);
            }
            return switch (request) {
                case Request.Acquire _, Request.Withdraw _, Request.Enlist _ -> new Reply.NoVote("full");
                case Request.Renew renew
                when !state.entry(renew.lock(), millis).attempt().equals(renew.attempt()) -> new Reply.NoVote("full");
                case Request.Observe observe -> state.apply(new Request.Observe(observe.lock(), "", 0), millis);
                case Request.Release release -> state.apply(release.withoutSuccessor(), millis);
                default -> state.apply(request, millis);
            };
        }

        private void publish(String lock, Reply.Observed change) {
            for (Subscriber subscriber : subscribers.getOrDefault(lock, List.of())) {
                if (subscriber.link.process.isConnected() && !(lock.endsWith("#pods") && isMistreated())) {
                    notifications++;
                    subscriber.link.toClient(() -> subscriber.observer.accept(change));
                }
            }
        }
    }

    /** One process's connection to a node. It keeps the order of messages in each direction. */
    private final class Link implements LockNode {
        private final Server server;
        private final VirtualProcess process;
        private final List<Subscriber> subscribed = new ArrayList<>();
        private long lastToServer;
        private long lastToClient;

        Link(Server server, VirtualProcess process) {
            this.server = server;
            this.process = process;
            process.onConnection(() -> {
                if (process.isConnected()) {
                    subscribed.forEach(subscriber -> toClient(subscriber.missed));
                }
            });
        }

        private long arrival(long last) {
            return Math.max(last, now + random.nextLong(ONE_WAY / 2, ONE_WAY));
        }

        private void toClient(Runnable message) {
            lastToClient = arrival(lastToClient);
            events.add(lastToClient, () -> process.run(message));
        }

        @Override
        public void send(Request request, Consumer<Reply> reply) {
            if (!process.isConnected() || (request instanceof Request.Enlist && !process.reachesRosters())) {
                timeOut(request, reply);
            } else if (request instanceof Request.Enlist && isMistreated()) {
                mistreat(request, reply);
            } else {
                lastToServer = arrival(lastToServer);
                events.add(lastToServer, () -> {
                    Reply answer = server.apply(request);
                    toClient(() -> reply.accept(answer));
                });
            }
        }

        private void timeOut(Request request, Consumer<Reply> reply) {
            process.after(request.timeout().toNanos(), () -> reply.accept(new Reply.Unreachable("no answer in time")));
        }

        private void mistreat(Request request, Consumer<Reply> reply) {
            switch (random.nextInt(3)) {
                case 0 -> timeOut(request, reply);
                case 1 -> { // It may overwrite a later entry.
                    after(random.nextLong(LATEST_ENTRY), () -> server.apply(request));
                    timeOut(request, reply);
                }
                default -> {
                    Reply answer = server.apply(request);
                    process.after(random.nextLong(request.timeout().toNanos()), () -> reply.accept(answer));
                }
            }
        }

        @Override
        public Subscription subscribe(String lock, Runnable missed, Consumer<Reply.Observed> observer) {
            Subscriber subscriber = new Subscriber(this, missed, observer);
            List<Subscriber> all = server.subscribers.computeIfAbsent(lock, _ -> new ArrayList<>());
            all.add(subscriber);
            subscribed.add(subscriber);
            if (process.isConnected()) {
                process.after(2 * ONE_WAY, missed);
            }
            return () -> {
                all.remove(subscriber);
                subscribed.remove(subscriber);
            };
        }

        @Override
        public void observe(Runnable changed) {
            process.onConnection(changed);
            server.onReturn.add(() -> process.run(changed));
        }

        @Override
        public String address() {
            return "virtual";
        }

        @Override
        public void flush() {}

        @Override
        public void close() {}
    }
}
