package dev.holdfast.sidecar.request;

import java.util.function.Supplier;

/**
 * A mistake in a request. The caller gets status 400 with the message, so the message says what to send instead. Any
 * other exception is a bug of the sidecar, which is logged and gets status 500.
 */
public final class BadRequestException extends IllegalArgumentException {

    private static final long serialVersionUID = 1;

    public BadRequestException(String message) {
        super(message);
    }

    public BadRequestException(String message, Throwable cause) {
        super(message, cause);
    }

    /**
     * Calls the engine or a library, which refuses a value of the request with an {@link IllegalArgumentException}. Pass
     * only the call that checks the value, or a bug in the other code would be blamed on the caller.
     */
    public static <T> T ifRefused(Supplier<T> check) {
        try {
            return check.get();
        } catch (IllegalArgumentException e) {
            throw new BadRequestException(String.valueOf(e.getMessage()), e);
        }
    }
}
