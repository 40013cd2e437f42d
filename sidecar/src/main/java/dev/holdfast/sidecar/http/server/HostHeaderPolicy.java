package dev.holdfast.sidecar.http.server;

import io.netty.util.NetUtil;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.net.HostAndPort;
import java.net.URI;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Protects the API from cross-site browser requests and DNS rebinding, while allowing ordinary programs. With DNS
 * rebinding, the {@code Host} header contains the foreign page's host name. In other cross-site requests,
 * {@code Origin} contains it, or {@code Sec-Fetch-Site} is {@code cross-site}.
 */
public enum HostHeaderPolicy {
    /**
     * The policy in a pod: allows only loopback host names, because the pod's containers share the sidecar's network.
     */
    POD("localhost or 127.0.0.1"),

    /**
     * The policy on a developer's machine: also allows IP addresses, and the names by which containers reach their
     * host.
     */
    DEVELOPER_MACHINE("localhost, an IP address, host.docker.internal or host.containers.internal");

    private static final Set<String> LOOPBACK_HOSTS = Set.of("localhost", "127.0.0.1", "::1", "[::1]");

    /**
     * Matches the names by which containers reach their host in Docker, Podman, Lima, minikube and others. Allowing
     * them is safe, because public DNS has no names under {@code internal}.
     */
    private static final Pattern CONTAINER_HOST_PATTERN = Pattern.compile("(host|gateway)\\.[a-z0-9-]+\\.internal");

    private final String allowedHostsDescription;

    HostHeaderPolicy(String allowedHostsDescription) {
        this.allowedHostsDescription = allowedHostsDescription;
    }

    /** Returns the error response for a forbidden request; empty if the request is allowed. */
    public Optional<Problem> checkRequest(HttpServerRequest request) {
        HostAndPort authority = request.authority();
        String host = authority == null ? "" : authority.host();
        String origin = request.getHeader(HttpHeaders.ORIGIN);
        if (!allowsHost(host.toLowerCase(Locale.ROOT))) {
            return forbidden("Host is \"" + host + "\"; use " + allowedHostsDescription);
        }
        if (origin != null) {
            return isLoopbackOrigin(origin)
                    ? Optional.empty()
                    : forbidden("Origin is \"" + origin + "\"; use " + POD.allowedHostsDescription);
        }
        return "cross-site".equals(request.getHeader("Sec-Fetch-Site"))
                ? forbidden("Sec-Fetch-Site is \"cross-site\"; use " + POD.allowedHostsDescription)
                : Optional.empty();
    }

    private boolean allowsHost(String host) {
        return LOOPBACK_HOSTS.contains(host)
                || (this == DEVELOPER_MACHINE
                        && (CONTAINER_HOST_PATTERN.matcher(host).matches()
                                || NetUtil.isValidIpV4Address(host)
                                || NetUtil.isValidIpV6Address(host)));
    }

    private static Optional<Problem> forbidden(String detail) {
        return Optional.of(new Problem(403, "Forbidden", detail));
    }

    private static boolean isLoopbackOrigin(String origin) {
        try {
            @Nullable String host = URI.create(origin).getHost();
            return host != null && LOOPBACK_HOSTS.contains(host);
        } catch (IllegalArgumentException _) {
            return false;
        }
    }
}
