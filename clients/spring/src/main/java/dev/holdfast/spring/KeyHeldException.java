package dev.holdfast.spring;

/** Thrown when a {@link Locked} method did not run, because another caller held its key for the whole wait. */
public final class KeyHeldException extends RuntimeException {

    KeyHeldException(String message) {
        super(message);
    }
}
