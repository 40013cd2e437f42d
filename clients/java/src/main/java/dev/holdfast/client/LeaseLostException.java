package dev.holdfast.client;

import org.jspecify.annotations.Nullable;

/**
 * Thrown if a lease was lost before its work had ended. Another process may have started the same work. If the work
 * threw an exception, it is the cause of this one.
 */
public final class LeaseLostException extends HoldfastException {

    final transient Lease lease;

    LeaseLostException(Lease lease, String message, @Nullable Throwable cause) {
        super(message, cause);
        this.lease = lease;
    }
}
