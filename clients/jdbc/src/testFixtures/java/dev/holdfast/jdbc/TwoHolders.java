package dev.holdfast.jdbc;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.InMemoryLocks;
import dev.holdfast.client.Lease;
import dev.holdfast.kit.FreePorts;
import java.io.IOException;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.FutureTask;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;
import org.postgresql.ds.PGSimpleDataSource;

/**
 * Base class for fencing tests on a real PostgreSQL. The test acts as the first holder, and a second holder takes over
 * while the first is stalled.
 */
@Timeout(60)
abstract class TwoHolders {

    static PostgresServer postgres;

    private final Holdfast holdfast = new InMemoryLocks().pod();
    private final List<AutoCloseable> pools = new ArrayList<>();

    /** The lease of the first holder. */
    Lease lease;

    @BeforeAll
    static void start() throws Exception {
        postgres = PostgresServer.start(FreePorts.pair());
    }

    @AfterAll
    static void stop() throws IOException {
        postgres.close();
    }

    @BeforeEach
    void create() throws Exception {
        execute("DROP TABLE IF EXISTS fence, report");
        execute("CREATE TABLE fence (lock TEXT PRIMARY KEY, token BIGINT NOT NULL)");
        execute("CREATE TABLE report (body TEXT PRIMARY KEY)");
        lease = acquire();
    }

    @AfterEach
    void closePools() throws Exception {
        for (AutoCloseable pool : pools.reversed()) {
            pool.close();
        }
        holdfast.close();
    }

    <T extends AutoCloseable> T closeLater(T pool) {
        pools.add(pool);
        return pool;
    }

    private Lease acquire() throws InterruptedException {
        return holdfast.acquire("orders", "order-7", Duration.ZERO).orElseThrow();
    }

    static PGSimpleDataSource unfencedDataSource() {
        PGSimpleDataSource database = new PGSimpleDataSource();
        database.setUrl(postgres.jdbcUrl());
        return database;
    }

    /** Lets the next holder write the report "next". Returns when it has committed. */
    void takeOver() throws Exception {
        takeOver(unfencedDataSource());
    }

    void takeOver(DataSource database) throws Exception {
        lease.close();
        FencedDataSource fenced = new FencedDataSource(database);
        FutureTask<Boolean> next = new FutureTask<>(() -> {
            try (Lease newer = acquire()) {
                fenced.run(newer, () -> {
                    try (Connection connection = fenced.getConnection()) {
                        connection.setAutoCommit(false);
                        write(connection, "next");
                        connection.commit();
                    }
                });
            }
            return true;
        });
        Thread.ofPlatform().daemon().start(next);
        next.get();
    }

    static void write(Connection connection, String body) throws SQLException {
        try (PreparedStatement insert = connection.prepareStatement("INSERT INTO report VALUES (?)")) {
            insert.setString(1, body);
            insert.executeUpdate();
        }
    }

    static void execute(String sql) throws SQLException {
        try (Connection connection = unfencedDataSource().getConnection();
                Statement statement = connection.createStatement()) {
            statement.execute(sql);
        }
    }

    static List<String> reports() throws SQLException {
        try (Connection connection = unfencedDataSource().getConnection();
                Statement query = connection.createStatement();
                ResultSet rows = query.executeQuery("SELECT body FROM report ORDER BY body")) {
            List<String> bodies = new ArrayList<>();
            while (rows.next()) {
                bodies.add(rows.getString(1));
            }
            return bodies;
        }
    }
}
