package dev.holdfast.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.regex.Pattern;

/**
 * The fence in H2. It has neither shared row locks nor read-only transactions. Definitions and most settings commit
 * implicitly, so only known statements are admitted.
 */
final class H2Session extends Session {

    private static final Column COLUMN = new Column("lock", "VARCHAR(255)", "lock = ?", 255);

    private static final Pattern STAYS_IN_TRANSACTION = Pattern.compile(
            "(SELECT|INSERT|UPDATE|DELETE|MERGE|REPLACE|WITH|VALUES|TABLE|CALL|SHOW|EXPLAIN|SAVEPOINT|RELEASE|ROLLBACK"
                    + "|SET (@|SCHEMA|SCHEMA_SEARCH_PATH|SEARCH_PATH|TIME ZONE|LOCK_TIMEOUT|QUERY_TIMEOUT)) ");

    // Error codes of H2.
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

    /** Reads the last committed token, or fails if the snapshot of the transaction has an older one. */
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

    /** A transaction has an id only if it has changed or locked a row. */
    @Override
    boolean hasEscapedRead() throws SQLException {
        return ask("SELECT TRANSACTION_ID() IS NOT NULL");
    }

    /** H2 has no replicas that lag. */
    @Override
    void refuseIfBehind(List<Fence> fences) {}
}
