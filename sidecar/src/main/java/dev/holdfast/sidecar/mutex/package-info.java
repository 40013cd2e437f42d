/**
 * The keys of Mutex locks, which an application acquires, renews and releases on demand. {@link KeyLease} combines the
 * engine's lease with the application's own renewal deadline. Nothing in this package blocks.
 */
@NullMarked
package dev.holdfast.sidecar.mutex;

import org.jspecify.annotations.NullMarked;
