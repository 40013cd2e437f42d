package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Runs the example nightly-report with a night every ten seconds. Each night must have one report, even if the pod that
 * writes it dies.
 */
@OnCluster
@Tag("slice-java-libraries")
class NightlyReportE2eTest extends NamespacePerExample {

    private static final Duration PATIENCE = Duration.ofMinutes(4);

    /** Sets the time between two reports to ten seconds. */
    private static final String NIGHTS = """
                    env:
                      - name: REPORT_CRON
                        value: "5/10 * * * * *"
                      - name: REPORT_WINDOW
                        value: 1m
                      - name: SPRING\
          """;

    private record Report(long period, String pod) {}

    NightlyReportE2eTest(Installation installation) {
        super(installation);
    }

    @Test
    void writesOneReportPerNight() {
        createNamespace("nightly");
        installation.load(Project.imageTar("examples/nightly-report"));
        Example.named("nightly-report")
                .applyTo(kube, yaml -> yaml.replace("          env:\n            - name: SPRING", NIGHTS));
        List<Report> first = awaitReports(7); // The first six catch up on the window.
        kube.forceDelete(first.getLast().pod());
        List<Report> reports = awaitReports(first.size() + 4);

        assertThat(reports).extracting(Report::period).doesNotHaveDuplicates().isSorted();
        assertThat(reports).extracting(Report::pod).doesNotContainNull();
        // If a pod dies, another one writes its report, so no night is missing.
        assertThat(reports.getLast().period() - reports.getFirst().period()).isEqualTo(reports.size() - 1);
    }

    private List<Report> awaitReports(int atLeast) {
        return await(atLeast + " reports")
                .atMost(PATIENCE)
                .pollInterval(Duration.ofSeconds(1))
                .ignoreException(IllegalStateException.class) // The database may not have started yet.
                .until(this::reports, found -> found.size() >= atLeast);
    }

    private List<Report> reports() {
        String psql =
                "psql -XAtq -U \"$POSTGRES_USER\" -d \"$POSTGRES_DB\" -c 'SELECT extract(epoch FROM due)::bigint / 10, pod FROM report ORDER BY due'";
        return kube.exec("reports-database-0", "postgres", "sh", "-c", psql)
                .lines()
                .map(row -> row.split("\\|"))
                .map(fields -> new Report(Long.parseLong(fields[0]), fields[1]))
                .toList();
    }
}
