package dev.holdfast.jdbc;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.sql.SQLNonTransientException;
import java.sql.SQLTransientException;
import java.util.function.BooleanSupplier;

/**
 * Stores the token of a new holder, in its own transaction. If the work's transaction stored it, an old holder could
 * still commit changes that this transaction does not see.
 *
 * <p>Transactions of the last holder that have passed their check lock the token's row. They get half a second to
 * commit. Then their sessions are ended, because their process may be frozen.
 */
final class Takeover {

    private static final String RAISE = """
            INSERT INTO fence (lock, token) SELECT ?, ? FROM set_config('lock_timeout', '500ms', true)
            ON CONFLICT (lock) DO UPDATE SET token = excluded.token WHERE fence.token <= excluded.token
            """;

    /** PostgreSQL shows the key of an advisory lock in two halves. */
    private static final String END_SESSIONS = """
            SELECT pg_terminate_backend(pid) FROM pg_locks
            WHERE locktype = 'advisory' AND objsubid = 1 AND ((classid::bigint << 32) | objid::bigint) = ?
                AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
            """;

    /** How often the wait may time out if this role may not end the sessions. */
    private static final int ATTEMPTS_WITHOUT_THE_RIGHT = 6;

    // Error codes of PostgreSQL.
    private static final String LOCK_TIMEOUT = "55P03";
    private static final String NOT_ALLOWED = "42501";
    private static final String FAILED_TRANSACTION = "25P02";

    private final Connection connection;
    private final Session session;
    private final Fence fence;

    Takeover(Connection connection, Fence fence) {
        this.connection = connection;
        this.session = new Session(connection);
        this.fence = fence;
    }

    /** Returns when the token is stored. Waits for other transactions only while the lock is held. */
    void run(BooleanSupplier isHeld) throws SQLException {
        boolean autoCommit = connection.getAutoCommit();
        if (!autoCommit) {
            leaveTransaction();
        }
        try {
            store(isHeld);
        } finally {
            if (!autoCommit) {
                connection.setAutoCommit(false);
            }
        }
    }

    private void leaveTransaction() throws SQLException {
        boolean isLeftOver = isLeftOver();
        try {
            if (isLeftOver) {
                connection.rollback();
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

    /** Whether the pool has kept a transaction that guarded work left open. Enabling auto-commit would commit it. */
    private boolean isLeftOver() throws SQLException {
        try {
            return session.hasLockedAToken();
        } catch (SQLException e) {
            if (FAILED_TRANSACTION.equals(e.getSQLState())) {
                return true;
            }
            throw e;
        }
    }

    private void store(BooleanSupplier isHeld) throws SQLException {
        for (int attempt = 1; ; attempt++) {
            long stored = session.token(fence.lock());
            if (stored == fence.token()) {
                return; // Another update would wait for the transactions of this holder.
            }
            try {
                if (stored > fence.token() || !raise()) {
                    throw new StaleTokenException(fence);
                }
                return;
            } catch (SQLException e) {
                if (!LOCK_TIMEOUT.equals(e.getSQLState()) || !isHeld.getAsBoolean()) {
                    throw e;
                }
            }
            endSessions(new Fence(fence.lock(), stored), attempt);
        }
    }

    private boolean raise() throws SQLException {
        try (PreparedStatement raise = connection.prepareStatement(RAISE)) {
            raise.setString(1, fence.lock());
            raise.setLong(2, fence.token());
            return raise.executeUpdate() > 0;
        }
    }

    private void endSessions(Fence last, int attempt) throws SQLException {
        try (PreparedStatement end = connection.prepareStatement(END_SESSIONS)) {
            end.setLong(1, last.mark());
            end.execute();
        } catch (SQLException e) {
            if (!NOT_ALLOWED.equals(e.getSQLState())) {
                throw e;
            }
            if (attempt >= ATTEMPTS_WITHOUT_THE_RIGHT) {
                throw new SQLTransientException(
                        "the last holder of " + fence.lock() + " has a transaction open, and this role may not end"
                                + " its session; use one role in all pods, grant pg_signal_backend,"
                                + " or set idle_in_transaction_session_timeout",
                        LOCK_TIMEOUT,
                        e);
            }
        }
    }
}
