package dev.holdfast.connections;

import java.time.Duration;

/**
 * What all clients of one server may hold together. A timeout takes effect up to a twelfth late.
 *
 * @param connections including those in a TLS handshake
 * @param bytes the memory for unfinished requests and unread responses
 * @param idleTimeout from the last response
 * @param requestTimeout for each step in which a connection is {@linkplain LimitedConnection#isUnfinished unfinished}
 */
public record ConnectionLimits(int connections, long bytes, Duration idleTimeout, Duration requestTimeout) {}
