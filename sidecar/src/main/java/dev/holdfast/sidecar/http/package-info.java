/**
 * The sidecar's HTTP API for the application in its pod, and its probes. Everything runs on Vert.x event loops, so
 * nothing here may block. {@code ApiServer} and {@code HealthServer} combine two layers:
 *
 * <ul>
 *   <li><b>The transport layer</b> is independent of locks. {@code PreboundSocketTransport} binds the ports, {@code Connections}
 *       and {@code Connection} limit memory use, and {@code Routes} dispatches each {@code Call} to its handler.
 *       {@code HostHeaderPolicy}, {@code RequestDecoding} and {@code RequestParams} validate and parse requests. {@code EventStream} writes
 *       server-sent events, and {@code UnreadResponseDetector} detects unread responses.
 *   <li><b>The route handlers</b> are independent of Netty. Each API has a class such as {@code LeaderRoutes},
 *       {@code MutexRoutes} or {@code ShardRoutes}. They look up their lock in {@code Locks}, and render it with
 *       {@code LockState} or {@code ShardState}.
 * </ul>
 */
@NullMarked
package dev.holdfast.sidecar.http;

import org.jspecify.annotations.NullMarked;
