package dev.holdfast.operator.webhook;

import dev.holdfast.operator.webhook.Injection.Deny;

/** Thrown to deny a pod's admission. Only {@link Refusals} creates instances. */
final class Refusal extends Exception {
    private static final long serialVersionUID = 1;

    private final Deny.Reason reason;
    private final String text;

    Refusal(Deny.Reason reason, String text) {
        super(text);
        this.reason = reason;
        this.text = text;
    }

    Deny denial() {
        return new Deny(reason, text);
    }
}
