package dev.holdfast.jdbc;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLNonTransientException;
import java.sql.SQLTransientException;
import java.sql.Statement;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Fencing for PostgreSQL. A new holder waits half a second for the previous holder's transactions that have passed
 * their token check, and then terminates their sessions.
 */
final class PostgresSession extends FenceSession {

    /** The lock name column. Names are limited to 2,000 bytes, because an index entry holds about 2,700. */
    private static final LockNameColumn LOCK_NAME_COLUMN = new LockNameColumn("lock", "TEXT", "lock = ?", 2000);

    /** Returns the qualified name of the table {@code fence} if exactly one schema has it, and no row otherwise. */
    private static final String FIND_UNIQUE_FENCE_TABLE_SQL = """
            SELECT min(relnamespace::regnamespace::text) || '.fence' FROM pg_class
            WHERE relname = 'fence' AND relkind IN ('r', 'p', 'v', 'f') HAVING count(*) = 1
            """;

    /**
     * Upserts a newer token in its own transaction.
     *
     * <p>It uses READ COMMITTED, because at a stricter isolation level it would fail if another thread stored the same
     * token, and could make the transactions of other locks fail. An equal token is not written again, because
     * snapshots would see that as a concurrent update. The three statements are sent in one round trip, so the process
     * cannot stall between them.
     */
    private static final String STORE_TOKEN_IF_NEWER_SQL = """
            BEGIN ISOLATION LEVEL READ COMMITTED;
            INSERT INTO $table AS f (lock, token) SELECT ?, ? FROM set_config('lock_timeout', '500ms', true)
            ON CONFLICT (lock) DO UPDATE SET token = excluded.token WHERE f.token < excluded.token;
            COMMIT""";

    /**
     * Checks the token and takes a shared lock on its row. Returns no row if the check fails.
     *
     * <p>It also takes the advisory lock by which {@link #handleRowLockedByPreviousHolder} finds this session, and sets
     * the flag that {@link #mayHaveLeftoverTransaction} reads.
     *
     * <p>The {@code to_regclass} condition applies only to the default table name, {@code fence}. It fails the check if
     * this transaction's {@code search_path} resolves that name to a different table than {@link #resolveTable} found.
     * The next holder might store its token in that other table, where this check would miss it.
     */
    private static final String VERIFY_AND_LOCK_TOKEN_SQL = """
            SELECT pg_advisory_xact_lock_shared(?), set_config('holdfast.locked', 'on', true)
            FROM $table WHERE lock = ? AND token = ? AND coalesce(to_regclass('fence') = to_regclass(?), true) FOR SHARE
            """;

    /**
     * Terminates the sessions that have the given advisory lock. {@code pg_locks} splits its 64-bit key into two
     * columns.
     */
    private static final String TERMINATE_SESSIONS_WITH_ADVISORY_LOCK_SQL = """
            SELECT pg_terminate_backend(pid) FROM pg_locks
            WHERE locktype = 'advisory' AND objsubid = 1 AND ((classid::bigint << 32) | objid::bigint) = ?
                AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
            """;

    /**
     * Tests whether the transaction is read-only and has written nothing except temporary tables, which even a
     * read-only transaction may do. A transaction gets its ID at its first write, so one without an ID has written
     * nothing.
     */
    private static final String IS_READ_ONLY_AND_HAS_NOT_WRITTEN_SQL = """
            SELECT current_setting('transaction_read_only')::boolean AND CASE
                WHEN txid_current_if_assigned() IS NULL THEN true
                ELSE (SELECT coalesce(bool_and(c.relpersistence IS NOT DISTINCT FROM 't'), false)
                    FROM pg_locks l LEFT JOIN pg_class c ON c.oid = l.relation
                    WHERE l.pid = pg_backend_pid() AND l.locktype = 'relation' AND l.mode <> 'AccessShareLock')
                END
            """;

    private static final Pattern TRANSACTION_SETUP_STATEMENT = Pattern.compile("(SET|RESET|SHOW|LOCK|BEGIN|START) ");
    private static final Pattern NON_TRANSACTIONAL_STATEMENT = Pattern.compile(
            "(CREATE (UNIQUE )?INDEX|DROP INDEX|REINDEX \\w+) CONCURRENTLY |VACUUM |ALTER SYSTEM |(CREATE|DROP) (DATABASE|TABLESPACE) ");

    /** The number of lock timeouts after which a new holder gives up, if its role may not terminate other sessions. */
    private static final int MAX_LOCK_TIMEOUTS_WITHOUT_TERMINATE_PRIVILEGE = 6;

    // PostgreSQL's SQLSTATE codes.
    private static final String LOCK_TIMEOUT_SQL_STATE = "55P03";
    private static final String INSUFFICIENT_PRIVILEGE_SQL_STATE = "42501";
    private static final String FAILED_TRANSACTION_SQL_STATE = "25P02";

    PostgresSession(Connection connection) {
        super(connection, LOCK_NAME_COLUMN);
    }

    /**
     * Qualifies the default table name, {@code fence}, with its schema, so that all holders use the same table
     * regardless of their {@code search_path}. If several schemas have a table of that name, two holders might pick
     * different schemas. So the name then stays unqualified, and each token check uses the table that its transaction's
     * {@code search_path} finds.
     */
    @Override
    FenceTable resolveTable(FenceTable table) throws SQLException {
        if (!table.isDefault()) {
            return table;
        }
        try (PreparedStatement query = connection.prepareStatement(FIND_UNIQUE_FENCE_TABLE_SQL);
                ResultSet row = query.executeQuery()) {
            return row.next() ? new FenceTable(row.getString(1), true) : table;
        }
    }

    @Override
    boolean mayHaveLeftoverTransaction() throws SQLException {
        try {
            return queryBoolean("SELECT current_setting('holdfast.locked', true) = 'on'");
        } catch (SQLException e) {
            if (sqlState(e).equals(FAILED_TRANSACTION_SQL_STATE)) {
                return true;
            }
            throw e;
        }
    }

    @Override
    void storeTokenIfNewer(Fence fence, boolean hasRow) throws SQLException {
        try (PreparedStatement statement =
                connection.prepareStatement(fence.table().substituteInto(STORE_TOKEN_IF_NEWER_SQL))) {
            statement.setString(1, rowKey(fence));
            statement.setLong(2, fence.token());
            statement.execute();
        } catch (SQLException e) {
            try {
                execute("ROLLBACK");
            } catch (SQLException broken) {
                e.addSuppressed(broken);
            }
            throw e;
        }
    }

    @Override
    boolean isTokenWriteConflict(SQLException e) {
        return sqlState(e).startsWith("40");
    }

    @Override
    boolean isLockTimeout(SQLException e) {
        return sqlState(e).equals(LOCK_TIMEOUT_SQL_STATE);
    }

    @Override
    void handleRowLockedByPreviousHolder(Fence previous, int timeoutCount, SQLException timeout) throws SQLException {
        try (PreparedStatement terminate = connection.prepareStatement(TERMINATE_SESSIONS_WITH_ADVISORY_LOCK_SQL)) {
            terminate.setLong(1, previous.advisoryLockKey());
            terminate.execute();
        } catch (SQLException e) {
            if (!sqlState(e).equals(INSUFFICIENT_PRIVILEGE_SQL_STATE)) {
                throw e;
            }
            if (timeoutCount >= MAX_LOCK_TIMEOUTS_WITHOUT_TERMINATE_PRIVILEGE) {
                throw new SQLTransientException(
                        "the last holder of " + previous.quotedName()
                                + " has a transaction open, and this role may not end"
                                + " its session; use one role in all pods, grant pg_signal_backend,"
                                + " or set idle_in_transaction_session_timeout",
                        LOCK_TIMEOUT_SQL_STATE,
                        e);
            }
        }
    }

    /**
     * Checks the token and locks its row in shared mode, so transactions of the same holder do not block each other.
     * With a stale token, no row matches and nothing is locked.
     */
    @Override
    void verifyAndLockToken(Fence fence) throws SQLException {
        FenceTable table = fence.table();
        try (PreparedStatement lock = connection.prepareStatement(table.substituteInto(VERIFY_AND_LOCK_TOKEN_SQL))) {
            lock.setLong(1, fence.advisoryLockKey());
            lock.setString(2, rowKey(fence));
            lock.setLong(3, fence.token());
            lock.setString(4, table.isDefault() ? table.name() : null);
            try (ResultSet row = lock.executeQuery()) {
                if (row.next()) {
                    return;
                }
            }
        } catch (SQLException e) {
            throw translateMissingTableError(e, fence);
        }
        throw tokenMismatchError(fence, readStoredToken(fence));
    }

    @Override
    SqlText split(String sql) throws SQLException {
        SqlText text = SqlText.of(sql, SqlSyntax.POSTGRES);
        if (sql.indexOf('\\') < 0) {
            return text;
        }
        SqlText escaped = SqlText.of(sql, SqlSyntax.POSTGRES_WITH_ESCAPES);
        return escaped.equals(text) || queryBoolean("SELECT current_setting('standard_conforming_strings')::boolean")
                ? text
                : escaped;
    }

    @Override
    void validateStatements(SqlText text, String sql) throws SQLException {
        if (text.anyStatementStartsWith(NON_TRANSACTIONAL_STATEMENT)) {
            throw new SQLNonTransientException("PostgreSQL runs this statement only outside a transaction, where no"
                    + " token can be checked; run it outside FencedDataSource.run: " + sql);
        }
    }

    @Override
    boolean hasOnlyTransactionSetupStatements(SqlText text) {
        return !text.statements().isEmpty() && text.allStatementsStartWith(TRANSACTION_SETUP_STATEMENT);
    }

    /**
     * Whether the transaction is read-only and has written nothing but temporary tables. It queries the server instead
     * of the driver, because SQL can turn read-only mode on or off.
     */
    @Override
    boolean isReadOnlyAndHasNotWritten() throws SQLException {
        return queryBoolean(IS_READ_ONLY_AND_HAS_NOT_WRITTEN_SQL);
    }

    /**
     * Makes the transaction read-only with SQL, because a driver option can disable {@code setReadOnly}. Also rejects a
     * lagging replica, unless the statement is only a setup statement.
     */
    @Override
    void beginReadOnlyTransaction(List<Fence> fences, boolean isSetupOnly) throws SQLException {
        if (isSetupOnly) {
            execute("SET TRANSACTION READ ONLY");
            return;
        }
        try (Statement both = connection.createStatement()) { // Sends both statements in one round trip.
            both.execute("SET TRANSACTION READ ONLY; SELECT pg_is_in_recovery()");
            both.getMoreResults();
            try (ResultSet isReplica = both.getResultSet()) {
                if (isReplica.next() && isReplica.getBoolean(1)) {
                    requireTokensOnReplica(fences);
                }
            }
        }
    }

    @Override
    boolean mayHaveWrittenDespiteReadOnly() throws SQLException {
        return !isReadOnlyAndHasNotWritten();
    }

    @Override
    void rejectLaggingReplica(List<Fence> fences) throws SQLException {
        if (queryBoolean("SELECT pg_is_in_recovery()")) {
            requireTokensOnReplica(fences);
        }
    }

    private void requireTokensOnReplica(List<Fence> fences) throws SQLException {
        for (Fence fence : fences) {
            if (readStoredToken(fence) < fence.token()) {
                throw new SQLTransientException(
                        "this replica may lack writes of the last holder of " + fence.quotedName()
                                + ", because it does not have token " + fence.token()
                                + " yet; in FencedDataSource.run, read from the primary");
            }
        }
    }
}
