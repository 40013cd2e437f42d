package dev.holdfast.redlock;

/** Thrown when a simulation detects that an invariant of the protocol is violated. */
final class Violation extends RuntimeException {

    private static final long serialVersionUID = 1;

    private final String brief;

    Violation(String what) {
        this(what, what);
    }

    Violation(Invariant broken, String what) {
        this(broken + ": " + what, broken.brokenBy(what));
    }

    private Violation(String message, String brief) {
        super(message, null, false, false);
        this.brief = brief;
    }

    /** The message without the invariant's meaning. */
    String brief() {
        return brief;
    }
}
