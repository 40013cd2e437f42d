/** Shared helpers for the Kubernetes API: managed objects, Secrets, patches, conditions, Events, labels and errors. */
@NullMarked
package dev.holdfast.operator.api;

import org.jspecify.annotations.NullMarked;
