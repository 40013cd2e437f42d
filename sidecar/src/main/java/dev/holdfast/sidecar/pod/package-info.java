/**
 * How this pod starts, how well it runs, and when it ends. {@link dev.holdfast.sidecar.pod.StartPolicy} has all that depends on the
 * annotation {@code holdfast.dev/start}.
 */
@NullMarked
package dev.holdfast.sidecar.pod;

import org.jspecify.annotations.NullMarked;
