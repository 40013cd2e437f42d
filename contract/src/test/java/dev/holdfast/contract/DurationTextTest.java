package dev.holdfast.contract;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.Locale;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DurationTextTest {

    @ParameterizedTest
    @CsvSource({
        "250ms,250",
        "10s,10000",
        "1m30s,90000",
        "30s1m,90000",
        "1h,3600000",
        "0s,0",
        "0,0",
        "1.5s,1500",
        "0.5m,30000",
        ".5s,500",
        "2.s,2000",
        "+2s,2000",
        "010s,10000",
        "1h0m0s,3600000",
        "1m30.5s,90500",
        "0.1h,360000",
        "2000us,2",
        "2000µs,2",
        "2000μs,2",
        "3000000ns,3",
        "999999999999h,3599999999996400000",
        "PT1M30S,90000",
        "pt1m30s,90000",
        "PT0.25S,250"
    })
    void readsDurations(String text, long millis) {
        assertThat(DurationText.parse(text)).isEqualTo(Duration.ofMillis(millis));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "'' | it is empty",
                "10 | lacks its unit",
                "1m30 | lacks its unit",
                "00:00:30 | lacks its unit",
                "s | numbers with units",
                ".s | numbers with units",
                "+ | numbers with units",
                "10s; | numbers with units",
                "-1s | negative",
                "1,5s | comma",
                "'1s ' | space",
                "'1s\r' | line break",
                "1m 30s | space",
                "10\u00a0s | space",
                "\uFEFF10s | invisible",
                "10S | \"S\" is none of the units",
                "2min | \"min\" is none of the units",
                "1d | \"d\" is none of the units",
                "PT | ISO 8601",
                "P1 | ISO 8601",
                "9999999999999s | more than 12 digits"
            })
    void errorNamesTheCauseAndShowsAValidDuration(String text, String cause) {
        assertThatThrownBy(() -> DurationText.parse(text))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining(cause)
                .hasMessageContaining("1.5s, 10s");
    }

    @Test
    void readsWhatGoAndJavaPrint() {
        Random random = new Random(1);
        for (int i = 0; i < 2000; i++) {
            Duration duration = Duration.ofNanos(random.nextLong(1L << random.nextInt(1, 62)));
            String ofGo = String.format(
                            Locale.ROOT,
                            "%dh%dm%d.%09d",
                            duration.toHours(),
                            duration.toMinutesPart(),
                            duration.toSecondsPart(),
                            duration.toNanosPart())
                    .replaceFirst("\\.0*$|(?<=\\.\\d{0,8}[1-9])0+$", "");

            assertThat(DurationText.parse(ofGo + "s")).as(ofGo).isEqualTo(duration);
            assertThat(DurationText.parse(duration.toString())).isEqualTo(duration);
        }
    }

    @Test
    void anyTextIsReadOrExplained() {
        Random random = new Random(2);
        String alphabet = "0019..hmssnu+-, ";
        for (int i = 0; i < 20_000; i++) {
            StringBuilder text = new StringBuilder();
            random.ints(random.nextInt(8), 0, alphabet.length()).forEach(at -> text.append(alphabet.charAt(at)));
            try {
                assertThat(DurationText.parse(text.toString())).as("%s", text).isGreaterThanOrEqualTo(Duration.ZERO);
            } catch (IllegalArgumentException e) {
                assertThat(e).hasMessageStartingWith("\"" + text + "\" is not a duration, because ");
            }
        }
    }
}
