package dev.holdfast.redlock.redis;

import static dev.holdfast.redlock.redis.NodeCalls.command;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.ToLongFunction;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;

/**
 * Finds who uses up the memory or the connections of {@link SharedNodes}, and keeps room for the others. It stays connected, because a
 * node without free connections refuses the operator too. Only one thread at a time may call {@link #check}.
 *
 * @hidden
 */
public final class NodeLoad implements AutoCloseable {
    private static final byte[] USAGE = Scripts.resource("usage.lua");
    private static final String MARK = "#!lua flags=allow-oom\nreturn redis.call('SET',KEYS[1],'1','PX',ARGV[1])";

    /** A mark outlasts a failover of the operator. */
    private static final Duration MARK_LASTS = Duration.ofMinutes(1);

    /** Parts of {@code maxmemory}. A set is marked long before the node is full, or it would use the reserve until the next check. */
    private static final double SUSPICIOUS = 0.5;

    private static final double QUOTA = 0.2;
    private static final double FULL = 0.98;

    /** A little below the end of the reserve in {@code functions.lua}. */
    private static final double EXHAUSTED = 1.09;

    private static final int MOST_SAMPLED = 20_000;

    private final Map<Integer, NodeConnection> connections = new ConcurrentHashMap<>();

    /**
     * What one node lacks.
     *
     * @param isFull whether the sets over their quota acquire nothing
     * @param isExhausted whether the reserve is used up too, so that no set does
     * @param overQuota the uids of the sets that have more than a fifth of the memory
     * @param lacksConnections whether nine tenths of the connections are in use
     * @param busiestUser the user with most of them; empty if enough are free
     * @hidden
     */
    public record Load(
            boolean isFull,
            boolean isExhausted,
            Set<String> overQuota,
            boolean lacksConnections,
            Optional<String> busiestUser) {}

    /** Returns the load of each node that answers. Blocks for a round trip, and for 20 seconds at most. */
    public List<Load> check(NodeSet nodes) {
        return check(nodes, Optional.empty());
    }

    /**
     * Like {@link #check(NodeSet)}, with a resolver for the names of the nodes.
     *
     * @hidden
     */
    public List<Load> check(NodeSet nodes, Optional<NodeResolver> resolver) {
        return NodeCalls.<Optional<Load>>fanOut(
                        nodes,
                        NodeCalls.TIMEOUT,
                        node -> Optional.of(check(nodes, resolver, node)),
                        (_, _) -> Optional.empty())
                .stream()
                .flatMap(Optional::stream)
                .toList();
    }

    private Load check(NodeSet nodes, Optional<NodeResolver> resolver, int node) {
        NodeConnection connection = Objects.requireNonNullElseGet(
                connections.remove(node),
                () -> NodeConnection.open(nodes.nodes().get(node), nodes.security(), resolver));
        try {
            Load load = check(connection);
            connections.put(node, connection);
            return load;
        } catch (RuntimeException e) {
            connection.abort();
            throw e;
        }
    }

    private static Load check(NodeConnection connection) {
        Map<String, String> info = Handshake.parse(connection.info());
        ToLongFunction<String> number = name -> Long.parseLong(info.getOrDefault(name, "0"));
        long limit = number.applyAsLong("maxmemory");
        double used = limit == 0 ? 0 : (double) number.applyAsLong("used_memory") / limit;
        Set<String> overQuota = used < SUSPICIOUS ? Set.of() : largerThan(QUOTA * limit, connection);
        overQuota.forEach(uid -> connection.call(
                command(Command.EVAL, MARK, "1", new NodeKeys(uid).overQuota(), Long.toString(MARK_LASTS.toMillis()))));
        NodeClients clients = new NodeClients(
                connection,
                number.applyAsLong("connected_clients"),
                number.applyAsLong("maxclients"),
                number.applyAsLong("total_connections_received"));
        return new Load(
                used >= FULL,
                used >= EXHAUSTED,
                overQuota,
                clients.areScarce(),
                clients.areScarce() ? clients.closeSurplus() : Optional.empty());
    }

    /** A scan returns keys in the order of their hashes, so its start is a fair sample. */
    private static Set<String> largerThan(double bytes, NodeConnection connection) {
        Map<String, Long> usage = new HashMap<>();
        long sampled = 0;
        String cursor = "0";
        do {
            List<?> step = (List<?>) connection.call(
                    new CommandArguments(Command.EVAL).add(USAGE).add(0).add(cursor));
            cursor = Replies.text(step, 0);
            sampled += (Long) step.get(1);
            for (int i = 2; i < step.size(); i += 2) {
                usage.merge(Replies.text(step, i), (Long) step.get(i + 1), Long::sum);
            }
        } while (!cursor.equals("0") && sampled < MOST_SAMPLED);
        double share = sampled / Math.max(1.0, (Long) connection.call(command(Command.DBSIZE)));
        usage.values().removeIf(sum -> sum < bytes * share);
        return Set.copyOf(usage.keySet());
    }

    @Override
    public void close() {
        connections.values().forEach(NodeConnection::abort);
    }
}
