/**
 * Reconciles DistributedLocks: creates the objects that a lock needs in its namespace, routes traffic to its holders,
 * and writes its status.
 */
@NullMarked
package dev.holdfast.operator.lock;

import org.jspecify.annotations.NullMarked;
