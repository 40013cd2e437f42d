/**
 * The operator's HTTP servers. They limit the memory and connections that clients can occupy, because every pod can
 * reach them. {@code LimitedHttpServer} enforces the limits and chooses the connection to evict, {@code ClientConnection} tracks
 * the usage of one connection, and {@code Exchange} is one request with its response.
 */
@NullMarked
package dev.holdfast.operator.http;

import org.jspecify.annotations.NullMarked;
