package dev.holdfast.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLNonTransientException;
import java.util.function.BooleanSupplier;

/**
 * Stores the fencing token of a new holder, and commits it in a separate transaction before the work starts. If the
 * work's own transaction stored the token, a previous holder could still commit after that transaction has begun, and
 * the work would not see those changes.
 *
 * <p>Transactions of the previous holder that have passed their token check hold a lock on the token's row. They get a
 * short time to commit. After that, their sessions are terminated if the database allows it, because their process may
 * be stalled.
 */
final class TokenWriter {

    /**
     * The maximum number of attempts to store a token. A few are enough: an attempt normally fails only if another
     * holder or thread has stored its token first, and the next attempt reads that token.
     */
    private static final int MAX_STORE_ATTEMPTS = 8;

    private final Connection connection;
    private final FenceSession session;

    TokenWriter(Connection connection) throws SQLException {
        this.connection = connection;
        this.session = FenceSession.of(connection);
    }

    /**
     * Stores the token, and blocks until it is committed. Retries after a lock timeout only while {@code isHeld} is
     * true.
     *
     * @return the fence, with the resolved name of the table that stores the token
     */
    @SuppressWarnings("try") // The resource only restores auto-commit.
    Fence storeToken(Fence requested, BooleanSupplier isHeld) throws SQLException {
        boolean autoCommit = connection.getAutoCommit();
        if (!autoCommit) {
            switchToAutoCommit();
        }
        try (FenceSession.SqlCleanup end = () -> {
            if (!autoCommit) {
                connection.setAutoCommit(false);
            }
        }) {
            Fence fence = new Fence(requested.lockName(), requested.token(), session.resolveTable(requested.table()));
            storeWithRetries(fence, isHeld);
            return fence;
        }
    }

    /**
     * Whether the fence's token, or a newer one, is stored in the database of an idle connection. Leaves no transaction
     * open.
     */
    @SuppressWarnings("try") // The resource only ends the read.
    static boolean isSameOrNewerTokenStored(Fence fence, Connection connection) {
        try (FenceSession.SqlCleanup end = () -> {
            if (!connection.getAutoCommit()) {
                connection.rollback();
            }
        }) {
            return FenceSession.of(connection).readStoredToken(fence) >= fence.token();
        } catch (SQLException e) {
            return false; // This database has no such table.
        }
    }

    private void switchToAutoCommit() throws SQLException {
        boolean mayHaveLeftOver = session.mayHaveLeftoverTransaction();
        try {
            if (mayHaveLeftOver) {
                connection.rollback(); // Enabling auto-commit would commit the leftover transaction.
            }
            connection.setAutoCommit(true);
        } catch (SQLException e) {
            if (connection.isClosed()) {
                throw e;
            }
            throw new SQLNonTransientException(
                    "the token needs a transaction of its own, but the connection takes part in another, as with JTA;"
                            + " call FencedDataSource.run first, and begin the transaction inside it",
                    e);
        }
    }

    private void storeWithRetries(Fence fence, BooleanSupplier isHeld) throws SQLException {
        SQLException conflict = null;
        int attempts = 0;
        int timeoutCount = 0;
        while (true) {
            long stored = session.readStoredToken(fence);
            if (stored == fence.token()) {
                return; // Already stored. Updating it again would block on this holder's own transactions.
            }
            if (stored > fence.token()) {
                throw new StaleTokenException(fence);
            }
            if (attempts == MAX_STORE_ATTEMPTS) {
                throw session.tokenNotPersistedError(fence, conflict);
            }
            try {
                session.storeTokenIfNewer(fence, stored != FenceSession.NO_TOKEN);
                attempts++;
            } catch (SQLException e) {
                if (session.isTokenWriteConflict(e)) {
                    conflict = e;
                    attempts++;
                } else if (session.isLockTimeout(e) && isHeld.getAsBoolean()) {
                    timeoutCount++;
                    session.handleRowLockedByPreviousHolder(
                            new Fence(fence.lockName(), stored, fence.table()), timeoutCount, e);
                } else {
                    throw e;
                }
            }
        }
    }
}
