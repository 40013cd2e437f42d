package dev.holdfast.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.benchmarks.OverloadChart.Panel;
import dev.holdfast.benchmarks.OverloadChart.Point;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

class OverloadChartTest {
    @Test
    void loadIsLogarithmicAndWorkIsLinear() {
        var points = List.of(new Point("a", 10, 0), new Point("a", 100, 400), new Point("a", 1000, 200));

        assertThat(new OverloadChart(List.of(new Panel("Calls", "callers", points))).svg())
                .contains("points=\"56,256 146,96 236,176\"");
    }

    @Test
    void plotOfTheManualShowsTheReport() throws IOException {
        var plot = Path.of("reports/overload.svg");
        var svg = OverloadChart.of(Files.readString(Path.of("reports/overload.md")))
                .svg();
        if (System.getProperty("docs.update") != null) {
            Files.writeString(plot, svg);
        }

        assertThat(Files.readString(plot))
                .as("write it again: mvn -pl benchmarks -am test -Dtest=OverloadChartTest -Ddocs.update")
                .isEqualTo(svg);
    }
}
