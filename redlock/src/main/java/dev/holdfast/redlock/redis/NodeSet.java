package dev.holdfast.redlock.redis;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.LockNode;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.SystemEnvironment;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Independent Redis or Valkey servers that vote together on locks. All processes that share the locks use the same set.
 *
 * @param name for people
 * @param uid part of every key, and never used for another set
 * @param nodes in order. The number of nodes never changes, but an address may change
 * @param maxLease the longest lease of the set, which never changes. A node that lost its memory has no vote for longer
 *     than this
 * @param durable whether nodes keep everything through a restart ({@code appendfsync always} on real storage)
 * @param functions whether to call functions that {@link NodeSetAdmin#loadFunctions} has loaded (Redis 7, Valkey), and
 *     not scripts by {@code EVALSHA}
 * @param external whether an address may lead to another server while the old one still runs, or to several. Then the
 *     servers record each other, and a process counts only those that it reaches over new connections too. A set
 *     starts, and recovers from the loss of most memories, only while all nodes answer, and after twice
 *     {@code maxLease}. See {@link #managed} for when it may be false
 * @param clusters see {@link #sharedBy}; empty if one cluster uses the set
 */
public record NodeSet(
        String name,
        String uid,
        List<Endpoint> nodes,
        Duration maxLease,
        boolean durable,
        boolean functions,
        Security security,
        boolean external,
        List<String> clusters) {

    private static final Duration MAX_LEASE = Duration.ofMinutes(1);
    private static final Pattern UID = Pattern.compile("[A-Za-z0-9._-]{1,253}");

    private static final String IPV6 = "(\\p{XDigit}*:){2,8}[\\p{XDigit}.]*(%[\\w.-]+)?";

    /** A name, or an IP address. Names may be anything that a resolver could know, such as {@code redis_1}. */
    private static final Pattern HOST =
            Pattern.compile("[^\\s\\p{Cntrl}:/\\\\@?#,;=%\"'\\[\\]]+|" + IPV6 + "|\\[" + IPV6 + "]");

    /** A text that cannot be a URL or contain a password. */
    private static final Pattern HARMLESS = Pattern.compile("[\\w .-]*|[\\w.-]+:\\d{0,5}");

    private static final String USE_HOST_AND_PORT = ": use host:port, without a scheme, a user, a password or a path";

    public NodeSet {
        nodes = List.copyOf(nodes);
        clusters = List.copyOf(clusters);
        if (!UID.matcher(uid).matches()) {
            throw new IllegalArgumentException(
                    "node set uid" + quoted(uid) + ": use letters, digits, '.', '_' and '-'");
        }
        if (external && functions) {
            throw new IllegalArgumentException("external Redis nodes run scripts, not functions");
        }
        if (!external && !clusters.isEmpty()) {
            throw new IllegalArgumentException("clusters can share only external Redis nodes");
        }
    }

    /** A set that one cluster uses. */
    public NodeSet(
            String name,
            String uid,
            List<Endpoint> nodes,
            Duration maxLease,
            boolean durable,
            boolean functions,
            Security security,
            boolean external) {
        this(name, uid, nodes, maxLease, durable, functions, security, external, List.of());
    }

    /** An external set, unless it calls functions. */
    public NodeSet(
            String name,
            String uid,
            List<Endpoint> nodes,
            Duration maxLease,
            boolean durable,
            boolean functions,
            Security security) {
        this(name, uid, nodes, maxLease, durable, functions, security, !functions);
    }

    /** An external set. */
    public NodeSet(
            String name, String uid, List<Endpoint> nodes, Duration maxLease, boolean durable, Security security) {
        this(name, uid, nodes, maxLease, durable, false, security);
    }

    /**
     * A set that is not external, and whose scripts are called by {@code EVALSHA}. Use it only if nothing can run two
     * servers for one address, or attach a replica, as with the operator's own nodes.
     */
    public static NodeSet managed(
            String name, String uid, List<Endpoint> nodes, Duration maxLease, boolean durable, Security security) {
        return new NodeSet(name, uid, nodes, maxLease, durable, false, security, false);
    }

    /**
     * External servers without storage, users and TLS, with leases of a minute at most.
     *
     * @param name also part of every key. Use another name for another set on the same servers
     * @param addresses {@code host:port} each; 1, 3, 5, 7 or 9
     * @throws IllegalArgumentException if an address has another form, such as a URL. For a password or TLS, pass a
     *     {@link Security} to a constructor
     */
    public static NodeSet of(String name, String... addresses) {
        List<Endpoint> nodes = Stream.of(addresses).map(Endpoint::parse).toList();
        // Endpoint.parse lets such a host pass, because running pods must outlast one bad address in their set.
        for (int node = 0; node < nodes.size(); node++) {
            if (!HOST.matcher(nodes.get(node).host()).matches()) {
                throw new IllegalArgumentException(
                        "node address " + (node + 1) + " of " + nodes.size() + USE_HOST_AND_PORT
                                + "; for a password or TLS, pass a NodeSet.Security to the constructor of NodeSet");
            }
        }
        return new NodeSet(name, name, nodes, MAX_LEASE, false, Security.none());
    }

    /** Returns a wrong text for a message, or nothing if it might contain a password. */
    private static String quoted(String text) {
        return HARMLESS.matcher(text).matches() ? " \"" + text + "\"" : "";
    }

    /**
     * This set, as several clusters share it. Each must use the same uid. A holder's name on the nodes is then
     * {@code <holder>.<cluster>}. A new set starts only when each cluster has reached the same servers.
     *
     * @param all names without dots and commas, beginning with the cluster of this process
     * @throws IllegalArgumentException if the set is not external
     */
    public NodeSet sharedBy(List<String> all) {
        return new NodeSet(name, uid, nodes, maxLease, durable, functions, security, external, all);
    }

    /**
     * Opens the set. Returns at once, and connects in the background.
     *
     * @param holder this process's name, as others see it; without spaces and @
     */
    public Redlock open(String holder) {
        return open(holder, new SystemEnvironment(), RedlockObserver.NONE).start();
    }

    /** Opens the set with another environment and an observer. Call {@link Redlock#start} on the result. */
    public Redlock open(String holder, Environment environment, RedlockObserver observer) {
        return open(Optional.empty(), holder, environment, observer);
    }

    /**
     * Like {@link #open(String, Environment, RedlockObserver)}, with a resolver for the names of the nodes.
     *
     * @hidden
     */
    public Redlock open(
            Optional<NodeResolver> resolver, String holder, Environment environment, RedlockObserver observer) {
        List<LockNode> connected = connect(resolver, environment);
        return clusters.isEmpty()
                ? new Redlock(connected, holder, maxLease, environment, observer)
                : Redlock.across(clusters, connected, holder, maxLease, environment, observer);
    }

    List<LockNode> connect(Environment environment) {
        return connect(Optional.empty(), environment);
    }

    private List<LockNode> connect(Optional<NodeResolver> resolver, Environment environment) {
        ReplyReader reader = new ReplyReader();
        return IntStream.range(0, nodes.size())
                .<LockNode>mapToObj(node -> external
                        ? new RedisExternalNode(this, resolver, node, environment, reader)
                        : new RedisLockNode(this, resolver, node, environment, reader))
                .toList();
    }

    String id(int node) {
        return uid + "/" + node;
    }

    NodeKeys keys() {
        return new NodeKeys(uid);
    }

    /**
     * A node's address.
     *
     * @param fallbackHost another name of the same server, for when {@code host} cannot be reached. TLS still checks {@code host}
     */
    public record Endpoint(String host, int port, Optional<String> fallbackHost) {

        /** An address without a fallback. */
        public Endpoint(String host, int port) {
            this(host, port, Optional.empty());
        }

        /** The same address, with the fallback that the function returns for its host. */
        public Endpoint withFallback(Function<String, Optional<String>> ofHost) {
            return new Endpoint(host, port, ofHost.apply(host));
        }

        /**
         * Parses {@code host:port}. An IPv6 address needs brackets.
         *
         * @throws IllegalArgumentException if it is not of that form
         */
        public static Endpoint parse(String text) {
            int colon = text.lastIndexOf(':');
            try {
                int port = Integer.parseInt(text.substring(colon + 1));
                String host = text.substring(0, Math.max(colon, 0)).replaceAll("^\\[(.*)]$", "$1");
                if (!host.isEmpty() && port > 0 && port < 65_536) {
                    return new Endpoint(host, port);
                }
            } catch (NumberFormatException _) {
                // Reported below.
            }
            throw new IllegalArgumentException("node address" + quoted(text) + USE_HOST_AND_PORT);
        }

        @Override
        public String toString() {
            return host.contains(":") ? "[" + host + "]:" + port : host + ":" + port;
        }
    }

    /**
     * How connections to nodes are secured.
     *
     * @param credentials read for each connection, so that the next one uses a rotated password
     * @param certificateAuthority PEM of the authorities that sign the nodes' certificates; read for each connection.
     *     TLS also checks host names. If absent, connections use plain text
     */
    public record Security(
            Supplier<Optional<Credentials>> credentials, Optional<Supplier<byte[]>> certificateAuthority) {

        /** Plain text, no user. */
        public static Security none() {
            return new Security(Optional::empty, Optional.empty());
        }
    }

    /** An ACL user. */
    public record Credentials(String user, String password) {
        @Override
        public String toString() {
            return user;
        }
    }
}
