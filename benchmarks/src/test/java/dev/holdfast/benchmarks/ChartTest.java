package dev.holdfast.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ChartTest {
    @Test
    void allGroupsHaveOneScale() {
        var chart = new Chart("Gaps", List.of(new Chart.Bar("drain", "a", 1), new Chart.Bar("crash", "a", 4)));

        assertThat(chart.svg())
                .containsSubsequence("drain", "width=\"110\"", "1.0 s", "crash", "width=\"440\"", "4.0 s");
    }

    /** With {@code -Ddocs.update}, this test draws it. */
    @Test
    void chartOfTheReadmeShowsTheReports() throws IOException {
        var bars = new ArrayList<>(barsOf("failover"));
        bars.addAll(barsOf("contention").subList(0, Elector.ALL.size()));
        bars.addAll(barsOf("restarts"));
        var svg = new Chart("Seconds without a working leader", bars).svg();
        var file = Path.of("reports/failover.svg");
        if (System.getProperty("docs.update") != null) {
            Files.writeString(file, svg);
        }

        assertThat(Files.readString(file))
                .as("draw it again: mvn -pl benchmarks -am test -Dtest=ChartTest -Ddocs.update")
                .isEqualTo(svg);
    }

    private static List<Chart.Bar> barsOf(String report) throws IOException {
        return Chart.barsOf(Files.readString(Path.of("reports/" + report + ".md")));
    }
}
