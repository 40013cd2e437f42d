package dev.holdfast.redlock.internal.admin;

import static dev.holdfast.redlock.internal.admin.NodeCalls.command;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.admin.CopyProgress.Phase;
import dev.holdfast.redlock.internal.redis.Failures;
import dev.holdfast.redlock.internal.redis.Handshake;
import dev.holdfast.redlock.internal.redis.NodeConnection;
import dev.holdfast.redlock.internal.redis.NodeKeys;
import dev.holdfast.redlock.internal.redis.NodeResolver;
import dev.holdfast.redlock.internal.redis.OutOfMemory;
import dev.holdfast.redlock.internal.redis.Replies;
import dev.holdfast.redlock.internal.redis.Scripts;
import dev.holdfast.redlock.redis.NodeSet;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;
import redis.clients.jedis.exceptions.JedisAccessControlException;
import redis.clients.jedis.exceptions.JedisDataException;

/**
 * Restores kept keys on Redis nodes that have restarted. A kept key is a lock key that was released with
 * {@code keepFor}, so that nobody can acquire it for a while. No process renews its entry, so a rolling restart of the
 * nodes would otherwise lose it.
 *
 * <p>A <em>pass</em> copies the kept keys of all other nodes into one node. It can take minutes, so each call works only
 * for a time slice, and stores its {@link CopyProgress} on the receiving node. Any process can continue from there, and
 * a node that loses its data loses the progress with it. The pauses between slices leave CPU to the locks, and within a
 * slice, a node serves its other clients after each batch of about 300 keys.
 *
 * <p>A restarted node gets one pass in its quarantine, because it may be needed for a majority as soon as it votes. It
 * misses the keys that are released until then, so it is restored only by a pass that begins after it votes. Later
 * passes follow each change of any node's state. They spread the keys that only a bare majority has, and nothing waits
 * for them.
 */
public final class KeptKeys {
    private static final byte[] COPY_SCRIPT = Scripts.readScript("kept.lua");

    private static final Duration SLICE = Duration.ofSeconds(2);

    /**
     * The time slice while a majority is in quarantine. No lock is granted then anyway, and that majority grants every
     * kept key that it still lacks when it votes again.
     */
    private static final Duration SLICE_WITHOUT_QUORUM = Duration.ofSeconds(15);

    /** How much longer than its slice a call may take, for connecting and for the last batches. */
    private static final Duration SLICE_OVERRUN_TIMEOUT = Duration.ofSeconds(5);

    /**
     * The state of the copy into one Redis node.
     */
    public enum State {
        /** The node has the kept keys of all others. A quarantined node needs another pass when it votes. */
        COPIED,
        /** The next call continues the copy. */
        COPYING,
        /** The node has no memory for the remaining keys. */
        NODE_FULL,
        /** A node that was reported as reachable has failed during the copy. The next call tries again. */
        FAILED,
        /** The copy is complete, except from nodes that were reported as unreachable. */
        SOURCE_UNREACHABLE,
        /** The copy is over, but the user may not read the keys of some nodes. */
        NOT_PERMITTED,
        /** The node was reported as reachable, but its progress could not be read. */
        UNKNOWN,
        /** The node was reported as unreachable, and was not contacted. */
        UNREACHABLE
    }

    /**
     * The result of a call for one Redis node.
     *
     * @param reason a message for users if the state is {@code FAILED} or {@code UNKNOWN}; otherwise empty
     * @param uptimeSeconds for how long the node's server has run; {@link Long#MAX_VALUE} if that is not known
     */
    public record Copy(State state, String reason, long uptimeSeconds) {}

    private final NodeSet set;
    private final Optional<NodeResolver> resolver;
    private final List<NodeStatus> nodes;
    private final Duration slice;
    private final Environment environment = new SystemEnvironment();
    private final Tick startedAt = environment.now();

    /** Whether this call copies into a node that is not restored yet. The passes into other nodes then yield. */
    private volatile boolean isRestoringAnyNode;

    private KeptKeys(NodeSet set, Optional<NodeResolver> resolver, List<NodeStatus> nodes, Duration slice) {
        this.set = set;
        this.resolver = resolver;
        this.nodes = nodes;
        this.slice = slice;
    }

    /**
     * Continues the copy into each Redis node that needs one. Most calls find nothing to do, and cost two round trips.
     * Otherwise a call blocks for about two seconds, or for at most 20 seconds while a majority is in quarantine.
     * Several processes may call it at the same time.
     *
     * @param nodes the status of each node, by node index, from an inspection just before this call
     * @return the result for each node, by node index
     */
    public static List<Copy> copy(NodeSet set, Optional<NodeResolver> resolver, List<NodeStatus> nodes) {
        long quarantined = nodes.stream()
                .filter(node -> node.state() == NodeStatus.State.QUARANTINED)
                .count();
        return copy(set, resolver, nodes, quarantined >= NodeCalls.quorum(set) ? SLICE_WITHOUT_QUORUM : SLICE);
    }

    /** Works for the given time slice, but copies at least one batch from each node. */
    static List<Copy> copy(NodeSet set, Optional<NodeResolver> resolver, List<NodeStatus> nodes, Duration slice) {
        KeptKeys call = new KeptKeys(set, resolver, nodes, slice);
        return NodeCalls.fanOut(
                set,
                slice.plus(SLICE_OVERRUN_TIMEOUT),
                node -> isReadable(nodes.get(node))
                        ? NodeCalls.callNode(set, resolver, node, call::copyInto)
                        : new Copy(State.UNREACHABLE, "", Long.MAX_VALUE),
                (_, reason) -> new Copy(State.UNKNOWN, reason, Long.MAX_VALUE));
    }

    /** Whether the node's keys can be read. A full node is reported as unreachable, but refuses only writes. */
    public static boolean isReadable(NodeStatus node) {
        return node.state() != NodeStatus.State.UNREACHABLE || OutOfMemory.isReason(node.reason());
    }

    private Copy copyInto(int node, NodeConnection connection) {
        Map<String, String> info = Handshake.parseInfo(connection.info());
        Recipient target = new Recipient(node, connection, info.getOrDefault("run_id", ""));
        Optional<RuntimeException> failure = Optional.empty();
        try {
            target.advance();
        } catch (RuntimeException e) {
            failure = Optional.of(e);
        }
        State state = target.state(failure);
        return new Copy(
                state,
                state == State.FAILED ? target.describe(failure) : "",
                Long.parseLong(info.getOrDefault("uptime_in_seconds", "0")));
    }

    /** One time slice of the copy into one node. */
    private final class Recipient {
        private final int node;
        private final NodeConnection connection;
        private final CopyProgress stored;
        private CopyProgress progress;
        private String sourceFailure = "";

        Recipient(int node, NodeConnection connection, String runId) {
            this.node = node;
            this.connection = connection;
            List<?> records = (List<?>) connection.call(command(
                    Command.MGET,
                    NodeKeys.of(set).copyProgressKey(),
                    NodeKeys.of(set).legacyCopyDoneKey()));
            this.stored = CopyProgress.parse(text(records.get(0)), runId, nodes.size())
                    .orElseGet(() -> CopyProgress.before(
                            runId,
                            text(records.get(1)).startsWith(runId + ' ') ? Phase.RESTORED : Phase.RESTORING,
                            nodes.size()));
            this.progress = stored;
        }

        private static String text(Object value) {
            return value instanceof byte[] bytes ? new String(bytes, UTF_8) : "";
        }

        /** Copies until the slice is over. Throws if the receiving node fails. */
        void advance() {
            progress = stored.withPassIfDue(node, nodes, pendingSources().isEmpty());
            if (progress.equals(stored) && pendingSources().isEmpty()) {
                return;
            }
            if (progress.phase() != Phase.RESTORED) {
                isRestoringAnyNode = true;
            }
            save(); // A full node refuses this, before any other node has worked in vain.
            for (int source : pendingSources()) {
                copyFrom(source);
            }
            progress = progress.restoredIfComplete();
            save();
        }

        private List<Integer> pendingSources() {
            return IntStream.range(0, nodes.size())
                    .filter(source -> progress.isPending(source) && isReadable(nodes.get(source)))
                    .boxed()
                    .toList();
        }

        private void save() {
            connection.call(command(Command.SET, NodeKeys.of(set).copyProgressKey(), progress.format()));
        }

        private void copyFrom(int source) {
            try {
                NodeCalls.callNode(set, resolver, source, (_, from) -> copyBatches(source, from));
            } catch (WriteFailedException e) {
                throw e.failure;
            } catch (RuntimeException e) {
                sourceFailure = "reading from " + set.nodes().get(source) + " failed: " + Failures.describe(e);
            }
        }

        private CopyProgress copyBatches(int source, NodeConnection from) {
            String sourceRunId = Handshake.parseInfo(from.info()).getOrDefault("run_id", "");
            String pattern = (set.external() ? NodeKeys.of(set) : new NodeKeys("*")).entryKey("*");
            try {
                do {
                    List<?> batch = (List<?>) from.call(new CommandArguments(Command.EVAL)
                            .add(COPY_SCRIPT)
                            .add(0)
                            .add(progress.cursor(source, sourceRunId))
                            .add(pattern));
                    write(batch.stream()
                            .skip(1)
                            .<List<?>>map(entry -> (List<?>) entry)
                            .toList());
                    progress = progress.withCursor(source, sourceRunId, Replies.stringAt(batch, 0));
                } while (progress.isPending(source) && hasTimeLeft());
            } catch (JedisDataException e) {
                if (hasReadPermissions(from)) {
                    throw e;
                }
                // Give this source up. Retries would fill the server's ACL LOG, and block rolling updates forever.
                progress = progress.withoutPermission(source);
            }
            return progress;
        }

        private boolean hasTimeLeft() {
            return environment.now().mostSince(startedAt) < slice.toNanos()
                    && !(progress.phase() == Phase.RESTORED && isRestoringAnyNode);
        }

        private void write(List<List<?>> entries) {
            if (entries.isEmpty()) {
                return;
            }
            CommandArguments write =
                    new CommandArguments(Command.EVAL).add(COPY_SCRIPT).add(entries.size());
            entries.forEach(entry -> write.add(entry.getFirst()));
            entries.forEach(entry -> write.add(entry.get(1)).add(Replies.stringAt(entry, 2)));
            try {
                connection.call(write);
            } catch (RuntimeException e) {
                throw new WriteFailedException(e);
            }
        }

        /** Tries the commands outside of the script, whose error for a missing permission differs by server version. */
        private boolean hasReadPermissions(NodeConnection source) {
            try {
                source.call(command(Command.SCAN, "0", "MATCH", "holdfast:", "COUNT", "1"));
                source.call(command(Command.PTTL, NodeKeys.of(set).copyProgressKey()));
                return true;
            } catch (JedisAccessControlException _) {
                return false;
            }
        }

        State state(Optional<RuntimeException> targetFailure) {
            if (progress.phase() == Phase.RESTORED || progress.isComplete()) {
                return progress.lacksPermission() ? State.NOT_PERMITTED : State.COPIED;
            }
            if (targetFailure.isPresent()) {
                return OutOfMemory.isReason(describe(targetFailure)) ? State.NODE_FULL : State.FAILED;
            }
            if (!sourceFailure.isEmpty()) {
                return State.FAILED;
            }
            return pendingSources().isEmpty() ? State.SOURCE_UNREACHABLE : State.COPYING;
        }

        String describe(Optional<RuntimeException> targetFailure) {
            return targetFailure
                    .map(e -> "writing to " + set.nodes().get(node) + " failed: " + Failures.describe(e))
                    .orElse(sourceFailure);
        }
    }

    /** Carries a failure of the receiving node past the code that handles the failures of a source. */
    private static final class WriteFailedException extends RuntimeException {
        private static final long serialVersionUID = 1;

        private final RuntimeException failure;

        WriteFailedException(RuntimeException failure) {
            this.failure = failure;
        }
    }
}
