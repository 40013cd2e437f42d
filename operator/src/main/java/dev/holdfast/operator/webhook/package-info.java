/**
 * The mutating admission webhook, which injects the sidecar into pods that opt in and rejects those that cannot run it.
 * {@code WebhookServer} is the HTTPS endpoint, {@code AdmissionHandler} parses reviews and builds responses, and
 * {@code PodInjector} decides on each pod. {@code PodRejections} contains the reasons for rejecting a pod.
 * {@code LockBinding} binds new locks to their namespace's dedicated node set, if the namespace requests one.
 *
 * <p>While no replica responds, the webhook configuration's failure policy decides whether new pods are admitted.
 */
@NullMarked
package dev.holdfast.operator.webhook;

import org.jspecify.annotations.NullMarked;
