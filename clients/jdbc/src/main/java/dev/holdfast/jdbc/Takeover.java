package dev.holdfast.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLNonTransientException;
import java.util.function.BooleanSupplier;

/**
 * Stores the fencing token of a new holder, in a separate transaction before the work starts. If the work's own
 * transaction stored it, a previous holder could still commit changes that this transaction does not see.
 *
 * <p>Transactions of the previous holder that have passed their token check hold a lock on the token's row. They get a
 * short time to commit. After that, their sessions are terminated if the database allows it, because their process may
 * be stalled.
 */
final class Takeover {

    /**
     * The maximum number of attempts to store a token. A few are enough, because an attempt only loses to another
     * holder or thread, whose token the next attempt reads.
     */
    private static final int ATTEMPTS = 8;

    private final Connection connection;
    private final Session session;

    Takeover(Connection connection) throws SQLException {
        this.connection = connection;
        this.session = Session.of(connection);
    }

    /**
     * Stores the token, and blocks until it is committed. Retries after a lock timeout only while {@code isHeld} is
     * true.
     *
     * @return the fence, with the resolved name of the table that stores the token
     */
    @SuppressWarnings("try") // The resource only restores auto-commit.
    Fence run(Fence wanted, BooleanSupplier isHeld) throws SQLException {
        boolean autoCommit = connection.getAutoCommit();
        if (!autoCommit) {
            leaveTransaction();
        }
        try (Session.Ending end = () -> {
            if (!autoCommit) {
                connection.setAutoCommit(false);
            }
        }) {
            Fence fence = new Fence(wanted.lock(), wanted.token(), session.locate(wanted.table()));
            store(fence, isHeld);
            return fence;
        }
    }

    /**
     * Whether the fence's token, or a newer one, is stored in the database of an idle connection. Leaves no transaction
     * open.
     */
    @SuppressWarnings("try") // The resource only ends the read.
    static boolean finds(Fence fence, Connection connection) {
        try (Session.Ending end = () -> {
            if (!connection.getAutoCommit()) {
                connection.rollback();
            }
        }) {
            return Session.of(connection).token(fence) >= fence.token();
        } catch (SQLException e) {
            return false; // This database has no such table.
        }
    }

    private void leaveTransaction() throws SQLException {
        boolean mayHaveLeftOver = session.mayHaveLeftOver();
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

    private void store(Fence fence, BooleanSupplier isHeld) throws SQLException {
        SQLException conflict = null;
        int attempts = 0;
        int waits = 0;
        while (true) {
            long stored = session.token(fence);
            if (stored == fence.token()) {
                return; // Already stored. Updating it again would block on this holder's own transactions.
            }
            if (stored > fence.token()) {
                throw new StaleTokenException(fence);
            }
            if (attempts == ATTEMPTS) {
                throw session.notKept(fence, conflict);
            }
            try {
                session.raise(fence, stored != Session.NONE);
                attempts++;
            } catch (SQLException e) {
                if (session.isConflict(e)) {
                    conflict = e;
                    attempts++;
                } else if (session.isLockTimeout(e) && isHeld.getAsBoolean()) {
                    waits++;
                    session.dislodge(new Fence(fence.lock(), stored, fence.table()), waits, e);
                } else {
                    throw e;
                }
            }
        }
    }
}
