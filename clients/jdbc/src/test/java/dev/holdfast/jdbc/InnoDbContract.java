package dev.holdfast.jdbc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.client.Lease;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What the fence does in both MySQL and MariaDB. */
abstract class InnoDbContract extends RowLocksContract {

    @Override
    String home() {
        return "shop";
    }

    @Override
    String columns() {
        return "(`lock` VARBINARY(255) PRIMARY KEY, token BIGINT NOT NULL)";
    }

    @Override
    void use(Connection connection, String schema) throws SQLException {
        connection.setCatalog(schema);
    }

    @Override
    List<String> committing() {
        return List.of(
                "COMMIT",
                "BEGIN",
                "start transaction",
                "DROP TABLE IF EXISTS nothing",
                "LOCK TABLES fence READ",
                "SET autocommit = 1",
                "SET @a = 1, @@SESSION.`AutoCommit` = ON",
                "PREPARE a FROM 'DROP TABLE IF EXISTS nothing'; EXECUTE a",
                "/*!50000 COMMIT */",
                "SELECT 1 # it's\n; COMMIT",
                "SELECT 1--1; COMMIT",
                "SELECT 1 /* not /* nested */; COMMIT",
                "SELECT 1 AS `it's`; COMMIT",
                "SELECT 'it\\'s', \"a\\\"b\"; COMMIT");
    }

    @Override
    List<String> harmless() {
        return List.of(
                "SET @role = 'password', time_zone = '+00:00'",
                "USE shop",
                "SHOW TABLES",
                "DO 1",
                "(SELECT 1)",
                "EXPLAIN SELECT * FROM report",
                "WITH a AS (SELECT 1) SELECT * FROM a",
                "REPLACE INTO report VALUES ('it\\'s; commit')",
                "SELECT 1 -- \r; COMMIT",
                "CREATE TEMPORARY TABLE scratch (a INT)",
                "DROP TEMPORARY TABLE scratch",
                "SAVEPOINT a; ROLLBACK TO a; RELEASE SAVEPOINT a");
    }

    @Test
    void readsBackslashesAsTheServerDoes() throws Exception {
        assertRefused("SELECT 'C:\\'; COMMIT", "SET sql_mode = 'NO_BACKSLASH_ESCAPES'");
        assertRefused("SELECT 'it\\'s' AS \"a\\\"; COMMIT", "SET sql_mode = 'ANSI_QUOTES'");
    }

    @Test
    void refusesProceduresBecauseTheyCanCommit() throws Exception {
        fenced.run(lease, () -> {
            try (Connection connection = fenced.getConnection()) {
                connection.setAutoCommit(false);
                assertThatThrownBy(() -> execute(connection, "{call ship(7)}"))
                        .hasMessageContaining("run it outside FencedDataSource.run");
            }
        });
    }

    @Test
    void refusesATableWithoutRowLocks() throws Exception {
        execute("DROP TABLE fence", "CREATE TABLE fence " + columns() + " ENGINE=MyISAM");

        assertThatThrownBy(() -> fenced.run(lease, () -> {})).hasMessageContaining("must be a table of InnoDB");
    }

    @Test
    void usualTextColumnWorksUntilItConfusesTwoKeys() throws Exception {
        execute("DROP TABLE fence", "CREATE TABLE fence " + columns().replace("VARBINARY", "VARCHAR"));
        try (HikariDataSource pool = pool();
                Lease other = acquire("order-8");
                Lease capitals = acquire("ORDER-7")) {
            pool.setAutoCommit(false);
            FencedDataSource second = new FencedDataSource(plain);
            fenced.run(lease, () -> {
                try (Connection connection = fenced.getConnection()) {
                    write(connection, "first");
                    second.run(other, () -> {}); // The check has locked only its own row.
                    connection.commit();
                }
            });

            assertThatThrownBy(() -> second.run(capitals, () -> {}))
                    .hasMessageContainingAll("capitals", "VARBINARY(255)");
        }
    }

    @Test
    void leavesTheLockTimeoutAsItWas() throws Exception {
        try (Connection connection = plain.getConnection()) {
            execute(connection, "SET innodb_lock_wait_timeout = 7");
            new TokenWriter(connection).storeToken(new Fence("reports", 1, FenceTable.DEFAULT), () -> true);

            assertThat(FenceSession.of(connection).queryBoolean("SELECT @@innodb_lock_wait_timeout = 7"))
                    .isTrue();
        }
    }

    /** The drivers join a transaction manager's transaction with this statement. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void refusesXa(boolean autoCommit) throws Exception {
        try (Connection beneath = plain.getConnection()) {
            Fence fence = new TokenWriter(beneath).storeToken(new Fence("reports", 1, FenceTable.DEFAULT), () -> true);
            beneath.setAutoCommit(autoCommit);
            execute(beneath, "XA START 'test'");
            Connection connection = FencedConnection.of(
                    beneath, () -> List.of(fence), new HeldConnections(), /* usesOtherCredentials= */ false);

            if (autoCommit) {
                assertThatThrownBy(() -> connection.setAutoCommit(false)).hasMessageContaining("a pool without XA");
            }
            assertThatThrownBy(() -> write(connection, "unchecked")).hasMessageContaining("a pool without XA");
            assertThatThrownBy(() -> write(connection, "unchecked")).hasMessageContaining("a pool without XA");
            execute(beneath, "XA END 'test'; XA ROLLBACK 'test'");
        }
    }
}
