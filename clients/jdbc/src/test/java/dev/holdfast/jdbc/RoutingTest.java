package dev.holdfast.jdbc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.InMemoryLocks;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.Map;
import java.util.UUID;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;

/** The thread still holds a connection to one database when the application chooses another. */
class RoutingTest {

    private final DataSource earlier = database();
    private final DataSource chosen = database();
    private String route = "earlier";
    private final FencedDataSource fenced = new FencedDataSource(router());

    private static DataSource database() {
        DataSource database = new DriverManagerDataSource("jdbc:h2:mem:" + UUID.randomUUID() + ";DB_CLOSE_DELAY=-1");
        new JdbcTemplate(database)
                .execute("CREATE TABLE fence (lock VARCHAR(255) PRIMARY KEY, token BIGINT NOT NULL);"
                        + " CREATE TABLE report (name VARCHAR(20))");
        return database;
    }

    private DataSource router() {
        AbstractRoutingDataSource router = new AbstractRoutingDataSource() {
            @Override
            protected Object determineCurrentLookupKey() {
                return route;
            }
        };
        router.setTargetDataSources(Map.of("earlier", earlier, "chosen", chosen));
        router.afterPropertiesSet();
        return router;
    }

    private void run(FencedDataSource.Work<SQLException> work) throws Exception {
        try (Holdfast pod = new InMemoryLocks().pod()) {
            pod.withKey("reports", "daily", Duration.ZERO, lease -> fenced.run(lease, work));
        }
    }

    private static void write(Connection connection) throws SQLException {
        connection.setAutoCommit(false);
        try (Statement statement = connection.createStatement()) {
            statement.execute("INSERT INTO report VALUES ('written')");
        }
        connection.commit();
    }

    private void writeOnNewConnection() throws SQLException {
        try (Connection connection = fenced.getConnection()) {
            write(connection);
        }
    }

    private static int reports(DataSource database) {
        return new JdbcTemplate(database)
                .queryForList("SELECT name FROM report")
                .size();
    }

    @Test
    void workIsFencedInTheChosenDatabase() throws Exception {
        try (Connection _ = fenced.getConnection()) {
            route = "chosen";
            run(() -> {
                writeOnNewConnection();
                new JdbcTemplate(chosen).execute("UPDATE fence SET token = token + 1");
                assertThatThrownBy(this::writeOnNewConnection).isInstanceOf(StaleTokenException.class);
            });
        }

        assertThat(reports(chosen)).isOne();
        assertThat(reports(earlier)).isZero();
    }

    @Test
    void holderThatIsStaleInTheChosenDatabaseWritesNothing() throws Exception {
        new JdbcTemplate(chosen).update("INSERT INTO fence VALUES ('reports/daily', ?)", Long.MAX_VALUE);

        try (Connection _ = fenced.getConnection()) {
            route = "chosen";
            assertThatThrownBy(() -> run(this::writeOnNewConnection)).isInstanceOf(StaleTokenException.class);
        }

        assertThat(reports(chosen)).isZero();
    }

    @Test
    void workCanUseAConnectionThatItHoldsToTheChosenDatabase() throws Exception {
        try (Connection _ = fenced.getConnection()) {
            route = "chosen";
            try (Connection connection = fenced.getConnection()) {
                run(() -> write(connection));
            }
        }

        assertThat(reports(chosen)).isOne();
    }
}
