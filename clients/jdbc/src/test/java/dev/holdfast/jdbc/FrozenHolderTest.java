package dev.holdfast.jdbc;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.client.Holdfast;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.FreePorts;
import dev.holdfast.kit.Jdk;
import dev.holdfast.kit.Signals;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.URI;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.postgresql.ds.PGSimpleDataSource;

/** Freezes a holder in the middle of a transaction, and thaws it when the next holder has done the same work. */
@Tag("slice-java-libraries")
@PostgresServer.Required
@Timeout(120)
class FrozenHolderTest {

    private static final Duration LEASE = Duration.ofSeconds(2);

    private static PostgresServer postgres;
    private static PGSimpleDataSource database;
    private static RedisCluster cluster;
    private static SidecarProcess a;
    private static SidecarProcess b;

    @BeforeAll
    static void start() throws Exception {
        postgres = PostgresServer.start(FreePorts.pair());
        database = new PGSimpleDataSource();
        database.setUrl(postgres.jdbcUrl());
        cluster = new RedisCluster(3, LEASE);
        a = sidecar("pod-a");
        b = sidecar("pod-b");
    }

    private static SidecarProcess sidecar(String pod) throws IOException {
        return new SidecarProcess(
                pod, "reports", LEASE, cluster.set(), cluster.set().nodes(), Map.of(), List.of());
    }

    @AfterAll
    static void stop() throws IOException {
        a.close();
        b.close();
        cluster.close();
        postgres.close();
    }

    @ParameterizedTest
    @CsvSource({
        Connection.TRANSACTION_READ_COMMITTED + ",true,refused,new",
        Connection.TRANSACTION_REPEATABLE_READ + ",true,refused,new",
        Connection.TRANSACTION_SERIALIZABLE + ",true,refused,new",
        // Without the fence, the invoice is paid twice.
        Connection.TRANSACTION_READ_COMMITTED + ",false,committed,new old",
        Connection.TRANSACTION_REPEATABLE_READ + ",false,committed,new old",
    })
    void fencePreventsASecondPayment(int isolation, boolean isFenced, String said, String payers) throws Exception {
        sql("DROP TABLE IF EXISTS payment, fence");
        sql("CREATE TABLE payment (payer TEXT NOT NULL)");
        sql("CREATE TABLE fence (lock TEXT PRIMARY KEY, token BIGINT NOT NULL)");
        Process old = start(isolation, isFenced);
        try (BufferedReader output = old.inputReader();
                Holdfast holdfast = Holdfast.connect(URI.create(b.baseUrl()))) {
            assertThat(output.readLine()).isEqualTo("has read");
            Signals.send("STOP", old);

            // The next holder waits for the lease of the frozen process, but not for its transaction.
            Payer next = new Payer(database, isolation, isFenced);
            assertThat(next.pay(holdfast, "new", () -> {})).isTrue();

            Signals.sendIfAlive("CONT", old);
            old.outputWriter().append('\n').flush();
            assertThat(output.readLine()).isEqualTo(said);
        } finally {
            old.destroyForcibly();
        }
        assertThat(payers()).isEqualTo(payers);
    }

    private static Process start(int isolation, boolean isFenced) throws IOException {
        return CommandLine.java(
                        "-XX:-UsePerfData",
                        "-cp",
                        Jdk.classPath(),
                        Payer.class.getName(),
                        postgres.jdbcUrl(),
                        Integer.toString(isolation),
                        Boolean.toString(isFenced))
                .env("HOLDFAST_URL", a.baseUrl())
                .redirectErrors(ProcessBuilder.Redirect.INHERIT)
                .start();
    }

    private static void sql(String statement) throws Exception {
        try (Connection connection = database.getConnection();
                Statement execution = connection.createStatement()) {
            execution.execute(statement);
        }
    }

    private static String payers() throws Exception {
        try (Connection connection = database.getConnection();
                Statement query = connection.createStatement();
                ResultSet rows = query.executeQuery("SELECT payer FROM payment ORDER BY payer")) {
            List<String> payers = new ArrayList<>();
            while (rows.next()) {
                payers.add(rows.getString(1));
            }
            return String.join(" ", payers);
        }
    }
}
