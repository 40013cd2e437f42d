package dev.holdfast.redlock.redis;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.ExternalNode.Change;
import dev.holdfast.redlock.ExternalNode.Look;
import dev.holdfast.redlock.ExternalNode.Sight;
import dev.holdfast.redlock.FailureCause;
import dev.holdfast.redlock.Reply;
import dev.holdfast.redlock.Sights;
import dev.holdfast.redlock.redis.Handshake.Marker;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.exceptions.JedisDataException;

/**
 * Probes an external Redis node and changes its membership records, over a dedicated connection that carries no lock
 * requests. A probe can therefore replace the connection without delaying a renewal. Calls block for a few seconds at
 * most. Thread-safe.
 */
final class Lookout implements AutoCloseable {

    /**
     * The timeout for a whole call. The socket's one-second timeout applies to each read, so a reply that arrives byte
     * by byte could otherwise take days.
     */
    private static final long PATIENCE = Duration.ofSeconds(3).toNanos();

    // The script's replies to a membership change.
    private static final Long CHANGED = 1L;
    private static final Long IN_USE = 2L;

    private final int nodes;
    private final Optional<NodeResolver> resolver;
    private final Environment environment;
    private final Handshake handshake;
    private final Scripts scripts;
    private volatile @Nullable NodeConnection connection;
    private volatile boolean closed;
    private volatile Optional<FailureCause> failureCause = Optional.empty();

    /** The generation of the server at the last probe; empty if it did not vote. */
    private Optional<String> voting = Optional.empty();

    private volatile @Nullable Former former;

    /** The server that was voting before the last reconnect, and the old connection that still leads to it. */
    private record Former(NodeConnection connection, String run, String generation) {}

    Lookout(NodeSet set, int node, Environment environment) {
        this(set, Optional.empty(), node, environment);
    }

    Lookout(NodeSet set, Optional<NodeResolver> resolver, int node, Environment environment) {
        this.resolver = resolver;
        this.nodes = set.nodes().size();
        this.environment = environment;
        this.handshake = new Handshake(set, node);
        this.scripts = new Scripts(set, node);
    }

    /** The cause for which the last probe failed; empty if it succeeded or the cause is unknown. Does not block. */
    Optional<FailureCause> failureCause() {
        return failureCause;
    }

    synchronized Sight look(Look look) {
        failureCause = Optional.empty();
        try {
            if (look.afresh()) {
                connect();
                if (voting.isEmpty() && !reachesTheSameServerAgain()) {
                    failureCause = Optional.of(FailureCause.SEVERAL_SERVERS);
                    return Sight.refused(handshake.runId(), new Reply.NoVote(Sights.SEVERAL_SERVERS));
                }
            }
            List<?> answer = (List<?>) call(connection, whole -> scripts.look(look, whole));
            Sight sight = Replies.sight(handshake.runId(), answer, nodes);
            voting = sight.status() instanceof Reply.Admitted admitted
                    ? Optional.of(admitted.generation())
                    : Optional.empty();
            expelFormer();
            boolean isRefused = sight.status() instanceof Reply.Admitted
                    && handshake
                            .accept(Marker.parse(Replies.text((List<?>) answer.getFirst(), 4)))
                            .isEmpty();
            return isRefused ? Sight.refused(sight.run(), new Reply.NoVote(handshake.objection())) : sight;
        } catch (RuntimeException e) {
            disconnect();
            Failures.Failure failure = Failures.of(e);
            failureCause = failure.cause();
            return Sight.without(new Reply.Unreachable(failure.reason()));
        }
    }

    /**
     * Applies a membership change on the server of the last probe. Returns whether the change certainly took effect.
     */
    synchronized boolean change(Change change) {
        try {
            return call(connection, whole -> scripts.change(change, whole)).equals(CHANGED);
        } catch (RuntimeException _) {
            disconnect(); // The next probe reports the reason.
            return false;
        }
    }

    /**
     * Reconnects, and returns whether the new connection reaches the same server process. This detects a round-robin
     * load balancer, behind which two processes that probe in lockstep would each always reach their own server.
     */
    private boolean reachesTheSameServerAgain() {
        String run = handshake.runId();
        connect();
        return handshake.runId().equals(run);
    }

    private void connect() {
        NodeConnection before = connection;
        if (before != null && voting.isPresent()) {
            forgetFormer();
            former = new Former(before, handshake.runId(), voting.get());
            connection = null;
        }
        disconnect();
        connection = handshake.open(resolver);
        within(connection, open -> {
            handshake.check(open);
            return open;
        });
    }

    /**
     * Revokes the vote of the server to which the address no longer leads, as soon as no process uses that server.
     * Otherwise it would vote again immediately if the address moved back, and a majority of such servers would form a
     * second node set.
     */
    private void expelFormer() {
        Former left = former;
        if (left == null) {
            return;
        }
        try {
            Change expel = new Change.Expel(left.generation);
            if (left.run.equals(handshake.runId())
                    || !call(left.connection, whole -> scripts.change(expel, whole))
                            .equals(IN_USE)) {
                forgetFormer();
            }
        } catch (RuntimeException _) {
            forgetFormer(); // The server has probably exited, for example in a restart.
        }
    }

    private void forgetFormer() {
        Former left = former;
        former = null;
        abort(left == null ? null : left.connection);
    }

    /**
     * Runs the script, and retries with its full source after a NOSCRIPT error.
     *
     * @param command builds the command, given whether to send the script's source instead of its SHA-1
     */
    private Object call(@Nullable NodeConnection on, Function<Boolean, CommandArguments> command) {
        return within(on, open -> {
            try {
                return open.call(command.apply(false));
            } catch (JedisDataException e) {
                if (!Failures.isNoScript(e)) {
                    throw e;
                }
                return open.call(command.apply(true));
            }
        });
    }

    private Object within(@Nullable NodeConnection open, Function<NodeConnection, Object> work) {
        if (open == null || closed) {
            throw new IllegalStateException(closed ? "closed" : "it closed the connection");
        }
        Environment.Timer limit = environment.after(PATIENCE, open::abort);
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
        forgetFormer();
    }
}
