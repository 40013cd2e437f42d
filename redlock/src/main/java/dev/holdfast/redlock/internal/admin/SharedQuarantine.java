package dev.holdfast.redlock.internal.admin;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.admission.EarlyAdmission;
import dev.holdfast.redlock.internal.protocol.LockNode;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.internal.redis.Failures;
import dev.holdfast.redlock.internal.redis.Handshake;
import dev.holdfast.redlock.internal.redis.NodeConnection;
import dev.holdfast.redlock.internal.redis.NodeResolver;
import dev.holdfast.redlock.internal.redis.RedisEngines;
import dev.holdfast.redlock.internal.redis.Replies;
import dev.holdfast.redlock.internal.redis.Scripts;
import dev.holdfast.redlock.redis.NodeSet;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.exceptions.JedisDataException;

/**
 * Ends the quarantine of Redis nodes that have lost their data, on node sets that no other process is currently using.
 * It runs one lock engine per set, which waits out each quarantine and then lets the node vote again, as a sidecar's
 * engine would. All engines share one connection to each node, so there can be thousands of sets. Thread-safe.
 */
public final class SharedQuarantine implements AutoCloseable {

    /** How long after the last call of {@link #watch} all engines and connections are closed. */
    private static final long IDLE_TIMEOUT_NANOS = Duration.ofMinutes(2).toNanos();

    /**
     * The backoff after a failed attempt to connect to a Redis node. Requests fail at once during it. Otherwise each
     * node set would wait for its own attempt to fail.
     */
    private static final long RECONNECT_BACKOFF_NANOS = Duration.ofSeconds(1).toNanos();

    private final NodeSet nodes;
    private final MultiTenantNodes sharedNodes;
    private final Environment environment = new SystemEnvironment();
    private final List<SharedConnection> nodeConnections;
    private final Map<String, InternalRedlock> enginesByUid = new HashMap<>();
    private final IntConsumer wallClockTokenFallbackListener;
    /**
     * The sum of {@link NodeStatus#recoveredByClock} over the open engines when the listener was last notified. That
     * counter is the number of quarantines that ended with fencing tokens taken from the wall clock. The next
     * notification reports only the increase over this sum.
     */
    private int reportedWallClockTokenFallbackCount;

    private Environment.Timer idleTimer = () -> {};
    /**
     * Whether sets are being watched. It is already false while the engines close, so that their last requests do not
     * reconnect.
     */
    private volatile boolean isWatching;

    /**
     * Creates an idle instance for the given nodes.
     *
     * @param nodes the Redis nodes, with the operator's credentials. All sets on them use the same {@code maxLease} and
     *     {@code durable}
     */
    public SharedQuarantine(NodeSet nodes) {
        this(nodes, Optional.empty());
    }

    /**
     * Like {@link #SharedQuarantine(NodeSet)}, with a resolver for the host names of the Redis nodes.
     */
    public SharedQuarantine(NodeSet nodes, Optional<NodeResolver> resolver) {
        this(nodes, resolver, _ -> {});
    }

    /**
     * Like {@link #SharedQuarantine(NodeSet, Optional)}, and also reports the quarantines that have ended with fencing
     * tokens taken from the wall clock ({@link NodeStatus#recoveredByClock}).
     *
     * @param onClockRecoveries receives how many more such quarantines have ended on all node sets. It is called during
     *     {@link #watch} and {@link #close}
     */
    public SharedQuarantine(NodeSet nodes, Optional<NodeResolver> resolver, IntConsumer onClockRecoveries) {
        this.nodes = nodes;
        this.wallClockTokenFallbackListener = onClockRecoveries;
        this.sharedNodes = new MultiTenantNodes(nodes, resolver);
        this.nodeConnections = IntStream.range(0, nodes.nodes().size())
                .mapToObj(SharedConnection::new)
                .toList();
    }

    /**
     * Watches exactly the node sets with these uids, to end the quarantines of their Redis nodes, and stops watching
     * all other sets. Returns immediately. All watching stops two minutes after the last call.
     */
    public void watch(Set<String> uids) {
        watch(uids, _ -> Optional.empty());
    }

    /**
     * Like {@link #watch(Set)}, but can shorten the quarantines, and returns when each set is expected to have a quorum
     * again.
     *
     * @param early supplies, by uid, the policy that may shorten a set's quarantines. It is called when a set is first
     *     watched
     * @return each set's {@link Redlock#quorumExpectedAt}, if it has one, by uid
     */
    public synchronized Map<String, Instant> watch(Set<String> uids, Function<String, Optional<EarlyAdmission>> early) {
        idleTimer.cancel();
        idleTimer = environment.after(IDLE_TIMEOUT_NANOS, this::close);
        isWatching = true;
        closeEnginesExcept(uids);
        Map<String, Instant> expected = new HashMap<>();
        for (String uid : uids) {
            enginesByUid
                    .computeIfAbsent(uid, _ -> startEngine(uid, early.apply(uid)))
                    .quorumExpectedAt()
                    .ifPresent(at -> expected.put(uid, at));
        }
        return expected;
    }

    /**
     * Closes the engines of all node sets except the given ones. It also reports how many more quarantines have ended
     * with fencing tokens taken from the wall clock ({@link NodeStatus#recoveredByClock}), because a closed engine's
     * count would be lost.
     */
    private void closeEnginesExcept(Set<String> uids) {
        int total = 0;
        int ofOpenEngines = 0;
        for (var entry : enginesByUid.entrySet()) {
            int recoveries = entry.getValue().nodeStatus().stream()
                    .mapToInt(NodeStatus::recoveredByClock)
                    .sum();
            total += recoveries;
            if (uids.contains(entry.getKey())) {
                ofOpenEngines += recoveries;
            } else {
                entry.getValue().close();
            }
        }
        enginesByUid.keySet().retainAll(uids);
        wallClockTokenFallbackListener.accept(total - reportedWallClockTokenFallbackCount);
        reportedWallClockTokenFallbackCount = ofOpenEngines;
    }

    /**
     * Whether this instance is inactive: {@link #watch} has not been called yet, or not since it was closed or timed
     * out.
     */
    public boolean isIdle() {
        return !isWatching;
    }

    private InternalRedlock startEngine(String uid, Optional<EarlyAdmission> early) {
        NodeSet set = sharedNodes.set(uid);
        if (set.external()) { // Probes of external nodes need their own connections.
            return RedisEngines.open(set, sharedNodes.resolver(), "operator", environment, RedlockObserver.NONE)
                    .start();
        }
        List<LockNode> members = nodeConnections.stream()
                .<LockNode>map(sharedConnection ->
                        new SharedLockNode(sharedConnection, new Scripts(set, sharedConnection.nodeIndex)))
                .toList();
        InternalRedlock engine =
                new InternalRedlock(members, "operator", nodes.maxLease(), environment, RedlockObserver.NONE);
        early.ifPresent(engine::admitEarly);
        return engine.start();
    }

    @Override
    public synchronized void close() {
        isWatching = false;
        idleTimer.cancel();
        closeEnginesExcept(Set.of());
        nodeConnections.forEach(SharedConnection::disconnect);
    }

    /**
     * The {@link LockNode} through which one set's engine uses the shared connection to a Redis node. It supports no
     * lock requests, because that engine acquires no locks.
     */
    private record SharedLockNode(SharedConnection sharedConnection, Scripts scripts) implements LockNode {

        @Override
        public String address() {
            return sharedConnection.toString();
        }

        @Override
        public void send(Request request, Consumer<Reply> reply) {
            Thread.ofVirtual()
                    .name("holdfast-admin")
                    .start(() -> reply.accept(sharedConnection.send(scripts, request)));
        }

        @Override
        public void flush() {}

        @Override
        public Subscription subscribe(String lock, Runnable missed, Consumer<Reply.Observed> observer) {
            return () -> {};
        }

        @Override
        public void observe(Runnable changed) {}

        @Override
        public void close() {}
    }

    /** The connection to one Redis node, which the engines of all sets share. It carries one request at a time. */
    private final class SharedConnection {

        private final int nodeIndex;
        private @Nullable NodeConnection connection;
        private String connectFailureReason = "";
        private Tick connectFailedAt = environment.now();

        SharedConnection(int node) {
            this.nodeIndex = node;
        }

        synchronized Reply send(Scripts scripts, Request request) {
            if (!isWatching) {
                return new Reply.Unreachable("closed");
            }
            if (!connectFailureReason.isEmpty()
                    && environment.now().mostSince(connectFailedAt) < RECONNECT_BACKOFF_NANOS) {
                return new Reply.Unreachable(connectFailureReason);
            }
            Object answer;
            boolean isConnected = false;
            try {
                NodeConnection open = connect();
                isConnected = true;
                answer = open.call(scripts.encodeStatusOrAdmissionRequest(request, false));
            } catch (JedisDataException e) {
                if (Failures.isNoScriptError(e)) {
                    disconnect(); // The handshake of the next connection reloads the scripts.
                }
                return new Reply.Unreachable(Failures.describe(e));
            } catch (RuntimeException e) {
                disconnect();
                // Back off only if connecting has failed. A failure on an open connection may be caused by one set's
                // oversized values, and must not delay the other sets.
                if (!isConnected) {
                    connectFailureReason = Failures.describe(e);
                    connectFailedAt = environment.now();
                }
                return new Reply.Unreachable(Failures.describe(e));
            }
            try {
                return answer instanceof List<?> list
                        ? Replies.parse(request, list)
                        : Replies.decodeIntegerSuccessReply(request);
            } catch (RuntimeException e) {
                // Keep the connection. A node set's clients can write anything into that set's keys, so a malformed
                // reply is not the Redis node's fault, and the other sets on this connection must keep working.
                return new Reply.Unreachable(Failures.describe(e));
            }
        }

        private NodeConnection connect() {
            NodeConnection open = connection;
            if (open == null) {
                Handshake handshake = new Handshake(sharedNodes.set(nodes.uid()), nodeIndex);
                open = handshake.openConnection(sharedNodes.resolver());
                connection = open;
                handshake.checkAndReadStatus(open);
                connectFailureReason = "";
            }
            return open;
        }

        synchronized void disconnect() {
            if (connection != null) {
                connection.abort();
                connection = null;
            }
        }

        @Override
        public String toString() {
            return nodes.nodes().get(nodeIndex).toString();
        }
    }
}
