/** The files that outlive this process, so that the next sidecar in this pod continues where this one has stopped. */
@NullMarked
package dev.holdfast.sidecar.state;

import org.jspecify.annotations.NullMarked;
