/**
 * Moves a lock within one cluster: to the newest revision, off a cordoned machine, or to a preferred pod. {@code Succession}
 * ranks the pods and decides. {@code Handover} writes the request into the holder's pod, whose sidecar carries it out.
 */
@NullMarked
package dev.holdfast.operator.lock.handover;

import org.jspecify.annotations.NullMarked;
