package dev.holdfast.redlock.redis;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.redis.RedisEngines;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A set of independent Redis or Valkey servers that vote on locks. All processes that share a lock must use the same
 * set.
 *
 * @param name the display name
 * @param uid the set's unique id. It is part of every key, and must never be reused for another set
 * @param nodes the addresses, by node index. The number of nodes never changes, but an address may
 * @param maxLease the maximum lease duration, which never changes. A node that has lost its data is quarantined for
 *     longer than this
 * @param durable whether the nodes keep all data across a restart ({@code appendfsync always} on persistent storage)
 * @param functions whether to call the functions that {@link NodeSetAdmin#loadFunctions} has loaded (Redis 7, Valkey),
 *     instead of calling scripts with {@code EVALSHA}
 * @param external whether to guard against an address that leads to several servers, or to a new server while the old
 *     one still runs, as can happen with user-run servers. If true, each server stores which servers belong to the set,
 *     and a server's vote counts only while new connections still reach that server. Before such a set first grants
 *     locks, all nodes must respond, and twice {@code maxLease} must pass. The same applies after most nodes have lost
 *     their data. See {@link #managed} for when this may be false
 * @param clusters the clusters that share the set, see {@link #sharedBy}; empty if only one cluster uses it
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

    private static final Duration DEFAULT_MAX_LEASE = Duration.ofMinutes(1);
    private static final Pattern UID_PATTERN = Pattern.compile("[A-Za-z0-9._-]{1,253}");

    private static final String IPV6_REGEX = "(\\p{XDigit}*:){2,8}[\\p{XDigit}.]*(%[\\w.-]+)?";

    /**
     * Matches a host name or an IP address. It accepts any name that a resolver could know, such as {@code redis_1}.
     */
    private static final Pattern HOST_PATTERN =
            Pattern.compile("[^\\s\\p{Cntrl}:/\\\\@?#,;=%\"'\\[\\]]+|" + IPV6_REGEX + "|\\[" + IPV6_REGEX + "]");

    /** Matches text that is safe to quote in an error message, because it cannot be a URL or contain a password. */
    private static final Pattern SAFE_TO_QUOTE_PATTERN = Pattern.compile("[\\w .-]*|[\\w.-]+:\\d{0,5}");

    private static final String ADDRESS_FORMAT_HINT = ": use host:port, without a scheme, a user, a password or a path";

    public NodeSet {
        nodes = List.copyOf(nodes);
        clusters = List.copyOf(clusters);
        if (!UID_PATTERN.matcher(uid).matches()) {
            throw new IllegalArgumentException(
                    "node set uid" + quoteIfSafe(uid) + ": use letters, digits, '.', '_' and '-'");
        }
        if (external && functions) {
            throw new IllegalArgumentException("external Redis nodes run scripts, not functions");
        }
        if (!external && !clusters.isEmpty()) {
            throw new IllegalArgumentException("clusters can share only external Redis nodes");
        }
    }

    /** Creates a set that only one cluster uses. */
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

    /** Creates a set that only one cluster uses, and that is external unless {@code functions} is true. */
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

    /** Creates a set of {@linkplain #external external} (user-run) Redis servers, which only one cluster uses. */
    public NodeSet(
            String name, String uid, List<Endpoint> nodes, Duration maxLease, boolean durable, Security security) {
        this(name, uid, nodes, maxLease, durable, false, security);
    }

    /**
     * Creates a set that is not external, and whose scripts are called with {@code EVALSHA}. Use it only if nothing can
     * run two servers behind one address or attach a replica, as with the nodes that the operator manages.
     */
    public static NodeSet managed(
            String name, String uid, List<Endpoint> nodes, Duration maxLease, boolean durable, Security security) {
        return new NodeSet(name, uid, nodes, maxLease, durable, false, security, false);
    }

    /**
     * Creates an external set without persistence, authentication or TLS, and with a maximum lease of one minute.
     *
     * @param name the set's name, which is also part of every key. Use a different name for another set on the same
     *     servers
     * @param addresses 1, 3, 5, 7 or 9 addresses of the form {@code host:port}
     * @throws IllegalArgumentException if an address has another form, such as a URL. For a password or TLS, pass a
     *     {@link Security} to a constructor
     */
    public static NodeSet of(String name, String... addresses) {
        List<Endpoint> nodes = Stream.of(addresses).map(Endpoint::parse).toList();
        // Validate the hosts here. Endpoint.parse accepts a malformed host, because running pods must survive one bad
        // address in their set.
        for (int node = 0; node < nodes.size(); node++) {
            if (!HOST_PATTERN.matcher(nodes.get(node).host()).matches()) {
                throw new IllegalArgumentException(
                        "node address " + (node + 1) + " of " + nodes.size() + ADDRESS_FORMAT_HINT
                                + "; for a password or TLS, pass a NodeSet.Security to the constructor of NodeSet");
            }
        }
        return new NodeSet(name, name, nodes, DEFAULT_MAX_LEASE, false, Security.none());
    }

    /** Quotes invalid input for an error message. Returns an empty string if the input might contain a password. */
    private static String quoteIfSafe(String text) {
        return SAFE_TO_QUOTE_PATTERN.matcher(text).matches() ? " \"" + text + "\"" : "";
    }

    /**
     * Returns a copy of this set that several clusters share. Each cluster must use the same uid. A holder's name on
     * the Redis nodes is then {@code <holder>.<cluster>}. A new set starts only when every cluster has reached the same
     * servers.
     *
     * @param all the names of the clusters, without dots and commas, starting with that of this process
     * @throws IllegalArgumentException if the set is not external
     */
    public NodeSet sharedBy(List<String> all) {
        return new NodeSet(name, uid, nodes, maxLease, durable, functions, security, external, all);
    }

    /**
     * Opens and starts a lock client for this set. Returns immediately, and connects in the background.
     *
     * @param holder this process's holder name, under which other processes see it; without spaces and @
     */
    public Redlock open(String holder) {
        return open(holder, new SystemEnvironment(), RedlockObserver.NONE).start();
    }

    /**
     * Opens a lock client with a custom environment and an observer, but does not start it. Call {@link Redlock#start}
     * on the result.
     */
    public Redlock open(String holder, Environment environment, RedlockObserver observer) {
        return RedisEngines.open(this, Optional.empty(), holder, environment, observer);
    }

    /**
     * The address of a Redis node.
     *
     * @param fallbackHost another name of the same server, which is tried if {@code host} is unreachable. TLS still
     *     verifies {@code host}
     */
    public record Endpoint(String host, int port, Optional<String> fallbackHost) {

        /** Creates an address without a fallback host. */
        public Endpoint(String host, int port) {
            this(host, port, Optional.empty());
        }

        /** Returns a copy of this address with the fallback host that the function returns for its host. */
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
                // The port is not a number. Fall through to the exception below.
            }
            throw new IllegalArgumentException("node address" + quoteIfSafe(text) + ADDRESS_FORMAT_HINT);
        }

        @Override
        public String toString() {
            return host.contains(":") ? "[" + host + "]:" + port : host + ":" + port;
        }
    }

    /**
     * The authentication and TLS settings for connections to the Redis nodes.
     *
     * @param credentials supplies the login for each new connection, so that a rotated password takes effect
     * @param certificateAuthority supplies, for each new connection, the CA certificates in PEM format that sign the
     *     nodes' certificates. TLS also verifies host names. If empty, connections use plain text
     */
    public record Security(
            Supplier<Optional<Credentials>> credentials, Optional<Supplier<byte[]>> certificateAuthority) {

        /** Returns settings without authentication or TLS. */
        public static Security none() {
            return new Security(Optional::empty, Optional.empty());
        }
    }

    /** The name and password of a Redis ACL user. */
    public record Credentials(String user, String password) {
        @Override
        public String toString() {
            return user;
        }
    }
}
