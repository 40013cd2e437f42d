package dev.holdfast.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Fencing for H2, which has neither shared row locks nor read-only transactions. DDL and most SET statements commit
 * implicitly, so only an allowlist of statements is accepted.
 */
final class H2Session extends FenceSession {

    private static final LockNameColumn LOCK_NAME_COLUMN = new LockNameColumn("lock", "VARCHAR(255)", "lock = ?", 255);

    private static final Pattern NON_COMMITTING_STATEMENT = Pattern.compile(
            "(SELECT|INSERT|UPDATE|DELETE|MERGE|REPLACE|WITH|VALUES|TABLE|CALL|SHOW|EXPLAIN|SAVEPOINT|RELEASE|ROLLBACK"
                    + "|SET (@|SCHEMA|SCHEMA_SEARCH_PATH|SEARCH_PATH|TIME ZONE|LOCK_TIMEOUT|QUERY_TIMEOUT)) ");

    // H2's vendor error codes.
    private static final int LOCK_TIMEOUT_ERROR_CODE = 50200;
    private static final int CONCURRENT_UPDATE_ERROR_CODE = 90131;

    H2Session(Connection connection) {
        super(connection, LOCK_NAME_COLUMN);
    }

    @Override
    boolean isTokenWriteConflict(SQLException e) {
        return super.isTokenWriteConflict(e) || e.getErrorCode() == CONCURRENT_UPDATE_ERROR_CODE;
    }

    @Override
    boolean isLockTimeout(SQLException e) {
        return e.getErrorCode() == LOCK_TIMEOUT_ERROR_CODE;
    }

    /**
     * Checks and locks the token with FOR UPDATE, which reads the latest committed token, or fails if the transaction's
     * snapshot has an older one.
     */
    @Override
    void verifyAndLockToken(Fence fence) throws SQLException {
        verifyTokenUsingRowLockClause("FOR UPDATE", fence);
    }

    @Override
    SqlText split(String sql) {
        return SqlText.of(sql, SqlSyntax.H2);
    }

    @Override
    void validateStatements(SqlText text, String sql) throws SQLException {
        if (!text.allStatementsStartWith(NON_COMMITTING_STATEMENT)) {
            throw implicitCommitError(sql);
        }
    }

    @Override
    boolean commitsOnIsolationChange() {
        return true;
    }

    @Override
    void beginReadOnlyTransaction(List<Fence> fences, boolean isSetupOnly) {}

    /** Detects a write by the presence of a transaction ID, which H2 assigns only once a row is changed or locked. */
    @Override
    boolean mayHaveWrittenDespiteReadOnly() throws SQLException {
        return queryBoolean("SELECT TRANSACTION_ID() IS NOT NULL");
    }

    /** Does nothing, because H2 has no lagging replicas. */
    @Override
    void rejectLaggingReplica(List<Fence> fences) {}
}
