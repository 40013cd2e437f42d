package dev.holdfast.contract;

import static org.assertj.core.api.Assertions.assertThat;

import java.math.BigDecimal;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class DurationOfResourceTest {

    /** What the sidecars and the operator of 6b8e1d52 all read. */
    private static final String RELEASED = "([0-9]{1,6}h)?([0-9]{1,8}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?";

    private final Random random = new Random(32);

    @ParameterizedTest
    @CsvSource({
        "250ms, PT0.25S",
        "10s, PT10S",
        "2m, PT2M",
        "1h, PT1H",
        "1m30s, PT1M30S",
        "1h2m3s4ms, PT1H2M3.004S",
        "0s, PT0S",
        "0, PT0S",
        "90s, PT1M30S",
        "1.5s, PT1.5S",
        "1.001s, PT1.001S",
        "0.5m, PT30S",
        ".5m, PT30S",
        "2.s, PT2S",
        "1h0m0s, PT1H",
        "1m0.25s, PT1M0.25S",
        "30s1m, PT1M30S",
        "1s1s, PT2S",
        "1500000us, PT1.5S",
        "1500000µs, PT1.5S",
        "2000000000ns, PT2S",
        "3600000000000ns, PT1H",
        "1.0009s, PT1S",
        "2562047h, PT2562047H"
    })
    void parsesTheNotationOfGo(String text, Duration expected) {
        assertThat(DurationText.ofResource(text)).contains(expected);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "10",
                "10 s",
                "10s\n",
                "-1s",
                "+1s",
                "1\u03bcs",
                "1,5s",
                "1.5.5s",
                ".s",
                "1e3s",
                "s",
                "1m30",
                "1d",
                "10S",
                "10sec",
                "PT10S",
                "2562048h",
                "99999999999999999999s"
            })
    void refusesOtherTexts(String text) {
        assertThat(DurationText.ofResource(text)).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"250ms", "10s", "2m", "1h", "1m30s", "1h2m3s4ms", "0s"})
    void formatsWhatItParses(String text) {
        assertThat(DurationText.ofResource(text).map(DurationText::format)).contains(text);
    }

    @Test
    void aFractionIsWrittenAsTheLastReleaseReadsIt() {
        for (int i = 0; i < 2_000; i++) {
            long millis = random.nextLong(1L << random.nextInt(1, 40));

            Duration read = DurationText.ofResource(
                            BigDecimal.valueOf(millis, 3).toPlainString() + 's')
                    .orElseThrow();

            assertThat(read).isEqualTo(Duration.ofMillis(millis));
            assertThat(DurationText.format(read)).matches(RELEASED);
            assertThat(DurationText.ofResource(DurationText.format(read))).contains(read);
        }
    }

    /** Otherwise the API server would store a text that the operator does not know. */
    @Test
    void parsesExactlyWhatTheApiServerAccepts() {
        List<String> pieces = List.of("0", "1", "5", ".", "h", "m", "s", "ms", "u", "n", " ", "-");
        int accepted = 0;
        for (int i = 0; i < 20_000; i++) {
            String text = random.ints(random.nextInt(7), 0, pieces.size())
                    .mapToObj(pieces::get)
                    .collect(Collectors.joining());
            boolean isAccepted = text.matches(DurationText.RESOURCE_PATTERN);

            assertThat(DurationText.ofResource(text).isPresent()).as(text).isEqualTo(isAccepted);
            accepted += isAccepted ? 1 : 0;
        }
        assertThat(accepted).isGreaterThan(300);
    }
}
