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
abstract sealed class Session permits PostgresSession, MySqlSession, H2Session {

    /** The value returned as the token of a lock that has no row in the fence table. */
    static final long NONE = Long.MIN_VALUE;

    /** The number of lock timeouts after which a new holder stops waiting for the previous holder's transactions. */
    private static final int WAITS = 2;

    /** The SQLSTATE codes with which the supported databases report a missing table or schema. */
    private static final Set<String> NO_TABLE = Set.of("42P01", "3F000", "42S02", "42S03", "42S04", "90079", "3D000");

    private static final String NAME_THE_TABLE =
            "name the table with its schema, as in new FencedDataSource(pool, \"public.fence\")";

    /**
     * The column of the fence table that holds the lock name.
     *
     * @param name the column's SQL identifier
     * @param type the recommended SQL type
     * @param condition the WHERE condition that selects a row, with the lock name as its only parameter
     * @param limit the maximum length of a lock name, in UTF-8 bytes. It must be the same in all library versions.
     */
    record Column(String name, String type, String condition, int limit) {}

    final Connection connection;
    private final Column column;

    Session(Connection connection, Column column) {
        this.connection = connection;
        this.column = column;
    }

    /**
     * Returns the implementation for the connection's database. Rejects other databases, because fencing depends on
     * knowing their locking and their implicit commits.
     */
    static Session of(Connection connection) throws SQLException {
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
        throw unsupported(product + " " + database.getDatabaseProductVersion()
                + ", because it knows only PostgreSQL, MySQL, MariaDB, and H2 from version 2");
    }

    static SQLException unsupported(String what) {
        return new SQLFeatureNotSupportedException("FencedDataSource cannot keep a stalled holder out of " + what
                + "; run the UPDATE of examples/fencing/portable.sql in each transaction instead");
    }

    // Operations that store a new holder's token.

    /** Resolves the fence table to the name that this work's token checks will use. */
    Table locate(Table table) throws SQLException {
        return table;
    }

    /** Whether the pooled connection may still be in a transaction that earlier guarded work left open. */
    boolean mayHaveLeftOver() throws SQLException {
        return true;
    }

    /** Returns the stored token of a lock, or {@link #NONE}. */
    final long token(Fence fence) throws SQLException {
        return token(fence, "");
    }

    /** Stores the token in auto-commit mode, unless the row meanwhile holds an equal or greater one. */
    void raise(Fence fence, boolean hasRow) throws SQLException {
        String sql = hasRow
                ? "UPDATE $table SET token = ? WHERE " + column.condition() + " AND token < ?"
                : "INSERT INTO $table (token, " + column.name() + ") VALUES (?, ?)";
        try (PreparedStatement raise = connection.prepareStatement(fence.table().in(sql))) {
            raise.setLong(1, fence.token());
            raise.setString(2, row(fence));
            if (hasRow) {
                raise.setLong(3, fence.token());
            }
            raise.executeUpdate();
        }
    }

    /**
     * Whether the error means that {@link #raise} lost a race for the row, or that the lock name does not fit the
     * column.
     */
    boolean isConflict(SQLException e) {
        return state(e).matches("(22|23|40)...");
    }

    /** Whether the error means that {@link #raise} timed out waiting for another transaction's row lock. */
    abstract boolean isLockTimeout(SQLException e);

    /**
     * Handles a lock timeout of {@link #raise}: terminates the previous holder's transactions if the database allows
     * it. Returns if the caller should retry, and throws if more waiting is pointless.
     *
     * @param last the previous holder's fence
     * @param waits the number of lock timeouts so far
     */
    void dislodge(Fence last, int waits, SQLException timeout) throws SQLException {
        if (waits >= WAITS) {
            throw new SQLTransientException(
                    "the last holder of " + last.lock() + " has a transaction open; try again when it has ended,"
                            + " and let the database end idle sessions",
                    state(timeout),
                    timeout);
        }
    }

    /** Returns the error for a token that cannot be read back after repeated attempts to store it. */
    final SQLException notKept(Fence fence, @Nullable SQLException cause) {
        return new SQLNonTransientException(
                "the table " + fence.table().name() + " does not keep the token of " + fence.lock()
                        + "; it must keep names whole and tell capitals from small letters: " + definition(fence),
                cause);
    }

    // Operations that check guarded transactions.

    /**
     * Verifies that the fence's token is the stored one, and locks its row, so that no newer token can be stored until
     * this transaction ends. Throws if the token differs.
     */
    abstract void lock(Fence fence) throws SQLException;

    /** Splits SQL text into statements the same way as the server. */
    abstract SqlText split(String sql) throws SQLException;

    /** Rejects statements that cannot be fenced in this database, such as those that commit implicitly. */
    abstract void admit(SqlText text, String sql) throws SQLException;

    /**
     * Whether the text consists only of setup statements, such as {@code SET TRANSACTION}, that neither read nor write
     * data. They may have to precede the transaction's first query, so no token check may run before them.
     */
    boolean onlyPrepares(SqlText text) {
        return false;
    }

    /**
     * Throws if an application-managed transaction cannot be fenced on this connection. Called before guarded work
     * turns auto-commit off.
     */
    void admitOwnTransaction() throws SQLException {}

    /**
     * Throws if an externally managed transaction cannot be fenced on this connection. Called before the first guarded
     * statement if auto-commit was already off.
     */
    void admitForeignTransaction() throws SQLException {}

    /** Whether {@link Connection#setTransactionIsolation} commits the open transaction. */
    boolean commitsForIsolation() {
        return false;
    }

    /** Whether the transaction is known to be read-only, and to have written nothing. */
    boolean hasOnlyRead() throws SQLException {
        return false;
    }

    /** Begins the read-only transaction that wraps a guarded statement in auto-commit mode. */
    abstract void beginRead(List<Fence> fences, boolean onlyPrepares) throws SQLException;

    /** Whether the statement that ran after {@link #beginRead} may have written despite the read-only transaction. */
    abstract boolean hasEscapedRead() throws SQLException;

    /**
     * Throws if the connection points to a replica that does not have all the tokens yet. A replica applies commits in
     * order, so once it has the tokens, it also has all writes of earlier holders.
     */
    abstract void refuseIfBehind(List<Fence> fences) throws SQLException;

    // Helpers for subclasses.

    final String row(Fence fence) {
        return fence.row(column.limit());
    }

    /** Reads the stored token with a row-locking SQL clause, and throws unless it equals the fence's token. */
    final void lockWith(String clause, Fence fence) throws SQLException {
        long stored = token(fence, clause);
        if (stored != fence.token()) {
            throw refusal(fence, stored);
        }
    }

    private long token(Fence fence, String clause) throws SQLException {
        String sql = fence.table().in("SELECT token FROM $table WHERE " + column.condition() + " " + clause);
        try (PreparedStatement query = connection.prepareStatement(sql)) {
            query.setString(1, row(fence));
            try (ResultSet rows = query.executeQuery()) {
                long token = rows.next() ? rows.getLong(1) : NONE;
                if (token != NONE && rows.next()) {
                    throw new SQLNonTransientException(
                            "the table " + fence.table().name() + " has several rows for " + fence.lock()
                                    + "; it needs a primary key: " + definition(fence));
                }
                return token;
            }
        } catch (SQLException e) {
            throw explained(e, fence);
        }
    }

    /**
     * Returns the error for a failed token check: a {@link StaleTokenException} if the stored token is newer, or else
     * an error that explains why the token may be missing.
     */
    static SQLException refusal(Fence fence, long stored) {
        if (stored > fence.token()) {
            return new StaleTokenException(fence);
        }
        return new SQLNonTransientException("this connection does not find token " + fence.token() + " of "
                + fence.lock() + " in the table " + fence.table().name() + ", where FencedDataSource.run has stored it."
                + " If the row was deleted, or lost in a failover, call run again."
                + " If this is a replica, read from the primary."
                + (fence.table().isDefault() ? " If several schemas have such a table, " + NAME_THE_TABLE : ""));
    }

    /** Translates a missing-table error into one that says how to fix it. Returns other errors unchanged. */
    final SQLException explained(SQLException e, Fence fence) {
        if (!NO_TABLE.contains(state(e))) {
            return e;
        }
        return new SQLNonTransientException(
                "this connection does not find the table " + fence.table().name() + "; " + NAME_THE_TABLE
                        + ", or create it: " + definition(fence),
                e.getSQLState(),
                e);
    }

    final String definition(Fence fence) {
        return "CREATE TABLE " + fence.table().name() + " (" + column.name() + " " + column.type()
                + " PRIMARY KEY, token BIGINT NOT NULL)";
    }

    static SQLException mayCommit(String sql) {
        return new SQLNonTransientException("the database may commit with this statement, without a check of the token;"
                + " run it outside FencedDataSource.run: " + sql);
    }

    static String state(SQLException e) {
        return Objects.requireNonNullElse(e.getSQLState(), "");
    }

    final void execute(String sql) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            statement.execute(sql);
        }
    }

    final boolean ask(String sql) throws SQLException {
        try (PreparedStatement question = connection.prepareStatement(sql);
                ResultSet answer = question.executeQuery()) {
            return answer.next() && answer.getBoolean(1);
        }
    }

    /** A cleanup action for try-with-resources, which, unlike a finally block, does not mask an earlier exception. */
    interface Ending extends AutoCloseable {
        @Override
        void close() throws SQLException;
    }
}
