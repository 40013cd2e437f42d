package dev.holdfast.client;

import org.jspecify.annotations.Nullable;

/** Thrown if a call was rejected, or if the sidecar did not respond. The message says what to do. */
public class HoldfastException extends RuntimeException {

    HoldfastException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }

    /** Returns the same error with a message that names its subject, such as a key. */
    HoldfastException about(String subject) {
        HoldfastException named = new HoldfastException(getMessage() + " (" + subject + ")", getCause());
        named.setStackTrace(getStackTrace());
        return named;
    }
}
