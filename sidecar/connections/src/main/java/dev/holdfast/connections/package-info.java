/**
 * Limits the number, the memory and the time of HTTP connections, which Vert.x cannot do. Operator and sidecar each extend
 * {@code ConnectionLimiter} with their choice of the connection to close, and {@code LimitedConnection} with their
 * requests. This is no API for other programs.
 */
@NullMarked
package dev.holdfast.connections;

import org.jspecify.annotations.NullMarked;
