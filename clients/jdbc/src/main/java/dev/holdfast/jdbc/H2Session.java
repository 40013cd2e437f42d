package dev.holdfast.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Fencing for H2, which has neither shared row locks nor read-only transactions. DDL and most SET statements commit
 * implicitly, so only an allowlist of statements is accepted.
 */
final class H2Session extends Session {

    private static final Column COLUMN = new Column("lock", "VARCHAR(255)", "lock = ?", 255);

    private static final Pattern STAYS_IN_TRANSACTION = Pattern.compile(
            "(SELECT|INSERT|UPDATE|DELETE|MERGE|REPLACE|WITH|VALUES|TABLE|CALL|SHOW|EXPLAIN|SAVEPOINT|RELEASE|ROLLBACK"
                    + "|SET (@|SCHEMA|SCHEMA_SEARCH_PATH|SEARCH_PATH|TIME ZONE|LOCK_TIMEOUT|QUERY_TIMEOUT)) ");

    // H2's vendor error codes.
    private static final int LOCK_TIMEOUT = 50200;
    private static final int CONCURRENT_UPDATE = 90131;

    H2Session(Connection connection) {
        super(connection, COLUMN);
    }

    @Override
    boolean isConflict(SQLException e) {
        return super.isConflict(e) || e.getErrorCode() == CONCURRENT_UPDATE;
    }

    @Override
    boolean isLockTimeout(SQLException e) {
        return e.getErrorCode() == LOCK_TIMEOUT;
    }

    /**
     * Checks and locks the token with FOR UPDATE, which reads the latest committed token, or fails if the transaction's
     * snapshot has an older one.
     */
    @Override
    void lock(Fence fence) throws SQLException {
        lockWith("FOR UPDATE", fence);
    }

    @Override
    SqlText split(String sql) {
        return SqlText.of(sql, Syntax.H2);
    }

    @Override
    void admit(SqlText text, String sql) throws SQLException {
        if (!text.hasOnly(STAYS_IN_TRANSACTION)) {
            throw mayCommit(sql);
        }
    }

    @Override
    boolean commitsForIsolation() {
        return true;
    }

    @Override
    void beginRead(List<Fence> fences, boolean onlyPrepares) {}

    /** Detects a write by the presence of a transaction ID, which H2 assigns only once a row is changed or locked. */
    @Override
    boolean hasEscapedRead() throws SQLException {
        return ask("SELECT TRANSACTION_ID() IS NOT NULL");
    }

    /** Does nothing, because H2 has no lagging replicas. */
    @Override
    void refuseIfBehind(List<Fence> fences) {}
}
