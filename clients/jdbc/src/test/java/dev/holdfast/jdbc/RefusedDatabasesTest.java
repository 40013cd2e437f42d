package dev.holdfast.jdbc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.InMemoryLocks;
import dev.holdfast.client.Lease;
import java.sql.SQLFeatureNotSupportedException;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

class RefusedDatabasesTest {

    @Test
    void unknownDatabaseServesOnlyUnguardedWork() throws Exception {
        FencedDataSource fenced = new FencedDataSource(new DriverManagerDataSource("jdbc:hsqldb:mem:shop"));
        try (Holdfast holdfast = new InMemoryLocks().pod();
                Lease lease =
                        holdfast.acquire("orders", "order-7", Duration.ZERO).orElseThrow()) {
            assertThatThrownBy(() -> fenced.run(lease, () -> {}))
                    .isInstanceOf(SQLFeatureNotSupportedException.class)
                    .hasMessageContainingAll("HSQL", "portable.sql");
        }

        assertThat(new JdbcTemplate(fenced).queryForObject("VALUES 7", Integer.class))
                .isEqualTo(7);
    }

    @ParameterizedTest
    @CsvSource({
        "wsrep_on,ON,Galera",
        "group_replication_single_primary_mode,OFF,several primaries",
        "version,8.0.11-TiDB-v8.5.0,TiDB",
        "version,8.0.40-Vitess,Vitess"
    })
    void refusesClustersWhoseLocksDiffer(String variable, String value, String cause) {
        assertThatThrownBy(() -> MySqlSession.requireSupportedServer(Map.of(variable, value)))
                .isInstanceOf(SQLFeatureNotSupportedException.class)
                .hasMessageContaining(cause);
    }
}
