/**
 * The transport layer, which is independent of locks.
 *
 * <p>{@code PreboundSocketTransport} binds the ports, {@code Connections} and {@code Connection} limit memory use, and
 * {@code Routes} dispatches each {@code Call} to its handler. {@code HostHeaderPolicy}, {@code RequestDecoding} and
 * {@code RequestParams} validate and parse requests. {@code EventStream} writes server-sent events, and
 * {@code UnreadResponseDetector} detects unread responses.
 */
@NullMarked
package dev.holdfast.sidecar.http.server;

import org.jspecify.annotations.NullMarked;
