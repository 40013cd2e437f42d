package nightly;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.Lease;
import dev.holdfast.jdbc.FencedDataSource;
import java.sql.SQLException;
import java.sql.Timestamp;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.concurrent.TimeoutException;
import javax.sql.DataSource;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.support.CronExpression;
import org.springframework.stereotype.Component;
import org.springframework.transaction.support.TransactionTemplate;

/** Writes one report for each due time, in one of the pods. */
@Component
class NightlyReport {

    /** How long Redis remembers a finished report. Keep the window shorter. */
    private static final Duration KEEP_FOR = Duration.ofHours(24);

    private final Holdfast holdfast;
    private final FencedDataSource database;
    private final TransactionTemplate transactions;
    private final JdbcClient sql;
    private final CronExpression schedule;
    private final Duration window;
    private final Instant start;

    NightlyReport(
            Holdfast holdfast,
            DataSource database,
            TransactionTemplate transactions,
            JdbcClient sql,
            @Value("${report.cron}") String cron,
            @Value("${report.window}") Duration window,
            @Value("${report.start}") Instant start)
            throws SQLException {
        this.holdfast = holdfast;
        // Libraries for tracing replace each DataSource bean by a proxy.
        this.database = database.unwrap(FencedDataSource.class);
        this.transactions = transactions;
        this.sql = sql;
        this.schedule = CronExpression.parse(cron);
        this.window = window;
        this.start = start;
    }

    /** Polls instead of using a cron trigger, which would neither retry a failed report nor catch up after a rollout. */
    @Scheduled(fixedDelayString = "10s")
    void poll() throws Exception {
        writeReportsDueBy(Instant.now());
    }

    /** Returns when this pod or others have written all reports that became due within the window, oldest first. */
    void writeReportsDueBy(Instant now) throws Exception {
        Instant oldest = now.minus(window).isAfter(start) ? now.minus(window) : start;
        for (Instant due = nextDue(oldest.minusNanos(1)); !due.isAfter(now); due = nextDue(due)) {
            writeOnce(due);
        }
    }

    private Instant nextDue(Instant after) {
        return schedule.next(after.atZone(ZoneOffset.UTC)).toInstant();
    }

    /** The first key remembers that this report is done. The second keeps a slow report from overlapping with the next. */
    private void writeOnce(Instant due) throws Exception {
        holdfast.once("jobs", "report-" + due, KEEP_FOR, _ -> {
            if (!holdfast.withKey("jobs", "report", window, lease -> write(due, lease))) {
                throw new TimeoutException("the report of " + due + " has waited too long for another one");
            }
        });
    }

    /**
     * If this pod stalls here and another takes over, the fence rolls this back. If it crashes just after the commit,
     * the primary key makes the repetition harmless.
     */
    private void write(Instant due, Lease lease) throws SQLException {
        String insert = """
                INSERT INTO report (due, total, pod)
                SELECT :due, coalesce(sum(amount), 0), :pod FROM sale WHERE at < :due
                ON CONFLICT DO NOTHING""";
        database.run(
                lease,
                () -> transactions.executeWithoutResult(_ -> sql.sql(insert)
                        .param("due", Timestamp.from(due))
                        .param("pod", System.getenv("HOSTNAME"))
                        .update()));
    }
}
