/**
 * The sidecar's HTTP API for the application in its pod, and its probes. Everything runs on event loops of Vert.x, so
 * nothing here may block. {@code ApiServer} and {@code HealthServer} put two kinds of classes together:
 *
 * <ul>
 *   <li><b>Transport</b> knows nothing of locks. {@code EarlySocket} listens, {@code Connections} and {@code Connection}
 *       bound the memory, and {@code Routes} finds the handler of a {@code Call}. {@code HostCheck}, {@code Decoding} and
 *       {@code Input} read a request. {@code EventStream} and {@code AnswerReceipt} follow a response.
 *   <li><b>Routes</b> know nothing of Netty. Each API has a class such as {@code LeaderRoutes}, {@code MutexRoutes} or
 *       {@code ShardRoutes}. They find their lock in {@code Locks}, and render it with {@code LockState} or {@code ShardState}.
 * </ul>
 */
@NullMarked
package dev.holdfast.sidecar.http;

import org.jspecify.annotations.NullMarked;
