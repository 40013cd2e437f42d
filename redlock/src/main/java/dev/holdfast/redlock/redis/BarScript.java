package dev.holdfast.redlock.redis;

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
final class BarScript {

    /** The script step that sets a slot's pause marker, unless the slot is held. */
    static final String BAR = "bar";

    /**
     * A script step like {@link #BAR}, except that it writes nothing if the slot has no entry. A Redis node that has
     * lost the entry thus keeps accepting the holder's renewals.
     */
    static final String SPARE = "spare";

    static final String LIFT = "lift";

    private static final byte[] TEXT = Scripts.resource("bar.lua");

    private final NodeSet set;
    private final NodeConnection connection;
    private final String lock;
    private final String marker;

    /**
     * Checks the server behind the connection, and prepares calls for one lock.
     *
     * @throws RuntimeException of any kind if the server is not fit to be a Redis node of the set
     */
    BarScript(NodeSet set, int node, NodeConnection connection, String lock) {
        Handshake handshake = new Handshake(set, node);
        handshake.check(connection);
        this.set = set;
        this.connection = connection;
        this.lock = lock;
        this.marker = set.id(node) + ' ' + handshake.runId() + ' ';
    }

    /**
     * The pause state of the lock on one Redis node.
     *
     * @param greatest an upper limit of the fencing tokens that the node has stored for the lock
     * @param open the slots that are not fully paused, by index. All other slots have a pause marker, and this node
     *     counts for no lease on them
     * @param votes whether the Redis node may vote
     */
    record View(boolean votes, long greatest, Map<Integer, OpenSlot> open) {}

    /**
     * A slot that is not fully paused on a Redis node, because a lease may still count on that node.
     *
     * @param record the lease's attempt id, sequence number and duration, separated by commas. Passed as a script step,
     *     it declares that the displaced lease has expired
     * @param attempt the holder's attempt id; empty if the slot has no entry and was skipped. Passed as a script step,
     *     it displaces the lease
     * @param isDisplaced whether a pause marker has replaced the lease's record
     * @param number the greatest fencing token in the slot's entry
     */
    record OpenSlot(boolean isDisplaced, String record, String attempt, long leaseMillis, long number) {

        boolean isHeld() {
            return !isDisplaced && !attempt.isEmpty();
        }
    }

    /**
     * Runs the script with one step for each slot, and returns the resulting state.
     *
     * @param successor the name to put at the front of the wait queue of each held slot; empty for none
     * @throws RuntimeException of any kind if the reply is not one that the script gives
     */
    View call(int slots, String successor, IntFunction<String> steps) {
        CommandArguments command = new CommandArguments(Command.EVAL)
                .add(TEXT)
                .add(3 + 2 * slots)
                .add(set.keys().marker())
                .add(set.keys().max());
        for (int slot = 0; slot < slots; slot++) {
            String name = NodeKeys.slot(lock, slot);
            command.add(set.keys().entry(name)).add(set.keys().waiters(name));
        }
        command.add(set.keys().pausing(lock)).add(marker).add(successor);
        for (int slot = 0; slot < slots; slot++) {
            command.add(steps.apply(slot));
        }
        List<?> answer = (List<?>) connection.call(command.add(String.join(",", set.clusters())));
        Map<Integer, OpenSlot> open = new HashMap<>();
        for (Object each : (List<?>) answer.get(2)) {
            List<?> slot = (List<?>) each;
            open.put(Integer.parseInt(Replies.text(slot, 0)), openSlot(slot));
        }
        return new View(Replies.text(answer, 0).equals("1"), Long.parseLong(Replies.text(answer, 1)), open);
    }

    private static OpenSlot openSlot(List<?> slot) {
        String state = Replies.text(slot, 1);
        String record = Replies.text(slot, 2);
        int lease = record.lastIndexOf(',');
        return new OpenSlot(
                state.equals("DISPLACED"),
                record,
                state.equals("SPARED") ? "" : record.substring(0, record.lastIndexOf(',', lease - 1)),
                Long.parseLong(record.substring(lease + 1)),
                Long.parseLong(Replies.text(slot, 3)));
    }
}
