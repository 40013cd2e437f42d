package dev.holdfast.redlock.internal.admin;

import static dev.holdfast.redlock.internal.admin.NodeCalls.command;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.redlock.internal.admin.LockSnapshot.StoredLockState;
import dev.holdfast.redlock.internal.redis.Handshake;
import dev.holdfast.redlock.internal.redis.NodeConnection;
import dev.holdfast.redlock.internal.redis.NodeKeys;
import dev.holdfast.redlock.internal.redis.Replies;
import dev.holdfast.redlock.redis.NodeSet;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;

/**
 * Exchanges status reports between the operators of all clusters that share a node set. Through the Redis nodes, each
 * operator publishes its {@link ClusterReport}, and reads those of the others and the state of the locks. Calls block
 * for several round trips. Only one thread at a time may call it.
 *
 * <p>A report also reserves its cluster's name. A clone of a cluster has the same name but a different identity. When
 * the clone finds the original's report, however old, it writes no report of its own, until an administrator declares
 * that the clone replaces the original.
 */
public final class ClusterReportExchange {

    private static final int SERVER_ID_LENGTH = 12;

    /**
     * The maximum number of waiters that are read per lock. Even with the longest waiter ids, the reply then stays
     * within the size limit for replies.
     */
    private static final String MAX_WAITERS_PER_LOCK = "1500";

    /**
     * A Lua script that writes a report unless the stored one has changed since it was read. It returns the text that
     * is stored afterwards.
     */
    private static final String COMPARE_AND_SET_SCRIPT = """
            local text=redis.call('MGET',KEYS[1])[1] or ''
            if text~=ARGV[1] then return text end
            redis.call('SET',KEYS[1],ARGV[2])
            return ARGV[2]""";

    private final String ownClusterIdentity;

    // The state from the last exchange.
    private List<NodeSet.Endpoint> lastEndpoints = List.of();
    private List<String> reachedServerIds = List.of();
    private ClusterNameClaim clusterNameOwnership;

    /**
     * Creates the board for this cluster.
     *
     * @param identity distinguishes this cluster from a clone with the same name
     * @throws IllegalArgumentException unless the identity consists of 1 to 64 letters, digits, '_' and '-'
     */
    public ClusterReportExchange(String identity) {
        if (!ClusterReport.IDENTITY_PATTERN.matcher(identity).matches()) {
            throw new IllegalArgumentException(
                    "identity \"" + identity + "\" of a cluster: use 1 to 64 letters, digits, '_' and '-'");
        }
        this.ownClusterIdentity = identity;
        this.clusterNameOwnership = ClusterNameClaim.initial(identity);
    }

    /**
     * The ownership of this cluster's name on the Redis nodes. The name belongs to this cluster, belongs to another
     * cluster that uses the same name (such as a clone), or its owner is undecided.
     */
    public sealed interface Name {

        /**
         * This cluster owns its name: a quorum of Redis nodes has its report.
         */
        record Own() implements Name {}

        /**
         * Another cluster, with the given identity, reports under this cluster's name.
         */
        record Taken(String identity) implements Name {}

        /**
         * It is undecided which cluster owns the name, because too few Redis nodes have responded or they have no
         * report yet.
         */
        record Open() implements Name {}
    }

    /**
     * The result of one exchange with the Redis nodes.
     *
     * @param servers the server process that responded, by node index; empty for a node that did not respond
     * @param reports the newest report of each cluster that has one, by cluster name
     * @param locks the state of each requested lock, by name; empty unless a quorum of nodes has responded
     * @param name who owns this cluster's name
     */
    public record Reading(
            Name name,
            List<Optional<Reached>> servers,
            Map<String, ClusterReport> reports,
            Map<String, LockSnapshot> locks) {}

    /**
     * A Redis server process that this cluster has reached. Its id is the start of its {@code run_id}, as in
     * {@link ClusterReport#servers}.
     */
    public record Reached(String id, Duration uptime) {}

    private record NodeResponse(
            Reached server, Map<String, ClusterReport> reports, Map<String, StoredLockState> locks) {}

    /**
     * Writes this cluster's report, and reads the reports of the other clusters and the given locks. The first call
     * only reads.
     *
     * @param set a node set that is {@linkplain NodeSet#sharedBy shared} by several clusters
     * @param notes this cluster's notes about locks, see {@link ClusterReport#notes}
     * @param locks the names of the locks to read
     * @param replaces the identity of the cluster whose name this cluster takes over; empty for none
     */
    public Reading exchange(NodeSet set, Map<String, String> notes, Set<String> locks, String replaces) {
        if (set.clusters().isEmpty()) {
            throw new IllegalArgumentException("no clusters share node set " + set.name() + "; call sharedBy");
        }
        if (!set.nodes().equals(lastEndpoints)) { // Results from the previous addresses do not apply to the new ones.
            lastEndpoints = set.nodes();
            clusterNameOwnership = ClusterNameClaim.initial(ownClusterIdentity);
            reachedServerIds = List.of();
        }
        ClusterReport report =
                new ClusterReport(ownClusterIdentity, set.maxLease(), reachedServerIds, notes, Duration.ZERO);
        ClusterNameClaim before = clusterNameOwnership;
        List<Optional<NodeResponse>> outcomes = NodeCalls.callEachNode(
                set,
                Optional.empty(), // No resolver: shared nodes are external, and have no known IP address.
                (_, connection) -> Optional.of(exchange(set, connection, report, before, locks)),
                (_, _) -> Optional.empty());
        List<NodeResponse> responses =
                outcomes.stream().flatMap(Optional::stream).toList();
        int quorum = NodeCalls.quorum(set);
        reachedServerIds = outcomes.stream()
                .map(outcome ->
                        outcome.map(nodeResponse -> nodeResponse.server.id).orElse(ClusterReport.NO_SERVER))
                .toList();
        clusterNameOwnership = before.updatedFromStoredIdentities(
                responses.stream()
                        .map(nodeResponse -> identityInReportWithOwnClusterName(set, nodeResponse.reports))
                        .toList(),
                outcomes.size(),
                replaces);
        Name name = clusterNameOwnership.ownsName()
                ? new Name.Own()
                : clusterNameOwnership
                        .rivalIdentity()
                        .<Name>map(Name.Taken::new)
                        .orElseGet(Name.Open::new);
        return new Reading(
                name,
                outcomes.stream()
                        .map(outcome -> outcome.map(NodeResponse::server))
                        .toList(),
                newestReports(responses),
                responses.size() < quorum ? Map.of() : summarizeLocks(locks, responses, quorum));
    }

    private static String identityInReportWithOwnClusterName(NodeSet set, Map<String, ClusterReport> reports) {
        ClusterReport own = reports.get(set.clusters().getFirst());
        return own == null ? ClusterNameClaim.NO_IDENTITY : own.identity();
    }

    private static NodeResponse exchange(
            NodeSet set, NodeConnection connection, ClusterReport report, ClusterNameClaim claim, Set<String> locks) {
        Map<String, String> info = Handshake.parseInfo(connection.info());
        Reached server = new Reached(
                info.getOrDefault("run_id", "").substring(0, SERVER_ID_LENGTH),
                Duration.ofSeconds(Long.parseLong(info.getOrDefault("uptime_in_seconds", "0"))));
        List<?> time = (List<?>) connection.call(new CommandArguments(Command.TIME));
        long now = Long.parseLong(Replies.stringAt(time, 0)) * 1000 + Long.parseLong(Replies.stringAt(time, 1)) / 1000;
        CommandArguments all = new CommandArguments(Command.MGET);
        set.clusters().forEach(cluster -> all.add(NodeKeys.of(set).clusterReportKey(cluster)));
        List<?> texts = (List<?>) connection.call(all);
        Map<String, ClusterReport> reports = new HashMap<>();
        for (int i = 0; i < texts.size(); i++) {
            String cluster = set.clusters().get(i);
            ClusterReport.parse(stringOrEmpty(texts, i), now).ifPresent(found -> reports.put(cluster, found));
        }
        String own = set.clusters().getFirst();
        if (!report.servers().isEmpty()
                && claim.mayOverwriteReportOf(identityInReportWithOwnClusterName(set, reports))) {
            Object stored = connection.call(command(
                            Command.EVAL,
                            COMPARE_AND_SET_SCRIPT,
                            "1",
                            NodeKeys.of(set).clusterReportKey(own))
                    .add(texts.getFirst() instanceof byte[] read ? read : new byte[0])
                    .add(report.toText(now)));
            reports.remove(own);
            ClusterReport.parse(stringOrEmpty(List.of(stored), 0), now).ifPresent(found -> reports.put(own, found));
        }
        return new NodeResponse(server, reports, readLocks(set, connection, List.copyOf(locks), now));
    }

    private static Map<String, StoredLockState> readLocks(
            NodeSet set, NodeConnection connection, List<String> locks, long now) {
        for (String lock : locks) {
            connection.bufferCommand(command(
                    Command.MGET,
                    NodeKeys.of(set).entryKey(lock),
                    NodeKeys.of(set).pausingClustersKey(lock)));
            connection.bufferCommand(command(
                    Command.ZRANGE,
                    NodeKeys.of(set).waitQueueKey(lock),
                    Long.toString(now),
                    "+inf",
                    "BYSCORE",
                    "LIMIT",
                    "0",
                    MAX_WAITERS_PER_LOCK));
        }
        List<Object> replies = readRepliesOrThrow(connection, 2 * locks.size());
        Map<String, StoredLockState> stored = new HashMap<>();
        for (int i = 0; i < locks.size(); i++) {
            List<?> texts = (List<?>) replies.get(2 * i);
            List<String> queue = ((List<?>) replies.get(2 * i + 1))
                    .stream().map(waiter -> new String((byte[]) waiter, UTF_8)).toList();
            Set<String> pausing = Stream.of(stringOrEmpty(texts, 1).split(",", -1))
                    .filter(cluster -> !cluster.isEmpty())
                    .collect(Collectors.toUnmodifiableSet());
            stored.put(locks.get(i), new StoredLockState(stringOrEmpty(texts, 0), queue, pausing, now));
        }
        return stored;
    }

    private static Map<String, ClusterReport> newestReports(List<NodeResponse> responses) {
        return responses.stream()
                .flatMap(nodeResponse -> nodeResponse.reports.entrySet().stream())
                .collect(Collectors.toUnmodifiableMap(
                        Map.Entry::getKey,
                        Map.Entry::getValue,
                        (one, other) -> one.age().compareTo(other.age()) <= 0 ? one : other));
    }

    private static Map<String, LockSnapshot> summarizeLocks(
            Set<String> locks, List<NodeResponse> responses, int quorum) {
        return locks.stream()
                .collect(Collectors.toUnmodifiableMap(
                        Function.identity(),
                        lock -> LockSnapshot.of(
                                responses.stream()
                                        .flatMap(nodeResponse -> Stream.ofNullable(nodeResponse.locks.get(lock)))
                                        .toList(),
                                quorum)));
    }

    private static List<Object> readRepliesOrThrow(NodeConnection connection, int count) {
        List<Object> replies = connection.getMany(count);
        for (Object reply : replies) {
            if (reply instanceof RuntimeException refused) {
                throw refused;
            }
        }
        return replies;
    }

    private static String stringOrEmpty(List<?> replies, int index) {
        return replies.get(index) instanceof byte[] bytes ? new String(bytes, UTF_8) : "";
    }
}
