package dev.holdfast.jdbc;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;

/** The questions that the fence asks PostgreSQL, on a connection of the wrapped DataSource. */
record Session(Connection connection) {

    private static final String TOKEN = "SELECT token FROM fence WHERE lock = ?";

    /** The advisory lock is for {@link Takeover}, and the setting for {@link #hasLockedAToken}. */
    private static final String LOCK = """
            SELECT pg_advisory_xact_lock_shared(?), set_config('holdfast.locked', 'on', true)
            FROM fence WHERE lock = ? AND token = ? FOR SHARE
            """;

    /** A transaction gets an id with its first write. Even a read-only one may write to temporary tables. */
    private static final String HAS_ONLY_READ = """
            SELECT current_setting('transaction_read_only')::boolean AND CASE
                WHEN txid_current_if_assigned() IS NULL THEN true
                ELSE (SELECT coalesce(bool_and(c.relpersistence IS NOT DISTINCT FROM 't'), false)
                    FROM pg_locks l LEFT JOIN pg_class c ON c.oid = l.relation
                    WHERE l.pid = pg_backend_pid() AND l.locktype = 'relation' AND l.mode <> 'AccessShareLock')
                END
            """;

    /** Returns the stored token of a lock, or the smallest number if it has none. */
    long token(String lock) throws SQLException {
        try (PreparedStatement query = connection.prepareStatement(TOKEN)) {
            query.setString(1, lock);
            try (ResultSet row = query.executeQuery()) {
                return row.next() ? row.getLong(1) : Long.MIN_VALUE;
            }
        }
    }

    /**
     * Returns whether the token is the stored one. If so, no newer token can be stored until this transaction ends. Other
     * transactions of the same holder do not wait.
     */
    boolean lock(Fence fence) throws SQLException {
        try (PreparedStatement lock = connection.prepareStatement(LOCK)) {
            lock.setLong(1, fence.mark());
            lock.setString(2, fence.lock());
            lock.setLong(3, fence.token());
            try (ResultSet row = lock.executeQuery()) {
                return row.next();
            }
        }
    }

    boolean hasLockedAToken() throws SQLException {
        return ask("SELECT current_setting('holdfast.locked', true) = 'on'");
    }

    /** Whether the transaction is read-only, and has written nothing. SQL can switch that mode in both directions. */
    boolean hasOnlyRead() throws SQLException {
        return ask(HAS_ONLY_READ);
    }

    boolean isReplica() throws SQLException {
        return ask("SELECT pg_is_in_recovery()");
    }

    /** Makes the transaction read-only. Not with setReadOnly, which an option of the driver can disable. */
    void forbidWrites() throws SQLException {
        try (Statement setting = connection.createStatement()) {
            setting.execute("SET TRANSACTION READ ONLY");
        }
    }

    /** Does both in one round trip. */
    boolean forbidWritesAndAskIfReplica() throws SQLException {
        try (Statement both = connection.createStatement()) {
            both.execute("SET TRANSACTION READ ONLY; SELECT pg_is_in_recovery()");
            both.getMoreResults();
            try (ResultSet answer = both.getResultSet()) {
                return answer.next() && answer.getBoolean(1);
            }
        }
    }

    boolean hasConformingStrings() throws SQLException {
        return ask("SELECT current_setting('standard_conforming_strings')::boolean");
    }

    private boolean ask(String sql) throws SQLException {
        try (PreparedStatement question = connection.prepareStatement(sql);
                ResultSet answer = question.executeQuery()) {
            return answer.next() && answer.getBoolean(1);
        }
    }
}
