/** Tests the files that outlive a sidecar. */
@NullMarked
package dev.holdfast.sidecar.state;

import org.jspecify.annotations.NullMarked;
