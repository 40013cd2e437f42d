package dev.holdfast.redlock.internal.admin;

import dev.holdfast.redlock.internal.redis.Handshake;
import dev.holdfast.redlock.internal.redis.NodeConnection;
import dev.holdfast.redlock.internal.redis.NodeKeys;
import dev.holdfast.redlock.internal.redis.Replies;
import dev.holdfast.redlock.internal.redis.Scripts;
import dev.holdfast.redlock.redis.NodeSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;

/**
 * Runs {@code bar.lua}, which sets or lifts the pause markers of all slots of one lock, over one connection to one
 * Redis node. Not thread-safe.
 */
public final class PauseScript {

    /** The script step that sets a slot's pause marker, unless the slot is held. */
    static final String STEP_PAUSE = "bar";

    /**
     * A script step like {@link #STEP_PAUSE}, except that it writes no pause marker if the Redis node has nothing
     * stored for the slot. It is used for a slot that is still held. A node that has lost its data sees that slot as
     * free, and a marker there would block the holder's renewals.
     */
    static final String STEP_PAUSE_IF_ENTRY_EXISTS = "spare";

    static final String STEP_LIFT_PAUSE = "lift";

    private static final byte[] SCRIPT_SOURCE = Scripts.readScript("bar.lua");

    private final NodeSet set;
    private final NodeConnection connection;
    private final String lock;
    private final String expectedAdmissionMarkerPrefix;

    /**
     * Checks the server behind the connection, and prepares calls for one lock.
     *
     * @throws RuntimeException of any kind if the server is not fit to be a Redis node of the set
     */
    public PauseScript(NodeSet set, int node, NodeConnection connection, String lock) {
        Handshake handshake = new Handshake(set, node);
        handshake.checkServer(connection);
        this.set = set;
        this.connection = connection;
        this.lock = lock;
        this.expectedAdmissionMarkerPrefix = NodeKeys.nodeId(set, node) + ' ' + handshake.runId() + ' ';
    }

    /**
     * The pause state of the lock on one Redis node.
     *
     * @param greatestToken an upper limit of the fencing tokens that the node has stored for the lock
     * @param unpausedSlots the slots that are not fully paused, by index. All other slots have a pause marker, and no
     *     lease on them can count this node toward its quorum
     * @param mayVote whether the Redis node may vote
     */
    public record NodePauseState(boolean mayVote, long greatestToken, Map<Integer, UnpausedSlot> unpausedSlots) {}

    /**
     * A slot that is not fully paused on a Redis node, because a holder may still count that node toward its quorum.
     *
     * @param leaseRecord the lease's attempt id, sequence number and duration, separated by commas. Once a pause marker
     *     has replaced the lease and the lease has expired, pass this value to {@link PauseScript#runSteps} as the
     *     slot's step, and the node discards the lease
     * @param attemptId the holder's attempt id; empty if the slot has no entry and was skipped. Pass it as the slot's
     *     step to replace the lease with a pause marker
     * @param isReplacedByPauseMarker whether a pause marker has replaced the lease's record
     * @param token the greatest fencing token in the slot's entry
     */
    record UnpausedSlot(
            boolean isReplacedByPauseMarker, String leaseRecord, String attemptId, long leaseMillis, long token) {

        boolean isHeld() {
            return !isReplacedByPauseMarker && !attemptId.isEmpty();
        }
    }

    /**
     * Runs the script with one step for each slot, and returns the resulting state.
     *
     * @param successor the name to put at the front of the wait queue of each held slot; empty for none
     * @throws RuntimeException of any kind if the reply is not one that the script gives
     */
    public NodePauseState runSteps(int slots, String successor, IntFunction<String> steps) {
        CommandArguments command = new CommandArguments(Command.EVAL)
                .add(SCRIPT_SOURCE)
                .add(3 + 2 * slots)
                .add(NodeKeys.of(set).admissionMarkerKey())
                .add(NodeKeys.of(set).maxTokenKey());
        for (int slot = 0; slot < slots; slot++) {
            String name = NodeKeys.slotName(lock, slot);
            command.add(NodeKeys.of(set).entryKey(name)).add(NodeKeys.of(set).waitQueueKey(name));
        }
        command.add(NodeKeys.of(set).pausingClustersKey(lock))
                .add(expectedAdmissionMarkerPrefix)
                .add(successor);
        for (int slot = 0; slot < slots; slot++) {
            command.add(steps.apply(slot));
        }
        List<?> answer = (List<?>) connection.call(command.add(String.join(",", set.clusters())));
        Map<Integer, UnpausedSlot> open = new HashMap<>();
        for (Object each : (List<?>) answer.get(2)) {
            List<?> slot = (List<?>) each;
            open.put(Integer.parseInt(Replies.stringAt(slot, 0)), parseUnpausedSlot(slot));
        }
        return new NodePauseState(
                Replies.stringAt(answer, 0).equals("1"), Long.parseLong(Replies.stringAt(answer, 1)), open);
    }

    private static UnpausedSlot parseUnpausedSlot(List<?> slot) {
        String state = Replies.stringAt(slot, 1);
        String record = Replies.stringAt(slot, 2);
        int lease = record.lastIndexOf(',');
        return new UnpausedSlot(
                state.equals("DISPLACED"),
                record,
                state.equals("SPARED") ? "" : record.substring(0, record.lastIndexOf(',', lease - 1)),
                Long.parseLong(record.substring(lease + 1)),
                Long.parseLong(Replies.stringAt(slot, 3)));
    }
}
