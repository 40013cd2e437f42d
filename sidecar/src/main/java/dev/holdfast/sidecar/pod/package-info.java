/**
 * Tracks this pod's lifecycle: its start, its health and its termination. {@link dev.holdfast.sidecar.pod.StartPolicy}
 * holds all behavior that depends on the annotation {@code holdfast.dev/start}.
 */
@NullMarked
package dev.holdfast.sidecar.pod;

import org.jspecify.annotations.NullMarked;
