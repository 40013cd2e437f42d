package dev.holdfast.client;

import org.jspecify.annotations.Nullable;

/** Thrown if a call was rejected, or if the sidecar did not respond. The message says what to do. */
public class HoldfastException extends RuntimeException {

    HoldfastException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
