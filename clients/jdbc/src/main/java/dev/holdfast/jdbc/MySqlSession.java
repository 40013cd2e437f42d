package dev.holdfast.jdbc;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLNonTransientException;
import java.sql.Statement;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Fencing for MySQL and MariaDB. An InnoDB locking read sees the latest committed token at every isolation level, and
 * holds its shared lock until the transaction ends. Many statements commit implicitly, so only an allowlist of
 * statements is accepted.
 */
final class MySqlSession extends FenceSession {

    /** The lock name column. It is binary, because the default collations treat the keys "a" and "A" as equal. */
    private static final LockNameColumn LOCK_NAME_COLUMN =
            new LockNameColumn("`lock`", "VARBINARY(255)", "`lock` = CAST(? AS BINARY)", 255);

    /**
     * The allowlist of statements that cannot commit. CALL and EXECUTE are excluded, because a stored procedure or a
     * prepared statement can commit. A stored function or a trigger cannot.
     */
    private static final Pattern NON_COMMITTING_STATEMENT = Pattern.compile(
            "(SELECT|INSERT|UPDATE|DELETE|REPLACE|WITH|VALUES|TABLE|DO|SHOW|EXPLAIN|DESC|DESCRIBE|USE|SET"
                    + "|SAVEPOINT|RELEASE|ROLLBACK|LOAD (DATA|XML)|(CREATE|DROP) TEMPORARY TABLE) ");

    private static final Pattern SET_STATEMENT = Pattern.compile("SET ");
    private static final Pattern SET_TRANSACTION = Pattern.compile("SET (SESSION )?TRANSACTION ");

    /** Matches the SET variants that commit, run another statement, or change how the rest of the text is parsed. */
    private static final Pattern SETTING_THAT_MAY_COMMIT_OR_ALTER_PARSING =
            Pattern.compile("(?i)autocommit|sql_mode|(?<![@'\\w])(password|role|statement|resource)\\b");

    private static final String VERSION_AND_REPLICATION_VARIABLES_SQL =
            "SHOW VARIABLES WHERE Variable_name IN ('version', 'wsrep_on', 'group_replication_single_primary_mode')";

    /** Matches the version strings of MySQL-compatible servers whose locking and commits differ from InnoDB's. */
    private static final Pattern UNSUPPORTED_SERVER_VERSION = Pattern.compile("TiDB|Vitess|OceanBase");

    private static final String TABLE_ENGINE_SQL =
            "SELECT engine FROM information_schema.tables WHERE table_schema = coalesce(?, database()) AND table_name = ?";

    // Vendor error codes, which are the same in MySQL and MariaDB.
    private static final int ROW_CHANGED_ERROR_CODE = 1020;
    private static final int LOCK_TIMEOUT_ERROR_CODE = 1205;
    private static final int UNKNOWN_XID_ERROR_CODE = 1397;
    private static final int WRONG_XA_STATE_ERROR_CODE = 1399;

    private final boolean isMariaDb;

    MySqlSession(Connection connection, boolean isMariaDb) {
        super(connection, LOCK_NAME_COLUMN);
        this.isMariaDb = isMariaDb;
    }

    @Override
    @SuppressWarnings("try") // The resource only restores the setting.
    void storeTokenIfNewer(Fence fence, boolean hasRow) throws SQLException {
        requireSupportedServer(readServerVariables());
        requireInnoDbTable(fence);
        execute("SET @holdfast_wait = @@innodb_lock_wait_timeout, SESSION innodb_lock_wait_timeout = 1");
        try (SqlCleanup end = () -> execute("SET SESSION innodb_lock_wait_timeout = @holdfast_wait")) {
            super.storeTokenIfNewer(fence, hasRow);
        }
    }

    private Map<String, String> readServerVariables() throws SQLException {
        Map<String, String> variables = new HashMap<>();
        try (Statement query = connection.createStatement();
                ResultSet rows = query.executeQuery(VERSION_AND_REPLICATION_VARIABLES_SQL)) {
            while (rows.next()) {
                variables.put(rows.getString(1), rows.getString(2));
            }
        }
        return variables;
    }

    /** Rejects servers on which a shared row lock does not block every writer. */
    static void requireSupportedServer(Map<String, String> variables) throws SQLException {
        if ("ON".equals(variables.get("wsrep_on"))) {
            throw unsupportedDatabaseError("a Galera cluster, because a row lock holds on one server only");
        }
        if ("OFF".equals(variables.get("group_replication_single_primary_mode"))) {
            throw unsupportedDatabaseError(
                    "a group with several primaries, because a row lock holds on one server only");
        }
        String version = variables.getOrDefault("version", "");
        if (UNSUPPORTED_SERVER_VERSION.matcher(version).find()) {
            throw unsupportedDatabaseError(version + ", because it relies on the locks and commits of one InnoDB");
        }
    }

    private void requireInnoDbTable(Fence fence) throws SQLException {
        List<String> parts = fence.table().nameParts();
        try (PreparedStatement query = connection.prepareStatement(TABLE_ENGINE_SQL)) {
            query.setString(1, parts.size() > 1 ? parts.get(0) : null);
            query.setString(2, parts.get(parts.size() - 1));
            try (ResultSet row = query.executeQuery()) {
                if (!row.next() || !"InnoDB".equals(row.getString(1))) {
                    throw new SQLNonTransientException(fence.table().name()
                            + " must be a table of InnoDB, because the fence needs its row locks: "
                            + createTableSql(fence) + " ENGINE=InnoDB");
                }
            }
        }
    }

    @Override
    boolean isTokenWriteConflict(SQLException e) {
        // Rule out a lock timeout first, because Connector/J reports it with the SQLSTATE of a deadlock, which counts
        // as a write conflict.
        return !isLockTimeout(e) && (super.isTokenWriteConflict(e) || e.getErrorCode() == ROW_CHANGED_ERROR_CODE);
    }

    @Override
    boolean isLockTimeout(SQLException e) {
        return e.getErrorCode() == LOCK_TIMEOUT_ERROR_CODE;
    }

    @Override
    void verifyAndLockToken(Fence fence) throws SQLException {
        verifyTokenUsingRowLockClause("LOCK IN SHARE MODE", fence);
    }

    @Override
    SqlText split(String sql) throws SQLException {
        SqlText text = SqlText.of(sql, SqlSyntax.MYSQL);
        if (sql.indexOf('\\') < 0) {
            return text;
        }
        SqlText ansi = SqlText.of(sql, SqlSyntax.MYSQL_WITH_ANSI_QUOTES);
        SqlText plain = SqlText.of(sql, SqlSyntax.MYSQL_WITHOUT_ESCAPES);
        if (!plain.equals(text) && hasSqlMode("NO_BACKSLASH_ESCAPES")) {
            return plain;
        }
        boolean isAnsi = !ansi.equals(text) && hasSqlMode("ANSI_QUOTES") && !hasSqlMode("NO_BACKSLASH_ESCAPES");
        return isAnsi ? ansi : text;
    }

    private boolean hasSqlMode(String mode) throws SQLException {
        return queryBoolean("SELECT find_in_set('" + mode + "', @@sql_mode) > 0");
    }

    @Override
    void validateStatements(SqlText text, String sql) throws SQLException {
        for (SqlText.ParsedStatement statement : text.statements()) {
            if (!statement.beginsWith(NON_COMMITTING_STATEMENT)
                    || (statement.beginsWith(SET_STATEMENT)
                            && SETTING_THAT_MAY_COMMIT_OR_ALTER_PARSING
                                    .matcher(statement.text())
                                    .find())) {
                throw implicitCommitError(sql);
            }
        }
    }

    /** Accepts only SET TRANSACTION as a setup statement, because any other SET can call a function that writes. */
    @Override
    boolean hasOnlyTransactionSetupStatements(SqlText text) {
        return !text.statements().isEmpty() && text.allStatementsStartWith(SET_TRANSACTION);
    }

    /**
     * Rejects a connection that is in an XA transaction, where the drivers still report auto-commit as on. To detect
     * one, this runs a COMMIT, which fails inside XA and does nothing in auto-commit mode.
     */
    @Override
    void requireCanFenceApplicationManagedTransaction() throws SQLException {
        executeOrThrowIfInXaTransaction("COMMIT");
    }

    /**
     * Rejects a connection that is in an XA transaction. To detect one, this runs {@code XA END} with an ID that no
     * transaction has. That changes nothing and always fails, but the error code reveals whether an XA transaction is
     * active.
     */
    @Override
    void requireCanFenceExternallyManagedTransaction() throws SQLException {
        String end = "XA END 'holdfast'";
        try {
            // In MariaDB, handle the expected error on the server, because the driver would log it.
            execute(
                    isMariaDb
                            ? "BEGIN NOT ATOMIC DECLARE CONTINUE HANDLER FOR " + WRONG_XA_STATE_ERROR_CODE
                                    + " BEGIN END; " + end + "; END"
                            : end);
        } catch (SQLException e) {
            if (e.getErrorCode() != WRONG_XA_STATE_ERROR_CODE) {
                throw e.getErrorCode() == UNKNOWN_XID_ERROR_CODE ? xaUnsupportedError(e) : e;
            }
        }
    }

    private void executeOrThrowIfInXaTransaction(String sql) throws SQLException {
        try {
            execute(sql);
        } catch (SQLException e) {
            throw e.getErrorCode() == WRONG_XA_STATE_ERROR_CODE ? xaUnsupportedError(e) : e;
        }
    }

    /**
     * Returns the error for guarded work in an XA transaction. XA is unsafe because MariaDB releases the shared lock on
     * the token at XA PREPARE, and neither server restores that lock after a restart.
     */
    private static SQLException xaUnsupportedError(SQLException cause) {
        return new SQLNonTransientException(
                "guarded work cannot use XA in MySQL or MariaDB, because a prepared transaction may lose its lock on"
                        + " the token; give FencedDataSource a pool without XA",
                cause);
    }

    @Override
    void beginReadOnlyTransaction(List<Fence> fences, boolean isSetupOnly) throws SQLException {
        executeOrThrowIfInXaTransaction("START TRANSACTION READ ONLY");
        rejectLaggingReplica(fences);
    }

    /**
     * Returns false, because a MySQL transaction cannot leave read-only mode. SQL text could end the transaction and
     * then write, but such text is rejected before it runs.
     */
    @Override
    boolean mayHaveWrittenDespiteReadOnly() {
        return false;
    }

    /**
     * Throws if the connected server lacks one of the tokens. The check runs on a primary too, because a replica need
     * not be read-only and so cannot be recognized.
     */
    @Override
    void rejectLaggingReplica(List<Fence> fences) throws SQLException {
        for (Fence fence : fences) {
            long stored = readStoredToken(fence);
            if (stored < fence.token()) {
                throw tokenMismatchError(fence, stored);
            }
        }
    }
}
