package dev.holdfast.redlock.redis;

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
 * Looks up the names of Redis nodes, and uses a known IP address while DNS gives no response. A client sends its password
 * before it knows its peer, and a freed address can go to anybody. So after "no such name", that address is not used
 * until the name exists again.
 *
 * <p>Thread-safe. Use one for all connections of a process, because it remembers what DNS has said. It is passed beside a
 * {@link NodeSet}, because a new component of a released record would break the record patterns of applications. Without one, only
 * the system's resolver looks up names.
 *
 * @hidden
 */
public final class NodeResolver {

    private static final Duration TIMEOUT = Duration.ofMillis(250);

    /** It bounds the memory of an operator, whose node sets come and go. */
    private static final int MOST_FAILURES = 4096;

    private final Function<String, Optional<InetAddress>> knownAddress;
    private final boolean areAllServices;
    private final ClusterDomain domain;
    private final Dns dns;
    private final Duration timeout;

    // All by name.
    private final Map<String, Lookup> running = new HashMap<>();
    private final LinkedHashMap<String, Failure> failures = new LinkedHashMap<>();

    interface Dns {
        InetAddress[] lookUp(String name) throws UnknownHostException;
    }

    /** DNS has said neither yes nor no. */
    static final class NoResponseException extends UnknownHostException {
        private static final long serialVersionUID = 1;

        NoResponseException(String name) {
            super(name);
        }
    }

    private static final class Lookup {
        /** Empty if there is no such name, and null without a response. */
        final CompletableFuture<@Nullable List<InetAddress>> response = new CompletableFuture<>();

        final CompletableFuture<?> dueOrDone;
        volatile boolean holdsUpACaller;

        Lookup(Duration timeout) {
            dueOrDone = response.copy().completeOnTimeout(null, timeout.toNanos(), TimeUnit.NANOSECONDS);
        }
    }

    /** @param denied the known address at the time of the last response, if that was "no such name" */
    private record Failure(boolean hadNoResponse, Optional<InetAddress> denied) {}

    /**
     * Looks up nothing yet.
     *
     * @param knownAddress takes the {@linkplain NodeSet.Endpoint#host host} of a node, and returns an address that
     *     is the node's for as long as its fallback host exists, or its host if it has none. Any thread calls it for a new connection, and it may block briefly
     */
    public NodeResolver(Function<String, Optional<InetAddress>> knownAddress) {
        this(knownAddress, InetAddress::getAllByName, TIMEOUT);
    }

    NodeResolver(Function<String, Optional<InetAddress>> knownAddress, Dns dns, Duration timeout) {
        this(knownAddress, false, ClusterDomain.ofThisPod(), dns, timeout);
    }

    /**
     * Like the constructor, for nodes that all have Services of this cluster. Otherwise a node without a known address and without a
     * fallback host counts as external, and its name is also looked up outside the cluster's zone.
     *
     * @hidden
     */
    public static NodeResolver ofServices(Function<String, Optional<InetAddress>> knownAddress) {
        return new NodeResolver(knownAddress, true, ClusterDomain.ofThisPod(), InetAddress::getAllByName, TIMEOUT);
    }

    NodeResolver(
            Function<String, Optional<InetAddress>> knownAddress,
            boolean areAllServices,
            ClusterDomain domain,
            Dns dns,
            Duration timeout) {
        this.knownAddress = knownAddress;
        this.areAllServices = areAllServices;
        this.domain = domain;
        this.dns = dns;
        this.timeout = timeout;
    }

    /** Resolves the node's host or its fallback host. Without a usable address, it blocks for as long as the system's resolver does. */
    List<InetAddress> resolve(NodeSet.Endpoint node, String name) throws UnknownHostException {
        String nameOfAddress = node.fallbackHost().orElse(node.host());
        Lookup lookup = lookUp(node, name);
        lookup.dueOrDone.join();
        List<InetAddress> addresses = lookup.response.getNow(null);
        if (addresses == null) {
            Optional<InetAddress> known = knownAddress.apply(node.host()).filter(it -> !isDenied(nameOfAddress, it));
            if (known.isEmpty()) {
                lookup.holdsUpACaller = true;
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

    /** Whether a connection to this node waits for an overdue response of DNS. */
    synchronized boolean isWaiting(NodeSet.Endpoint node) {
        Lookup ofHost = running.get(node.host());
        Lookup ofFallback = node.fallbackHost().map(running::get).orElse(null);
        return (ofHost != null && ofHost.holdsUpACaller) || (ofFallback != null && ofFallback.holdsUpACaller);
    }

    private synchronized boolean isDenied(String name, InetAddress address) {
        Failure last = failures.get(name);
        return last != null && last.denied.equals(Optional.of(address));
    }

    /** Joins a running lookup, because nothing can interrupt one, and it can take a minute. */
    private synchronized Lookup lookUp(NodeSet.Endpoint node, String name) {
        return running.computeIfAbsent(name, _ -> {
            Lookup lookup = new Lookup(timeout);
            Thread.ofPlatform().daemon().name("holdfast-dns").start(() -> run(lookup, node, name));
            return lookup;
        });
    }

    private void run(Lookup lookup, NodeSet.Endpoint node, String name) {
        List<InetAddress> response = null;
        try {
            // The name of an external node stays as its user wrote it.
            boolean isService = areAllServices
                    || node.fallbackHost().isPresent()
                    || knownAddress.apply(node.host()).isPresent();
            response = ask(name, isService ? domain.qualify(name) : name);
            boolean isDenied = response != null
                    && response.isEmpty()
                    && name.equals(node.fallbackHost().orElse(node.host()));
            remember(name, response == null, isDenied ? knownAddress.apply(node.host()) : Optional.empty());
        } finally {
            synchronized (this) {
                running.remove(name);
            }
            lookup.response.complete(response);
        }
    }

    private @Nullable List<InetAddress> ask(String name, String query) {
        try {
            return List.of(dns.lookUp(query));
        } catch (UnknownHostException e) {
            return hadNoResponse(name, query, String.valueOf(e.getMessage())) ? null : List.of();
        }
    }

    /** Java gives only the text of EAI_AGAIN, of glibc or musl. Any other text counts as a denial, which is the safe side. */
    private synchronized boolean hadNoResponse(String name, String query, String message) {
        Failure last = failures.get(name);
        boolean isFromJavasCache = message.equals(query);
        return isFromJavasCache
                ? last != null && last.hadNoResponse
                : message.endsWith("Temporary failure in name resolution") || message.endsWith("Try again");
    }

    private synchronized void remember(String name, boolean hadNoResponse, Optional<InetAddress> denied) {
        Failure last = failures.remove(name);
        if (hadNoResponse) {
            failures.put(name, new Failure(true, last == null ? Optional.empty() : last.denied));
        } else if (denied.isPresent()) {
            failures.put(name, new Failure(false, denied));
        }
        if (failures.size() > MOST_FAILURES) {
            failures.pollFirstEntry();
        }
    }
}
