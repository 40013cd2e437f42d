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
final class TransactionGuard {

    /** The SQLSTATE for a write in a read-only transaction. */
    private static final String READ_ONLY_SQL_STATE = "25006";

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
    private @Nullable FenceSession session;

    /** Supplies the fences of the current thread's guarded work, in the order in which their rows are locked. */
    private final Supplier<List<Fence>> currentFences;

    /** Whether the application has changed auto-commit from on to off, and therefore commits through this wrapper. */
    private boolean isTransactionManagedByApplication;

    /** Whether the application has called {@code setAutoCommit(false)}, even if auto-commit was already off. */
    private boolean isManualCommitRequested;

    /** Whether statements have run, or may have run, with auto-commit off since the last commit or rollback. */
    private boolean hasTransactionBegun;

    /** Whether a commit or rollback has come since the last call of {@link Connection#setAutoCommit}. */
    private boolean hasTransactionEndedSinceSetAutoCommit;

    /** Whether this transaction needs no further check for a lagging replica. */
    private boolean isReplicaLagCheckDoneOrUnneeded;

    /**
     * Whether the current externally managed transaction has passed
     * {@link FenceSession#requireCanFenceExternallyManagedTransaction}, which rejects XA transactions in MySQL.
     */
    private boolean isExternalTransactionValidated;

    /** Whether this externally managed transaction is known to be writable, which saves querying its read-only mode. */
    private boolean isExternalTransactionKnownWritable;

    /**
     * Whether this transaction may contain a savepoint or a change of the current schema. A commit or rollback affects
     * those too. But they are made through methods of the connection instead of statements, so they do not set
     * {@link #hasTransactionBegun}.
     */
    private boolean hasSavepointOrSchemaSwitch;

    /** The fences that guarded the thread when this transaction began. */
    private List<Fence> transactionFences = List.of();

    TransactionGuard(Connection connection, Supplier<List<Fence>> currentFences) {
        this.connection = connection;
        this.currentFences = currentFences;
    }

    /** Whether the open transaction contains anything that a commit or rollback would affect. */
    boolean hasUncommittedWork() throws SQLException {
        return (hasTransactionBegun || hasSavepointOrSchemaSwitch) && !connection.getAutoCommit();
    }

    /** Whether the application has begun a transaction, even an empty one. JPA may send nothing until the commit. */
    boolean isTransactionOpen() throws SQLException {
        return hasUncommittedWork() || (isManualCommitRequested && !hasTransactionEndedSinceSetAutoCommit);
    }

    void setAutoCommit(boolean on) throws SQLException {
        boolean wasOn = connection.getAutoCommit();
        if (on && !wasOn) { // Enabling auto-commit commits the open transaction.
            if (!hasTransactionEndedSinceSetAutoCommit) {
                // Even if no statement was seen, the application may have written through the driver's COPY API.
                markTransactionBegun();
            }
            verifyTokensBeforeCommit();
        } else if (!on && wasOn && !currentFences.get().isEmpty()) {
            session().requireCanFenceApplicationManagedTransaction();
        }
        connection.setAutoCommit(on);
        hasTransactionEndedSinceSetAutoCommit = false;
        isTransactionManagedByApplication = !on && (isTransactionManagedByApplication || wasOn);
        isManualCommitRequested = !on;
    }

    void beforeCommit() throws SQLException {
        if (!connection.getAutoCommit()) {
            // Even if no statement was seen, the application may have written through the driver's COPY API.
            markTransactionBegun();
            verifyTokensBeforeCommit();
        }
    }

    void afterRollback() {
        resetTransactionState();
    }

    /**
     * Called before the connection is closed. Rolls back a transaction that work inside {@code FencedDataSource.run}
     * has left open, because some pools would commit it without a token check.
     *
     * <p>If the application never called {@code setAutoCommit(false)}, the transaction is externally managed, and is
     * not rolled back. It may continue after the close, and the tokens were already checked before each of its
     * statements.
     */
    void beforeClose() throws SQLException {
        List<Fence> fences = hasTransactionBegun ? transactionFences : currentFences.get();
        if (fences.isEmpty() || !isManualCommitRequested || connection.isClosed() || connection.getAutoCommit()) {
            return;
        }
        resetTransactionState();
        try {
            connection.rollback();
        } catch (SQLException refused) {
            // A JTA connection refuses the rollback, and its transaction manager commits after the close, without going
            // through this wrapper. So this is the last chance to check the tokens.
            if (isTransactionManagedByApplication && !connection.isClosed()) {
                verifyAndLockTokens(fences);
            }
        }
    }

    /**
     * Checks the tokens of an externally managed transaction before the application unwraps a driver object, through
     * which it can write without this wrapper noticing.
     */
    void beforeUnwrap() throws SQLException {
        if (!isTransactionManagedByApplication && hasActiveFences() && !connection.getAutoCommit()) {
            beforeStatement(false);
        }
    }

    /**
     * Checks the tokens of an externally managed transaction before a savepoint is set. The check locks the tokens'
     * rows, and a rollback to the savepoint would release those locks if they were taken after it.
     */
    void beforeSavepoint() throws SQLException {
        beforeUnwrap();
        recordSavepointOrSchemaSwitch();
    }

    void recordSavepointOrSchemaSwitch() {
        hasSavepointOrSchemaSwitch = true;
    }

    void beforeIsolationChange() throws SQLException {
        if (hasTransactionBegun
                && !transactionFences.isEmpty()
                && !connection.getAutoCommit()
                && session().commitsOnIsolationChange()) {
            verifyTokensOrRollBack(transactionFences);
        }
    }

    /**
     * Treats a write through an updatable ResultSet like a statement. Guarded work may not do it in auto-commit mode.
     */
    void beforeWriteThroughResultSet() throws SQLException {
        if (hasActiveFences() && connection.getAutoCommit()) {
            throw writeOutsideTransactionError(null);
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
    Object execute(Statement statement, Iterable<String> sqlTexts, boolean isBatch, SqlCall call) throws Throwable {
        boolean isSetupOnly = false;
        if (hasActiveFences()) {
            for (String sql : sqlTexts) {
                isSetupOnly = session().hasOnlyTransactionSetupStatements(parseAndValidate(sql, isBatch)) && !isBatch;
            }
        }
        if (!connection.getAutoCommit()) {
            beforeStatement(isSetupOnly);
            return call.run();
        }
        // Auto-commit is on, so no transaction is open. A transaction manager may have ended one on the underlying
        // connection, without this wrapper noticing.
        resetTransactionState();
        List<Fence> threadFences = currentFences.get();
        return threadFences.isEmpty()
                ? call.run()
                : executeInTemporaryReadOnlyTransaction(threadFences, statement, isSetupOnly, call);
    }

    void beforeAddBatch(String sql) throws SQLException {
        if (hasActiveFences()) {
            parseAndValidate(sql, true);
        }
    }

    private boolean hasActiveFences() {
        return !currentFences.get().isEmpty() || (hasTransactionBegun && !transactionFences.isEmpty());
    }

    private FenceSession session() throws SQLException {
        if (session == null) {
            session = FenceSession.of(connection);
        }
        return session;
    }

    /** Parses the SQL, and rejects it if it could make the database commit without a token check. */
    private SqlText parseAndValidate(String sql, boolean isInBatch) throws SQLException {
        SqlText text = session().split(sql);
        if (text.commits()) {
            throw new SQLNonTransientException(
                    "guarded work can commit only with Connection.commit(), not with: " + sql);
        }
        if (text.rollsBack() && (isInBatch || text.statements().size() > 1)) {
            throw new SQLNonTransientException(
                    "what follows a rollback could commit unchecked, so use Connection.rollback(), not: " + sql);
        }
        session().validateStatements(text, sql);
        return text;
    }

    private void beforeStatement(boolean isSetupOnly) throws SQLException {
        markTransactionBegun();
        if (transactionFences.isEmpty()) {
            return;
        }
        if (isSetupOnly) {
            isExternalTransactionKnownWritable = false; // A setup statement may make the transaction read-only.
            return;
        }
        if (!isTransactionManagedByApplication && !isExternalTransactionValidated) {
            session().requireCanFenceExternallyManagedTransaction();
            isExternalTransactionValidated = true;
        }
        if (!isTransactionManagedByApplication
                && (isExternalTransactionKnownWritable || !session().isReadOnlyAndHasNotWritten())) {
            isExternalTransactionKnownWritable = true;
            verifyAndLockTokens(transactionFences);
        } else if (!isReplicaLagCheckDoneOrUnneeded) {
            // Only read-only transactions need a check for replica lag. Any other transaction locks its token's row
            // before it commits, and that fails on a replica.
            if (!isTransactionManagedByApplication || connection.isReadOnly()) {
                session().rejectLaggingReplica(transactionFences);
            }
            isReplicaLagCheckDoneOrUnneeded = true;
        }
    }

    /**
     * Executes a guarded auto-commit statement in a temporary read-only transaction. It must not write, because
     * auto-commit offers no commit at which to check the token.
     */
    @SuppressWarnings("try") // The resource only ends the transaction.
    private @Nullable Object executeInTemporaryReadOnlyTransaction(
            List<Fence> fences, Statement statement, boolean isSetupOnly, SqlCall call) throws Throwable {
        if (statement.getResultSetConcurrency() == ResultSet.CONCUR_UPDATABLE) {
            throw writeOutsideTransactionError(null);
        }
        int fetchSize = statement.getFetchSize();
        // The commit below closes the cursor, so the fetch size is temporarily set to 0, to load all rows first. A
        // fetch size above the statement's maxRows is left unchanged: the first fetch then gets all rows anyway, and
        // drivers would refuse to restore such a size afterwards.
        boolean fetchesInParts = statement.getMaxRows() == 0 || fetchSize <= statement.getMaxRows();
        connection.setAutoCommit(false);
        try (FenceSession.SqlCleanup end = () -> {
            connection.rollback(); // Has no effect after a commit.
            connection.setAutoCommit(true);
            if (fetchesInParts) {
                statement.setFetchSize(fetchSize);
            }
        }) {
            session().beginReadOnlyTransaction(fences, isSetupOnly);
            if (fetchesInParts) {
                statement.setFetchSize(0); // Loads all rows, because the commit closes the cursor.
            }
            Object result = call.run();
            if (!isSetupOnly && session().mayHaveWrittenDespiteReadOnly()) {
                throw new SQLException(
                        "the statement has left the read-only mode, or written in spite of it", READ_ONLY_SQL_STATE);
            }
            connection.commit(); // Commit, so that settings such as search_path persist.
            return result;
        } catch (SQLException e) {
            throw READ_ONLY_SQL_STATE.equals(e.getSQLState()) ? writeOutsideTransactionError(e) : e;
        }
    }

    private static SQLException writeOutsideTransactionError(@Nullable SQLException cause) {
        return new SQLNonTransientException(
                "guarded work can write only in a transaction; call setAutoCommit(false), or use your framework's transactions",
                READ_ONLY_SQL_STATE,
                cause);
    }

    /**
     * Records that a transaction has begun, and which fencing tokens its commit must check: those that guard the
     * current thread. If a transaction is already open, this throws unless it began under all of those tokens.
     */
    private void markTransactionBegun() throws SQLException {
        List<Fence> threadFences = currentFences.get();
        if (!hasTransactionBegun) {
            hasTransactionBegun = true;
            transactionFences = threadFences;
        } else if (!transactionFences.containsAll(threadFences)) {
            throw new SQLNonTransientException(
                    "this transaction began outside this guarded work, so its commit would not be checked;"
                            + " begin a new one in FencedDataSource.run. With auto-commit off, a read begins one too");
        }
    }

    /**
     * Checks the tokens before a guarded transaction commits, and then resets the transaction state. The check is
     * skipped if the transaction is in read-only mode and has written nothing.
     */
    private void verifyTokensBeforeCommit() throws SQLException {
        if (hasTransactionBegun && !transactionFences.isEmpty() && mayHaveWritten()) {
            verifyTokensOrRollBack(transactionFences);
        }
        resetTransactionState();
    }

    private void verifyAndLockTokens(List<Fence> fences) throws SQLException {
        for (Fence fence : fences) {
            session().verifyAndLockToken(fence);
        }
    }

    private void verifyTokensOrRollBack(List<Fence> fences) throws SQLException {
        try {
            verifyAndLockTokens(fences);
        } catch (SQLException refused) {
            try {
                connection.rollback();
                resetTransactionState();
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
        return !connection.isReadOnly() || !session().isReadOnlyAndHasNotWritten();
    }

    private void resetTransactionState() {
        hasTransactionBegun = false;
        hasSavepointOrSchemaSwitch = false;
        hasTransactionEndedSinceSetAutoCommit = true;
        isReplicaLagCheckDoneOrUnneeded = false;
        isExternalTransactionValidated = false;
        isExternalTransactionKnownWritable = false;
    }
}
