package dev.holdfast.redlock.internal.admin;

import static dev.holdfast.redlock.internal.admin.NodeCalls.command;

import dev.holdfast.redlock.internal.redis.Handshake;
import dev.holdfast.redlock.internal.redis.NodeConnection;
import dev.holdfast.redlock.internal.redis.NodeKeys;
import dev.holdfast.redlock.internal.redis.NodeResolver;
import dev.holdfast.redlock.internal.redis.Replies;
import dev.holdfast.redlock.internal.redis.Scripts;
import dev.holdfast.redlock.redis.NodeSet;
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
 * Monitors the memory and the connections of {@link MultiTenantNodes}. It finds the node sets and users that use too much,
 * and limits them to keep room for the others. It keeps its connections open, because a Redis node that has reached
 * {@code maxclients} refuses the operator too. Only one thread at a time may call {@link #check}.
 */
public final class NodeLoad implements AutoCloseable {
    private static final byte[] MEMORY_USAGE_SCRIPT = Scripts.readScript("usage.lua");
    private static final String MARK_OVER_QUOTA_SCRIPT =
            "#!lua flags=allow-oom\nreturn redis.call('SET',KEYS[1],'1','PX',ARGV[1])";

    /** The TTL of the key that marks a set as over its quota. It outlasts a failover of the operator. */
    private static final Duration OVER_QUOTA_MARK_TTL = Duration.ofMinutes(1);

    /**
     * The memory use, as a fraction of {@code maxmemory}, from which each node set is checked against its quota. It is
     * low so that a set is marked as over its quota long before the Redis node is full. An unmarked set could use up
     * the extra memory above {@code maxmemory}, which is meant for the other sets, before the next check.
     */
    private static final double MIN_MEMORY_FRACTION_FOR_QUOTA_CHECK = 0.5;

    private static final double PER_NODE_SET_QUOTA_FRACTION = 0.2;
    private static final double NODE_FULL_MEMORY_FRACTION = 0.98;

    /**
     * The memory use, as a fraction of {@code maxmemory}, at which no node set can acquire locks any more. Sets within
     * their quota may exceed {@code maxmemory} by a tenth (see {@code functions.lua}), and this is slightly below that
     * limit.
     */
    private static final double MAXMEMORY_FRACTION_THAT_BLOCKS_ALL_SETS = 1.09;

    private static final int MAX_SAMPLED_KEYS = 20_000;

    private final Map<Integer, NodeConnection> connectionsByNodeIndex = new ConcurrentHashMap<>();

    /**
     * The memory and connection pressure on one Redis node.
     *
     * @param isFull whether the node is out of memory, so that sets over their quota cannot acquire locks
     * @param isExhausted whether the extra tenth of memory above {@code maxmemory} is used up too, so that no set can
     *     acquire locks
     * @param overQuota the uids of the sets that use more than a fifth of the memory
     * @param lacksConnections whether at least 90% of the allowed connections are in use
     * @param busiestUser the user with the most connections; empty unless connections are scarce
     */
    public record Load(
            boolean isFull,
            boolean isExhausted,
            Set<String> overQuota,
            boolean lacksConnections,
            Optional<String> busiestUser) {}

    /**
     * Measures the load of each Redis node that responds, marks the sets that are over their quota, and closes surplus
     * connections. Usually blocks for one round trip, and for at most 20 seconds.
     */
    public List<Load> check(NodeSet nodes) {
        return check(nodes, Optional.empty());
    }

    /**
     * Like {@link #check(NodeSet)}, with a resolver for the host names of the Redis nodes.
     */
    public List<Load> check(NodeSet nodes, Optional<NodeResolver> resolver) {
        return NodeCalls.<Optional<Load>>fanOut(
                        nodes,
                        NodeCalls.CALL_TIMEOUT,
                        node -> Optional.of(check(nodes, resolver, node)),
                        (_, _) -> Optional.empty())
                .stream()
                .flatMap(Optional::stream)
                .toList();
    }

    private Load check(NodeSet nodes, Optional<NodeResolver> resolver, int node) {
        NodeConnection connection = Objects.requireNonNullElseGet(
                connectionsByNodeIndex.remove(node),
                () -> NodeConnection.open(nodes.nodes().get(node), nodes.security(), resolver));
        try {
            Load load = check(connection);
            connectionsByNodeIndex.put(node, connection);
            return load;
        } catch (RuntimeException e) {
            connection.abort();
            throw e;
        }
    }

    private static Load check(NodeConnection connection) {
        Map<String, String> info = Handshake.parseInfo(connection.info());
        ToLongFunction<String> number = name -> Long.parseLong(info.getOrDefault(name, "0"));
        long limit = number.applyAsLong("maxmemory");
        double used = limit == 0 ? 0 : (double) number.applyAsLong("used_memory") / limit;
        Set<String> overQuota = used < MIN_MEMORY_FRACTION_FOR_QUOTA_CHECK
                ? Set.of()
                : findNodeSetsUsingMemoryAbove(PER_NODE_SET_QUOTA_FRACTION * limit, connection);
        overQuota.forEach(uid -> connection.call(command(
                Command.EVAL,
                MARK_OVER_QUOTA_SCRIPT,
                "1",
                new NodeKeys(uid).overQuotaKey(),
                Long.toString(OVER_QUOTA_MARK_TTL.toMillis()))));
        NodeClients clients = new NodeClients(
                connection,
                number.applyAsLong("connected_clients"),
                number.applyAsLong("maxclients"),
                number.applyAsLong("total_connections_received"));
        return new Load(
                used >= NODE_FULL_MEMORY_FRACTION,
                used >= MAXMEMORY_FRACTION_THAT_BLOCKS_ALL_SETS,
                overQuota,
                clients.isNearConnectionLimit(),
                clients.isNearConnectionLimit() ? clients.closeSurplusConnections() : Optional.empty());
    }

    /**
     * Estimates from a sample of keys which sets use at least the given memory, and returns their uids. SCAN returns
     * keys in hash order, so its first results are an unbiased sample.
     */
    private static Set<String> findNodeSetsUsingMemoryAbove(double bytes, NodeConnection connection) {
        Map<String, Long> usage = new HashMap<>();
        long sampled = 0;
        String cursor = "0";
        do {
            List<?> step = (List<?>) connection.call(new CommandArguments(Command.EVAL)
                    .add(MEMORY_USAGE_SCRIPT)
                    .add(0)
                    .add(cursor));
            cursor = Replies.stringAt(step, 0);
            sampled += (Long) step.get(1);
            for (int i = 2; i < step.size(); i += 2) {
                usage.merge(Replies.stringAt(step, i), (Long) step.get(i + 1), Long::sum);
            }
        } while (!cursor.equals("0") && sampled < MAX_SAMPLED_KEYS);
        double share = sampled / Math.max(1.0, (Long) connection.call(command(Command.DBSIZE)));
        usage.values().removeIf(sum -> sum < bytes * share);
        return Set.copyOf(usage.keySet());
    }

    @Override
    public void close() {
        connectionsByNodeIndex.values().forEach(NodeConnection::abort);
    }
}
