package orders;

import dev.holdfast.jdbc.FencedDataSource;
import dev.holdfast.spring.CurrentLease;
import dev.holdfast.spring.LeaderOnly;
import java.sql.SQLException;
import java.sql.Timestamp;
import java.time.Instant;
import javax.sql.DataSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;
import org.springframework.transaction.support.TransactionTemplate;

@Component
class Reports {

    private static final Logger LOG = LoggerFactory.getLogger(Reports.class);

    private final CurrentLease currentLease;
    private final FencedDataSource database;
    private final TransactionTemplate transactions;
    private final JdbcClient sql;
    private final String pod;

    Reports(
            CurrentLease currentLease,
            DataSource database,
            TransactionTemplate transactions,
            JdbcClient sql,
            @Value("${orders.pod}") String pod)
            throws SQLException {
        this.currentLease = currentLease;
        this.database = database.unwrap(FencedDataSource.class);
        this.transactions = transactions;
        this.sql = sql;
        this.pod = pod;
    }

    /** Every pod has this schedule, and all but the leader skip the method. */
    @Scheduled(cron = "${orders.cron}")
    @LeaderOnly("reports")
    void report() throws Exception {
        Instant began = Instant.now();
        LOG.info("Run of report began at {}", began);
        database.run(currentLease.get(), () -> transactions.executeWithoutResult(_ -> write(began)));
    }

    private void write(Instant began) {
        sql.sql("INSERT INTO report (began, total, pod) SELECT ?, sum(paid), ? FROM purchase_order")
                .params(Timestamp.from(began), pod)
                .update();
    }
}
