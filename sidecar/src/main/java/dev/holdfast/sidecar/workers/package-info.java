/**
 * Decides which process of this pod works under each term. A worker is one call of a client's {@code lead} or
 * {@code runShards}. Nothing in this package owns a thread or depends on HTTP.
 */
@NullMarked
package dev.holdfast.sidecar.workers;

import org.jspecify.annotations.NullMarked;
