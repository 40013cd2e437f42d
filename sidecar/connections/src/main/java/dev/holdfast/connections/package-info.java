/**
 * Limits the number, memory use and duration of HTTP connections, which Vert.x cannot do. The operator and the sidecar
 * each extend {@code ConnectionLimiter} with their eviction policy, and {@code LimitedConnection} with their request
 * state. This is not an API for other programs.
 */
@NullMarked
package dev.holdfast.connections;

import org.jspecify.annotations.NullMarked;
