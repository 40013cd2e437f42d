package dev.holdfast.jdbc;

import static java.sql.Connection.TRANSACTION_READ_COMMITTED;
import static java.sql.Connection.TRANSACTION_READ_UNCOMMITTED;
import static java.sql.Connection.TRANSACTION_REPEATABLE_READ;
import static java.sql.Connection.TRANSACTION_SERIALIZABLE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.client.Holdfast;
import dev.holdfast.client.InMemoryLocks;
import dev.holdfast.client.Lease;
import dev.holdfast.client.Shard;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Savepoint;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/** What the fence does in every database. Each subclass brings a real one. */
@Timeout(60)
abstract class DatabaseContract {

    private static final int THREADS = 6;

    final Holdfast holdfast = new InMemoryLocks().pod();
    DataSource plain;
    FencedDataSource fenced;

    /** The lease of the first holder. */
    Lease lease;

    abstract String url();

    /** The schema in which connections begin. */
    abstract String home();

    /** The columns of the table, as the README gives them. */
    abstract String columns();

    void use(Connection connection, String schema) throws SQLException {
        connection.setSchema(schema);
    }

    @BeforeEach
    void create() throws Exception {
        plain = new DriverManagerDataSource(url());
        fenced = new FencedDataSource(plain);
        execute(
                "CREATE SCHEMA IF NOT EXISTS tenant",
                "DROP TABLE IF EXISTS fence, report, tenant.fence",
                "CREATE TABLE fence " + columns(),
                "CREATE TABLE report (body VARCHAR(99) PRIMARY KEY)");
        lease = acquire("order-7");
    }

    @AfterEach
    void release() {
        holdfast.close();
    }

    @Test
    void eachShardHasItsOwnToken() throws Exception {
        InMemoryLocks locks = new InMemoryLocks();
        locks.declareShards("outbox", 2);
        BlockingQueue<Shard> owned = new LinkedBlockingQueue<>();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
                Holdfast pod = locks.pod()) {
            threads.submit(() -> {
                pod.shards("outbox").run(shard -> {
                    owned.add(shard);
                    new CountDownLatch(1).await();
                });
                return "never";
            });
            List<Shard> old = new ArrayList<>(List.of(owned.take(), owned.take()));
            old.sort(Comparator.comparingInt(Shard::number));
            locks.handOver("outbox");
            List<Shard> next = new ArrayList<>(List.of(owned.take(), owned.take()));
            next.sort(Comparator.comparingInt(Shard::number));

            fenced.run(next.get(1), () -> {});

            assertThatThrownBy(() -> fenced.run(old.get(1), () -> {}))
                    .isInstanceOf(StaleTokenException.class)
                    .hasMessageContaining("outbox#1");
            // Its token is lower than that of shard 1, but is the newest of shard 0.
            assertThatThrownBy(() -> fenced.run(old.get(0), () -> {})).hasMessageContaining("has ended");
            fenced.run(next.get(0), () -> {});
            assertThatThrownBy(() -> fenced.run(old.get(0), () -> {}))
                    .isInstanceOf(StaleTokenException.class)
                    .hasMessageContaining("a newer holder");
        }
    }

    @Test
    void holderWhoseLeaseEndsWhileItWaitsForTheRowDoesNotStart() throws Exception {
        fenced.run(lease, () -> {});
        lease.close();
        Lease next = acquire("order-7");
        // The lease ends at the last moment: when the statement that waits for the row has returned it.
        FencedDataSource slow = new FencedDataSource(new DelegatingDataSource(plain) {
            @Override
            public Connection getConnection() throws SQLException {
                Connection connection = super.getConnection();
                return (Connection) Proxy.newProxyInstance(
                        getClass().getClassLoader(), new Class<?>[] {Connection.class}, (_, method, arguments) -> {
                            if (method.getName().equals("close")) {
                                next.close();
                            }
                            return method.invoke(connection, arguments);
                        });
            }
        });
        List<String> payments = new ArrayList<>();

        assertThatThrownBy(() -> slow.run(next, () -> payments.add("invoice")))
                .isInstanceOf(StaleTokenException.class)
                .hasMessageContaining("has ended");

        assertThat(payments).isEmpty();
    }

    @Test
    void holderThatIsHandingOverMayFinishItsStep() throws Exception {
        InMemoryLocks locks = new InMemoryLocks();
        try (Lease leaving = locks.pod().tryAcquire("reports", "daily").orElseThrow()) {
            locks.handOver("reports");
            assertThat(leaving.isHeld()).isFalse();

            fenced.run(leaving, () -> commit("last"));
        }

        assertThat(reports()).containsExactly("last");
    }

    Lease acquire(String key) throws InterruptedException {
        return holdfast.acquire("orders", key, Duration.ZERO).orElseThrow();
    }

    void execute(String... statements) throws SQLException {
        try (Connection connection = plain.getConnection()) {
            for (String sql : statements) {
                execute(connection, sql);
            }
        }
    }

    static void execute(Connection connection, String sql) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            statement.execute(sql);
        }
    }

    void write(Connection connection, String body) throws SQLException {
        execute(connection, "INSERT INTO " + home() + ".report VALUES ('" + body + "')");
    }

    void commit(String body) throws SQLException {
        try (Connection connection = fenced.getConnection()) {
            connection.setAutoCommit(false);
            write(connection, body);
            connection.commit();
        }
    }

    List<String> reports() {
        return new JdbcTemplate(plain)
                .query("SELECT body FROM report ORDER BY body", (row, number) -> row.getString(1));
    }

    /** Lets the next holder write the report "next". Returns when it has committed. */
    void takeOver() throws Exception {
        lease.close();
        FutureTask<Boolean> next = new FutureTask<>(() -> {
            try (Lease newer = acquire("order-7")) {
                fenced.run(newer, () -> commit("next"));
            }
            return true;
        });
        Thread.ofPlatform().daemon().start(next);
        next.get();
    }

    HikariDataSource pool() {
        HikariDataSource pool = new HikariDataSource();
        pool.setJdbcUrl(url());
        pool.setMaximumPoolSize(THREADS);
        pool.setMinimumIdle(0);
        fenced = new FencedDataSource(pool);
        return pool;
    }

    @Test
    void readmeShowsTheTable() {
        assertThat(Path.of("README.md")).content().contains("CREATE TABLE fence " + columns());
    }

    @ParameterizedTest
    @ValueSource(
            ints = {
                TRANSACTION_READ_UNCOMMITTED,
                TRANSACTION_READ_COMMITTED,
                TRANSACTION_REPEATABLE_READ,
                TRANSACTION_SERIALIZABLE
            })
    void staleHolderCannotCommitAtAnyLevel(int isolation) throws Exception {
        fenced.run(lease, () -> {
            try (Connection connection = fenced.getConnection()) {
                connection.setTransactionIsolation(isolation);
                connection.setAutoCommit(false);
                write(connection, "first");
                connection.commit();
                if (isolation != TRANSACTION_SERIALIZABLE) { // There InnoDB would lock the row.
                    execute(connection, "SELECT * FROM fence"); // The snapshot now has the old token.
                }
                write(connection, "stale");
                takeOver();

                assertThatThrownBy(connection::commit).isInstanceOf(SQLException.class);
                write(connection, "stale again");
                assertThatThrownBy(() -> connection.setAutoCommit(true)).isInstanceOf(StaleTokenException.class);
            }
        });

        assertThat(reports()).containsExactly("first", "next");
        assertThatThrownBy(() -> fenced.run(lease, () -> {})).isInstanceOf(StaleTokenException.class);
    }

    /** Each thread stores the same new token, and that of a key of its own. */
    @ParameterizedTest
    @ValueSource(strings = {"TRANSACTION_REPEATABLE_READ", "TRANSACTION_SERIALIZABLE"})
    void threadsRunAtTheSameTime(String isolation) throws Exception {
        int rounds = 10;
        try (HikariDataSource pool = pool();
                ExecutorService threads = Executors.newFixedThreadPool(THREADS)) {
            pool.setTransactionIsolation(isolation);
            for (int round = 0; round < rounds; round++) {
                try (Lease shared = acquire("shared-" + round / 2)) {
                    CyclicBarrier start = new CyclicBarrier(THREADS);
                    List<Future<?>> calls = new ArrayList<>();
                    for (int thread = 0; thread < THREADS; thread++) {
                        String key = "own-" + thread;
                        String body = key + " " + round;
                        calls.add(threads.submit(() -> {
                            start.await();
                            fenced.run(shared, () -> commit(body + " shared"));
                            try (Lease own = acquire(key)) {
                                fenced.run(own, () -> commit(body));
                            }
                            return true;
                        }));
                    }
                    for (Future<?> call : calls) {
                        call.get();
                    }
                }
            }
        }

        assertThat(reports()).hasSize(2 * THREADS * rounds);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void worksWithSpringsTransactions(boolean autoCommit) throws Exception {
        try (HikariDataSource pool = pool()) {
            pool.setAutoCommit(autoCommit);
            JdbcTemplate sql = new JdbcTemplate(fenced);
            TransactionTemplate writing = new TransactionTemplate(new JdbcTransactionManager(fenced));
            TransactionTemplate reading = new TransactionTemplate(new JdbcTransactionManager(fenced));
            reading.setReadOnly(true);
            reading.setIsolationLevel(TRANSACTION_SERIALIZABLE);

            fenced.run(lease, () -> {
                writing.executeWithoutResult(transaction -> {
                    Object savepoint = transaction.createSavepoint();
                    sql.update("INSERT INTO report VALUES (?)", "undone");
                    transaction.rollbackToSavepoint(savepoint);
                    sql.batchUpdate("INSERT INTO report VALUES ('first')", "DELETE FROM report WHERE body = ''");
                });
                reading.executeWithoutResult(transaction ->
                        assertThat(sql.queryForList("SELECT * FROM report")).hasSize(1));
                takeOver();
                assertThatThrownBy(() -> writing.executeWithoutResult(
                                transaction -> sql.update("INSERT INTO report VALUES (?)", "stale")))
                        .hasRootCauseInstanceOf(StaleTokenException.class);
            });
        }

        assertThat(reports()).containsExactly("first", "next");
    }

    /** The other key comes before or after order-7, whose holder is replaced. */
    @ParameterizedTest
    @CsvSource({"order-6,true", "order-8,true", "order-6,false", "order-8,false"})
    void oneStaleTokenOfSeveralStopsTheCommit(String key, boolean autoCommit) throws Exception {
        Lease other = acquire(key);
        try (HikariDataSource pool = pool()) {
            pool.setAutoCommit(autoCommit);
            FencedDataSource.Work<Exception> stale =
                    () -> assertThatThrownBy(() -> commit("stale")).isInstanceOf(StaleTokenException.class);

            fenced.run(other, () -> {
                fenced.run(lease, () -> {
                    commit("both");
                    takeOver();
                    stale.run();
                    fenced.run(other, stale);
                    fenced.run(acquire("order-9"), stale);
                });
                commit("outer");
            });
            assertThatThrownBy(() -> fenced.run(Map.of(key, other, "order-7", lease), () -> commit("stale")))
                    .isInstanceOf(StaleTokenException.class);
        }

        assertThat(reports()).containsExactly("both", "next", "outer");
    }

    @ParameterizedTest
    @ValueSource(strings = {"from", "to"})
    void guardsAllKeysOfWithKeys(String lost) throws Exception {
        holdfast.withKeys(
                "orders",
                List.of("from", "to"),
                Duration.ZERO,
                leases -> fenced.run(leases, () -> {
                    commit("first");
                    execute("UPDATE fence SET token = token + 1 WHERE "
                            + columns().split("[( ]")[1] + " = 'orders/" + lost + "'");
                    assertThatThrownBy(() -> commit("stale"))
                            .isInstanceOf(StaleTokenException.class)
                            .hasMessageContaining("orders/" + lost);
                }));

        assertThat(reports()).containsExactly("first");
        assertThatThrownBy(() -> fenced.run(Map.of(), () -> {})).isInstanceOf(IllegalArgumentException.class);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void openTransactionCannotGetAnotherLease(boolean autoCommit) throws Exception {
        Lease other = acquire("order-8");
        try (HikariDataSource pool = pool()) {
            pool.setAutoCommit(autoCommit);
            FencedDataSource.Work<Exception> refused = () -> assertThatThrownBy(() -> fenced.run(other, () -> {}))
                    .isInstanceOf(IllegalStateException.class)
                    .hasMessageContainingAll("orders/order-8", "inside the innermost run");

            fenced.run(lease, () -> {
                try (Connection connection = fenced.getConnection()) {
                    connection.setAutoCommit(false);
                    refused.run(); // JPA writes nothing before the commit.
                    fenced.run(lease, () -> write(connection, "first"));
                    connection.commit();
                    fenced.run(other, () -> write(connection, "second"));
                    refused.run();
                    connection.commit();
                }
            });
        }

        assertThat(reports()).containsExactly("first", "second");
    }

    @Test
    void transactionKeepsTheLeaseOfTheInnerWorkThatBeganIt() throws Exception {
        fenced.run(acquire("order-8"), () -> {
            try (Connection connection = fenced.getConnection()) {
                fenced.run(lease, () -> {
                    connection.setAutoCommit(false);
                    write(connection, "stale");
                });
                takeOver();

                assertThatThrownBy(connection::commit).isInstanceOf(StaleTokenException.class);
            }
        });

        assertThat(reports()).containsExactly("next");
    }

    /** Holders name the same keys in opposite orders, while a newer holder of each key begins. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void orderOfLeasesCausesNoDeadlock(boolean autoCommit) throws Exception {
        try (HikariDataSource pool = pool();
                ExecutorService threads = Executors.newCachedThreadPool()) {
            pool.setAutoCommit(autoCommit);
            List<Lease> leases = List.of(acquire("a"), acquire("b"), acquire("c"));
            CountDownLatch busy = new CountDownLatch(40);
            List<Future<?>> holders = new ArrayList<>();
            for (List<Lease> order : List.of(leases, leases.reversed())) {
                Map<String, Lease> all = new LinkedHashMap<>();
                order.forEach(each -> all.put(each.fence(), each));
                holders.add(threads.submit(() -> {
                    try {
                        fenced.run(all, () -> {
                            for (int round = 0; ; round++) {
                                commit(order.getFirst().fence() + round);
                                busy.countDown();
                            }
                        });
                        return "never";
                    } finally {
                        while (busy.getCount() > 0) {
                            busy.countDown();
                        }
                    }
                }));
            }
            busy.await();
            leases.forEach(Lease::close);
            fenced.run(Map.of("c", acquire("c"), "a", acquire("a")), () -> commit("next"));

            for (Future<?> holder : holders) {
                assertThatThrownBy(holder::get)
                        .cause()
                        .satisfiesAnyOf(
                                end -> assertThat(end).isInstanceOf(StaleTokenException.class),
                                // On a busy machine, the next holder ends a slow transaction in PostgreSQL.
                                end -> assertThat(((SQLException) end).getSQLState())
                                        .isIn("57P01", "08006"));
            }
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void needsNoSecondConnectionBesideAnIdleOne(boolean autoCommit) throws Exception {
        try (HikariDataSource pool = pool()) {
            pool.setAutoCommit(autoCommit);
            pool.setMaximumPoolSize(1);
            pool.setConnectionTimeout(5000);
            try (Connection connection = fenced.getConnection()) {
                execute(connection, "/* a comment */ SELECT * FROM report;");
                if (!autoCommit) {
                    connection.commit();
                }

                fenced.run(
                        acquire("order-8"),
                        () -> fenced.run(lease, () -> {
                            assertThat(connection.getAutoCommit()).isEqualTo(autoCommit);
                            connection.setAutoCommit(false);
                            write(connection, "first");
                            connection.commit();
                            fenced = new FencedDataSource(plain);
                            takeOver();
                            assertThatThrownBy(() -> {
                                        write(connection, "stale");
                                        connection.commit();
                                    })
                                    .isInstanceOf(StaleTokenException.class);
                        }));
            }
        }

        assertThat(reports()).containsExactly("first", "next");
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void neitherCommitsNorRollsBackAnOpenTransaction(boolean autoCommit) throws Exception {
        try (HikariDataSource pool = pool()) {
            pool.setAutoCommit(autoCommit);
            try (Connection connection = fenced.getConnection()) {
                if (autoCommit) {
                    connection.setAutoCommit(false);
                }
                Savepoint start = connection.setSavepoint();
                fenced.run(acquire("order-8"), () -> {});
                connection.rollback(start);
                connection.rollback();

                write(connection, "open");
                fenced.run(lease, () -> {});
                assertThat(reports()).isEmpty();
                connection.commit();
            }
        }

        assertThat(reports()).containsExactly("open");
    }

    /** Other holders would not find a token in the table of a tenant. */
    @Test
    void storesNoTokenInTheSchemaOfAnIdleConnection() throws Exception {
        execute("CREATE TABLE tenant.fence " + columns());
        try (Connection connection = fenced.getConnection()) {
            use(connection, "tenant");
            fenced.run(lease, () -> {});
        }

        assertThat(new JdbcTemplate(plain).queryForList("SELECT token FROM tenant.fence"))
                .isEmpty();
    }

    @Test
    void statementsOutsideATransactionCanOnlyRead() throws Exception {
        execute("INSERT INTO report VALUES ('one'), ('two')");
        fenced.run(lease, () -> {
            try (Connection connection = fenced.getConnection();
                    Statement query = connection.createStatement()) {
                assertThatThrownBy(() -> write(connection, "unchecked")).hasMessageContaining("setAutoCommit(false)");
                query.setFetchSize(50);
                query.setMaxRows(1);
                try (ResultSet rows = query.executeQuery("SELECT body FROM report ORDER BY body")) {
                    assertThat(rows.next()).isTrue();
                    assertThat(rows.getString(1)).isEqualTo("one");
                }
                assertThat(connection.getAutoCommit()).isTrue();

                connection.setAutoCommit(false);
                write(connection, "checked");
                connection.commit();
            }
        });

        assertThat(reports()).containsExactly("checked", "one", "two");
    }

    @ParameterizedTest
    @ValueSource(strings = {"DELETE FROM fence", "UPDATE fence SET token = token - 1"})
    void lostTokenIsNotBlamedOnANewerHolder(String loss) throws Exception {
        fenced.run(lease, () -> {
            execute(loss);
            assertThatThrownBy(() -> commit("unchecked"))
                    .isNotInstanceOf(StaleTokenException.class)
                    .hasMessageContainingAll("does not find token " + lease.fencingToken(), "call run again");
        });
        fenced.run(lease, () -> commit("again"));

        assertThat(reports()).containsExactly("again");
    }

    @Test
    void saysHowToCreateAMissingTable() throws Exception {
        execute("DROP TABLE fence");

        assertThatThrownBy(() -> fenced.run(lease, () -> {})).hasMessageEndingWith("CREATE TABLE fence " + columns());
    }

    /** Commits for a tenant, and then stalls in a second transaction. */
    void assertGuardsATenant() throws Exception {
        fenced.run(lease, () -> {
            try (Connection connection = fenced.getConnection()) {
                use(connection, "tenant");
                execute(connection, "SELECT 1");
                connection.setAutoCommit(false);
                write(connection, "first");
                connection.commit();
                write(connection, "stale");
                takeOver();
                assertThatThrownBy(connection::commit).isInstanceOf(StaleTokenException.class);
            }
        });

        assertThat(reports()).containsExactly("first", "next");
    }

    @Test
    void namedTableGuardsEveryTenant() throws Exception {
        execute("CREATE TABLE tenant.fence " + columns());
        fenced = new FencedDataSource(plain, home() + ".fence");

        assertGuardsATenant();
    }

    @Test
    void asksForTheNameIfEachTenantHasTheTable() throws Exception {
        execute("CREATE TABLE tenant.fence " + columns());
        fenced.run(lease, () -> {
            try (Connection connection = fenced.getConnection()) {
                use(connection, "tenant");
                connection.setAutoCommit(false);
                write(connection, "unchecked");
                assertThatThrownBy(connection::commit).hasMessageContaining("name the table with its schema");
            }
        });

        assertThat(reports()).isEmpty();
    }

    @Test
    void similarKeysHaveTokensOfTheirOwn() throws Exception {
        String stem = "k".repeat(255);
        List<Lease> leases = new ArrayList<>();
        for (String key : List.of("a", "A", "a ", "ä", "🔒", "🔑", stem + "a", stem + "b")) {
            leases.add(acquire(key));
            fenced.run(leases.getLast(), () -> {});
        }
        for (int each = 0; each < leases.size(); each++) {
            String body = "key " + each;
            fenced.run(leases.get(each), () -> commit(body));
        }

        assertThat(new JdbcTemplate(plain).queryForList("SELECT token FROM fence"))
                .hasSameSizeAs(leases);
    }

    @Test
    void storesANameOfAnyLength() throws Exception {
        StringBuilder name = new StringBuilder();
        new Random(32).ints(9000, 0x400, 0x4FF).forEach(name::appendCodePoint); // PostgreSQL cannot compress it.
        try (Connection connection = plain.getConnection()) {
            TokenWriter tokenWriter = new TokenWriter(connection);
            tokenWriter.storeToken(new Fence(name + "a", 2, FenceTable.DEFAULT), () -> true);
            Fence other = tokenWriter.storeToken(new Fence(name + "b", 1, FenceTable.DEFAULT), () -> true);
            FenceSession.of(connection).verifyAndLockToken(other);

            assertThatThrownBy(() -> tokenWriter.storeToken(new Fence(name + "a", 1, FenceTable.DEFAULT), () -> true))
                    .isInstanceOf(StaleTokenException.class);
        }
    }

    @Test
    void portableSqlOfTheManualRefusesAStaleHolder() throws Exception {
        long old = 1_795_464_352_729_068L;
        String[] statements = Files.readString(Path.of("../../examples/fencing/portable.sql"))
                .replaceAll("(?m)^--.*$", "")
                .replace(":lock", "'reports'")
                .replace(":token", "?")
                .split(";");
        execute("DROP TABLE IF EXISTS fence_token", statements[0], statements[1]);
        List<Integer> changed = new ArrayList<>();
        try (Connection connection = plain.getConnection();
                PreparedStatement check = connection.prepareStatement(statements[2])) {
            for (long token : new long[] {old, old, old + 1, old}) {
                check.setLong(1, token);
                check.setLong(2, token);
                changed.add(check.executeUpdate());
            }
        }

        assertThat(changed).containsExactly(1, 1, 1, 0);
    }
}
