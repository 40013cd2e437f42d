package dev.holdfast.jdbc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.InMemoryLocks;
import dev.holdfast.client.Lease;
import dev.holdfast.kit.FreePorts;
import java.io.IOException;
import java.io.StringReader;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.postgresql.PGConnection;
import org.postgresql.copy.CopyManager;
import org.postgresql.ds.PGSimpleDataSource;

/** Tests every way to commit with JDBC, on a real PostgreSQL. */
@PostgresServer.Required
@Timeout(60)
class FencedDataSourceTest {

    private static PostgresServer postgres;

    private final Holdfast holdfast = new InMemoryLocks().pod();
    private DataSource plain;
    private FencedDataSource fenced;

    @BeforeAll
    static void start() throws Exception {
        postgres = PostgresServer.start(FreePorts.pair());
    }

    @AfterAll
    static void stop() throws IOException {
        postgres.close();
    }

    @BeforeEach
    void create() throws SQLException {
        plain = database("");
        fenced = new FencedDataSource(plain);
        execute(plain, "DROP TABLE IF EXISTS fence, report");
        execute(plain, "CREATE TABLE fence (lock TEXT PRIMARY KEY, token BIGINT NOT NULL)");
        execute(plain, "CREATE TABLE report (body TEXT NOT NULL)");
    }

    private static DataSource database(String options) {
        PGSimpleDataSource database = new PGSimpleDataSource();
        database.setUrl(postgres.jdbcUrl() + options);
        return database;
    }

    private static void execute(DataSource database, String sql) throws SQLException {
        try (Connection connection = database.getConnection()) {
            execute(connection, sql);
        }
    }

    private static void execute(Connection connection, String sql) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            statement.execute(sql);
        }
    }

    private int reports() throws SQLException {
        try (Connection connection = plain.getConnection()) {
            return reports(connection);
        }
    }

    private static int reports(Connection connection) throws SQLException {
        try (PreparedStatement count = connection.prepareStatement("SELECT count(*) FROM report");
                ResultSet row = count.executeQuery()) {
            row.next();
            return row.getInt(1);
        }
    }

    /** Runs work as the holder of a key. */
    private void run(FencedDataSource.Work<Exception> work) throws Exception {
        assertThat(holdfast.withKey("orders", "order#7", Duration.ZERO, lease -> fenced.run(lease, work)))
                .isTrue();
    }

    /** Raises the token, as the next holder would. */
    private void raise() throws SQLException {
        execute(plain, "UPDATE fence SET token = token + 1");
    }

    @Test
    void staleHolderCannotCommit() throws Exception {
        run(() -> {
            try (Connection connection = fenced.getConnection()) {
                connection.setAutoCommit(false);
                execute(connection, "INSERT INTO report VALUES ('first')");
                connection.commit();
                execute(connection, "INSERT INTO report VALUES ('stale')");
                raise();

                assertThatThrownBy(connection::commit)
                        .isInstanceOf(StaleTokenException.class)
                        .hasMessageContaining("orders/order%237");
                execute(connection, "INSERT INTO report VALUES ('stale')");
                assertThatThrownBy(() -> connection.setAutoCommit(true)).isInstanceOf(StaleTokenException.class);
            }
        });

        assertThat(reports()).isOne();
    }

    @Test
    void statementsOutsideATransactionCanOnlyRead() throws Exception {
        run(() -> {
            try (Connection connection = fenced.getConnection()) {
                assertThat(reports(connection)).isZero();
                assertThatThrownBy(() -> execute(connection, "INSERT INTO report VALUES ('unchecked')"))
                        .hasMessageContaining("setAutoCommit(false)");
                assertThatThrownBy(() -> execute(connection, "SELECT nothing")).isInstanceOf(SQLException.class);
                try (Statement update =
                        connection.createStatement(ResultSet.TYPE_FORWARD_ONLY, ResultSet.CONCUR_UPDATABLE)) {
                    assertThatThrownBy(() -> update.executeQuery("SELECT body FROM report"))
                            .hasMessageContaining("setAutoCommit(false)");
                }
                assertThat(reports(connection)).isZero();
                assertThat(connection.getAutoCommit()).isTrue();
                assertThat(connection.isReadOnly()).isFalse();

                connection.setAutoCommit(false);
                execute(connection, "INSERT INTO report VALUES ('checked')");
                connection.setAutoCommit(true);
                assertThat(reports(connection)).isOne();
            }
        });
        execute(fenced, "INSERT INTO report VALUES ('outside guarded work')");

        assertThat(reports()).isEqualTo(2);
    }

    /** Otherwise a read would block migrations, and PostgreSQL could end the connection of an idle transaction. */
    @Test
    void readOutsideATransactionLeavesNoneOpen() throws Exception {
        execute(plain, "INSERT INTO report VALUES ('one'), ('two'), ('three')");
        run(() -> {
            try (Connection connection = fenced.getConnection();
                    Statement query = connection.createStatement()) {
                connection.setTransactionIsolation(Connection.TRANSACTION_REPEATABLE_READ);
                query.setFetchSize(1);
                try (ResultSet rows = query.executeQuery("SELECT body FROM report")) {
                    while (rows.next()) {
                        assertThat(reports(connection)).isEqualTo(3);
                    }
                }
                assertThat(query.getFetchSize()).isOne();
                execute(plain, "SET lock_timeout = '5s'; ALTER TABLE report ADD note TEXT; DELETE FROM report");
                assertThat(reports(connection)).isZero();
            }
        });
    }

    @Test
    void staleHolderCannotCommitACopy() throws Exception {
        run(() -> {
            try (Connection connection = fenced.getConnection()) {
                CopyManager copies = connection.unwrap(PGConnection.class).getCopyAPI();
                connection.setAutoCommit(false);
                copies.copyIn("COPY report FROM STDIN", new StringReader("first"));
                connection.commit();
                copies.copyIn("COPY report FROM STDIN", new StringReader("stale"));
                raise();

                assertThatThrownBy(connection::commit).isInstanceOf(StaleTokenException.class);
                connection.setAutoCommit(true);
                connection.setAutoCommit(false);
                copies.copyIn("COPY report FROM STDIN", new StringReader("stale"));
                assertThatThrownBy(() -> connection.setAutoCommit(true)).isInstanceOf(StaleTokenException.class);
            }
        });

        assertThat(reports()).isOne();
    }

    /** The driver begins a transaction that can write, whatever setReadOnly says. */
    @Test
    void staleHolderCannotCommitACopyOnAReadOnlyConnection() throws Exception {
        run(() -> {
            try (Connection connection = fenced.getConnection()) {
                connection.setReadOnly(true);
                connection.setAutoCommit(false);
                CopyManager copies = connection.unwrap(PGConnection.class).getCopyAPI();
                copies.copyIn("COPY report FROM STDIN", new StringReader("stale"));
                raise();

                assertThatThrownBy(connection::commit).isInstanceOf(StaleTokenException.class);
            }
        });

        assertThat(reports()).isZero();
    }

    @Test
    void statementsOutsideATransactionCanOnlyReadIfTheDriverIgnoresReadOnly() throws Exception {
        fenced = new FencedDataSource(database("&readOnlyMode=ignore"));
        run(() -> {
            try (Connection connection = fenced.getConnection()) {
                assertThatThrownBy(() -> execute(connection, "INSERT INTO report VALUES ('unchecked')"))
                        .hasMessageContaining("setAutoCommit(false)");
            }
        });

        assertThat(reports()).isZero();
    }

    @Test
    void refusesACommitInSql() throws Exception {
        run(() -> {
            try (Connection connection = fenced.getConnection()) {
                connection.setAutoCommit(false);
                execute(connection, "INSERT INTO report VALUES ('; commit')");
                for (String sql :
                        new String[] {"COMMIT", "SELECT 1; /* now */ commit", " end", "prepare transaction 'a'"}) {
                    assertThatThrownBy(() -> execute(connection, sql)).hasMessageContaining("Connection.commit()");
                    assertThatThrownBy(() -> connection.prepareStatement(sql).execute())
                            .hasMessageContaining(sql);
                }
                connection.commit();
            }
        });

        assertThat(reports()).isOne();
    }

    /** Each text stores a row if it reaches PostgreSQL in a transaction. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "ROLLBACK; INSERT INTO report VALUES ('unchecked')",
                "ABORT; INSERT INTO report VALUES ('unchecked')",
                "INSERT INTO report VALUES ('unchecked'); COMMIT/**/WORK",
                "INSERT INTO report VALUES ('unchecked'); /* a /* nested */ comment */ COMMIT",
                "INSERT INTO report VALUES (E'it\\'s'); COMMIT; SELECT ''",
                "INSERT INTO report SELECT 1 AS a$b$; COMMIT; SELECT 1 AS a$b$",
                "INSERT INTO report VALUES ('unchecked'); -- an old line end\rCOMMIT",
            })
    void refusesSqlThatHidesACommit(String sql) throws Exception {
        run(() -> {
            try (Connection connection = fenced.getConnection()) {
                connection.setAutoCommit(false);
                assertThatThrownBy(() -> execute(connection, sql)).hasMessageEndingWith(sql);
            }
        });
        assertThat(reports()).isZero();

        try (Connection connection = plain.getConnection()) {
            connection.setAutoCommit(false);
            execute(connection, sql);
        }
        assertThat(reports()).isOne();
    }

    @Test
    void readsBackslashesAsTheServerDoes() throws Exception {
        run(() -> {
            try (Connection connection = fenced.getConnection()) {
                connection.setAutoCommit(false);
                execute(connection, "INSERT INTO report VALUES ('C:\\'), ('; end'), ($a$; end$a$), ('''; end')");
                execute(connection, "SET standard_conforming_strings = off");
                assertThatThrownBy(() -> execute(connection, "SELECT 'it\\'s'; COMMIT; SELECT ''"))
                        .hasMessageContaining("Connection.commit()");
                connection.commit();
            }
        });

        assertThat(reports()).isEqualTo(4);
    }

    @Test
    void rollbackInSqlWorksIfNothingIsCommittedAfterIt() throws Exception {
        run(() -> {
            try (Connection connection = fenced.getConnection()) {
                connection.setAutoCommit(false);
                execute(connection, "INSERT INTO report VALUES ('undone')");
                execute(connection, "ROLLBACK;");
                execute(connection, "SAVEPOINT a; ROLLBACK WORK TO a; INSERT INTO report VALUES ('kept')");
                connection.commit();
            }
        });

        assertThat(reports()).isOne();
    }

    @ParameterizedTest
    @ValueSource(strings = {"COMMIT", "ROLLBACK"})
    void batchCannotEndItsTransaction(String end) throws Exception {
        try (Connection connection = fenced.getConnection();
                Statement batch = connection.createStatement()) {
            connection.setAutoCommit(false);
            batch.addBatch(end);
            batch.addBatch("INSERT INTO report VALUES ('unchecked')");
            run(() -> {
                assertThatThrownBy(() -> batch.addBatch(end)).hasMessageEndingWith(end);
                assertThatThrownBy(batch::executeBatch).hasMessageEndingWith(end);
            });
        }

        assertThat(reports()).isZero();
    }

    @Test
    void guardedTransactionCannotCommitInSqlAfterItsWork() throws Exception {
        try (Connection connection = fenced.getConnection()) {
            connection.setAutoCommit(false);
            run(() -> execute(connection, "INSERT INTO report VALUES ('unchecked')"));

            assertThatThrownBy(() -> execute(connection, "COMMIT")).hasMessageContaining("Connection.commit()");
        }
    }

    /** Which of these PostgreSQL itself refuses depends on its version. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "SET TRANSACTION READ WRITE; INSERT INTO report VALUES ('unchecked')",
                "BEGIN READ WRITE; INSERT INTO report VALUES ('unchecked')",
                "RESET transaction_read_only; INSERT INTO report VALUES ('unchecked')",
                "RESET transaction_read_only; INSERT INTO report VALUES ('unchecked'); SET TRANSACTION READ ONLY",
                "ROLLBACK; INSERT INTO report VALUES ('unchecked')",
                "SELECT lo_create(0)",
            })
    void statementOutsideATransactionCannotMakeItselfWritable(String sql) throws Exception {
        run(() -> assertThatThrownBy(() -> execute(fenced, sql)).isInstanceOf(SQLException.class));

        execute(plain, "INSERT INTO report SELECT oid FROM pg_largeobject_metadata");
        assertThat(reports()).isZero();
    }

    @Test
    void transactionThatHasWrittenCannotPassAsReadOnly() throws Exception {
        run(() -> {
            try (Connection connection = fenced.getConnection()) {
                connection.setReadOnly(true);
                connection.setAutoCommit(false);
                CopyManager copies = connection.unwrap(PGConnection.class).getCopyAPI();
                copies.copyIn("COPY report FROM STDIN", new StringReader("stale"));
                execute(connection, "SET TRANSACTION READ ONLY");
                raise();

                assertThatThrownBy(connection::commit).isInstanceOf(SQLException.class);
            }
        });

        assertThat(reports()).isZero();
    }

    @Test
    void statementOutsideATransactionCanWriteToATemporaryTable() throws Exception {
        try (Connection connection = fenced.getConnection()) {
            execute(connection, "CREATE TEMPORARY TABLE report (body TEXT PRIMARY KEY)");
            run(() -> execute(connection, "INSERT INTO report VALUES ('of this session')"));

            assertThat(reports(connection)).isOne();
        }
    }

    @Test
    void resultSetCannotWriteOutsideATransaction() throws Exception {
        execute(plain, "ALTER TABLE report ADD PRIMARY KEY (body); INSERT INTO report VALUES ('one')");
        try (Connection connection = fenced.getConnection();
                Statement query = connection.createStatement(ResultSet.TYPE_FORWARD_ONLY, ResultSet.CONCUR_UPDATABLE);
                ResultSet rows = query.executeQuery("SELECT body FROM report")) {
            rows.next();
            run(() -> assertThatThrownBy(rows::deleteRow).hasMessageContaining("setAutoCommit(false)"));
        }

        assertThat(reports()).isOne();
    }

    @Test
    void accessorsLeadBackToTheGuardedConnection() throws Exception {
        try (Connection connection = fenced.getConnection();
                Statement statement = connection.createStatement()) {
            connection.setAutoCommit(false);
            DatabaseMetaData metadata = connection.getMetaData();
            statement.execute("DECLARE one CURSOR FOR SELECT 1");
            ResultSet rows = statement.executeQuery("SELECT 'one'::refcursor");
            rows.next();

            assertThat(statement.getResultSet()).isSameAs(rows);
            assertThat(rows.getStatement()).isSameAs(statement);
            assertThat(List.of(
                            connection.unwrap(Connection.class),
                            metadata.getConnection(),
                            metadata.getSchemas().getStatement().getConnection(),
                            statement.unwrap(Statement.class).getConnection(),
                            rows.unwrap(ResultSet.class).getStatement().getConnection(),
                            ((ResultSet) rows.getObject(1)).getStatement().getConnection()))
                    .allSatisfy(found -> assertThat(found).isSameAs(connection));
            statement.executeUpdate("INSERT INTO report VALUES ('one')", Statement.RETURN_GENERATED_KEYS);
            assertThat(statement.getGeneratedKeys().getStatement()).isSameAs(statement);
        }
    }

    @Test
    void nativeImageKnowsEachProxy() throws Exception {
        try (Connection connection = fenced.getConnection()) {
            DatabaseMetaData metadata = connection.getMetaData();
            List<Object> proxies = List.of(
                    connection,
                    metadata,
                    metadata.getSchemas(),
                    connection.createStatement(),
                    connection.prepareStatement("SELECT 1"),
                    connection.prepareCall("SELECT 1"));
            Path folder = Path.of("target/classes/META-INF/native-image/dev.holdfast/holdfast-jdbc");
            for (Object proxy : proxies) {
                String names = Stream.of(proxy.getClass().getInterfaces())
                        .map(type -> '"' + type.getName() + '"')
                        .collect(Collectors.joining(", "));
                assertThat(folder.resolve("proxy-config.json")).content().contains("[" + names + "]");
                assertThat(folder.resolve("reflect-config.json")).content().contains(names);
            }
        }
    }

    @Test
    void readsOnlyFromAReplicaThatHasTheToken() throws Exception {
        PGSimpleDataSource routing = (PGSimpleDataSource) plain;
        FencedDataSource.Work<SQLException> read = () -> execute(fenced, "TABLE report");
        FencedDataSource.Work<SQLException> readInATransaction = () -> {
            try (Connection connection = fenced.getConnection()) {
                connection.setReadOnly(true);
                connection.setAutoCommit(false);
                execute(connection, "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ");
                execute(connection, "TABLE report");
                connection.commit();
            }
        };
        Lease first = holdfast.acquire("orders", "order#7", Duration.ZERO).orElseThrow();
        fenced.run(first, () -> {});
        try (PostgresServer replica = postgres.laggingReplica(FreePorts.pair())) {
            fenced.run(first, () -> {
                routing.setUrl(replica.jdbcUrl());
                read.run();
                readInATransaction.run();
            });
            first.close();

            routing.setUrl(postgres.jdbcUrl());
            run(() -> {
                routing.setUrl(replica.jdbcUrl());
                assertThatThrownBy(read::run).hasMessageContaining("read from the primary");
                assertThatThrownBy(readInATransaction::run).hasMessageContaining("read from the primary");
            });
        }
    }

    @Test
    void readOnlyTransactionIsNotChecked() throws Exception {
        run(() -> {
            raise();
            try (Connection connection = fenced.getConnection()) {
                connection.setReadOnly(true);
                connection.setAutoCommit(false);
                assertThat(reports(connection)).isZero();
                connection.commit();
            }
        });
    }

    @Test
    void transactionsOfOneHolderCommitAtTheSameTime() throws Exception {
        run(() -> {
            try (Connection one = fenced.getConnection();
                    Connection other = fenced.getConnection()) {
                one.setAutoCommit(false);
                other.setAutoCommit(false);
                execute(one, "INSERT INTO report VALUES ('one')");
                // Takes the lock that a commit takes for its check.
                execute(one, "SELECT 1 FROM fence FOR SHARE");
                execute(other, "INSERT INTO report VALUES ('other')");
                other.commit();
                one.commit();
            }
        });

        assertThat(reports()).isEqualTo(2);
    }

    @Test
    void staleHolderCannotStartWork() throws Exception {
        run(() -> {});
        execute(plain, "UPDATE fence SET token = token + 10");

        assertThatThrownBy(() -> run(() -> {})).isInstanceOf(StaleTokenException.class);
    }

    @Test
    void workCannotUseAnEarlierTransaction() throws Exception {
        try (Connection connection = fenced.getConnection()) {
            connection.setAutoCommit(false);
            execute(connection, "INSERT INTO report VALUES ('before')");

            run(() -> assertThatThrownBy(() -> execute(connection, "INSERT INTO report VALUES ('unchecked')"))
                    .hasMessageContaining("begin a new one in FencedDataSource.run"));
        }

        assertThat(reports()).isZero();
    }

    /** Hibernate can keep one connection open for a whole web request. */
    @Test
    void guardsAConnectionThatWasOpenedEarlier() throws Exception {
        try (Connection connection = fenced.getConnection();
                PreparedStatement insert =
                        connection.prepareStatement("INSERT INTO report VALUES ('by a statement')")) {
            for (int work = 0; work < 2; work++) {
                run(() -> {
                    connection.setTransactionIsolation(Connection.TRANSACTION_READ_COMMITTED);
                    assertThatThrownBy(insert::executeUpdate).hasMessageContaining("setAutoCommit(false)");
                    connection.setAutoCommit(false);
                    insert.executeUpdate();
                    raise();
                    assertThatThrownBy(connection::commit).isInstanceOf(StaleTokenException.class);
                    connection.setAutoCommit(true);
                });
            }
            insert.executeUpdate();
        }

        assertThat(reports()).isOne();
    }

    /** JDBC reports auto-commit all the while. */
    @ParameterizedTest
    @ValueSource(strings = {"BEGIN", "/* a */ START TRANSACTION /* b */", "SELECT 1; BEGIN"})
    void leavesATransactionThatSqlHasBegun(String begin) throws Exception {
        try (Connection connection = fenced.getConnection()) {
            execute(connection, begin);
            execute(connection, "INSERT INTO report VALUES ('open')");
            run(() -> {});

            assertThat(reports()).isZero();
            assertThat(reports(connection)).isOne();
        }
    }

    @Test
    void leavesATransactionThatHasOnlyACopy() throws Exception {
        try (Connection connection = fenced.getConnection()) {
            connection.setAutoCommit(false);
            connection
                    .unwrap(PGConnection.class)
                    .getCopyAPI()
                    .copyIn("COPY report FROM STDIN", new StringReader("open"));
            run(() -> {});

            assertThat(reports()).isZero();
            assertThat(reports(connection)).isOne();
        }
    }

    @Test
    void takesAnotherConnectionIfTheIdleOneIsBroken() throws Exception {
        try (Connection connection = fenced.getConnection()) {
            execute(connection, "SELECT 'doomed'");
            execute(
                    plain,
                    "SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE query = 'SELECT ''doomed'''");

            run(() -> execute(fenced, "TABLE report"));
        }
    }

    @Test
    void committedTransactionIsNotCheckedAgain() throws Exception {
        run(() -> {
            try (Connection connection = fenced.getConnection()) {
                execute(connection, "SET search_path TO pg_temp, public");
                connection.setAutoCommit(false);
                execute(connection, "INSERT INTO report SELECT current_setting('search_path')");
                connection.commit();
                raise();
                connection.setAutoCommit(true);
            }
        });

        try (Connection connection = plain.getConnection();
                Statement query = connection.createStatement();
                ResultSet row = query.executeQuery("SELECT body FROM report")) {
            assertThat(row.next()).isTrue();
            assertThat(row.getString(1)).isEqualTo("pg_temp, public");
        }
    }
}
