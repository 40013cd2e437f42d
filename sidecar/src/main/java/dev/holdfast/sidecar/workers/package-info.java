/**
 * Which process of this pod works under each term. A worker is one call of a client's {@code lead} or {@code runShards}.
 * Nothing here has a thread or knows HTTP.
 */
@NullMarked
package dev.holdfast.sidecar.workers;

import org.jspecify.annotations.NullMarked;
