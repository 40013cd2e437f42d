/**
 * Adds Holdfast's sidecar to new pods that opted in, and refuses pods that cannot get it. {@code WebhookServer} is the
 * HTTPS endpoint, {@code AdmissionHandler} reads and writes reviews, and {@code PodInjector} decides. {@code
 * Refusals} has the reasons to refuse a pod. {@code LockBinding} gives new locks the nodes of their namespace, if it asks for its own.
 *
 * <p>While no replica answers, the API server's failure policy decides about new pods.
 */
@NullMarked
package dev.holdfast.operator.webhook;

import org.jspecify.annotations.NullMarked;
