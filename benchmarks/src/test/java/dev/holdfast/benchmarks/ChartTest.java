package dev.holdfast.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class ChartTest {
    @Test
    void allGroupsHaveOneScale() {
        var chart = new Chart("Gaps", List.of(new Chart.Bar("drain", "a", 1), new Chart.Bar("crash", "a", 4)));

        assertThat(chart.svg())
                .containsSubsequence("drain", "width=\"110\"", "1.0 s", "crash", "width=\"440\"", "4.0 s");
    }
}
