package orders;

import java.sql.Timestamp;
import java.time.Duration;
import java.time.Instant;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.LockProviderToUse;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Profile;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.Scheduled;

/** Runs the same task under Holdfast's provider for ShedLock, and under ShedLock's own for JDBC. */
@Configuration(proxyBeanMethods = false)
@Profile("shedlock")
@EnableSchedulerLock(defaultLockAtMostFor = "10s")
class ShedLockComparison {

    private static final Logger LOG = LoggerFactory.getLogger(ShedLockComparison.class);
    private static final Duration WORK = Duration.ofMillis(2500);

    private final JdbcTemplate sql;
    private final String pod;

    ShedLockComparison(JdbcTemplate sql, @Value("${orders.pod}") String pod) {
        this.sql = sql;
        this.pod = pod;
    }

    /** As a default candidate, this bean would replace the provider that {@code holdfast.shedlock} gives. */
    @Bean(defaultCandidate = false)
    static LockProvider jdbcLockProvider(JdbcTemplate sql) {
        return new JdbcTemplateLockProvider(JdbcTemplateLockProvider.Configuration.builder()
                .withJdbcTemplate(sql)
                .usingDbTime()
                .build());
    }

    @Scheduled(cron = "${orders.cron}")
    @SchedulerLock(name = "holdfast")
    void underHoldfast() throws InterruptedException {
        run("holdfast");
    }

    @Scheduled(cron = "${orders.cron}")
    @SchedulerLock(name = "jdbc")
    @LockProviderToUse("jdbcLockProvider")
    void underJdbc() throws InterruptedException {
        run("jdbc");
    }

    private void run(String provider) throws InterruptedException {
        Instant now = Instant.now();
        LOG.info("Run of {} began at {}", provider, now);
        Timestamp began = Timestamp.from(now);
        sql.update("INSERT INTO run (provider, began, pod) VALUES (?, ?, ?)", provider, began, pod);
        Thread.sleep(WORK);
        sql.update("UPDATE run SET ended = now() WHERE provider = ? AND began = ? AND pod = ?", provider, began, pod);
    }
}
