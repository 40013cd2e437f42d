/** State that is persisted across sidecar restarts, so that the next process in this pod can resume the leases. */
@NullMarked
package dev.holdfast.sidecar.state;

import org.jspecify.annotations.NullMarked;
