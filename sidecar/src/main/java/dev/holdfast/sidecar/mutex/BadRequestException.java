package dev.holdfast.sidecar.mutex;

import java.util.function.Supplier;

/**
 * Signals an invalid request. The client gets status 400 with the message, so the message should say what to send
 * instead. Any other exception counts as a bug in the sidecar, is logged, and results in status 500.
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
     * Runs engine or library code that validates a request value, and converts its {@link IllegalArgumentException} to
     * this exception. Wrap only the validating call, or a bug in other code would be reported as the client's error.
     */
    public static <T> T wrapValidation(Supplier<T> check) {
        try {
            return check.get();
        } catch (IllegalArgumentException e) {
            throw new BadRequestException(String.valueOf(e.getMessage()), e);
        }
    }
}
