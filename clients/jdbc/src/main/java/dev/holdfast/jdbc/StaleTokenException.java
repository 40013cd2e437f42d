package dev.holdfast.jdbc;

import java.sql.SQLNonTransientException;

/**
 * Thrown when a fencing token is stale, because a newer holder of the same lock has used this database. The transaction
 * commits nothing, and the work must stop.
 */
public final class StaleTokenException extends SQLNonTransientException {

    StaleTokenException(Fence fence) {
        super("a newer holder of " + fence.lockName() + " has used this database, so token " + fence.token()
                + " is too old");
    }
}
