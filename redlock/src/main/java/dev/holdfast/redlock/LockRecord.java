package dev.holdfast.redlock;

/**
 * The record of a lock on one node, which every client can read. Operation numbers come from the sender and rise, so a
 * record that was renewed or taken over never equals an earlier one.
 *
 * @param attempt the attempt that has the lock, {@link #FREE}, {@link #KEPT}, or {@code ~w} if the lock is reserved for
 *     the waiter w
 * @param operation the number of the operation that wrote this record. For {@link #KEPT}, the wall time at which the
 *     record ends
 * @param leaseMillis how long another client must see the record unchanged before it may take the lock
 * @hidden
 */
public record LockRecord(String attempt, long operation, long leaseMillis) {

    static final String FREE = "-";

    /** No attempt has the lock, but the node still refuses it. */
    static final String KEPT = "!";

    boolean isFree() {
        return attempt.equals(FREE);
    }

    boolean isKept() {
        return attempt.equals(KEPT);
    }

    boolean isReservedFor(String waiter) {
        return attempt.length() == waiter.length() + 1 && attempt.charAt(0) == '~' && attempt.endsWith(waiter);
    }

    /** Neither free, nor kept, nor reserved. */
    boolean isHeld() {
        return !isFree() && !isKept() && attempt.charAt(0) != '~';
    }
}
