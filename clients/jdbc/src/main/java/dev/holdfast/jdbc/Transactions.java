package dev.holdfast.jdbc;

import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLNonTransientException;
import java.sql.Statement;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Follows the transactions of one connection, and checks the tokens of the guarded ones. A check locks each token's row,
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

    /** The error code for a write in a read-only transaction. */
    private static final String READ_ONLY = "25006";

    /** A call to the wrapped object. */
    interface SqlCall {
        @Nullable
        Object run() throws Throwable;
    }

    private final Connection connection;

    /** Null until guarded work uses the connection, because other work may use any database. */
    private @Nullable Session session;

    /** Returns the fences of the work that the current thread runs, in the order in which their rows are locked. */
    private final Supplier<List<Fence>> current;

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

    /** Whether the database can guard this foreign transaction. */
    private boolean isAdmitted;

    /** Whether this foreign transaction is known not to be read-only. */
    private boolean isWritable;

    /** Whether this transaction may contain a savepoint or a setting, which are no statements of JDBC. */
    private boolean hasSetting;

    /** The fences of the thread when this transaction began. */
    private List<Fence> fences = List.of();

    Transactions(Connection connection, Supplier<List<Fence>> current) {
        this.connection = connection;
        this.current = current;
    }

    /** Whether a commit or a rollback could have an effect now. */
    boolean hasContent() throws SQLException {
        return (isBegun || hasSetting) && !connection.getAutoCommit();
    }

    /** Whether the application has begun a transaction. With JPA, it may be empty until its commit. */
    boolean isOpen() throws SQLException {
        return hasContent() || (isClaimed && !hasEnded);
    }

    void setAutoCommit(boolean on) throws SQLException {
        boolean wasOn = connection.getAutoCommit();
        if (on && !wasOn) { // Enabling auto-commit commits the open transaction.
            if (!hasEnded) {
                begin(); // As for a commit.
            }
            check();
        } else if (!on && wasOn && !current.get().isEmpty()) {
            session().admitOwnTransaction();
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
        List<Fence> guards = isBegun ? fences : current.get();
        if (guards.isEmpty() || !isClaimed || connection.isClosed() || connection.getAutoCommit()) {
            return;
        }
        end();
        try {
            connection.rollback();
        } catch (SQLException refused) {
            // JTA forbids the rollback, and commits later.
            if (isOwn && !connection.isClosed()) {
                lock(guards);
            }
        }
    }

    /** Runs before the application gets an object of the driver, with which it can write unseen. */
    void beforeUnwrap() throws SQLException {
        if (!isOwn && isGuarded() && !connection.getAutoCommit()) {
            beforeStatement(false);
        }
    }

    /** A rollback to a savepoint releases later locks, so a foreign transaction takes its lock first. */
    void beforeSavepoint() throws SQLException {
        beforeUnwrap();
        beforeSetting();
    }

    void beforeSetting() {
        hasSetting = true;
    }

    void beforeIsolationChange() throws SQLException {
        if (isBegun
                && !fences.isEmpty()
                && !connection.getAutoCommit()
                && session().commitsForIsolation()) {
            lockOrRollBack(fences);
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
    Object execute(Statement statement, Iterable<String> texts, boolean isBatch, SqlCall call) throws Throwable {
        boolean onlyPrepares = false;
        if (isGuarded()) {
            for (String sql : texts) {
                onlyPrepares = session().onlyPrepares(admit(sql, isBatch)) && !isBatch;
            }
        }
        if (!connection.getAutoCommit()) {
            beforeStatement(onlyPrepares);
            return call.run();
        }
        end(); // A foreign transaction ends unseen.
        List<Fence> now = current.get();
        return now.isEmpty() ? call.run() : read(now, statement, onlyPrepares, call);
    }

    void beforeAddBatch(String sql) throws SQLException {
        if (isGuarded()) {
            admit(sql, true);
        }
    }

    private boolean isGuarded() {
        return !current.get().isEmpty() || (isBegun && !fences.isEmpty());
    }

    private Session session() throws SQLException {
        if (session == null) {
            session = Session.of(connection);
        }
        return session;
    }

    /** Refuses SQL after which the database would commit without a check. */
    private SqlText admit(String sql, boolean isInBatch) throws SQLException {
        SqlText text = session().split(sql);
        if (text.commits()) {
            throw new SQLNonTransientException(
                    "guarded work can commit only with Connection.commit(), not with: " + sql);
        }
        if (text.rollsBack() && (isInBatch || text.statements().size() > 1)) {
            throw new SQLNonTransientException(
                    "what follows a rollback could commit unchecked, so use Connection.rollback(), not: " + sql);
        }
        session().admit(text, sql);
        return text;
    }

    private void beforeStatement(boolean onlyPrepares) throws SQLException {
        begin();
        if (fences.isEmpty()) {
            return;
        }
        if (onlyPrepares) {
            isWritable = false; // It may make the transaction read-only.
            return;
        }
        if (!isOwn && !isAdmitted) {
            session().admitForeignTransaction();
            isAdmitted = true;
        }
        if (!isOwn && (isWritable || !session().hasOnlyRead())) {
            isWritable = true;
            lock(fences);
        } else if (!isUpToDate) {
            // Any other transaction on a replica fails at its check.
            if (!isOwn || connection.isReadOnly()) {
                session().refuseIfBehind(fences);
            }
            isUpToDate = true;
        }
    }

    /** Runs a guarded statement in auto-commit mode. It can only read, because no commit follows that could be checked. */
    @SuppressWarnings("try") // The resource only ends the transaction.
    private @Nullable Object read(List<Fence> guards, Statement statement, boolean onlyPrepares, SqlCall call)
            throws Throwable {
        if (statement.getResultSetConcurrency() == ResultSet.CONCUR_UPDATABLE) {
            throw readOnly(null);
        }
        int fetchSize = statement.getFetchSize();
        // Otherwise the first fetch gets all rows anyway, and drivers would refuse to restore the size.
        boolean fetchesInParts = statement.getMaxRows() == 0 || fetchSize <= statement.getMaxRows();
        connection.setAutoCommit(false);
        try (Session.Ending end = () -> {
            connection.rollback(); // Has no effect after a commit.
            connection.setAutoCommit(true);
            if (fetchesInParts) {
                statement.setFetchSize(fetchSize);
            }
        }) {
            session().beginRead(guards, onlyPrepares);
            if (fetchesInParts) {
                statement.setFetchSize(0); // Loads all rows, because the commit closes the cursor.
            }
            Object result = call.run();
            if (!onlyPrepares && session().hasEscapedRead()) {
                throw new SQLException(
                        "the statement has left the read-only mode, or written in spite of it", READ_ONLY);
            }
            connection.commit(); // Keeps settings such as search_path.
            return result;
        } catch (SQLException e) {
            throw READ_ONLY.equals(e.getSQLState()) ? readOnly(e) : e;
        }
    }

    private static SQLException readOnly(@Nullable SQLException cause) {
        return new SQLNonTransientException(
                "guarded work can write only in a transaction; call setAutoCommit(false), or use your framework's transactions",
                READ_ONLY,
                cause);
    }

    private void begin() throws SQLException {
        List<Fence> now = current.get();
        if (!isBegun) {
            isBegun = true;
            fences = now;
        } else if (!fences.containsAll(now)) {
            throw new SQLNonTransientException(
                    "this transaction began outside this guarded work, so its commit would not be checked;"
                            + " begin a new one in FencedDataSource.run. With auto-commit off, a read begins one too");
        }
    }

    /** Runs before each commit. */
    private void check() throws SQLException {
        if (isBegun && !fences.isEmpty() && mayHaveWritten()) {
            lockOrRollBack(fences);
        }
        end();
    }

    private void lock(List<Fence> guards) throws SQLException {
        for (Fence guard : guards) {
            session().lock(guard);
        }
    }

    private void lockOrRollBack(List<Fence> guards) throws SQLException {
        try {
            lock(guards);
        } catch (SQLException refused) {
            try {
                connection.rollback();
                end();
            } catch (SQLException e) {
                refused.addSuppressed(e);
            }
            throw refused;
        }
    }

    /** Asks the server, because a COPY can write even if the driver says that the connection is read-only. */
    private boolean mayHaveWritten() throws SQLException {
        return !connection.isReadOnly() || !session().hasOnlyRead();
    }

    private void end() {
        isBegun = false;
        hasSetting = false;
        hasEnded = true;
        isUpToDate = false;
        isAdmitted = false;
        isWritable = false;
    }
}
