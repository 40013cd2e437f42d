package dev.holdfast.operator.webhook;

import dev.holdfast.operator.webhook.InjectionDecision.Deny;

/** Thrown to deny a pod's admission. Only {@link PodRejections} creates instances. */
final class PodRejectedException extends Exception {
    private static final long serialVersionUID = 1;

    private final Deny.Reason reason;
    private final String denialMessage;

    PodRejectedException(Deny.Reason reason, String denialMessage) {
        super(denialMessage);
        this.reason = reason;
        this.denialMessage = denialMessage;
    }

    Deny toDenial() {
        return new Deny(reason, denialMessage);
    }
}
