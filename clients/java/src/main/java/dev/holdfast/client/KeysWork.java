package dev.holdfast.client;

import java.util.Map;

/**
 * Work that may run only while several keys are held. Its thread is interrupted when the work has to stop.
 *
 * @param <E> the exception that the work may throw
 */
@FunctionalInterface
public interface KeysWork<E extends Exception> {

    /**
     * Does the work.
     *
     * @param leases by key, each with its own fencing token. The keys are released together when the work has ended, so
     *     closing one of these releases nothing.
     */
    void run(Map<String, Lease> leases) throws E;
}
