/** Decides which pods get a lock's traffic, and which pods Kubernetes cannot reach. */
@NullMarked
package dev.holdfast.operator.lock.routing;

import org.jspecify.annotations.NullMarked;
