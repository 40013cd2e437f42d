package dev.holdfast.spring;

/** A {@link Locked} method has not run, because another caller held its key for the whole wait. */
public final class KeyHeldException extends RuntimeException {

    KeyHeldException(String message) {
        super(message);
    }
}
