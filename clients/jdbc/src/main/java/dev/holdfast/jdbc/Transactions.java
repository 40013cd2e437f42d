package dev.holdfast.jdbc;

import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLNonTransientException;
import java.sql.SQLTransientException;
import java.sql.Statement;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Follows the transactions of one connection, and checks the token of the guarded ones. A check locks the token's row,
 * so no newer token can be stored until the transaction ends. There are three cases:
 *
 * <ul>
 *   <li><b>Own transactions.</b> The application has switched auto-commit off on this connection, so it commits here too.
 *       The check is the last statement before the commit, and the next holder need not wait for the transaction.
 *   <li><b>Foreign transactions.</b> Auto-commit was already off. A transaction manager may commit beneath this wrapper
 *       and begin anew, and JDBC cannot tell whether it has. So the check comes before each statement.
 *   <li><b>No transaction.</b> The statement can only read.
 * </ul>
 */
final class Transactions {

    /** The error code of PostgreSQL for a write in a read-only transaction. */
    private static final String READ_ONLY = "25006";

    /** A call to the wrapped object. */
    interface Call {
        @Nullable
        Object run() throws Throwable;
    }

    private final Connection connection;
    private final Session session;

    /** Returns the fence of the work that the current thread runs. */
    private final Supplier<@Nullable Fence> current;

    /** Whether the application has changed auto-commit from on to off. */
    private boolean isOwn;

    /** Whether the application has asked for auto-commit off, even if it was off already. */
    private boolean isClaimed;

    /** Whether statements have run since the last commit or rollback. */
    private boolean isBegun;

    /** Whether a commit or rollback has come since the last call of {@link Connection#setAutoCommit}. */
    private boolean hasEnded;

    /** Whether this transaction is known not to run on a replica that is behind. */
    private boolean isUpToDate;

    /** Whether this foreign transaction is known not to be read-only. */
    private boolean isWritable;

    /** The fence of the thread when this transaction began. */
    private @Nullable Fence fence;

    Transactions(Connection connection, Supplier<@Nullable Fence> current) {
        this.connection = connection;
        this.session = new Session(connection);
        this.current = current;
    }

    void setAutoCommit(boolean on) throws SQLException {
        boolean wasOn = connection.getAutoCommit();
        if (on && !wasOn) { // Enabling auto-commit commits the open transaction.
            if (!hasEnded) {
                begin(); // As for a commit.
            }
            check();
        }
        connection.setAutoCommit(on);
        hasEnded = false;
        isOwn = !on && (isOwn || wasOn);
        isClaimed = !on;
    }

    void beforeCommit() throws SQLException {
        if (!connection.getAutoCommit()) {
            begin(); // The transaction may contain only a COPY, which uses no statement of JDBC.
            check();
        }
    }

    void afterRollback() {
        end();
    }

    /**
     * Rolls back what guarded work has left open, because some pools would commit it. A transaction that the application
     * has not claimed may go on after this connection is closed. Each of its statements was checked.
     */
    void beforeClose() throws SQLException {
        Fence guard = isBegun ? fence : current.get();
        if (guard == null || !isClaimed || connection.isClosed() || connection.getAutoCommit()) {
            return;
        }
        end();
        try {
            connection.rollback();
        } catch (SQLException refused) {
            // JTA forbids the rollback, and commits later.
            if (isOwn && !connection.isClosed()) {
                lock(guard);
            }
        }
    }

    /** Runs before the application gets an object of the driver, with which it can write unseen. */
    void beforeUnwrap() throws SQLException {
        if (!isOwn && isGuarded() && !connection.getAutoCommit()) {
            beforeStatement(false);
        }
    }

    /** Runs before an updatable ResultSet writes. */
    void beforeRowChange() throws SQLException {
        if (isGuarded() && connection.getAutoCommit()) {
            throw readOnly(null);
        }
        if (!connection.getAutoCommit()) {
            beforeStatement(false);
        }
    }

    /** Runs a statement or a batch. */
    @Nullable
    Object execute(Statement statement, Iterable<String> texts, boolean isBatch, Call call) throws Throwable {
        boolean onlyPrepares = false;
        if (isGuarded()) {
            for (String sql : texts) {
                onlyPrepares = admit(sql, isBatch).onlyPrepares() && !isBatch;
            }
        }
        if (!connection.getAutoCommit()) {
            beforeStatement(onlyPrepares);
            return call.run();
        }
        end(); // A foreign transaction ends unseen.
        Fence now = current.get();
        return now == null ? call.run() : read(now, statement, onlyPrepares, call);
    }

    void beforeAddBatch(String sql) throws SQLException {
        if (isGuarded()) {
            admit(sql, true);
        }
    }

    private boolean isGuarded() {
        return current.get() != null || (isBegun && fence != null);
    }

    /** Refuses SQL after which PostgreSQL would commit without a check. */
    private SqlText admit(String sql, boolean isInBatch) throws SQLException {
        SqlText text = SqlText.of(sql, true);
        if (sql.indexOf('\\') >= 0) {
            SqlText escaped = SqlText.of(sql, false);
            if (!escaped.equals(text) && !session.hasConformingStrings()) {
                text = escaped;
            }
        }
        if (text.commits()) {
            throw new SQLNonTransientException(
                    "guarded work can commit only with Connection.commit(), not with: " + sql);
        }
        if (text.rollsBack() && (isInBatch || text.statements().size() > 1)) {
            throw new SQLNonTransientException(
                    "PostgreSQL would commit what follows a rollback, so use Connection.rollback(), not: " + sql);
        }
        return text;
    }

    private void beforeStatement(boolean onlyPrepares) throws SQLException {
        begin();
        Fence guard = fence;
        if (guard == null) {
            return;
        }
        if (onlyPrepares) {
            isWritable = false; // It may make the transaction read-only.
            return;
        }
        if (!isOwn && (isWritable || !session.hasOnlyRead())) {
            isWritable = true;
            lock(guard);
        } else if (!isUpToDate && (!isOwn || connection.isReadOnly())) {
            // Any other transaction on a replica fails at its check.
            if (session.isReplica()) {
                refuseIfBehind(guard);
            }
            isUpToDate = true;
        }
    }

    /** Runs a guarded statement in auto-commit mode. It can only read, because no commit follows that could be checked. */
    @SuppressWarnings("try") // The resource only ends the transaction.
    private @Nullable Object read(Fence guard, Statement statement, boolean onlyPrepares, Call call) throws Throwable {
        if (statement.getResultSetConcurrency() == ResultSet.CONCUR_UPDATABLE) {
            throw readOnly(null);
        }
        int fetchSize = statement.getFetchSize();
        connection.setAutoCommit(false);
        try (Ending end = () -> {
            connection.rollback(); // Has no effect after a commit.
            connection.setAutoCommit(true);
            statement.setFetchSize(fetchSize);
        }) {
            if (onlyPrepares) {
                session.forbidWrites();
            } else if (session.forbidWritesAndAskIfReplica()) {
                refuseIfBehind(guard);
            }
            statement.setFetchSize(0); // Loads all rows, because the commit closes the cursor.
            Object result = call.run();
            if (!onlyPrepares && !session.hasOnlyRead()) {
                throw new SQLException(
                        "the statement has left the read-only mode, or written in spite of it", READ_ONLY);
            }
            connection.commit(); // Keeps settings such as search_path.
            return result;
        } catch (SQLException e) {
            throw READ_ONLY.equals(e.getSQLState()) ? readOnly(e) : e;
        }
    }

    private interface Ending extends AutoCloseable {
        @Override
        void close() throws SQLException;
    }

    private static SQLException readOnly(@Nullable SQLException cause) {
        return new SQLNonTransientException(
                "guarded work can write only in a transaction; call setAutoCommit(false), or use your framework's transactions",
                READ_ONLY,
                cause);
    }

    /** A replica applies commits in their order. So if it has the token, it has all writes of earlier holders. */
    private void refuseIfBehind(Fence guard) throws SQLException {
        if (session.token(guard.lock()) < guard.token()) {
            throw new SQLTransientException("this replica may lack writes of the last holder of " + guard.lock()
                    + ", because it does not have token " + guard.token()
                    + " yet; in FencedDataSource.run, read from the primary");
        }
    }

    private void begin() throws SQLException {
        Fence now = current.get();
        if (!isBegun) {
            isBegun = true;
            fence = now;
        } else if (now != null && !now.equals(fence)) {
            throw new SQLNonTransientException(
                    "this transaction began outside this guarded work, so its commit would not be checked;"
                            + " begin a new one in FencedDataSource.run");
        }
    }

    private void lock(Fence guard) throws SQLException {
        if (!session.lock(guard)) {
            throw new StaleTokenException(guard);
        }
    }

    /** Runs before each commit. */
    private void check() throws SQLException {
        if (isBegun && fence != null && mayHaveWritten() && !session.lock(fence)) {
            connection.rollback();
            end();
            throw new StaleTokenException(fence);
        }
        end();
    }

    /** Asks the server, because a COPY can write even if the driver says that the connection is read-only. */
    private boolean mayHaveWritten() throws SQLException {
        return !connection.isReadOnly() || !session.hasOnlyRead();
    }

    private void end() {
        isBegun = false;
        hasEnded = true;
        isUpToDate = false;
        isWritable = false;
    }
}
