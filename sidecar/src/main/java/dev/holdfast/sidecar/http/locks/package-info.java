/**
 * The locks that this pod serves, and their workers. A route looks up its lock in {@code Locks}, and renders it with
 * {@code LockState} or {@code ShardState}.
 */
@NullMarked
package dev.holdfast.sidecar.http.locks;

import org.jspecify.annotations.NullMarked;
