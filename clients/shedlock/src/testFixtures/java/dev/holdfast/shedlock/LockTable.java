package dev.holdfast.shedlock;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.jdbc.PostgresServer;
import dev.holdfast.kit.FreePorts;
import java.io.IOException;
import javax.sql.DataSource;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;
import org.springframework.jdbc.core.JdbcTemplate;

/** A real PostgreSQL with the table of ShedLock's JDBC provider. */
final class LockTable implements AutoCloseable {

    private final PostgresServer server = PostgresServer.start(FreePorts.pair());
    private final HikariDataSource pool = new HikariDataSource();
    private final JdbcTemplate sql = new JdbcTemplate(pool);

    LockTable() throws IOException, InterruptedException {
        pool.setJdbcUrl(server.jdbcUrl());
        sql.execute(
                "CREATE TABLE shedlock (name TEXT PRIMARY KEY, lock_until TIMESTAMP, locked_at TIMESTAMP, locked_by TEXT)");
    }

    String jdbcUrl() {
        return server.jdbcUrl();
    }

    JdbcTemplateLockProvider provider(String pod) {
        return provider(pool, pod);
    }

    static JdbcTemplateLockProvider provider(DataSource database, String pod) {
        return new JdbcTemplateLockProvider(JdbcTemplateLockProvider.Configuration.builder()
                .withJdbcTemplate(new JdbcTemplate(database))
                .withLockedByValue(pod)
                .usingDbTime()
                .build());
    }

    boolean isLocked(String name) {
        return !sql.queryForList("SELECT 1 FROM shedlock WHERE name = ? AND lock_until > timezone('utc', now())", name)
                .isEmpty();
    }

    @Override
    public void close() throws IOException {
        pool.close();
        server.close();
    }
}
