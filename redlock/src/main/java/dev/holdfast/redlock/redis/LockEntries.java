package dev.holdfast.redlock.redis;

import static dev.holdfast.redlock.redis.NodeCalls.command;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.redlock.redis.LockCensus.ShownLease;
import dev.holdfast.redlock.redis.LockCensus.Stored;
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
 * The entries of many locks on the nodes that vote, at about one moment. Strictly for use by the operator, which compares them with what
 * pods report. No lease depends on them. Immutable.
 *
 * @hidden
 */
public final class LockEntries {

    private static final Duration TIMEOUT = Duration.ofSeconds(5);

    /** A node sends this many entries in less than a millisecond. */
    private static final int BATCH = 500;

    /** In bytes. No script writes a longer entry or marker. */
    private static final int LONGEST = 1024;

    /** The top of {@code lock.lua} explains these words. */
    private static final Pattern ENTRY =
            Pattern.compile("(?<number>\\d{16}) (?<holder>\\S+) \\d+ \\d+ \\d (?<owner>\\S+)");

    private final int quorum;

    /** For each node, the entries by key, of each set on which the node votes. */
    private final List<Map<String, Map<String, String>>> nodes;

    private LockEntries(int quorum, List<Map<String, Map<String, String>>> nodes) {
        this.quorum = quorum;
        this.nodes = nodes;
    }

    /**
     * Reads all nodes at the same time, and changes nothing. Blocks for some round trips, and for five seconds at most. A node that
     * fails does not count.
     *
     * @param set whose user needs only {@code INFO} and {@code MGET}, and {@code GETRANGE} for other sets on the same managed nodes
     * @param slots how many slots or shards to read, by the uid of a set on these nodes and by the name of a lock
     */
    public static LockEntries read(NodeSet set, Map<String, Map<String, Integer>> slots) {
        return read(set, Optional.empty(), slots);
    }

    /**
     * Like {@link #read(NodeSet, Map)}, with a resolver for the names of the nodes.
     *
     * @hidden
     */
    public static LockEntries read(
            NodeSet set, Optional<NodeResolver> resolver, Map<String, Map<String, Integer>> slots) {
        return new LockEntries(
                NodeCalls.quorum(set),
                NodeCalls.fanOut(
                        set,
                        TIMEOUT,
                        place -> NodeCalls.on(
                                set,
                                resolver,
                                place,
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
            // A tenant can write values that are too large for a reply, and that must not hide the locks of the others.
            connection.abort();
            return NodeCalls.on(set, resolver, node, (_, another) -> read(set, node, another, slots, true));
        }
    }

    private static Map<String, Map<String, String>> read(
            NodeSet set, int node, NodeConnection connection, Map<String, Map<String, Integer>> slots, boolean isWary) {
        Handshake handshake = new Handshake(set, node);
        handshake.check(connection);
        List<String> uids = List.copyOf(slots.keySet());
        List<String> markers = values(
                connection, uids.stream().map(uid -> new NodeKeys(uid).marker()).toList(), isWary);

        Map<String, Map<String, String>> bySet = new HashMap<>();
        Map<String, String> entries = new HashMap<>();
        List<String> keys = new ArrayList<>();
        for (int i = 0; i < uids.size(); i++) {
            String uid = uids.get(i);
            if (markers.get(i).startsWith(uid + '/' + node + ' ' + handshake.runId() + ' ')) {
                bySet.put(uid, entries);
                slots.getOrDefault(uid, Map.of()).forEach((lock, count) -> {
                    for (int slot = 0; slot < count; slot++) {
                        keys.add(key(uid, lock, slot));
                    }
                });
            }
        }
        List<String> texts = values(connection, keys, isWary);
        for (int i = 0; i < keys.size(); i++) {
            entries.put(keys.get(i), texts.get(i));
        }
        return bySet;
    }

    /**
     * Returns an empty text for a key without a usable value.
     *
     * @param isWary reads only the start of each value, which costs Redis several times as much
     */
    private static List<String> values(NodeConnection connection, List<String> keys, boolean isWary) {
        List<String> values = new ArrayList<>(keys.size());
        for (int from = 0; from < keys.size(); from += BATCH) {
            List<String> some = keys.subList(from, Math.min(from + BATCH, keys.size()));
            List<?> replies;
            if (isWary) {
                some.forEach(key -> connection.write(command(Command.GETRANGE, key, "0", Integer.toString(LONGEST))));
                replies = connection.getMany(some.size());
            } else {
                replies = (List<?>) connection.call(command(Command.MGET, some.toArray(String[]::new)));
            }
            for (int i = 0; i < some.size(); i++) {
                values.add(
                        replies.get(i) instanceof byte[] text && text.length <= LONGEST ? new String(text, UTF_8) : "");
            }
        }
        return values;
    }

    private static String key(String uid, String lock, int slot) {
        return new NodeKeys(uid).entry(NodeKeys.slot(lock, slot));
    }

    /** Whether a quorum of nodes has responded, and votes on this set. Otherwise these entries show nothing. */
    public boolean hasQuorum(String uid) {
        return nodes.stream().filter(node -> node.containsKey(uid)).count() >= quorum;
    }

    /** The lease that a quorum shows. Its holder may have vanished. */
    public Optional<ShownLease> lease(String uid, String lock, int slot) {
        List<Stored> stored = texts(uid, lock, slot)
                .map(text -> new Stored(text, List.of(), Set.of(), 0))
                .toList();
        return LockCensus.of(stored, quorum).lease();
    }

    /**
     * Whether a quorum shows that a lease was released, or that a greater token has followed it. A valid lease has its entry on a node
     * of each quorum that votes, and no such entry counts here. A missing entry shows nothing, and neither does a lease that only
     * waits to expire.
     *
     * @param holder the name of the process, without its cluster
     * @param token of a lease that was acquired before the reading began
     */
    public boolean hasEnded(String uid, String lock, int slot, String holder, long token) {
        List<Matcher> entries = texts(uid, lock, slot)
                .map(ENTRY::matcher)
                .filter(Matcher::matches)
                .toList();
        if (entries.stream().filter(entry -> isWithout(entry, holder, token)).count() >= quorum) {
            return true;
        }
        // The same process may hold again. A node may have given the lease itself a greater number than its token, but
        // a
        // quorum has given it exactly the token.
        return entries.stream()
                .filter(entry -> number(entry) > token && entry.group("holder").equals(entry.group("owner")))
                .collect(Collectors.groupingBy(entry -> entry.group("holder"), Collectors.counting()))
                .values()
                .stream()
                .anyMatch(count -> count >= quorum);
    }

    /** Whether this node has come as far as the token, and certainly does not have that lease. */
    private static boolean isWithout(Matcher entry, String name, long token) {
        String holder = entry.group("holder");
        if (holder.equals("!")) {
            // A bar has the lease that it has displaced in the place of the owner, for as long as that may be valid.
            return entry.group("owner").equals("-") && number(entry) >= token;
        }
        if (holder.equals("-") || holder.startsWith("~")) {
            return number(entry) >= token;
        }
        // A failed attempt or a restart of the node raises the number of a lease that goes on.
        return number(entry) > token && !holder.endsWith('@' + name) && !holder.contains('@' + name + '.');
    }

    private static long number(Matcher entry) {
        return Long.parseLong(entry.group("number"));
    }

    private Stream<String> texts(String uid, String lock, int slot) {
        String key = key(uid, lock, slot);
        return nodes.stream()
                .flatMap(node -> Stream.ofNullable(node.get(uid)))
                .flatMap(entries -> Stream.ofNullable(entries.get(key)));
    }
}
