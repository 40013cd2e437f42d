package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.internal.loop.SerialExecutor;
import dev.holdfast.redlock.internal.redis.Failures.Failure;
import dev.holdfast.redlock.internal.redis.Handshake.AdmissionMarker;
import dev.holdfast.redlock.redis.NodeSet;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Opens connections to one Redis node, one attempt at a time, and times the backoff between attempts. Only tasks on the
 * node's serial executor may call it, except for {@link #abort}. Its callbacks run there too.
 */
final class NodeConnector {

    /**
     * The first reconnect backoff. It grows exponentially, and has jitter because many processes lose a node at the
     * same time.
     */
    private static final long MIN_BACKOFF_NANOS = 20_000_000;

    private static final long MAX_BACKOFF_NANOS = 1_000_000_000;

    private final NodeSet set;
    private final Optional<NodeResolver> resolver;
    private final int nodeIndex;
    private final Environment environment;
    private final SerialExecutor serialExecutor;

    /** The most recently opened connection, even during its handshake. */
    private volatile @Nullable NodeConnection lastOpened;

    private long backoffNanos = MIN_BACKOFF_NANOS;
    private boolean isBusy;

    /** A connection whose handshake has succeeded, and the admission marker that the node reported in it. */
    record Connected(NodeConnection connection, Handshake handshake, Optional<AdmissionMarker> marker) {}

    NodeConnector(
            NodeSet set,
            Optional<NodeResolver> resolver,
            int nodeIndex,
            Environment environment,
            SerialExecutor serialExecutor) {
        this.set = set;
        this.resolver = resolver;
        this.nodeIndex = nodeIndex;
        this.environment = environment;
        this.serialExecutor = serialExecutor;
    }

    /** Whether an attempt to connect, or the backoff before one, is in progress. */
    boolean isBusy() {
        return isBusy;
    }

    /** Makes one attempt. It runs on its own thread, because both DNS and the handshake block. */
    void connect(Consumer<Connected> onConnected, Consumer<Throwable> onFailure) {
        isBusy = true;
        try {
            Thread.ofPlatform()
                    .daemon()
                    .name("holdfast-connect-" + nodeIndex)
                    .start(() -> connectAndHandshake(onConnected, onFailure));
        } catch (OutOfMemoryError noThread) {
            isBusy = false;
            onFailure.accept(noThread); // It schedules a retry, or no further attempt would follow.
        }
    }

    /** A node can send anything, so any exception means that it is unreachable. */
    private void connectAndHandshake(Consumer<Connected> onConnected, Consumer<Throwable> onFailure) {
        NodeConnection fresh = null;
        try {
            fresh = NodeConnection.open(set.nodes().get(nodeIndex), set.security(), resolver);
            lastOpened = fresh;
            Handshake handshake = new Handshake(set, nodeIndex);
            Connected connected = new Connected(fresh, handshake, handshake.perform(fresh));
            finish(() -> onConnected.accept(connected));
        } catch (RuntimeException | Error e) {
            Optional.ofNullable(fresh).ifPresent(NodeConnection::abort);
            finish(() -> onFailure.accept(e));
        }
    }

    /** Runs the task after the next backoff. */
    void backOff(Runnable then) {
        isBusy = true;
        long jittered = (long) (backoffNanos * (0.5 + environment.random().nextDouble() / 2));
        backoffNanos = Math.min(2 * backoffNanos, MAX_BACKOFF_NANOS);
        environment.after(jittered, () -> finish(then));
    }

    void resetBackoff() {
        backoffNanos = MIN_BACKOFF_NANOS;
    }

    private void finish(Runnable then) {
        serialExecutor.run(() -> {
            isBusy = false;
            then.run();
        });
    }

    /** Aborts the most recently opened connection, even during its handshake. Any thread may call it. */
    void abort() {
        Optional.ofNullable(lastOpened).ifPresent(NodeConnection::abort);
    }

    /** Why there is still no connection when a request times out. */
    Failure timeoutFailure() {
        NodeSet.Endpoint endpoint = set.nodes().get(nodeIndex);
        boolean waitsForDns = resolver.filter(it -> it.isBlockedOnDns(endpoint)).isPresent();
        return waitsForDns ? Failures.NO_DNS_RESPONSE : Failures.CONNECT_TIMED_OUT;
    }
}
