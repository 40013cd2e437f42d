/**
 * Builds the parts of the sidecar's image besides its jar, which are a Java runtime, the Java options, and an archive
 * of classes from a training run.
 */
@NullMarked
package dev.holdfast.sidecar.image;

import org.jspecify.annotations.NullMarked;
