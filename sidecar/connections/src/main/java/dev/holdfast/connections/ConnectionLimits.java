package dev.holdfast.connections;

import java.time.Duration;

/**
 * The resource limits for all clients of one server together. Timeouts are checked periodically, so one may fire late
 * by up to a twelfth of its duration.
 *
 * @param maxConnections the maximum number of connections, including those in a TLS handshake
 * @param maxBufferedBytes the maximum memory for incomplete requests and unread responses
 * @param idleTimeout how long a connection may stay idle after its last response
 * @param requestTimeout the time limit for each phase of a request, such as receiving it. It applies only while
 *     {@link LimitedConnection#isSubjectToRequestTimeout} is true
 */
public record ConnectionLimits(
        int maxConnections, long maxBufferedBytes, Duration idleTimeout, Duration requestTimeout) {}
