package dev.holdfast.benchmarks.gaps;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MonthlyAvailabilityTest {

    private static final String RESULT = """
            event;description;contestant;gap_ms;total_ms;setting;bound;kept
            rollout;a rollout;Holdfast;200;200;2027-01-01 with a Xeon;gap ≤ 0.5 s;yes
            rollout;a rollout;Holdfast;600;1000;2027-01-02 with a Xeon;gap ≤ 0.5 s;no
            rollout;a rollout;Holdfast;400;400;2027-01-02 with a Xeon;gap ≤ 0.5 s;yes
            rollout;a rollout;client-go, its defaults;5000;5000;2027-01-02 with a Xeon;;
            drain;a drain;Holdfast;700;700;2027-01-02 with a Xeon;;
            missing-image;no image;Holdfast;1000;1000;2027-01-03 with an EPYC;;
            crashing;a crash;Holdfast;3000;3000;2027-01-03 with an EPYC;;
            machine-lost;a loss;Holdfast;9000;9000;2027-01-02 with a Xeon;;
            """.replace(';', '\t');

    @TempDir
    private Path home;

    private MonthlyAvailability month(String result, String... options) throws IOException {
        Files.writeString(Files.createDirectories(home.resolve("reports")).resolve("gaps.tsv"), result);
        return MonthMain.month(List.of(options), home);
    }

    /** 12 + 3 + 2 + 3 and 30 + 3 + 3 + 3 of 2,592,000 seconds leave 99.99923 and 99.998495 %. */
    @Test
    void ordinaryMonthAddsAllGapsOfEachOperationAndRoundsTheShareDown() throws IOException {
        assertThat(month(RESULT).table())
                .contains("| a rollout | 30.00 | 12.0 s | 30.0 s |")
                .contains("| all | | 20.0 s | 39.0 s |")
                .contains("**99.9992 %** | **99.9984 %**");
    }

    @Test
    void optionsChangeTheRates() throws IOException {
        assertThat(month(RESULT, "--rollouts", "0", "--drains", "10", "--bad-releases", "0.5", "--lost-machines", "2")
                        .table())
                .contains("| all | | 26.0 s | 26.5 s |");
    }

    @Test
    void runThatFailedIsNotLeftOut() throws IOException {
        String result = RESULT + "drain;a drain;Holdfast;-;-;2027-01-02 with a Xeon;;failed\n".replace(';', '\t');

        assertThatIllegalArgumentException().isThrownBy(month(result)::table).withMessageContaining("--drains 0");
        assertThat(month(result, "--drains", "0").table()).contains("| all | | 17.0 s | 36.0 s |");
        assertThat(GapResults.parse(result).table()).contains("| a drain | 2 |  |  | a run failed |");
    }

    @Test
    void tableOfGapsHasTheMedianTheWorstRunAndTheBound() {
        assertThat(GapResults.parse(RESULT).table())
                .contains(
                        "| a rollout | 3 | 5.0 (5.0) |  | 0.4 (0.6) | gap ≤ 0.5 s, **missed in 1 of 3** |",
                        "Measured with a Xeon, and with an EPYC.");
    }

    @ParameterizedTest
    @ValueSource(strings = {"--drains", "--drains -1", "--drains NaN", "--floods 1", "--result absent"})
    void wrongOptionsAreRefused(String options) {
        assertThatIllegalArgumentException().isThrownBy(() -> month(RESULT, options.split(" ", -1)));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "event\nrollout",
                "event\ttotal_ms\nrollout",
                "event\tcontestant\ttotal_ms\nrollout\tHoldfast\t-5"
            })
    void damagedResultIsRefused(String result) {
        assertThatIllegalArgumentException().isThrownBy(() -> month(result).table());
    }
}
