package dev.holdfast.connections;

import java.time.Duration;

/**
 * The resource limits for all clients of one server together. A timeout may fire up to a twelfth of its duration late.
 *
 * @param maxConnections the maximum number of connections, including those in a TLS handshake
 * @param maxBufferedBytes the maximum memory for incomplete requests and unread responses
 * @param idleTimeout how long a connection may stay idle after its last response
 * @param requestTimeout how long each phase may last in which a connection is
 *     {@linkplain LimitedConnection#isSubjectToRequestTimeout unfinished}
 */
public record ConnectionLimits(
        int maxConnections, long maxBufferedBytes, Duration idleTimeout, Duration requestTimeout) {}
