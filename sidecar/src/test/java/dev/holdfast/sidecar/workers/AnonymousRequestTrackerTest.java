package dev.holdfast.sidecar.workers;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.sidecar.workers.WorkerReport.Demand;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AnonymousRequestTrackerTest {

    private static final long SECOND = 1_000_000_000;

    private final AnonymousRequestTracker callers = new AnonymousRequestTracker();

    @ParameterizedTest
    @CsvSource({
        "5, 20, OCCASIONAL",
        "5 30, 30, OCCASIONAL",
        "0 1 2 3 9, 20, OCCASIONAL",
        "0 5 10, 10, STEADY",
        "0 60 120, 189, STEADY",
        "0 60 120, 190, OCCASIONAL",
        "0 5 10 100, 100, OCCASIONAL"
    })
    void onlyRepeatedRequestsShowThatTheApplicationWaits(String requests, int now, Demand expected) {
        for (String second : requests.split(" ", -1)) {
            callers.onRequestStart(Long.parseLong(second) * SECOND);
            callers.onRequestEnd(Long.parseLong(second) * SECOND);
        }

        assertThat(callers.demand(now * SECOND)).isEqualTo(expected);
    }

    @Test
    void openRequestKeepsAsking() {
        assertThat(callers.demand(0)).isEqualTo(Demand.NONE);
        callers.onRequestStart(0);

        assertThat(callers.demand(9 * SECOND)).isEqualTo(Demand.OCCASIONAL);
        assertThat(callers.demand(10 * SECOND)).isEqualTo(Demand.STEADY);
        callers.onRequestEnd(500 * SECOND);
        assertThat(callers.demand(501 * SECOND)).isEqualTo(Demand.STEADY);
    }

    @Test
    void demandChangesByItselfExactlyWhenAnnounced() {
        Random random = new Random(1);
        int open = 0;
        for (long now = 0; now < 100_000 * SECOND; now += SECOND) {
            if (random.nextInt(30) == 0) {
                callers.onRequestStart(now);
                open++;
            } else if (open > 0 && random.nextInt(5) == 0) {
                callers.onRequestEnd(now);
                open--;
            }

            assertThat(callers.demand(now + SECOND) != callers.demand(now))
                    .isEqualTo(callers.nextLockDemandChangeAtNanos(now) == now + SECOND);
        }
    }
}
