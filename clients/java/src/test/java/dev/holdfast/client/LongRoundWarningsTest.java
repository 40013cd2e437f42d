package dev.holdfast.client;

import static java.time.Duration.ofSeconds;
import static java.util.stream.Collectors.toMap;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class LongRoundWarningsTest {

    private static final Duration TIMEOUT = ofSeconds(30);

    private final LongRoundWarnings rounds = new LongRoundWarnings("outbox");

    @Test
    void warningIntervalDoublesUpToTenMinutesAndResetsAfterAQuietPeriod() {
        for (int start : List.of(-4000, 0)) { // Readings of the clock may be negative.
            assertThat(warningTimes(start, 2200, second -> second))
                    .containsExactly(31, 61, 121, 241, 481, 961, 1561, 2161);
        }
    }

    @Test
    void longBatchesShareTheWarningInterval() {
        assertThat(warningTimes(0, 3600, second -> second % 51)).hasSize(10);
    }

    @Test
    void warningNamesTheOldestRoundFirst() {
        var ages = Map.of(7, ofSeconds(40), 3, Duration.ofHours(1), 2, ofSeconds(1), 1, ofSeconds(31));

        assertThat(rounds.warningIfDue(ages, TIMEOUT, 0).orElseThrow())
                .startsWith("shard 3 of outbox: a round has run for 3600 s")
                .endsWith("rounds: 1 (31 s), 7 (40 s)");
    }

    /** Polls once a second, while all 16 shards have rounds of the given age. Returns the seconds with a warning. */
    private List<Integer> warningTimes(int start, int length, IntUnaryOperator ageAt) {
        List<Integer> times = new ArrayList<>();
        for (int second = 0; second < length; second++) {
            Duration age = ofSeconds(ageAt.applyAsInt(second));
            Map<Integer, Duration> ages = IntStream.range(0, 16).boxed().collect(toMap(shard -> shard, shard -> age));
            if (rounds.warningIfDue(ages, TIMEOUT, ofSeconds(start + second).toNanos())
                    .isPresent()) {
                times.add(second);
            }
        }
        return times;
    }
}
