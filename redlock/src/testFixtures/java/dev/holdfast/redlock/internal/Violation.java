package dev.holdfast.redlock.internal;

/** Thrown when a simulation detects that an invariant of the protocol is violated. */
public final class Violation extends RuntimeException {

    private static final long serialVersionUID = 1;

    private final String shortMessage;

    Violation(String what) {
        this(what, what);
    }

    Violation(Invariant broken, String what) {
        this(broken + ": " + what, broken.describeViolation(what));
    }

    private Violation(String message, String shortMessage) {
        super(message, null, false, false);
        this.shortMessage = shortMessage;
    }

    /** The message without the invariant's meaning. */
    String shortMessage() {
        return shortMessage;
    }
}
