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

    private static final Path PAGE = Path.of("../docs/measurements.md");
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
                        worst("rollout") + " in a rollout",
                        worst("drain") + " in a drain",
                        worst("machine-lost") + " after the loss of the holder's Kubernetes node",
                        "all pods of the cluster are deleted" + medians("all-pods"),
                        "all Kubernetes nodes reboot" + medians("three-reboots"),
                        "25 s before the reboot" + medians("redis-and-three-reboots"),
                        "while other pods use all CPU" + medians("neighbors-replaced"));
    }

    private String worst(String event) {
        return String.format(
                Locale.ROOT,
                "%.1f s",
                gapResults.gap(event, GapResults.HOLDFAST).orElseThrow().worst());
    }

    private String medians(String event) {
        return String.format(
                Locale.ROOT,
                " | %.0f s | %.0f s |",
                gapResults.gap(event, GapResults.CLIENT_GO).orElseThrow().median(),
                gapResults.gap(event, GapResults.HOLDFAST).orElseThrow().median());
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
