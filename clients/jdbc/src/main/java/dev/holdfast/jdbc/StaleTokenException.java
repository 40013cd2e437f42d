package dev.holdfast.jdbc;

import java.sql.SQLNonTransientException;

/**
 * Thrown when a fencing token is stale, because a newer holder of the same lock has used this database, or because
 * its lease has ended before the work could start. The transaction commits nothing, and the work must stop.
 */
public final class StaleTokenException extends SQLNonTransientException {

    StaleTokenException(Fence fence) {
        super("a newer holder of " + fence.quotedName() + " has used this database, so token " + fence.token()
                + " is too old");
    }

    private StaleTokenException(String message) {
        super(message);
    }

    static StaleTokenException ofEndedLease(Fence fence) {
        return new StaleTokenException("the lease of " + fence.quotedName() + " with token " + fence.token()
                + " has ended, so its work does not start");
    }
}
