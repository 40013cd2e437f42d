package dev.holdfast.jdbc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.kit.FreePorts;
import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.instrumentation.jdbc.datasource.JdbcTelemetry;
import java.io.IOException;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Savepoint;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.springframework.jdbc.core.JdbcTemplate;

@PostgresServer.Required
class PostgresTest extends DatabaseContract {

    private static PostgresServer postgres;

    @BeforeAll
    static void start() throws Exception {
        postgres = PostgresServer.start(FreePorts.pair());
    }

    @AfterAll
    static void stop() throws IOException {
        postgres.close();
    }

    @Override
    String url() {
        return postgres.jdbcUrl();
    }

    @Override
    String home() {
        return "public";
    }

    @Override
    String columns() {
        return "(lock TEXT PRIMARY KEY, token BIGINT NOT NULL)";
    }

    /** Its starter for Spring Boot wraps each DataSource bean, so both the pool and the fence. */
    @Test
    void worksBetweenProxiesOfOpenTelemetry() throws Exception {
        JdbcTelemetry telemetry = JdbcTelemetry.create(OpenTelemetry.noop());
        DataSource bean = telemetry.wrap(new FencedDataSource(telemetry.wrap(plain)));
        fenced = bean.unwrap(FencedDataSource.class);

        fenced.run(lease, () -> {
            try (Connection connection = bean.getConnection()) {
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
    void onlyTableGuardsEveryTenant() throws Exception {
        assertGuardsATenant();
    }

    /** HikariCP does not restore the schema, unless it has one of its own. */
    @Test
    void findsTheOnlyTableOnAConnectionThatATenantHasLeft() throws Exception {
        try (HikariDataSource pool = pool()) {
            pool.setMaximumPoolSize(1);
            try (Connection connection = pool.getConnection()) {
                use(connection, "tenant");
            }
            fenced.run(lease, () -> commit("first"));
        }

        assertThat(reports()).containsExactly("first");
    }

    @Test
    void holderCannotCommitPastATableThatHasAppeared() throws Exception {
        fenced.run(lease, () -> {
            try (Connection connection = fenced.getConnection()) {
                use(connection, "tenant");
                connection.setAutoCommit(false);
                write(connection, "unchecked");
                execute("CREATE TABLE tenant.fence " + columns());

                assertThatThrownBy(connection::commit).hasMessageContaining("name the table with its schema");
            }
        });

        assertThat(reports()).isEmpty();
    }

    @Test
    void tableCanHaveAnyName() throws Exception {
        execute("CREATE TABLE tenant.\"Tokens? v1.0\" " + columns());
        fenced = new FencedDataSource(plain, "tenant.\"Tokens? v1.0\"");

        assertGuardsATenant();
    }

    /** Existing tables have such a name as it is, so a shortened one would miss its row. */
    @Test
    void longestKeyOfTheSidecarKeepsItsName() throws Exception {
        String key = "k".repeat(256);
        fenced.run(acquire(key), () -> {});

        assertThat(new JdbcTemplate(plain).queryForList("SELECT lock FROM fence", String.class))
                .containsExactly("orders/" + key);
    }

    @Test
    void endOfARoutineIsNoCommit() throws Exception {
        String function = """
                CREATE OR REPLACE FUNCTION sign_of(a int) RETURNS int LANGUAGE sql
                BEGIN /* all */ ATOMIC SELECT 1; SELECT CASE WHEN a < 0 THEN -1 ELSE 1 END; END""";
        fenced.run(lease, () -> {
            try (Connection connection = fenced.getConnection()) {
                connection.setAutoCommit(false);
                assertThatThrownBy(() -> execute(connection, function + "; END"))
                        .hasMessageContaining("Connection.commit()");
                execute(connection, function);
                connection.commit();
            }
        });

        assertThat(new JdbcTemplate(plain).queryForObject("SELECT sign_of(-7)", Integer.class))
                .isEqualTo(-1);
    }

    @Test
    void saysWhereToRunStatementsThatNeedNoTransaction() throws Exception {
        for (String sql : new String[] {
            "create unique index concurrently on report (body)", "REINDEX TABLE CONCURRENTLY report", "VACUUM"
        }) {
            try (Connection connection = fenced.getConnection()) {
                fenced.run(
                        lease,
                        () -> assertThatThrownBy(() -> execute(connection, sql))
                                .hasMessageContaining("run it outside FencedDataSource.run"));
                execute(connection, sql);
            }
        }
    }

    @Test
    void rollbackToASavepointKeepsTheTokenLocked() throws Exception {
        try (HikariDataSource pool = pool()) {
            pool.setAutoCommit(false);
            fenced.run(lease, () -> {
                try (Connection connection = fenced.getConnection()) {
                    Savepoint first = connection.setSavepoint("a");
                    execute(connection, "ROLLBACK TO " + first.getSavepointName() + "; INSERT INTO report VALUES ('')");

                    assertThatThrownBy(() -> execute("SELECT 1 FROM fence FOR UPDATE NOWAIT"))
                            .isInstanceOf(SQLException.class)
                            .hasMessageContaining("could not obtain lock");
                }
            });
        }
    }
}
