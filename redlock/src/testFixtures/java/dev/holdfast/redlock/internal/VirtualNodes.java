package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.internal.admission.EarlyAdmission;
import dev.holdfast.redlock.internal.admission.Membership;
import dev.holdfast.redlock.internal.protocol.LockNode;
import dev.holdfast.redlock.internal.protocol.LockRecord;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.internal.protocol.SafetyRules;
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
 * Three voting Redis nodes in virtual time, for many processes and many locks. A run is determined by its seed. Nodes
 * can run out of memory or restart, and the network can delay requests, or delay and drop roster requests.
 * {@link Simulation} has the random faults that concern a single lock.
 */
public final class VirtualNodes {

    /** How long each request and its response take {@link #withFixedLatency}. */
    public static final Duration ROUND_TRIP = Duration.ofMillis(1);

    /** In nanoseconds. Without a fixed latency, a message takes from half this time to all of it. */
    private static final long MAX_ONE_WAY_NANOS = 700_000;

    private static final int MAX_SKEW_MICROS = 100_000;

    private static final long MAX_ROSTER_REQUEST_DELAY_NANOS =
            Duration.ofSeconds(3).toNanos();

    public final Random random;

    private final EventQueue events = new EventQueue();
    private final List<Server> servers = Stream.generate(Server::new).limit(3).toList();
    private final boolean hasFixedLatency;
    private final List<Runnable> delayedRequests = new ArrayList<>();
    private boolean delaysRequests;
    private long responseDelay;
    private long now;
    private double rosterFaultRate;

    /** The latency of each message is random, and the wall clock of each process is a little off. */
    public VirtualNodes(long seed) {
        this(seed, false);
    }

    private VirtualNodes(long seed, boolean hasFixedLatency) {
        this.random = new Random(new SimRandom(seed).nextLong());
        this.hasFixedLatency = hasFixedLatency;
    }

    /**
     * For tests that assert exact times or calls. Each message takes half a {@link #ROUND_TRIP}, all wall clocks agree, and
     * requests leave only when the engine flushes them.
     */
    public static VirtualNodes withFixedLatency() {
        return new VirtualNodes(1, true);
    }

    /** By how many microseconds the wall clock of a new process is ahead. */
    long nextSkew() {
        return hasFixedLatency ? 0 : random.nextInt(MAX_SKEW_MICROS);
    }

    /** In nanoseconds. */
    public long now() {
        return now;
    }

    public void schedule(long nanos, Runnable event) {
        events.add(now + Math.min(nanos, Long.MAX_VALUE / 2), event);
    }

    public void advance(Duration duration) {
        long until = now + duration.toNanos();
        while (!events.isEmpty() && events.firstTime() <= until) {
            now = events.firstTime();
            events.remove().run();
        }
        now = until;
    }

    /** A client that has started, in a process of its own. */
    public InternalRedlock client(String name, Duration maxLeaseDuration) {
        return client(name, maxLeaseDuration, new VirtualProcess(this));
    }

    /** A client that has started. */
    public InternalRedlock client(String name, Duration maxLeaseDuration, VirtualProcess process) {
        return engine(name, maxLeaseDuration, process, SafetyRules.DEFAULT).start();
    }

    /** A client that has started, and reports to the observer. */
    public InternalRedlock client(
            String name, Duration maxLeaseDuration, VirtualProcess process, RedlockObserver observer) {
        return new InternalRedlock(links(process), name, maxLeaseDuration, process, observer).start();
    }

    /** Starts an operator that ends each quarantine after this bound, also by the clock. */
    public InternalRedlock operator(Duration maxLeaseDuration, Duration bound) {
        return operator(maxLeaseDuration, bound, new VirtualProcess(this), SafetyRules.DEFAULT);
    }

    InternalRedlock operator(Duration maxLeaseDuration, Duration bound, VirtualProcess process, SafetyRules rules) {
        return engine("operator", maxLeaseDuration, process, rules)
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

    InternalRedlock engine(String name, Duration maxLeaseDuration, VirtualProcess process, SafetyRules rules) {
        return new InternalRedlock(
                links(process),
                name,
                maxLeaseDuration,
                process,
                RedlockObserver.NONE,
                rules,
                Membership.CLUSTER_NAMES_OF_UNSHARED_SET);
    }

    private List<LockNode> links(VirtualProcess process) {
        return servers.stream()
                .<LockNode>map(server -> new NodeLink(server, process))
                .toList();
    }

    public Server server(int node) {
        return servers.get(node);
    }

    /** Whether new requests stay in the network until {@link #deliverDelayed}. They get no response. */
    public void delayRequests(boolean delays) {
        delaysRequests = delays;
    }

    void deliverDelayed() {
        delayedRequests.forEach(Runnable::run);
        delayedRequests.clear();
    }

    /** From now on, each request and its response take this long {@link #withFixedLatency}. Notifications stay fast. */
    public void respondAfter(Duration roundTrip) {
        responseDelay = roundTrip.minus(ROUND_TRIP).toNanos();
    }

    /** This share of the requests on rosters is late or lost, each node by itself, and as many notifications are lost. */
    public void setRosterFaultRate(double share) {
        rosterFaultRate = share;
    }

    /** A full node only renews, releases and shows what it has, as the function {@code full} does. */
    public void setFull(int node, boolean isFull) {
        servers.get(node).isFull = isFull;
    }

    /** The node loses its memory, and does not respond for this long. */
    public void restart(int node, Duration down) {
        Server server = servers.get(node);
        server.state.wipe();
        server.state.restart("at " + now);
        server.downUntil = now + down.toNanos();
        schedule(down.toNanos(), () -> server.onConnection.forEach(Runnable::run));
    }

    /** Bars the slots of one lock on all nodes, by the steps of {@code PauseMarker}. A new object only waits again. */
    public final class Pauser {
        private final List<String> slots;
        private final Map<String, Long> displacedAt = new HashMap<>();

        public Pauser(String lock) {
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
                    String step = mayDisplace && !entry.attempt().equals(LockRecord.BLOCKED_AFTER_RELEASE_ATTEMPT_ID)
                            ? entry.attempt()
                            : "bar";
                    if (entry.attempt().equals(LockRecord.BLOCKED_AFTER_RELEASE_ATTEMPT_ID)
                            && !entry.owner().equals("-")) {
                        long lease = Long.parseLong(
                                entry.owner().substring(entry.owner().lastIndexOf(',') + 1));
                        step = millis - displacedAt.computeIfAbsent(entry.owner(), _ -> millis) >= lease
                                ? entry.owner()
                                : step;
                    }
                    server.state.runPauseStep(slot, step, millis);
                    entry = server.state.entry(slot, millis);
                    isBarred &= entry.attempt().equals(LockRecord.BLOCKED_AFTER_RELEASE_ATTEMPT_ID)
                            && entry.owner().equals("-");
                }
            }
            return isBarred;
        }

        public void lift() {
            servers.forEach(server -> slots.forEach(slot -> server.state.runPauseStep(slot, "lift", now / 1_000_000)));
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

    /** How many waiters the first node has counted for its responses to polls. */
    long waitersCounted() {
        return servers.getFirst().waitersCounted;
    }

    private boolean drawRosterFault() {
        return rosterFaultRate > 0 && random.nextDouble() < rosterFaultRate;
    }

    private record Subscriber(NodeLink link, Runnable missed, Consumer<Reply.Observed> observer) {}

    private record QueuedRequest(Request request, Consumer<Reply> reply) {}

    /** One node, which all processes share. */
    public final class Server {
        private final NodeState state = new NodeState(NodeRules.DEFAULT, "1", this::publish);
        private final Map<String, List<Subscriber>> subscribers = new HashMap<>();
        private final List<Runnable> onConnection = new ArrayList<>();
        private Consumer<List<Request>> onCall = _ -> {};
        private boolean isReachable = true;
        private int timeoutFactor = 1;
        private long downUntil;
        private boolean isFull;
        private long requests;
        private long notifications;
        private long waitersCounted;

        private Server() {
            beginGeneration();
        }

        /** Admits the node, without a quarantine. */
        void beginGeneration() {
            state.beginGeneration("first", false);
        }

        void forgetAll() {
            state.wipe();
        }

        /** Carries out a request that no process has sent. */
        public void write(Request request) {
            state.apply(request, now / 1_000_000);
        }

        /** While the node is unreachable, each new request to it times out. */
        public void reachable(boolean is) {
            isReachable = is;
            onConnection.forEach(Runnable::run);
        }

        /** As {@link #reachable}, but the node has been slow, so its timeouts are at their longest. */
        void freezeAfterSlowResponses() {
            isReachable = false;
            timeoutFactor = 8;
        }

        /** Shows the requests that a process sends together {@link #withFixedLatency}, even if they never arrive. */
        public void onCall(Consumer<List<Request>> observer) {
            onCall = observer;
        }

        private Reply apply(Request request) {
            requests++;
            long millis = now / 1_000_000;
            if (now < downUntil) {
                return new Reply.Unreachable("connection refused");
            }
            if (!isFull) {
                return state.applyAlsoInQuarantine(request, millis);
            }
            return switch (request) {
                case Request.Acquire _, Request.Withdraw _, Request.Register _ -> new Reply.NoVote("full");
                case Request.Renew renew
                when !state.entry(renew.lock(), millis).attempt().equals(renew.attempt()) -> new Reply.NoVote("full");
                case Request.Observe observe -> state.apply(new Request.Observe(observe.lock(), "", 0), millis);
                case Request.Release release -> state.apply(release.withoutSuccessor(), millis);
                default -> state.apply(request, millis);
            };
        }

        private void publish(String lock, Reply.Observed change) {
            for (Subscriber subscriber : subscribers.getOrDefault(lock, List.of())) {
                if (subscriber.link.process.isConnected() && !(lock.endsWith("#pods") && drawRosterFault())) {
                    notifications++;
                    subscriber.link.toClient(() -> subscriber.observer.accept(change));
                }
            }
        }
    }

    /** One process's connection to a node. It keeps the order of messages in each direction. */
    private final class NodeLink implements LockNode {
        private final Server server;
        private final VirtualProcess process;
        private final List<Subscriber> subscribed = new ArrayList<>();
        private final List<QueuedRequest> queuedRequests = new ArrayList<>();
        private long lastToServer;
        private long lastToClient;

        NodeLink(Server server, VirtualProcess process) {
            this.server = server;
            this.process = process;
            process.onConnection(() -> {
                if (process.isConnected()) {
                    subscribed.forEach(subscriber -> toClient(subscriber.missed));
                }
            });
        }

        private long arrival(long last) {
            long latency = hasFixedLatency
                    ? ROUND_TRIP.toNanos() / 2
                    : random.nextLong(MAX_ONE_WAY_NANOS / 2, MAX_ONE_WAY_NANOS);
            return Math.max(last, now + latency);
        }

        private void toClient(Runnable message) {
            lastToClient = arrival(lastToClient);
            events.add(lastToClient, () -> process.run(message));
        }

        @Override
        public void send(Request request, Consumer<Reply> reply) {
            if (hasFixedLatency) {
                queuedRequests.add(new QueuedRequest(request, reply));
            } else {
                transmit(request, reply);
            }
        }

        @Override
        public void flush() {
            if (!queuedRequests.isEmpty()) {
                List<QueuedRequest> call = List.copyOf(queuedRequests);
                queuedRequests.clear();
                server.onCall.accept(call.stream().map(QueuedRequest::request).toList());
                call.forEach(each -> transmit(each.request, each.reply));
            }
        }

        private void transmit(Request request, Consumer<Reply> reply) {
            if (delaysRequests) {
                delayedRequests.add(() -> server.apply(request));
            } else if (!server.isReachable
                    || !process.isConnected()
                    || (request instanceof Request.Register && !process.reachesRosters())) {
                timeOut(request, reply);
            } else if (request instanceof Request.Register && drawRosterFault()) {
                mistreat(request, reply);
            } else {
                lastToServer = arrival(lastToServer);
                events.add(lastToServer, () -> {
                    Reply answer = server.apply(request);
                    server.waitersCounted += answer instanceof Reply.Observed observed ? observed.rank() : 0;
                    Runnable respond = () -> reply.accept(answer);
                    toClient(responseDelay == 0 ? respond : () -> process.after(responseDelay, respond));
                });
            }
        }

        private void timeOut(Request request, Consumer<Reply> reply) {
            process.after(
                    server.timeoutFactor * request.timeout().toNanos(),
                    () -> reply.accept(new Reply.Unreachable("no answer in time")));
        }

        private void mistreat(Request request, Consumer<Reply> reply) {
            switch (random.nextInt(3)) {
                case 0 -> timeOut(request, reply);
                case 1 -> { // It may overwrite a later entry.
                    schedule(random.nextLong(MAX_ROSTER_REQUEST_DELAY_NANOS), () -> server.apply(request));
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
                process.after(hasFixedLatency ? ROUND_TRIP.toNanos() : 2 * MAX_ONE_WAY_NANOS, missed);
            }
            return () -> {
                all.remove(subscriber);
                subscribed.remove(subscriber);
            };
        }

        @Override
        public void observe(Runnable changed) {
            process.onConnection(changed);
            server.onConnection.add(() -> process.run(changed));
        }

        @Override
        public String address() {
            return "virtual";
        }

        @Override
        public void close() {}
    }
}
