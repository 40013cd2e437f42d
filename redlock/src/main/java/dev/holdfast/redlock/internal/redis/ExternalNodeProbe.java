package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Change;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Probe;
import dev.holdfast.redlock.internal.protocol.ExternalNode.ProbeResult;
import dev.holdfast.redlock.internal.protocol.FailureCause;
import dev.holdfast.redlock.internal.protocol.ProbeResults;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.redis.Handshake.AdmissionMarker;
import dev.holdfast.redlock.redis.NodeSet;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.exceptions.JedisDataException;

/**
 * Probes an external Redis node (one that the user runs), and changes its stored list of the servers that belong to the
 * node set. It uses a dedicated connection that carries no lock requests. A probe can therefore replace the connection
 * without delaying a renewal. Calls block for a few seconds at most. Thread-safe.
 */
public final class ExternalNodeProbe implements AutoCloseable {

    /**
     * The timeout for a whole call. The socket's one-second timeout applies to each read, so a reply that arrives byte
     * by byte could otherwise take days.
     */
    private static final long CALL_TIMEOUT_NANOS = Duration.ofSeconds(3).toNanos();

    // The Lua script's replies to a request that changes which servers belong to the node set.
    private static final Long REPLY_MEMBERSHIP_CHANGED = 1L;
    private static final Long REPLY_SERVER_STILL_IN_USE = 2L;

    private final int nodeCount;
    private final Optional<NodeResolver> resolver;
    private final Environment environment;
    private final Handshake handshake;
    private final Scripts scripts;
    private volatile @Nullable NodeConnection connection;
    private volatile boolean closed;
    private volatile Optional<FailureCause> failureCause = Optional.empty();

    /**
     * The generation that the last probe found, which is an id of the Redis server's data that changes after a data
     * loss. Empty if the server was not allowed to vote.
     */
    private Optional<String> lastProbedDataGeneration = Optional.empty();

    private volatile @Nullable PreviousServer previousServer;

    /** The server that was voting before the last reconnect, and the old connection that still leads to it. */
    private record PreviousServer(NodeConnection connection, String runId, String generation) {}

    ExternalNodeProbe(NodeSet set, int node, Environment environment) {
        this(set, Optional.empty(), node, environment);
    }

    public ExternalNodeProbe(NodeSet set, Optional<NodeResolver> resolver, int node, Environment environment) {
        this.resolver = resolver;
        this.nodeCount = set.nodes().size();
        this.environment = environment;
        this.handshake = new Handshake(set, node);
        this.scripts = new Scripts(set, node);
    }

    /** The cause for which the last probe failed; empty if it succeeded or the cause is unknown. Does not block. */
    public Optional<FailureCause> failureCause() {
        return failureCause;
    }

    public synchronized ProbeResult probe(Probe probe) {
        failureCause = Optional.empty();
        try {
            if (probe.afresh()) {
                connect();
                if (lastProbedDataGeneration.isEmpty() && !reachesTheSameServerAgain()) {
                    failureCause = Optional.of(FailureCause.SEVERAL_SERVERS);
                    return ProbeResult.refused(handshake.runId(), new Reply.NoVote(ProbeResults.SEVERAL_SERVERS));
                }
            }
            List<?> answer = (List<?>) callScript(connection, sendSource -> scripts.encodeProbe(probe, sendSource));
            ProbeResult probeResult = Replies.parseProbeReply(handshake.runId(), answer, nodeCount);
            lastProbedDataGeneration = probeResult.status() instanceof Reply.Admitted admitted
                    ? Optional.of(admitted.generation())
                    : Optional.empty();
            revokeVoteOfPreviousServer();
            boolean isRefused = probeResult.status() instanceof Reply.Admitted
                    && handshake
                            .validateAdmissionMarker(
                                    AdmissionMarker.parse(Replies.stringAt((List<?>) answer.getFirst(), 4)))
                            .isEmpty();
            return isRefused
                    ? ProbeResult.refused(probeResult.run(), new Reply.NoVote(handshake.noVoteReason()))
                    : probeResult;
        } catch (RuntimeException e) {
            disconnect();
            Failures.Failure failure = Failures.of(e);
            failureCause = failure.cause();
            return ProbeResult.without(new Reply.Unreachable(failure.reason()));
        }
    }

    /**
     * Changes which servers belong to the node set, as recorded on the server that the last probe reached. Returns
     * whether the change certainly took effect.
     */
    synchronized boolean changeMembership(Change change) {
        try {
            return callScript(connection, sendSource -> scripts.encodeMembershipChange(change, sendSource))
                    .equals(REPLY_MEMBERSHIP_CHANGED);
        } catch (RuntimeException _) {
            disconnect(); // The next probe reports the reason.
            return false;
        }
    }

    /**
     * Reconnects, and returns whether the new connection reaches the same server process. Two connections in quick
     * succession detect a round-robin load balancer in front of several servers. Occasional connections can miss it: if
     * two clients take turns, each client always reaches the same server, but the two reach different servers.
     */
    private boolean reachesTheSameServerAgain() {
        String run = handshake.runId();
        connect();
        return handshake.runId().equals(run);
    }

    private void connect() {
        NodeConnection before = connection;
        if (before != null && lastProbedDataGeneration.isPresent()) {
            disconnectPreviousServer();
            previousServer = new PreviousServer(before, handshake.runId(), lastProbedDataGeneration.get());
            connection = null;
        }
        disconnect();
        connection = handshake.openConnection(resolver);
        runWithTimeout(connection, open -> {
            handshake.checkServer(open);
            return open;
        });
    }

    /**
     * After this Redis node's address has moved to a new server, revokes the old server's right to vote, once no
     * process uses the old server. Otherwise the old server would vote again at once if the address moved back to it. A
     * majority of such old servers could then grant locks as a second, independent node set.
     */
    private void revokeVoteOfPreviousServer() {
        PreviousServer previous = previousServer;
        if (previous == null) {
            return;
        }
        try {
            Change expel = new Change.Expel(previous.generation);
            if (previous.runId.equals(handshake.runId())
                    || !callScript(previous.connection, sendSource -> scripts.encodeMembershipChange(expel, sendSource))
                            .equals(REPLY_SERVER_STILL_IN_USE)) {
                disconnectPreviousServer();
            }
        } catch (RuntimeException _) {
            disconnectPreviousServer(); // The server has probably exited, for example in a restart.
        }
    }

    private void disconnectPreviousServer() {
        PreviousServer previous = previousServer;
        previousServer = null;
        abort(previous == null ? null : previous.connection);
    }

    /**
     * Runs the script, and retries with its full source after a NOSCRIPT error.
     *
     * @param command builds the command, given whether to send the script's source instead of its SHA-1
     */
    private Object callScript(@Nullable NodeConnection on, Function<Boolean, CommandArguments> command) {
        return runWithTimeout(on, open -> {
            try {
                return open.call(command.apply(false));
            } catch (JedisDataException e) {
                if (!Failures.isNoScriptError(e)) {
                    throw e;
                }
                return open.call(command.apply(true));
            }
        });
    }

    private Object runWithTimeout(@Nullable NodeConnection open, Function<NodeConnection, Object> work) {
        if (open == null || closed) {
            throw new IllegalStateException(closed ? "closed" : "it closed the connection");
        }
        Environment.Timer limit = environment.after(CALL_TIMEOUT_NANOS, open::abort);
        try {
            return work.apply(open);
        } finally {
            limit.cancel();
        }
    }

    private void disconnect() {
        NodeConnection open = connection;
        connection = null;
        abort(open);
    }

    private static void abort(@Nullable NodeConnection open) {
        if (open != null) {
            open.abort();
        }
    }

    @Override
    public void close() {
        closed = true;
        disconnect();
        disconnectPreviousServer();
    }
}
