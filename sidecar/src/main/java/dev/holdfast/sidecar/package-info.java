/** The sidecar's entry point and lifecycle. This is the only package that wires the subpackages together. */
@NullMarked
package dev.holdfast.sidecar;

import org.jspecify.annotations.NullMarked;
