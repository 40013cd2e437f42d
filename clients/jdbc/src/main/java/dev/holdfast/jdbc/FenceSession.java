package dev.holdfast.jdbc;

import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.sql.SQLNonTransientException;
import java.sql.SQLTransientException;
import java.sql.Statement;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The database-specific operations that fencing needs, bound to one connection of the wrapped DataSource. Each
 * supported database has a subclass. The default implementations assume a database that has only row locks.
 */
abstract sealed class FenceSession permits PostgresSession, MySqlSession, H2Session {

    /** The value returned as the token of a lock that has no row in the fence table. */
    static final long NO_TOKEN = Long.MIN_VALUE;

    /**
     * The number of lock timeouts after which a new holder gives up storing its token. Such a timeout occurs while a
     * transaction of the previous holder locks the token's row.
     */
    private static final int MAX_ROW_LOCK_TIMEOUTS_WHEN_STORING_TOKEN = 2;

    /** The SQLSTATE codes with which the supported databases report a missing table or schema. */
    private static final Set<String> MISSING_TABLE_SQL_STATES =
            Set.of("42P01", "3F000", "42S02", "42S03", "42S04", "90079", "3D000");

    private static final String QUALIFY_TABLE_HINT =
            "name the table with its schema, as in new FencedDataSource(pool, \"public.fence\")";

    /**
     * The column of the fence table that holds the lock name.
     *
     * @param name the column's SQL identifier
     * @param sqlType the recommended SQL type
     * @param whereCondition the WHERE condition that selects a row, with the lock name as its only parameter
     * @param maxNameBytes the maximum length of a lock name, in UTF-8 bytes. It must be the same in all library versions.
     */
    record LockNameColumn(String name, String sqlType, String whereCondition, int maxNameBytes) {}

    final Connection connection;
    private final LockNameColumn lockNameColumn;

    FenceSession(Connection connection, LockNameColumn column) {
        this.connection = connection;
        this.lockNameColumn = column;
    }

    /**
     * Returns the implementation for the connection's database. Rejects other databases, because fencing depends on
     * knowing their locking and their implicit commits.
     */
    static FenceSession of(Connection connection) throws SQLException {
        DatabaseMetaData database = connection.getMetaData();
        String product = database.getDatabaseProductName();
        if (product.equals("PostgreSQL") || product.equals("EnterpriseDB")) {
            return new PostgresSession(connection);
        }
        if (product.equals("MySQL") || product.equals("MariaDB")) {
            return new MySqlSession(
                    connection, database.getDatabaseProductVersion().contains("MariaDB"));
        }
        if (product.equals("H2") && database.getDatabaseMajorVersion() >= 2) {
            return new H2Session(connection);
        }
        throw unsupportedDatabaseError(product + " " + database.getDatabaseProductVersion()
                + ", because it knows only PostgreSQL, MySQL, MariaDB, and H2 from version 2");
    }

    static SQLException unsupportedDatabaseError(String databaseAndReason) {
        return new SQLFeatureNotSupportedException("FencedDataSource cannot keep a stalled holder out of "
                + databaseAndReason + "; run the UPDATE of examples/fencing/portable.sql in each transaction instead");
    }

    // Operations that store a new holder's token.

    /**
     * Returns the fence table under the name that the token checks will use, which a subclass may qualify with its
     * schema.
     */
    FenceTable resolveTable(FenceTable table) throws SQLException {
        return table;
    }

    /** Whether the pooled connection may still be in a transaction that earlier guarded work left open. */
    boolean mayHaveLeftoverTransaction() throws SQLException {
        return true;
    }

    /** Returns the stored token of a lock, or {@link #NO_TOKEN}. */
    final long readStoredToken(Fence fence) throws SQLException {
        return readStoredToken(fence, "");
    }

    /** Stores the token in auto-commit mode, unless the row meanwhile holds an equal or greater one. */
    void storeTokenIfNewer(Fence fence, boolean hasRow) throws SQLException {
        String sql = hasRow
                ? "UPDATE $table SET token = ? WHERE " + lockNameColumn.whereCondition() + " AND token < ?"
                : "INSERT INTO $table (token, " + lockNameColumn.name() + ") VALUES (?, ?)";
        try (PreparedStatement statement =
                connection.prepareStatement(fence.table().substituteInto(sql))) {
            statement.setLong(1, fence.token());
            statement.setString(2, rowKey(fence));
            if (hasRow) {
                statement.setLong(3, fence.token());
            }
            statement.executeUpdate();
        }
    }

    /**
     * Whether the error means that {@link #storeTokenIfNewer} lost a race for the row, or that the lock name does not fit the
     * column.
     */
    boolean isTokenWriteConflict(SQLException e) {
        return sqlState(e).matches("(22|23|40)...");
    }

    /** Whether the error means that {@link #storeTokenIfNewer} timed out waiting for another transaction's row lock. */
    abstract boolean isLockTimeout(SQLException e);

    /**
     * Handles a lock timeout of {@link #storeTokenIfNewer}: terminates the previous holder's transactions if the database allows
     * it. Returns if the caller should retry, and throws if more waiting is pointless.
     *
     * @param previousHolderFence the previous holder's fence
     * @param timeoutCount the number of lock timeouts so far
     */
    void handleRowLockedByPreviousHolder(Fence previousHolderFence, int timeoutCount, SQLException timeout)
            throws SQLException {
        if (timeoutCount >= MAX_ROW_LOCK_TIMEOUTS_WHEN_STORING_TOKEN) {
            throw new SQLTransientException(
                    "the last holder of " + previousHolderFence.quotedName()
                            + " has a transaction open; try again when it has ended,"
                            + " and let the database end idle sessions",
                    sqlState(timeout),
                    timeout);
        }
    }

    /** Returns the error for a token that cannot be read back after repeated attempts to store it. */
    final SQLException tokenNotPersistedError(Fence fence, @Nullable SQLException cause) {
        return new SQLNonTransientException(
                "the table " + fence.table().name() + " does not keep the token of " + fence.quotedName()
                        + "; it must keep names whole and tell capitals from small letters: " + createTableSql(fence),
                cause);
    }

    // Operations that check guarded transactions.

    /**
     * Verifies that the fence's token is the stored one, and locks its row, so that no newer token can be stored until
     * this transaction ends. Throws if the token differs.
     */
    abstract void verifyAndLockToken(Fence fence) throws SQLException;

    /** Splits SQL text into statements the same way as the server. */
    abstract SqlText split(String sql) throws SQLException;

    /** Rejects statements that cannot be fenced in this database, such as those that commit implicitly. */
    abstract void validateStatements(SqlText text, String sql) throws SQLException;

    /**
     * Whether the text consists only of setup statements, such as {@code SET TRANSACTION}, that neither read nor write
     * data. They may have to precede the transaction's first query, so no token check may run before them.
     */
    boolean hasOnlyTransactionSetupStatements(SqlText text) {
        return false;
    }

    /**
     * Throws if fencing tokens cannot be enforced on this connection for a transaction that the application itself
     * begins and commits. Called before work inside {@code FencedDataSource.run} turns auto-commit off.
     */
    void requireCanFenceApplicationManagedTransaction() throws SQLException {}

    /**
     * Throws if fencing tokens cannot be enforced on this connection for a transaction that is committed externally, as
     * by a JTA transaction manager. Called if auto-commit was already off, before the transaction's first statement
     * inside {@code FencedDataSource.run}.
     */
    void requireCanFenceExternallyManagedTransaction() throws SQLException {}

    /** Whether {@link Connection#setTransactionIsolation} commits the open transaction. */
    boolean commitsOnIsolationChange() {
        return false;
    }

    /** Whether the transaction is known to be read-only, and to have written nothing. */
    boolean isReadOnlyAndHasNotWritten() throws SQLException {
        return false;
    }

    /**
     * Begins a temporary read-only transaction for a statement that guarded work runs in auto-commit mode. Such a
     * statement must not write, because it has no commit at which to check the token.
     */
    abstract void beginReadOnlyTransaction(List<Fence> fences, boolean isSetupOnly) throws SQLException;

    /**
     * Whether a guarded auto-commit statement may have written, although it ran in a temporary read-only transaction.
     */
    abstract boolean mayHaveWrittenDespiteReadOnly() throws SQLException;

    /**
     * Throws if the connection points to a replica that does not have all the tokens yet. A replica applies commits in
     * order, so once it has the tokens, it also has all writes of earlier holders.
     */
    abstract void rejectLaggingReplica(List<Fence> fences) throws SQLException;

    // Helpers for subclasses.

    final String rowKey(Fence fence) {
        return fence.rowKey(lockNameColumn.maxNameBytes());
    }

    /** Reads the stored token with a row-locking SQL clause, and throws unless it equals the fence's token. */
    final void verifyTokenUsingRowLockClause(String rowLockClause, Fence fence) throws SQLException {
        long stored = readStoredToken(fence, rowLockClause);
        if (stored != fence.token()) {
            throw tokenMismatchError(fence, stored);
        }
    }

    private long readStoredToken(Fence fence, String clause) throws SQLException {
        String sql = fence.table()
                .substituteInto("SELECT token FROM $table WHERE " + lockNameColumn.whereCondition() + " " + clause);
        try (PreparedStatement query = connection.prepareStatement(sql)) {
            query.setString(1, rowKey(fence));
            try (ResultSet rows = query.executeQuery()) {
                long token = rows.next() ? rows.getLong(1) : NO_TOKEN;
                if (token != NO_TOKEN && rows.next()) {
                    throw new SQLNonTransientException(
                            "the table " + fence.table().name() + " has several rows for " + fence.quotedName()
                                    + "; it needs a primary key: " + createTableSql(fence));
                }
                return token;
            }
        } catch (SQLException e) {
            throw translateMissingTableError(e, fence);
        }
    }

    /**
     * Returns the error for a failed token check. If the stored token is newer than the fence's, that is a
     * {@link StaleTokenException}. If it is older or missing, the error lists likely causes, such as a deleted row or a
     * replica.
     */
    static SQLException tokenMismatchError(Fence fence, long storedToken) {
        if (storedToken > fence.token()) {
            return new StaleTokenException(fence);
        }
        return new SQLNonTransientException("this connection does not find token " + fence.token() + " of "
                + fence.quotedName() + " in the table " + fence.table().name()
                + ", where FencedDataSource.run has stored it."
                + " If the row was deleted, or lost in a failover, call run again."
                + " If this is a replica, read from the primary."
                + (fence.table().isDefault() ? " If several schemas have such a table, " + QUALIFY_TABLE_HINT : ""));
    }

    /** Translates a missing-table error into one that says how to fix it. Returns other errors unchanged. */
    final SQLException translateMissingTableError(SQLException e, Fence fence) {
        if (!MISSING_TABLE_SQL_STATES.contains(sqlState(e))) {
            return e;
        }
        return new SQLNonTransientException(
                "this connection does not find the table " + fence.table().name() + "; " + QUALIFY_TABLE_HINT
                        + ", or create it: " + createTableSql(fence),
                e.getSQLState(),
                e);
    }

    final String createTableSql(Fence fence) {
        return "CREATE TABLE " + fence.table().name() + " (" + lockNameColumn.name() + " " + lockNameColumn.sqlType()
                + " PRIMARY KEY, token BIGINT NOT NULL)";
    }

    static SQLException implicitCommitError(String sql) {
        return new SQLNonTransientException("the database may commit with this statement, without a check of the token;"
                + " run it outside FencedDataSource.run: " + sql);
    }

    static String sqlState(SQLException e) {
        return Objects.requireNonNullElse(e.getSQLState(), "");
    }

    final void execute(String sql) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            statement.execute(sql);
        }
    }

    final boolean queryBoolean(String sql) throws SQLException {
        try (PreparedStatement query = connection.prepareStatement(sql);
                ResultSet result = query.executeQuery()) {
            return result.next() && result.getBoolean(1);
        }
    }

    /** A cleanup action for try-with-resources, which, unlike a finally block, does not mask an earlier exception. */
    interface SqlCleanup extends AutoCloseable {
        @Override
        void close() throws SQLException;
    }
}
