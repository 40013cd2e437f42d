package nightly;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.InMemoryLocks;
import dev.holdfast.client.LeaseLostException;
import dev.holdfast.jdbc.PostgresServer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import javax.sql.DataSource;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.health.contributor.Status;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.TestConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.test.context.DynamicPropertyRegistrar;
import org.springframework.test.util.TestSocketUtils;
import org.springframework.transaction.support.TransactionTemplate;

/** Runs the application without a cluster. Its locks are in memory, and no sidecar listens at the address. */
@PostgresServer.Required
@SpringBootTest(properties = {"report.start=2999-01-01T00:00:00Z", "holdfast.url=http://127.0.0.1:4040"})
class NightlyReportTest {

    @TestConfiguration
    static class Environment {

        /** Hides the type of each DataSource, as the starter of OpenTelemetry does. */
        @Bean
        static BeanPostProcessor tracing() {
            return new BeanPostProcessor() {
                @Override
                public Object postProcessAfterInitialization(Object bean, String name) {
                    return bean instanceof DataSource database ? new DelegatingDataSource(database) : bean;
                }
            };
        }

        @Bean
        Holdfast holdfast() {
            return new InMemoryLocks().pod();
        }

        @Bean
        PostgresServer postgres() throws Exception {
            return PostgresServer.start(TestSocketUtils.findAvailableTcpPort());
        }

        @Bean
        DynamicPropertyRegistrar address(PostgresServer postgres) {
            return properties -> properties.add("spring.datasource.url", postgres::jdbcUrl);
        }
    }

    private static final Instant MONDAY = Instant.parse("2024-01-01T02:00:00Z");
    private static final Instant TUESDAY = MONDAY.plus(Duration.ofDays(1));

    private final InMemoryLocks locks = new InMemoryLocks();

    @AutoClose("shutdownNow")
    private final ExecutorService threads = Executors.newCachedThreadPool();

    @Autowired
    private DataSource database;

    @Autowired
    private TransactionTemplate transactions;

    @Autowired
    private JdbcClient sql;

    @Test
    void healthIncludesTheLocks(@Autowired HealthIndicator holdfastHealthIndicator) {
        assertThat(holdfastHealthIndicator.health().getStatus()).isEqualTo(Status.UP);
    }

    @BeforeEach
    void sell() {
        sql.sql(
                        "TRUNCATE report, sale; INSERT INTO sale VALUES ('2023-12-31', 40), ('2023-12-31', 2), ('2024-01-01 20:00Z', 1)")
                .update();
    }

    @Test
    void podsThatPollTogetherWriteOneReportPerNight() throws Exception {
        for (Instant night : List.of(MONDAY, TUESDAY)) {
            for (Future<?> poll : List.of(pollInNewPod(night), pollInNewPod(night), pollInNewPod(night))) {
                poll.get();
            }
        }

        assertThat(totals()).containsExactly(42, 43);
    }

    @Test
    void newPodCatchesUpOnAFailedReport() throws Exception {
        sql.sql("ALTER TABLE report ADD CONSTRAINT broken CHECK (false)").update();
        try {
            assertThatThrownBy(pollInNewPod(MONDAY)::get).hasMessageContaining("broken");
        } finally {
            sql.sql("ALTER TABLE report DROP CONSTRAINT broken").update();
        }

        pollInNewPod(MONDAY.plus(Duration.ofHours(11))).get();

        assertThat(totals()).containsExactly(42);
    }

    @Test
    void noReportBeginsBeforeTheStartOrAfterItsWindow() throws Exception {
        pollInNewPod(MONDAY.minus(Duration.ofDays(1))).get();
        pollInNewPod(MONDAY.plus(Duration.ofHours(13))).get();

        assertThat(totals()).isEmpty();
    }

    @Test
    void slowReportDelaysTheNextOne() throws Exception {
        List<Future<?>> polls = new ArrayList<>();
        transactions.executeWithoutResult(_ -> {
            sql.sql("LOCK TABLE sale").update();
            polls.add(pollInNewPod(MONDAY));
            await().until(() -> blockedReports() == 1);
            polls.add(pollInNewPod(TUESDAY));
            await().during(Duration.ofSeconds(1)).until(() -> blockedReports() == 1);
        });
        for (Future<?> poll : polls) {
            poll.get();
        }

        assertThat(totals()).containsExactly(42, 43);
    }

    @Test
    void reportThatCommitsAfterItsPodHasLostTheKeyIsNotWrittenTwice() throws Exception {
        List<Future<?>> polls = new ArrayList<>();
        transactions.executeWithoutResult(_ -> {
            sql.sql("LOCK TABLE sale").update();
            polls.add(pollInNewPod(MONDAY));
            await().until(() -> blockedReports() == 1);
            locks.handOver("jobs");
        });
        assertThatThrownBy(polls.getFirst()::get).hasCauseInstanceOf(LeaseLostException.class);

        pollInNewPod(MONDAY.plusSeconds(10)).get();

        assertThat(totals()).containsExactly(42);
    }

    private Future<?> pollInNewPod(Instant now) {
        return threads.submit(() -> {
            new NightlyReport(locks.pod(), database, transactions, sql, "0 0 2 * * *", Duration.ofHours(12), MONDAY)
                    .writeReportsDueBy(now);
            return now;
        });
    }

    private int blockedReports() {
        return sql.sql("SELECT count(*) FROM pg_locks WHERE NOT granted")
                .query(Integer.class)
                .single();
    }

    private List<Integer> totals() {
        return sql.sql("SELECT total FROM report ORDER BY due")
                .query(Integer.class)
                .list();
    }
}
