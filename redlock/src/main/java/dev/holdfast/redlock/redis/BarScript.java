package dev.holdfast.redlock.redis;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;

/** Calls {@code bar.lua} for all slots of one lock, on one connection. Not thread-safe. */
final class BarScript {

    /** The step that bars a slot unless it is held. */
    static final String BAR = "bar";

    /** Like {@link #BAR}, but a node that has lost the entry stays open for the holder's renewals. */
    static final String SPARE = "spare";

    static final String LIFT = "lift";

    private static final byte[] TEXT = Scripts.resource("bar.lua");

    private final NodeSet set;
    private final NodeConnection connection;
    private final String lock;
    private final String marker;

    /** @throws RuntimeException of any kind if the server cannot be a node */
    BarScript(NodeSet set, int node, NodeConnection connection, String lock) {
        Handshake handshake = new Handshake(set, node);
        handshake.check(connection);
        this.set = set;
        this.connection = connection;
        this.lock = lock;
        this.marker = set.id(node) + ' ' + handshake.runId() + ' ';
    }

    /**
     * The lock on one node.
     *
     * @param greatest no fencing token that the node has stored for the lock is greater
     * @param open by slot; all other slots are barred, and no lease counts on this node for them
     */
    record View(boolean votes, long greatest, Map<Integer, OpenSlot> open) {}

    /**
     * A slot on which a lease may still count.
     *
     * @param record attempt, operation and lease, with commas between them. As a step, it says that the lease has expired
     * @param attempt empty if the slot was spared. As a step, it displaces the lease
     */
    record OpenSlot(boolean isDisplaced, String record, String attempt, long leaseMillis, long number) {

        boolean isHeld() {
            return !isDisplaced && !attempt.isEmpty();
        }
    }

    /**
     * Carries out one step on each slot.
     *
     * @param successor takes places in the queues of slots that are held; empty for none
     * @throws RuntimeException of any kind if the node does not answer as the script does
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
