package orders;

import dev.holdfast.spring.LeaderOnly;
import java.sql.Timestamp;
import java.time.Instant;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;
import org.springframework.transaction.annotation.Transactional;

@Component
class Reports {

    private static final Logger LOG = LoggerFactory.getLogger(Reports.class);

    private final JdbcClient sql;
    private final String pod;

    Reports(JdbcClient sql, @Value("${orders.pod}") String pod) {
        this.sql = sql;
        this.pod = pod;
    }

    /** Every pod has this schedule, and all but the leader skip the method. */
    @Scheduled(cron = "${orders.cron}")
    @LeaderOnly("reports")
    @Transactional
    void report() {
        Instant began = Instant.now();
        LOG.info("Run of report began at {}", began);
        sql.sql("INSERT INTO report (began, total, pod) SELECT ?, sum(paid), ? FROM purchase_order")
                .params(Timestamp.from(began), pod)
                .update();
    }
}
