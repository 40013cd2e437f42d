package dev.holdfast.redlock.internal.admin;

import static dev.holdfast.redlock.internal.admin.NodeCalls.command;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.redlock.internal.admin.LockSnapshot.ObservedLease;
import dev.holdfast.redlock.internal.admin.LockSnapshot.StoredLockState;
import dev.holdfast.redlock.internal.redis.Handshake;
import dev.holdfast.redlock.internal.redis.NodeConnection;
import dev.holdfast.redlock.internal.redis.NodeKeys;
import dev.holdfast.redlock.internal.redis.NodeResolver;
import dev.holdfast.redlock.redis.NodeSet;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import redis.clients.jedis.Protocol.Command;
import redis.clients.jedis.exceptions.JedisConnectionException;

/**
 * A snapshot of the Redis values (entries) that store the holder and the fencing token of many locks. They are read at
 * about the same time, from the Redis nodes that are not in quarantine. It is only for the operator, which compares it
 * with what pods report. No lease depends on it. Immutable.
 */
public final class LockEntries {

    private static final Duration READ_TIMEOUT = Duration.ofSeconds(5);

    /** The number of keys per read. A Redis node sends this many entries in less than a millisecond. */
    private static final int BATCH_SIZE = 500;

    /** The maximum size of a value that is used. No script writes a longer lock entry or admission marker. */
    private static final int MAX_VALUE_BYTES = 1024;

    /** Matches a lock's entry. The comment at the top of {@code lock.lua} explains its fields. */
    private static final Pattern LOCK_ENTRY_PATTERN =
            Pattern.compile("(?<number>\\d{16}) (?<holder>\\S+) \\d+ \\d+ \\d (?<owner>\\S+)");

    private final int quorumSize;

    /**
     * The lock entries, by node index, then by node set uid, then by Redis key. A node set's uid is missing for a Redis
     * node that may not vote on that set's locks.
     */
    private final List<Map<String, Map<String, String>>> entriesByNode;

    private LockEntries(int quorum, List<Map<String, Map<String, String>>> nodes) {
        this.quorumSize = quorum;
        this.entriesByNode = nodes;
    }

    /**
     * Reads the entries from all Redis nodes in parallel, without changing anything. Blocks for a few round trips, and
     * for at most five seconds. A node that fails is left out.
     *
     * @param set the nodes to read. Its user needs only {@code INFO} and {@code MGET}, plus {@code GETRANGE} to read
     *     other sets on the same managed nodes
     * @param slots the number of slots or shards to read, by the uid of a set on these nodes and then by lock name
     */
    public static LockEntries read(NodeSet set, Map<String, Map<String, Integer>> slots) {
        return read(set, Optional.empty(), slots);
    }

    /**
     * Like {@link #read(NodeSet, Map)}, with a resolver for the host names of the Redis nodes.
     */
    public static LockEntries read(
            NodeSet set, Optional<NodeResolver> resolver, Map<String, Map<String, Integer>> slots) {
        return new LockEntries(
                NodeCalls.quorum(set),
                NodeCalls.fanOut(
                        set,
                        READ_TIMEOUT,
                        nodeIndex -> NodeCalls.callNode(
                                set,
                                resolver,
                                nodeIndex,
                                (node, connection) -> read(set, resolver, node, connection, slots)),
                        (_, _) -> Map.of()));
    }

    private static Map<String, Map<String, String>> read(
            NodeSet set,
            Optional<NodeResolver> resolver,
            int node,
            NodeConnection connection,
            Map<String, Map<String, Integer>> slots) {
        try {
            return read(set, node, connection, slots, false);
        } catch (JedisConnectionException e) {
            if (set.external() || slots.keySet().equals(Set.of(set.uid()))) {
                throw e;
            }
            // Retry with truncated reads. Several node sets share this Redis node, and a client of one set can store a
            // value that exceeds the maximum reply size. Such a value must not hide the locks of the other sets.
            connection.abort();
            return NodeCalls.callNode(set, resolver, node, (_, another) -> read(set, node, another, slots, true));
        }
    }

    private static Map<String, Map<String, String>> read(
            NodeSet set,
            int node,
            NodeConnection connection,
            Map<String, Map<String, Integer>> slots,
            boolean truncateValues) {
        Handshake handshake = new Handshake(set, node);
        handshake.checkServer(connection);
        List<String> uids = List.copyOf(slots.keySet());
        List<String> markers = readValues(
                connection,
                uids.stream().map(uid -> new NodeKeys(uid).admissionMarkerKey()).toList(),
                truncateValues);

        Map<String, Map<String, String>> bySet = new HashMap<>();
        Map<String, String> entries = new HashMap<>();
        List<String> keys = new ArrayList<>();
        for (int i = 0; i < uids.size(); i++) {
            String uid = uids.get(i);
            if (markers.get(i).startsWith(uid + '/' + node + ' ' + handshake.runId() + ' ')) {
                bySet.put(uid, entries);
                slots.getOrDefault(uid, Map.of()).forEach((lock, count) -> {
                    for (int slot = 0; slot < count; slot++) {
                        keys.add(entryKey(uid, lock, slot));
                    }
                });
            }
        }
        List<String> texts = readValues(connection, keys, truncateValues);
        for (int i = 0; i < keys.size(); i++) {
            entries.put(keys.get(i), texts.get(i));
        }
        return bySet;
    }

    /**
     * Reads the values of the keys in batches. A missing or oversized value is returned as an empty string.
     *
     * @param truncateValues whether to read only the start of each value, which costs Redis several times as much
     */
    private static List<String> readValues(NodeConnection connection, List<String> keys, boolean truncateValues) {
        List<String> values = new ArrayList<>(keys.size());
        for (int from = 0; from < keys.size(); from += BATCH_SIZE) {
            List<String> some = keys.subList(from, Math.min(from + BATCH_SIZE, keys.size()));
            List<?> replies;
            if (truncateValues) {
                some.forEach(key -> connection.bufferCommand(
                        command(Command.GETRANGE, key, "0", Integer.toString(MAX_VALUE_BYTES))));
                replies = connection.getMany(some.size());
            } else {
                replies = (List<?>) connection.call(command(Command.MGET, some.toArray(String[]::new)));
            }
            for (int i = 0; i < some.size(); i++) {
                values.add(
                        replies.get(i) instanceof byte[] text && text.length <= MAX_VALUE_BYTES
                                ? new String(text, UTF_8)
                                : "");
            }
        }
        return values;
    }

    private static String entryKey(String uid, String lock, int slot) {
        return new NodeKeys(uid).entryKey(NodeKeys.slotName(lock, slot));
    }

    /**
     * Whether a quorum of Redis nodes has responded and votes on this node set. Otherwise the snapshot proves nothing
     * about the set.
     */
    public boolean hasQuorum(String uid) {
        return entriesByNode.stream().filter(node -> node.containsKey(uid)).count() >= quorumSize;
    }

    /** The lease of this slot that a quorum of Redis nodes has, if any. Its holder may have crashed. */
    public Optional<ObservedLease> lease(String uid, String lock, int slot) {
        List<StoredLockState> stored = entriesOfSlot(uid, lock, slot)
                .map(text -> new StoredLockState(text, List.of(), Set.of(), 0))
                .toList();
        return LockSnapshot.of(stored, quorumSize).lease();
    }

    /**
     * Whether a quorum of Redis nodes proves that a lease was released, or was followed by a greater fencing token. It
     * is never true for a valid lease, because every quorum includes a node that still stores that lease. A missing
     * entry is no proof, and neither is a lease that is only waiting to expire.
     *
     * @param holder the name of the holding process, without its cluster
     * @param token the fencing token of a lease that was acquired before this snapshot was requested
     */
    public boolean hasEnded(String uid, String lock, int slot, String holder, long token) {
        List<Matcher> entries = entriesOfSlot(uid, lock, slot)
                .map(LOCK_ENTRY_PATTERN::matcher)
                .filter(Matcher::matches)
                .toList();
        if (entries.stream()
                        .filter(entry -> provesLeaseEnded(entry, holder, token))
                        .count()
                >= quorumSize) {
            return true;
        }
        // The lease has also ended if the same process has acquired the lock again. The holder name is then unchanged,
        // so the proof is a quorum that stores one attempt with a greater token. One node is not enough, because it may
        // have stored a greater token for the original lease.
        return entries.stream()
                .filter(entry -> tokenOf(entry) > token && entry.group("holder").equals(entry.group("owner")))
                .collect(Collectors.groupingBy(entry -> entry.group("holder"), Collectors.counting()))
                .values()
                .stream()
                .anyMatch(count -> count >= quorumSize);
    }

    /**
     * Whether one Redis node's entry shows that the lease with this holder name and token has ended there. That depends
     * on the state of the entry:
     *
     * <ul>
     *   <li>Nobody holds the lock: the stored token must be at least {@code token}.
     *   <li>Somebody holds it: the stored token must be greater than {@code token}, and the holder must be different.
     *   <li>A pause marker has replaced a lease that may still be valid: the entry proves nothing.
     * </ul>
     */
    private static boolean provesLeaseEnded(Matcher entry, String name, long token) {
        String holder = entry.group("holder");
        if (holder.equals("!")) {
            // The holder "!" refuses the lock to everyone, as a pause marker does. If the marker has replaced a lease,
            // the owner field names that lease for as long as it may be valid.
            return entry.group("owner").equals("-") && tokenOf(entry) >= token;
        }
        if (holder.equals("-") || holder.startsWith("~")) {
            return tokenOf(entry) >= token;
        }
        // Require a different holder too. A greater token alone proves nothing, because a failed attempt or a restart
        // of the node can raise the stored token of a lease that is still valid.
        return tokenOf(entry) > token && !holder.endsWith('@' + name) && !holder.contains('@' + name + '.');
    }

    private static long tokenOf(Matcher entry) {
        return Long.parseLong(entry.group("number"));
    }

    private Stream<String> entriesOfSlot(String uid, String lock, int slot) {
        String key = entryKey(uid, lock, slot);
        return entriesByNode.stream()
                .flatMap(node -> Stream.ofNullable(node.get(uid)))
                .flatMap(entries -> Stream.ofNullable(entries.get(key)));
    }
}
