package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.redis.NodeSet;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Resolves the host names of Redis nodes, and falls back to a known IP address while DNS does not respond. After a "no
 * such name" response, the known address is not used until the name exists again. Its Service may have been deleted and
 * the IP address reused, and a client would then send its password to a stranger.
 *
 * <p>Thread-safe. Use one instance for all connections of a process, because it remembers earlier DNS responses. It is
 * therefore passed alongside a {@link NodeSet}, which is only a description of the nodes. Without an instance,
 * only the system's resolver is used.
 */
public final class NodeResolver {

    private static final Duration DNS_TIMEOUT = Duration.ofMillis(250);

    /**
     * The maximum number of names whose last failure is remembered. It limits the memory of an operator, whose node
     * sets come and go.
     */
    private static final int MAX_REMEMBERED_FAILURES = 4096;

    private final Function<String, Optional<InetAddress>> knownAddressForHost;
    private final ClusterDomain domain;
    private final Dns dns;
    private final Duration dnsTimeout;

    // Both maps are keyed by host name.
    private final Map<String, Lookup> lookupInFlightByHost = new HashMap<>();
    private final LinkedHashMap<String, LookupFailure> lastFailureByHost = new LinkedHashMap<>();

    interface Dns {
        InetAddress[] lookUp(String name) throws UnknownHostException;
    }

    /** Thrown when DNS has not responded, so that it is unknown whether the name exists. */
    static final class NoResponseException extends UnknownHostException {
        private static final long serialVersionUID = 1;

        NoResponseException(String name) {
            super(name);
        }
    }

    private static final class Lookup {
        /** The resolved addresses: empty if there is no such name, and null if DNS has not responded. */
        final CompletableFuture<@Nullable List<InetAddress>> response = new CompletableFuture<>();

        final CompletableFuture<?> doneOrTimedOut;
        volatile boolean isBlockingCaller;

        Lookup(Duration timeout) {
            doneOrTimedOut = response.copy().completeOnTimeout(null, timeout.toNanos(), TimeUnit.NANOSECONDS);
        }
    }

    /**
     * The last failed lookup of a name.
     *
     * @param revokedAddress the known IP address at the time of the last "no such name" response. It must not be used
     *     as a fallback, because it may have been reused
     */
    private record LookupFailure(boolean hadNoResponse, Optional<InetAddress> revokedAddress) {}

    /**
     * Creates a resolver. It performs no lookup yet.
     *
     * @param knownAddress maps a node's {@linkplain NodeSet.Endpoint#host host} to the IP address to use while DNS does
     *     not respond. The address stands in for the node's fallback host, or for its host if it has no fallback. It
     *     must belong to the node for as long as that name exists in DNS. Any thread may call this function for a new
     *     connection, and the function may block briefly
     */
    public NodeResolver(Function<String, Optional<InetAddress>> knownAddress) {
        this(knownAddress, InetAddress::getAllByName, DNS_TIMEOUT);
    }

    NodeResolver(Function<String, Optional<InetAddress>> knownAddress, Dns dns, Duration timeout) {
        this(knownAddress, ClusterDomain.ofThisPod(), dns, timeout);
    }

    NodeResolver(
            Function<String, Optional<InetAddress>> knownAddress, ClusterDomain domain, Dns dns, Duration timeout) {
        this.knownAddressForHost = knownAddress;
        this.domain = domain;
        this.dns = dns;
        this.dnsTimeout = timeout;
    }

    /**
     * Resolves {@code name}, which is the node's host or its fallback host. If no known address is usable, it blocks
     * for as long as the system's resolver does.
     */
    List<InetAddress> resolve(NodeSet.Endpoint node, String name) throws UnknownHostException {
        String nameOfAddress = node.fallbackHost().orElse(node.host());
        Lookup lookup = startOrJoinLookup(node, name);
        lookup.doneOrTimedOut.join();
        List<InetAddress> addresses = lookup.response.getNow(null);
        if (addresses == null) {
            Optional<InetAddress> known =
                    knownAddressForHost.apply(node.host()).filter(it -> !isAddressRevoked(nameOfAddress, it));
            if (known.isEmpty()) {
                lookup.isBlockingCaller = true;
                addresses = lookup.response.join();
            } else if (name.equals(nameOfAddress)) {
                addresses = List.of(known.get());
            }
        }
        if (addresses == null || addresses.isEmpty()) {
            throw addresses == null ? new NoResponseException(name) : new UnknownHostException(name);
        }
        return addresses;
    }

    /** Whether an attempt to connect to this node is blocked on an overdue DNS response. */
    synchronized boolean isBlockedOnDns(NodeSet.Endpoint node) {
        Lookup ofHost = lookupInFlightByHost.get(node.host());
        Lookup ofFallback = node.fallbackHost().map(lookupInFlightByHost::get).orElse(null);
        return (ofHost != null && ofHost.isBlockingCaller) || (ofFallback != null && ofFallback.isBlockingCaller);
    }

    private synchronized boolean isAddressRevoked(String name, InetAddress address) {
        LookupFailure last = lastFailureByHost.get(name);
        return last != null && last.revokedAddress.equals(Optional.of(address));
    }

    /**
     * Starts a lookup of the name, or joins the one in flight. Lookups are shared because they cannot be interrupted
     * and can take a minute.
     */
    private synchronized Lookup startOrJoinLookup(NodeSet.Endpoint node, String name) {
        return lookupInFlightByHost.computeIfAbsent(name, _ -> {
            Lookup lookup = new Lookup(dnsTimeout);
            Thread.ofPlatform().daemon().name("holdfast-dns").start(() -> runLookup(lookup, node, name));
            return lookup;
        });
    }

    private void runLookup(Lookup lookup, NodeSet.Endpoint node, String name) {
        List<InetAddress> response = null;
        try {
            // Append the cluster's DNS domain only to the names of Kubernetes Services. The name of an external Redis
            // node is used as its user wrote it.
            boolean isService = node.fallbackHost().isPresent()
                    || knownAddressForHost.apply(node.host()).isPresent();
            response = queryDns(name, isService ? domain.qualify(name) : name);
            boolean isDenied = response != null
                    && response.isEmpty()
                    && name.equals(node.fallbackHost().orElse(node.host()));
            recordLookupResult(
                    name, response == null, isDenied ? knownAddressForHost.apply(node.host()) : Optional.empty());
        } finally {
            synchronized (this) {
                lookupInFlightByHost.remove(name);
            }
            lookup.response.complete(response);
        }
    }

    private @Nullable List<InetAddress> queryDns(String name, String query) {
        try {
            return List.of(dns.lookUp(query));
        } catch (UnknownHostException e) {
            return hadNoResponse(name, query, String.valueOf(e.getMessage())) ? null : List.of();
        }
    }

    /**
     * Whether a failed lookup means that DNS did not respond. Java exposes EAI_AGAIN only as the message text of glibc
     * or musl. Any other message counts as "no such name", so that in doubt no remembered IP address is used. A failure
     * from Java's negative DNS cache does not state its cause, so it is classified like the previous failure for the
     * name.
     */
    private synchronized boolean hadNoResponse(String name, String query, String message) {
        LookupFailure last = lastFailureByHost.get(name);
        boolean isFromJavasCache = message.equals(query);
        return isFromJavasCache
                ? last != null && last.hadNoResponse
                : message.endsWith("Temporary failure in name resolution") || message.endsWith("Try again");
    }

    private synchronized void recordLookupResult(
            String name, boolean hadNoResponse, Optional<InetAddress> revokedAddress) {
        LookupFailure last = lastFailureByHost.remove(name);
        if (hadNoResponse) {
            lastFailureByHost.put(name, new LookupFailure(true, last == null ? Optional.empty() : last.revokedAddress));
        } else if (revokedAddress.isPresent()) {
            lastFailureByHost.put(name, new LookupFailure(false, revokedAddress));
        }
        if (lastFailureByHost.size() > MAX_REMEMBERED_FAILURES) {
            lastFailureByHost.pollFirstEntry();
        }
    }
}
