package dev.holdfast.redlock.internal.admin;

import static dev.holdfast.redlock.internal.admin.NodeCalls.command;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.redis.Functions;
import dev.holdfast.redlock.internal.redis.Handshake;
import dev.holdfast.redlock.internal.redis.Handshake.AdmissionMarker;
import dev.holdfast.redlock.internal.redis.NodeConnection;
import dev.holdfast.redlock.internal.redis.NodeKeys;
import dev.holdfast.redlock.internal.redis.NodeResolver;
import dev.holdfast.redlock.internal.redis.Replies;
import dev.holdfast.redlock.redis.NodeSet;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import redis.clients.jedis.BuilderFactory;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;
import redis.clients.jedis.resps.AccessControlUser;

/**
 * The operator's administration of Redis nodes that many node sets share. Each set has its own uid and its own ACL
 * user. A call connects to all nodes in parallel, and blocks for at most 20 seconds. Most calls return one
 * {@link Outcome} per node, by node index. Every call except {@link #admit} is safe to repeat.
 */
public final class MultiTenantNodes {

    /**
     * Lines for the nodes' {@code redis.conf} that limit the size of commands. A server buffers an incoming command in
     * memory before it checks {@code maxmemory}, so without these limits one connection can make it allocate 512 MB.
     */
    public static final List<String> SETTINGS = List.of("proto-max-bulk-len 1mb", "client-query-buffer-limit 1mb");

    /** The number of keys per batch. A Redis node reads or scans this many keys in less than a millisecond. */
    private static final int BATCH_SIZE = 500;

    /**
     * The end offset for reading an admission marker with GETRANGE. No real marker is longer. The read is limited
     * because a node set's clients may write to all of that set's keys, and could store a value that exceeds the
     * maximum reply size.
     */
    private static final String MAX_OFFSET_TO_READ_OF_ADMISSION_MARKER = "1023";

    /**
     * The delay between removing an old password from one Redis node and from the next. The removal disconnects the
     * user's clients, and they reconnect within this time, so they keep a quorum. Even with nine nodes, the delays fit
     * into the timeout of a call.
     */
    private static final Duration PASSWORD_REMOVAL_STAGGER = Duration.ofMillis(1500);

    private final NodeSet nodes;
    private final Optional<NodeResolver> resolver;

    /**
     * Creates an instance for the given nodes, without connecting to them.
     *
     * @param nodes the Redis nodes, with the operator's credentials. All sets on them use the same {@code maxLease} and
     *     {@code durable}
     */
    public MultiTenantNodes(NodeSet nodes) {
        this(nodes, Optional.empty());
    }

    /**
     * Like {@link #MultiTenantNodes(NodeSet)}, with a resolver for the host names of the Redis nodes.
     */
    public MultiTenantNodes(NodeSet nodes, Optional<NodeResolver> resolver) {
        this.nodes = nodes;
        this.resolver = resolver;
    }

    /**
     * The resolver for the host names of the Redis nodes. Pass it along with each result of {@link #set}.
     */
    public Optional<NodeResolver> resolver() {
        return resolver;
    }

    /** Returns the node set with this uid on these Redis nodes, with the operator's credentials. */
    public NodeSet set(String uid) {
        return new NodeSet(
                nodes.name(),
                uid,
                nodes.nodes(),
                nodes.maxLease(),
                nodes.durable(),
                false,
                nodes.security(),
                nodes.external(),
                nodes.clusters());
    }

    /**
     * The result of a call on one node.
     */
    public sealed interface Outcome<T> {
        /**
         * The call has succeeded.
         */
        record Done<T>(T value) implements Outcome<T> {}

        /**
         * The node was unreachable, or refused the call. The reason is a message for users. Changes that the call made
         * before it failed are not rolled back.
         */
        record Failed<T>(String reason) implements Outcome<T> {}
    }

    static <T> List<Outcome<T>> callEachNode(
            NodeSet set, Optional<NodeResolver> resolver, NodeCalls.NodeOperation<T> work) {
        return NodeCalls.callEachNode(
                set,
                resolver,
                (node, connection) -> new Outcome.Done<>(work.run(node, connection)),
                (_, reason) -> new Outcome.Failed<>(reason));
    }

    /**
     * Creates new node sets, and lets the Redis nodes vote on their locks immediately, without the usual quarantine.
     * The uids must be new and random, and no other process may know them yet. The nodes must already have the
     * functions. A node that is unreachable joins the sets later, after its quarantine.
     *
     * @return the uids on which a quorum of nodes votes. Discard the others
     */
    public Set<String> admit(Collection<String> uids) {
        long floor = new SystemEnvironment().wallMicros();
        Map<String, Integer> votes = new HashMap<>();
        for (Outcome<Set<String>> outcome :
                callEachNode(nodes, resolver, (node, connection) -> admit(uids, node, connection, floor))) {
            if (outcome instanceof Outcome.Done(var admitted)) {
                admitted.forEach(uid -> votes.merge(uid, 1, Integer::sum));
            }
        }
        int quorum = NodeCalls.quorum(nodes);
        return uids.stream().filter(uid -> votes.getOrDefault(uid, 0) >= quorum).collect(Collectors.toSet());
    }

    private Set<String> admit(Collection<String> uids, int node, NodeConnection connection, long floor) {
        Set<String> admitted = new HashSet<>();
        for (String uid : uids) {
            NodeSet set = new NodeSet(
                    nodes.name(), uid, nodes.nodes(), nodes.maxLease(), nodes.durable(), true, nodes.security());
            Handshake handshake = new Handshake(set, node);
            List<?> answer = handshake.sendNodeRequest(
                    connection,
                    NodeSetCreator.buildRequestToAdmitNewNode(set, handshake.checkAndReadStatus(connection), floor));
            if (Replies.stringAt(answer, 0).equals("1")) {
                admitted.add(uid);
            }
        }
        return admitted;
    }

    /**
     * Configures the functions, the ACL users and the connection limit of the Redis nodes. It never removes functions,
     * but removes all users that are not given. It closes the connections of removed users, and of users that lose a
     * password. A password is removed from one node at a time, 1.5 s apart, so that its user stays connected to a
     * quorum.
     *
     * @param functions a result of {@link Functions#file}; empty for none
     * @param users all users, at most 3,000, including the one that this instance logs in as. The user {@code default}
     *     is disabled
     * @return for each node, the number of users that were removed
     */
    public List<Outcome<Integer>> configure(byte[] functions, Collection<NodeUser> users, int maxClients) {
        List<String> libraries = Functions.parseLibraries(functions);
        nodes.security().credentials().get().ifPresent(own -> {
            if (users.stream().noneMatch(user -> user.name().equals(own.user()))) {
                throw new IllegalArgumentException("the users lack " + own.user() + ", which configures the nodes");
            }
        });
        return callEachNode(nodes, resolver, (node, connection) -> {
            connection.call(command(Command.CONFIG, "SET", "maxclients", Integer.toString(maxClients)));
            int removed = configure(users, node, connection);
            Functions.loadMissingLibraries(
                    connection, libraries); // Last, because this fails on a node that is out of memory.
            return removed;
        });
    }

    /**
     * Replaces the ACL users of one node, and returns how many were removed. It sends {@code ACL SETUSER} for every
     * user, even an unchanged one, instead of first listing the users' rules to compare them. With 3,000 users, both
     * approaches take Redis 7.0 up to a second. But one long listing blocks all other clients, whereas they are served
     * between many short commands.
     */
    private static int configure(Collection<NodeUser> wanted, int node, NodeConnection connection) {
        Set<String> losing = findUsersLosingPassword(wanted, connection);
        if (!losing.isEmpty()) {
            sleepToStaggerPasswordRemoval(node);
        }
        Set<String> unwanted = new HashSet<>();
        for (Object name : (List<?>) connection.call(command(Command.ACL, "USERS"))) {
            unwanted.add(new String((byte[]) name, UTF_8));
        }
        for (NodeUser user : wanted) {
            unwanted.remove(user.name());
            CommandArguments command = command(Command.ACL, "SETUSER", user.name(), "reset");
            List.of(user.aclRules().split(" ", -1)).forEach(command::add);
            connection.bufferCommand(command);
            if (losing.contains(user.name())) {
                // Close the user's connections, because Redis keeps those that were authenticated with the old
                // password.
                connection.bufferCommand(command(Command.CLIENT, "KILL", "USER", user.name()));
            }
        }
        unwanted.remove("default");
        connection.bufferCommand(command(Command.ACL, "SETUSER", "default", "off"));
        unwanted.forEach(name -> connection.bufferCommand(command(Command.ACL, "DELUSER", name)));
        connection.awaitSuccessfulReplies(wanted.size() + losing.size() + 1 + unwanted.size());
        return unwanted.size();
    }

    private static void sleepToStaggerPasswordRemoval(int node) {
        try {
            Thread.sleep(PASSWORD_REMOVAL_STAGGER.multipliedBy(node));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted before a password was removed", e);
        }
    }

    /** Returns the users for which the node still accepts a password that is to be removed. */
    private static Set<String> findUsersLosingPassword(Collection<NodeUser> wanted, NodeConnection connection) {
        wanted.forEach(user -> connection.bufferCommand(command(Command.ACL, "GETUSER", user.name())));
        Set<String> losing = new HashSet<>();
        for (NodeUser user : wanted) {
            AccessControlUser present = BuilderFactory.ACCESS_CONTROL_USER.build(connection.getOne());
            if (present != null && !user.passwordHashes().containsAll(present.getPasswords())) {
                losing.add(user.name());
            }
        }
        return losing;
    }

    /**
     * Returns, for each Redis node, the uids of the given node sets whose locks it may currently vote on. For any other
     * set, the node may have lost the data, or may never have joined it.
     */
    public List<Outcome<Set<String>>> voting(Collection<String> uids) {
        List<String> all = List.copyOf(uids);
        return callEachNode(nodes, resolver, (node, connection) -> {
            String runId = Handshake.parseInfo(connection.info()).getOrDefault("run_id", "");
            Set<String> voting = new HashSet<>();
            for (int from = 0; from < all.size(); from += BATCH_SIZE) {
                List<String> some = all.subList(from, Math.min(from + BATCH_SIZE, all.size()));
                some.forEach(uid -> connection.bufferCommand(command(
                        Command.GETRANGE,
                        new NodeKeys(uid).admissionMarkerKey(),
                        "0",
                        MAX_OFFSET_TO_READ_OF_ADMISSION_MARKER)));
                List<?> markers = connection.getMany(some.size());
                for (int i = 0; i < some.size(); i++) {
                    if (markers.get(i) instanceof byte[] marker
                            && isValidAdmissionMarker(new String(marker, UTF_8), some.get(i) + "/" + node, runId)) {
                        voting.add(some.get(i));
                    }
                }
            }
            return voting;
        });
    }

    /**
     * Whether a stored admission marker allows this server process to vote under this node id. A malformed marker
     * counts as false, because a node set's clients can write any text into its marker key, and that must not affect
     * the other sets on the same Redis node.
     */
    private static boolean isValidAdmissionMarker(String marker, String id, String runId) {
        try {
            AdmissionMarker parsed = AdmissionMarker.parse(marker);
            return parsed.nodeId().equals(id) && parsed.runId().equals(runId);
        } catch (IllegalArgumentException _) {
            return false;
        }
    }

    /**
     * Returns the offset of each Redis node's wall clock from the given one; positive if the node is ahead. The error
     * is at most half a round trip.
     */
    public List<Outcome<Duration>> clockOffsets(Supplier<Instant> wallClock) {
        return callEachNode(nodes, resolver, (_, connection) -> {
            Instant sent = wallClock.get();
            List<?> time = (List<?>) connection.call(new CommandArguments(Command.TIME));
            Instant own = sent.plus(Duration.between(sent, wallClock.get()).dividedBy(2));
            long micros = Long.parseLong(Replies.stringAt(time, 1));
            return Duration.between(
                    own, Instant.ofEpochSecond(Long.parseLong(Replies.stringAt(time, 0)), micros * 1000));
        });
    }

    /**
     * Raises a counter on each Redis node to at least {@code version}, and returns the stored value, which never
     * decreases.
     *
     * <p>The counter detects that etcd was restored from a backup. The operator keeps each namespace's lease bound (an
     * upper limit on its lease durations) in a Secret, along with a count of its writes. It stores the highest count
     * seen here, so a lower count in the Secret reveals a restore.
     */
    public List<Outcome<Long>> raiseVersion(long version) {
        String key = NodeKeys.of(nodes).operatorStateVersionKey();
        return callEachNode(nodes, resolver, (_, connection) -> {
            connection.call(NodeCalls.command(Command.ZADD, key, "GT", Long.toString(version), "greatest"));
            return ((Double) connection.call(NodeCalls.command(Command.ZSCORE, key, "greatest"))).longValue();
        });
    }

    /** Returns the number of client connections of each Redis node. */
    public List<Outcome<Integer>> connections() {
        return callEachNode(
                nodes,
                resolver,
                (_, connection) -> Integer.parseInt(
                        Handshake.parseInfo(connection.info()).getOrDefault("connected_clients", "0")));
    }

    /**
     * Deletes all keys of a node set. Before the call, remove the set's Redis ACL user, and wait until all the set's
     * leases have expired.
     *
     * @return for each node, the number of keys that were deleted
     */
    public List<Outcome<Long>> delete(String uid) {
        return callEachNode(nodes, resolver, (_, connection) -> {
            long deleted = 0;
            String cursor = "0";
            do {
                List<?> step = (List<?>) connection.call(command(
                        Command.SCAN,
                        cursor,
                        "MATCH",
                        new NodeKeys(uid).allKeysGlob(),
                        "COUNT",
                        Integer.toString(BATCH_SIZE)));
                cursor = Replies.stringAt(step, 0);
                List<?> keys = (List<?>) step.get(1);
                if (!keys.isEmpty()) {
                    CommandArguments command = new CommandArguments(Command.UNLINK);
                    keys.forEach(command::add);
                    deleted += (Long) connection.call(command);
                }
            } while (!cursor.equals("0"));
            return deleted;
        });
    }
}
