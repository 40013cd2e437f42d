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
 * Tracks the transaction state of one connection, and checks the fencing tokens of guarded transactions. A check locks
 * each token's row, so no newer token can be stored until the transaction ends. There are three cases:
 *
 * <ul>
 *   <li><b>Application-managed transactions.</b> The application has turned auto-commit off through this wrapper, so it
 *       also commits through it. The check is the last statement before the commit, and until then the transaction does
 *       not block the next holder.
 *   <li><b>Externally managed transactions.</b> Auto-commit was already off. A transaction manager may commit on the
 *       underlying connection and begin a new transaction, which JDBC cannot detect. So the check runs before each
 *       statement.
 *   <li><b>Auto-commit mode.</b> There is no commit to check, so the statement can only read.
 * </ul>
 */
final class Transactions {

    /** The SQLSTATE for a write in a read-only transaction. */
    private static final String READ_ONLY = "25006";

    /** A deferred call to the wrapped JDBC statement. */
    interface SqlCall {
        @Nullable
        Object run() throws Throwable;
    }

    private final Connection connection;

    /**
     * The database-specific operations. Created when guarded work first uses the connection, because unguarded work may
     * use an unsupported database.
     */
    private @Nullable Session session;

    /** Supplies the fences of the current thread's guarded work, in the order in which their rows are locked. */
    private final Supplier<List<Fence>> current;

    /** Whether the application has changed auto-commit from on to off, and therefore commits through this wrapper. */
    private boolean isOwn;

    /** Whether the application has called {@code setAutoCommit(false)}, even if auto-commit was already off. */
    private boolean isClaimed;

    /** Whether statements have run since the last commit or rollback. */
    private boolean isBegun;

    /** Whether a commit or rollback has come since the last call of {@link Connection#setAutoCommit}. */
    private boolean hasEnded;

    /** Whether this transaction needs no further check for a lagging replica. */
    private boolean isUpToDate;

    /** Whether this externally managed transaction has passed {@link Session#admitForeignTransaction}. */
    private boolean isAdmitted;

    /** Whether this externally managed transaction is known to be writable, which saves querying its read-only mode. */
    private boolean isWritable;

    /** Whether this transaction may contain a savepoint or a schema change, which run without a JDBC statement. */
    private boolean hasSetting;

    /** The fences that guarded the thread when this transaction began. */
    private List<Fence> fences = List.of();

    Transactions(Connection connection, Supplier<List<Fence>> current) {
        this.connection = connection;
        this.current = current;
    }

    /** Whether the open transaction contains anything that a commit or rollback would affect. */
    boolean hasContent() throws SQLException {
        return (isBegun || hasSetting) && !connection.getAutoCommit();
    }

    /** Whether the application has begun a transaction, even an empty one. JPA may send nothing until the commit. */
    boolean isOpen() throws SQLException {
        return hasContent() || (isClaimed && !hasEnded);
    }

    void setAutoCommit(boolean on) throws SQLException {
        boolean wasOn = connection.getAutoCommit();
        if (on && !wasOn) { // Enabling auto-commit commits the open transaction.
            if (!hasEnded) {
                begin(); // The transaction may contain only a COPY, which uses no JDBC statement.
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
            begin(); // The transaction may contain only a COPY, which uses no JDBC statement.
            check();
        }
    }

    void afterRollback() {
        end();
    }

    /**
     * Rolls back a transaction that guarded work has left open, because some pools would commit it. If the application
     * never called {@code setAutoCommit(false)}, the transaction is left alone: it may continue after this connection
     * is closed, and each of its statements was already checked.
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
            // JTA forbids the rollback and commits later, so this is the last chance to check the tokens.
            if (isOwn && !connection.isClosed()) {
                lock(guards);
            }
        }
    }

    /**
     * Checks the tokens of an externally managed transaction before the application unwraps a driver object, through
     * which it can write without this wrapper noticing.
     */
    void beforeUnwrap() throws SQLException {
        if (!isOwn && isGuarded() && !connection.getAutoCommit()) {
            beforeStatement(false);
        }
    }

    /**
     * Checks the tokens of an externally managed transaction before a savepoint is set, because a rollback to the
     * savepoint would release row locks taken after it.
     */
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

    /**
     * Treats a write through an updatable ResultSet like a statement. Guarded work may not do it in auto-commit mode.
     */
    void beforeRowChange() throws SQLException {
        if (isGuarded() && connection.getAutoCommit()) {
            throw readOnly(null);
        }
        if (!connection.getAutoCommit()) {
            beforeStatement(false);
        }
    }

    /**
     * Executes a statement or a batch, after validating its SQL and running the checks for the current transaction
     * mode.
     */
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
        end(); // Auto-commit is on, so an externally managed transaction has ended without notice.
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

    /** Parses the SQL, and rejects it if it could make the database commit without a token check. */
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
            isWritable = false; // A setup statement may make the transaction read-only.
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
            // Only read-only transactions need this. Any other fails its token check on a replica.
            if (!isOwn || connection.isReadOnly()) {
                session().refuseIfBehind(fences);
            }
            isUpToDate = true;
        }
    }

    /**
     * Executes a guarded auto-commit statement in a temporary read-only transaction. It must not write, because
     * auto-commit offers no commit at which to check the token.
     */
    @SuppressWarnings("try") // The resource only ends the transaction.
    private @Nullable Object read(List<Fence> guards, Statement statement, boolean onlyPrepares, SqlCall call)
            throws Throwable {
        if (statement.getResultSetConcurrency() == ResultSet.CONCUR_UPDATABLE) {
            throw readOnly(null);
        }
        int fetchSize = statement.getFetchSize();
        // If the fetch size exceeds maxRows, the first fetch gets all rows anyway, and drivers would refuse to restore
        // that size.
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
            connection.commit(); // Commit, so that settings such as search_path persist.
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

    /**
     * Records that a transaction has begun, under the thread's current fences. Throws if one is already open that began
     * without some of these fences.
     */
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

    /**
     * Checks the tokens before a commit, unless the transaction has only read, and then resets the transaction state.
     */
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

    /**
     * Whether the transaction may have written. The driver's read-only flag is confirmed with the server, because a
     * COPY can write despite that flag.
     */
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
