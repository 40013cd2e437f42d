package dev.holdfast.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLNonTransientException;
import java.util.function.BooleanSupplier;

/**
 * Stores the token of a new holder, in its own transaction. If the work's transaction stored it, an old holder could
 * still commit changes that this transaction does not see.
 *
 * <p>Transactions of the last holder that have passed their check lock the token's row. They get a moment to commit. Then
 * their sessions are ended if the database allows that, because their process may be frozen.
 */
final class Takeover {

    /** Each race is lost to another holder or thread, whose token the next attempt reads. So few are enough. */
    private static final int ATTEMPTS = 8;

    private final Connection connection;
    private final Session session;

    Takeover(Connection connection) throws SQLException {
        this.connection = connection;
        this.session = Session.of(connection);
    }

    /**
     * Returns when the token is stored. Waits for other transactions only while the lock is held.
     *
     * @return the fence, with the table in which the token is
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

    /** Whether an idle connection can read this token. It stays idle. */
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
                connection.rollback(); // Enabling auto-commit would commit it.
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
                return; // Another update would wait for the transactions of this holder.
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
