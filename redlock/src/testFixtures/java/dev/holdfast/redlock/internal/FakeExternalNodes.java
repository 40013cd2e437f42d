package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.internal.admission.Membership;
import dev.holdfast.redlock.internal.protocol.ExternalNode;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Change;
import dev.holdfast.redlock.internal.protocol.LockNode;
import dev.holdfast.redlock.internal.protocol.LockRecord;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.internal.protocol.SafetyRules;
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
public final class FakeExternalNodes {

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
    private Optional<String> exclusionViolation = Optional.empty();

    public FakeExternalNodes(SafetyRules rules, NodeRules nodeRules) {
        this.rules = rules;
        this.nodeRules = nodeRules;
    }

    public NodeState emptyServer() {
        return new NodeState(nodeRules, "run" + ++servers, (_, _) -> {});
    }

    /** A server that votes without any record, as in formats 0 and 1. */
    public NodeState votingServer() {
        NodeState server = emptyServer();
        server.beginGeneration("first" + servers, false);
        return server;
    }

    /** A process with this list of servers. Its first requests leave with the next {@link #advanceLeases}. */
    public Client client(String name, NodeState... list) {
        return client(name, Membership.CLUSTER_NAMES_OF_UNSHARED_SET, list);
    }

    /** A process of the first of these clusters. */
    public Client client(String name, List<String> clusters, NodeState... list) {
        clients.add(new Client(name, clusters, list));
        return clients.getLast();
    }

    /** Lets so many leases pass, and watches the holders. */
    public void advanceLeases(double leases) {
        for (int step = 0; step < leases * LEASE.dividedBy(STEP); step++) {
            time.advance(STEP);
            List<String> holders =
                    clients.stream().filter(Client::holds).map(it -> it.name).toList();
            if (holders.size() > 1) {
                exclusionViolation =
                        Optional.of(Invariant.I1.describeViolation("two holders: " + String.join(" and ", holders)));
            }
        }
    }

    public Optional<String> exclusionViolation() {
        return exclusionViolation;
    }

    /** One process. A schedule changes its fields at any time. */
    public final class Client implements Contender.Listener {
        /** Where its new connections for looks lead, and where its connections for locks lead. */
        final NodeState[] probeTargets;

        public final NodeState[] voteTargets;
        public final Set<NodeState> cutOff = new HashSet<>();
        boolean connects = true;
        /** How often it was notified that its lease had ended. */
        public int ends;
        /** The changes that stay in the network until {@link #deliver}. */
        BiPredicate<NodeState, Change> delays = (_, _) -> false;

        private final String name;
        private final List<String> clusters;
        private final InternalRedlock redlock;
        private final Map<Integer, Consumer<Reply.Observed>> lastSubscribers = new HashMap<>();
        private final List<DelayedChange> delayed = new ArrayList<>();
        private Optional<Lease> lease = Optional.empty();

        private Client(String name, List<String> clusters, NodeState... list) {
            this.clusters = clusters;
            this.name = name;
            this.probeTargets = list.clone();
            this.voteTargets = list.clone();
            this.redlock = engine(name, new VirtualProcess(time));
            time.schedule(0, () -> {
                redlock.start();
                campaign();
            });
        }

        /** An engine that has not started, with the connections of this client. */
        InternalRedlock engine(String holder, Environment environment) {
            List<LockNode> nodes = IntStream.range(0, probeTargets.length)
                    .<LockNode>mapToObj(nodeIndex -> new Node(this, nodeIndex))
                    .toList();
            return new InternalRedlock(nodes, holder, LEASE, environment, RedlockObserver.NONE, rules, clusters);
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

        public boolean holds() {
            return lease.filter(Lease::isHeld).isPresent();
        }

        public void shareWith(String... now) {
            redlock.shareWith(List.of(now));
        }

        /** Subscribes to changes on all nodes. They come only from {@link #publish}. */
        public void watch(Runnable onChange) {
            redlock.roster(LOCK).watch(onChange);
        }

        /** Sends a change from one node to the subscription that was made last. */
        public void publish(int nodeIndex) {
            Objects.requireNonNull(lastSubscribers.get(nodeIndex))
                    .accept(new Reply.Observed(new LockRecord(LockRecord.FREE_LOCK_ATTEMPT_ID, 0, 0), 0, 0));
        }

        /** Ends the process. Its delayed changes may still arrive. */
        public void crash() {
            redlock.close();
        }

        /** Lets the delayed changes of this kind arrive at one server. */
        void deliver(NodeState to, Class<? extends Change> kind) {
            delayed.stream()
                    .filter(it -> it.to == to && kind.isInstance(it.change))
                    .forEach(it -> to.external.change(it.nodeIndex, it.change, 0));
        }
    }

    private record DelayedChange(NodeState to, int nodeIndex, Change change) {}

    private final class Node implements ExternalNode {
        private final Client client;
        private final int nodeIndex;

        Node(Client client, int nodeIndex) {
            this.client = client;
            this.nodeIndex = nodeIndex;
        }

        @Override
        public void vote(Request request, BiConsumer<Reply, Optional<Voter>> onReply) {
            NodeState server = client.voteTargets[nodeIndex];
            if (client.cutOff.contains(server)) {
                time.schedule(request.timeout().toNanos(), () -> onReply.accept(cutOff(), Optional.empty()));
                return;
            }
            server.external.guard();
            Reply reply = server.apply(request, time.now() / 1_000_000);
            Optional<Voter> voter = server.external.voter(nodeIndex, client.voteTargets.length);
            time.schedule(ROUND_TRIP, () -> onReply.accept(reply, voter));
        }

        @Override
        public void probe(Probe probe, Consumer<ProbeResult> onResult) {
            NodeState server = client.probeTargets[nodeIndex];
            Probe unused =
                    new Probe(probe.nonce(), probe.afresh(), probe.reached(), 0, probe.signature(), probe.clusters());
            ProbeResult probeResult = client.cutOff.contains(server) || (probe.afresh() && !client.connects)
                    ? ProbeResult.without(cutOff())
                    : server.external.probe(unused, 0);
            time.schedule(ROUND_TRIP, () -> onResult.accept(probeResult));
        }

        @Override
        public void change(Change change, Consumer<Boolean> onChanged) {
            NodeState server = client.probeTargets[nodeIndex];
            boolean isDelayed = client.delays.test(server, change);
            if (isDelayed) {
                client.delayed.add(new DelayedChange(server, nodeIndex, change));
            }
            boolean changed =
                    !isDelayed && !client.cutOff.contains(server) && server.external.change(nodeIndex, change, 0);
            time.schedule(ROUND_TRIP, () -> onChanged.accept(changed));
        }

        private static Reply cutOff() {
            return new Reply.Unreachable("cut off");
        }

        @Override
        public String address() {
            return "node" + nodeIndex;
        }

        @Override
        public void flush() {}

        @Override
        public Subscription subscribe(String lock, Runnable missed, Consumer<Reply.Observed> observer) {
            client.lastSubscribers.put(nodeIndex, observer);
            return () -> {};
        }

        @Override
        public void observe(Runnable changed) {}

        @Override
        public void close() {}
    }
}
