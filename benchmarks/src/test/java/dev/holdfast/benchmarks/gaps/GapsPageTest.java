package dev.holdfast.benchmarks.gaps;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.api.Test;

/** The manual and the README show the figures of the last campaign. With {@code -Ddocs.update}, this test writes the table and the chart. */
class GapsPageTest {

    private static final Path PAGE = Path.of("measurements.md");
    private static final List<String> EVENTS_OF_THE_CHART = List.of(
            "rollout",
            "crash",
            "second-crash",
            "freeze",
            "drain",
            "machine-lost",
            "no-api-server",
            "busy",
            "two-redis-pods",
            "all-redis-pods",
            "two-reboots",
            "reboot-and-loss");

    private final GapResults gapResults;

    GapsPageTest() throws IOException {
        gapResults = GapResults.parse(Files.readString(Path.of("reports/gaps.tsv")));
    }

    @Test
    void pageShowsTheFiguresOfTheResultFile() throws IOException {
        String start = "<!-- gaps, from benchmarks/reports/gaps.tsv -->\n";
        String end = "<!-- end of gaps -->\n";
        String page = Files.readString(PAGE);
        assertThat(page).containsSubsequence(start, end);

        assertIsWritten(
                PAGE,
                page.substring(0, page.indexOf(start))
                        + start
                        + '\n'
                        + gapResults.table()
                        + '\n'
                        + page.substring(page.indexOf(end)));
    }

    @Test
    void chartOfTheReadmeShowsThem() throws IOException {
        assertIsWritten(
                Path.of("reports/failover.svg"),
                Chart.of(gapResults, EVENTS_OF_THE_CHART).svg());
    }

    @Test
    void allGroupsOfAChartHaveOneScale() {
        var chart = new Chart("Gaps", List.of(new Chart.Bar("drain", "a", 1), new Chart.Bar("crash", "a", 4)));

        assertThat(chart.svg())
                .containsSubsequence("drain", "width=\"80\"", "1.0 s", "crash", "width=\"320\"", "4.0 s");
    }

    @Test
    void textOfTheReadmeRepeatsThem() throws IOException {
        assertThat(Files.readString(Path.of("../README.md")))
                .contains(
                        "resumes in " + comparison("crash"),
                        "leads after " + comparison("machine-lost"),
                        "pauses for " + comparison("no-api-server"),
                        "a rollout" + row("rollout"),
                        "the kubelet restarts it" + row("crash"),
                        "Kubernetes node is lost" + row("machine-lost"),
                        "a minute without the API server" + row("no-api-server"),
                        "all pods of the cluster are deleted" + row("all-pods"),
                        "while other pods use all CPU" + row("neighbors-replaced"),
                        "reboot 25 s later" + row("redis-and-three-reboots"));
    }

    private String comparison(String event) {
        return format(median(event, GapResults.HOLDFAST)) + ", against " + format(median(event, GapResults.CLIENT_GO));
    }

    /** The cells of an event's row, with the shorter gap in bold. */
    private String row(String event) {
        double holdfast = median(event, GapResults.HOLDFAST);
        double clientGo = median(event, GapResults.CLIENT_GO);
        return holdfast < clientGo
                ? " | **%s** | %s |".formatted(format(holdfast), format(clientGo))
                : " | %s | **%s** |".formatted(format(holdfast), format(clientGo));
    }

    private double median(String event, String contestant) {
        return gapResults.gap(event, contestant).orElseThrow().median();
    }

    private static String format(double seconds) {
        return String.format(Locale.ROOT, seconds < 10 ? "%.1f s" : "%.0f s", seconds)
                .replace(".0 s", " s");
    }

    private static void assertIsWritten(Path file, String text) throws IOException {
        if (System.getProperty("docs.update") != null) {
            Files.writeString(file, text);
        }
        assertThat(Files.readString(file))
                .as("write it again: mvn -pl benchmarks -am test -Dtest=GapsPageTest -Ddocs.update")
                .isEqualTo(text);
    }
}
