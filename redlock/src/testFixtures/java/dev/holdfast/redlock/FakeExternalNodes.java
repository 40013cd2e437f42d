package dev.holdfast.redlock;

import dev.holdfast.redlock.ExternalNode.Change;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/**
 * In-memory external Redis servers that respond after a millisecond of virtual time, and real engines that all campaign
 * for one lock. No member ever counts as in use, because safety must not depend on that.
 */
final class FakeExternalNodes {

    static final Duration LEASE = Duration.ofSeconds(60);

    private static final Lock LOCK = Lock.named("payments", LEASE);
    private static final Duration STEP = Duration.ofMillis(250);
    private static final long ROUND_TRIP = VirtualNodes.ROUND_TRIP.toNanos();

    /** Only its clock is used. */
    final VirtualNodes time = VirtualNodes.withFixedLatency();

    private final SafetyRules rules;
    private final NodeRules nodeRules;
    private final List<Client> clients = new ArrayList<>();
    private int servers;
    private Optional<String> twoHolders = Optional.empty();

    FakeExternalNodes(SafetyRules rules, NodeRules nodeRules) {
        this.rules = rules;
        this.nodeRules = nodeRules;
    }

    NodeState emptyServer() {
        return new NodeState(nodeRules, "run" + ++servers, (_, _) -> {});
    }

    /** A server that votes without any record, as released versions left it. */
    NodeState votingServer() {
        NodeState server = emptyServer();
        server.beginGeneration("first" + servers, false);
        return server;
    }

    /** A process with this list of servers. Its first requests leave with the next {@link #pass}. */
    Client client(String name, NodeState... list) {
        return client(name, Membership.SINGLE_CLUSTER, list);
    }

    /** A process of the first of these clusters. */
    Client client(String name, List<String> clusters, NodeState... list) {
        clients.add(new Client(name, clusters, list));
        return clients.getLast();
    }

    /** Lets so many leases pass, and watches the holders. */
    void pass(double leases) {
        for (int step = 0; step < leases * LEASE.dividedBy(STEP); step++) {
            time.pass(STEP);
            List<String> holders =
                    clients.stream().filter(Client::holds).map(it -> it.name).toList();
            if (holders.size() > 1) {
                twoHolders = Optional.of(Invariant.I1.brokenBy("two holders: " + String.join(" and ", holders)));
            }
        }
    }

    Optional<String> twoHolders() {
        return twoHolders;
    }

    /** One process. A schedule changes its fields at any time. */
    final class Client implements Contender.Listener {
        /** Where its new connections for looks lead, and where its connections for locks lead. */
        final NodeState[] looksAt;

        final NodeState[] votesAt;
        final Set<NodeState> cutOff = new HashSet<>();
        boolean connects = true;
        /** How often it was notified that its lease had ended. */
        int ends;
        /** The changes that stay in the network until {@link #deliver}. */
        BiPredicate<NodeState, Change> delays = (_, _) -> false;

        private final String name;
        private final List<String> clusters;
        private final Redlock redlock;
        private final Map<Integer, Consumer<Reply.Observed>> lastSubscribers = new HashMap<>();
        private final List<Delayed> delayed = new ArrayList<>();
        private Optional<Lease> lease = Optional.empty();

        private Client(String name, List<String> clusters, NodeState... list) {
            this.clusters = clusters;
            this.name = name;
            this.looksAt = list.clone();
            this.votesAt = list.clone();
            this.redlock = engine(name, new VirtualProcess(time));
            time.after(0, () -> {
                redlock.start();
                campaign();
            });
        }

        /** An engine that has not started, with the connections of this client. */
        Redlock engine(String holder, Environment environment) {
            List<LockNode> nodes = IntStream.range(0, looksAt.length)
                    .<LockNode>mapToObj(place -> new Node(this, place))
                    .toList();
            return new Redlock(nodes, holder, LEASE, environment, RedlockObserver.NONE, rules, clusters);
        }

        private void campaign() {
            redlock.contend(LOCK, Contender.FOREVER, this).start();
        }

        @Override
        public void onResult(Acquisition acquisition) {
            lease = acquisition instanceof Acquisition.Acquired(var acquired)
                    ? Optional.of(acquired)
                    : Optional.empty();
        }

        @Override
        public void onLease(LeaseEvent event) {
            if (event instanceof LeaseEvent.Ended) {
                ends++;
                campaign();
            }
        }

        boolean holds() {
            return lease.filter(Lease::isHeld).isPresent();
        }

        void shareWith(String... now) {
            redlock.shareWith(List.of(now));
        }

        /** Subscribes to changes on all nodes. They come only from {@link #publish}. */
        void watch(Runnable onChange) {
            redlock.roster(LOCK).watch(onChange);
        }

        /** Sends a change from one node to the subscription that was made last. */
        void publish(int place) {
            Objects.requireNonNull(lastSubscribers.get(place))
                    .accept(new Reply.Observed(new LockRecord(LockRecord.FREE, 0, 0), 0, 0));
        }

        /** Ends the process. Its delayed changes may still arrive. */
        void crash() {
            redlock.close();
        }

        /** Lets the delayed changes of this kind arrive at one server. */
        void deliver(NodeState to, Class<? extends Change> kind) {
            delayed.stream()
                    .filter(it -> it.to == to && kind.isInstance(it.change))
                    .forEach(it -> to.external.change(it.place, it.change, 0));
        }
    }

    private record Delayed(NodeState to, int place, Change change) {}

    private final class Node implements ExternalNode {
        private final Client client;
        private final int place;

        Node(Client client, int place) {
            this.client = client;
            this.place = place;
        }

        @Override
        public void vote(Request request, BiConsumer<Reply, Optional<Voter>> onReply) {
            NodeState server = client.votesAt[place];
            if (client.cutOff.contains(server)) {
                time.after(request.timeout().toNanos(), () -> onReply.accept(cutOff(), Optional.empty()));
                return;
            }
            server.external.guard();
            Reply reply = server.apply(request, time.now() / 1_000_000);
            Optional<Voter> voter = server.external.voter(place, client.votesAt.length);
            time.after(ROUND_TRIP, () -> onReply.accept(reply, voter));
        }

        @Override
        public void look(Look look, Consumer<Sight> onSight) {
            NodeState server = client.looksAt[place];
            Look unused = new Look(look.nonce(), look.afresh(), look.reached(), 0, look.signature(), look.clusters());
            Sight sight = client.cutOff.contains(server) || (look.afresh() && !client.connects)
                    ? Sight.without(cutOff())
                    : server.external.look(unused, 0);
            time.after(ROUND_TRIP, () -> onSight.accept(sight));
        }

        @Override
        public void change(Change change, Consumer<Boolean> onChanged) {
            NodeState server = client.looksAt[place];
            boolean isDelayed = client.delays.test(server, change);
            if (isDelayed) {
                client.delayed.add(new Delayed(server, place, change));
            }
            boolean changed = !isDelayed && !client.cutOff.contains(server) && server.external.change(place, change, 0);
            time.after(ROUND_TRIP, () -> onChanged.accept(changed));
        }

        private static Reply cutOff() {
            return new Reply.Unreachable("cut off");
        }

        @Override
        public String address() {
            return "node" + place;
        }

        @Override
        public void flush() {}

        @Override
        public Subscription subscribe(String lock, Runnable missed, Consumer<Reply.Observed> observer) {
            client.lastSubscribers.put(place, observer);
            return () -> {};
        }

        @Override
        public void observe(Runnable changed) {}

        @Override
        public void close() {}
    }
}
