/** Tests how the sidecar follows its pod. */
@NullMarked
package dev.holdfast.sidecar.pod;

import org.jspecify.annotations.NullMarked;
