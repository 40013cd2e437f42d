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
 * The questions that the fence asks the database, on a connection of the wrapped DataSource. Each kind of database has a
 * subclass. The methods here suit a database that has only row locks.
 */
abstract sealed class Session permits PostgresSession, MySqlSession, H2Session {

    /** The token of a lock that has no row. */
    static final long NONE = Long.MIN_VALUE;

    /** How often the wait for the last holder may time out. */
    private static final int WAITS = 2;

    /** How the databases say that a table, or its schema, does not exist. */
    private static final Set<String> NO_TABLE = Set.of("42P01", "3F000", "42S02", "42S03", "42S04", "90079", "3D000");

    private static final String NAME_THE_TABLE =
            "name the table with its schema, as in new FencedDataSource(pool, \"public.fence\")";

    /**
     * How a database stores the name of a lock.
     *
     * @param name the column, as SQL writes it
     * @param type the type that it should have
     * @param condition finds the row whose name is the parameter
     * @param limit the longest name, in bytes of UTF-8. All versions share it.
     */
    record Column(String name, String type, String condition, int limit) {}

    final Connection connection;
    private final Column column;

    Session(Connection connection, Column column) {
        this.connection = connection;
        this.column = column;
    }

    /** Refuses a database whose locks and implicit commits the fence does not know. */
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

    // What Takeover asks.

    /** Returns the table as the checks of this work will name it. */
    Table locate(Table table) throws SQLException {
        return table;
    }

    /** Whether the pool may have kept a transaction that guarded work left open. */
    boolean mayHaveLeftOver() throws SQLException {
        return true;
    }

    /** Returns the stored token of a lock, or {@link #NONE}. */
    final long token(Fence fence) throws SQLException {
        return token(fence, "");
    }

    /** Stores the token in auto-commit mode, unless the row has a greater or equal one by now. */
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

    /** Whether {@link #raise} has lost a race for the row, or the name does not fit into it. */
    boolean isConflict(SQLException e) {
        return state(e).matches("(22|23|40)...");
    }

    /** Whether {@link #raise} has waited too long for other transactions. */
    abstract boolean isLockTimeout(SQLException e);

    /** Ends the transactions of the last holder if it can. Throws when more waiting is in vain. */
    void dislodge(Fence last, int waits, SQLException timeout) throws SQLException {
        if (waits >= WAITS) {
            throw new SQLTransientException(
                    "the last holder of " + last.lock() + " has a transaction open; try again when it has ended,"
                            + " and let the database end idle sessions",
                    state(timeout),
                    timeout);
        }
    }

    /** The error for a row that does not appear, however often it is stored. */
    final SQLException notKept(Fence fence, @Nullable SQLException cause) {
        return new SQLNonTransientException(
                "the table " + fence.table().name() + " does not keep the token of " + fence.lock()
                        + "; it must keep names whole and tell capitals from small letters: " + definition(fence),
                cause);
    }

    // What Transactions asks.

    /** Throws unless the token is the stored one. If it is, no newer token can be stored until this transaction ends. */
    abstract void lock(Fence fence) throws SQLException;

    /** Splits a text as the server will. */
    abstract SqlText split(String sql) throws SQLException;

    /** Refuses statements that the fence cannot check in this database. */
    abstract void admit(SqlText text, String sql) throws SQLException;

    /** Whether a text neither reads nor writes. Such statements may have to come before the first query of a transaction. */
    boolean onlyPrepares(SqlText text) {
        return false;
    }

    /** Runs before guarded work switches auto-commit off. */
    void admitOwnTransaction() throws SQLException {}

    /** Runs before the first guarded statement if auto-commit was already off. */
    void admitForeignTransaction() throws SQLException {}

    /** Whether {@link Connection#setTransactionIsolation} commits the open transaction. */
    boolean commitsForIsolation() {
        return false;
    }

    /** Whether the transaction is known to be read-only, and to have written nothing. */
    boolean hasOnlyRead() throws SQLException {
        return false;
    }

    /** Begins the transaction of a statement that may only read. */
    abstract void beginRead(List<Fence> fences, boolean onlyPrepares) throws SQLException;

    /** Whether the statement after {@link #beginRead} may have written all the same. */
    abstract boolean hasEscapedRead() throws SQLException;

    /** Refuses a replica that lacks a token. It applies commits in their order, so with the tokens it has all earlier writes. */
    abstract void refuseIfBehind(List<Fence> fences) throws SQLException;

    // For subclasses.

    final String row(Fence fence) {
        return fence.row(column.limit());
    }

    /** Reads the token with a clause that locks its row, and refuses any other than that of the fence. */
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

    /** The error for a check that has found another token, or none. */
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

    /** Says what to do if the table is missing. Returns other errors as they are. */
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

    /** Undoes a setting. As a resource, it does not hide an earlier error. */
    interface Ending extends AutoCloseable {
        @Override
        void close() throws SQLException;
    }
}
