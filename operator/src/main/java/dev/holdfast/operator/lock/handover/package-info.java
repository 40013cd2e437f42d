/**
 * Moves a lock within one cluster: to a ready pod, off a cordoned Kubernetes node, to the newest revision, or to a preferred pod.
 * {@code Succession} ranks the pods and decides. {@code HandoverRequester} writes the request into the holder's pod, whose sidecar carries it out.
 */
@NullMarked
package dev.holdfast.operator.lock.handover;

import org.jspecify.annotations.NullMarked;
