package dev.holdfast.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;

/**
 * A {@link Fence} (a lock name and its fencing token) whose token has yet to be stored in the database.
 *
 * @param isLockHeld checks whether this process still holds the lock, which it also does during a hand-over
 */
record PendingFence(Fence fence, BooleanSupplier isLockHeld) {

    /** Whether the list has a fence with the same lock name and token, in any table. */
    boolean isContainedIn(List<Fence> fences) {
        return fences.stream().anyMatch(other -> Fence.ROW_LOCKING_ORDER.compare(fence, other) == 0);
    }

    /**
     * Stores the tokens, and returns their fences with resolved table names. Each token gets its own transaction, so
     * that no row stays locked during the wait for another.
     */
    static List<Fence> storeAll(List<PendingFence> pendingFences, Connection connection) throws SQLException {
        TokenWriter tokenWriter = new TokenWriter(connection);
        List<Fence> stored = new ArrayList<>();
        for (PendingFence each : pendingFences) {
            stored.add(tokenWriter.storeToken(each.fence(), each.isLockHeld()));
        }
        return stored;
    }
}
