/**
 * Builds the contents of the sidecar's image other than its jar: a Java runtime, the JVM options, and an AOT cache from
 * a training run.
 */
@NullMarked
package dev.holdfast.sidecar.image;

import org.jspecify.annotations.NullMarked;
