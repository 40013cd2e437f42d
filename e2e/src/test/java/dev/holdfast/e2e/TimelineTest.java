package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class TimelineTest {

    private final List<String> lines = new ArrayList<>();

    /** A process that started at this time gets this answer ten times a second. All times are milliseconds. */
    private void signs(String pod, long started, String answer, long from, long to) {
        for (long at = from; at <= to; at += 100) {
            lines.add("%d %s %d %s".formatted(at * 1000, answer, started * 1000, pod));
        }
    }

    private void works(String pod, long started, long token, long from, long to) {
        signs(pod, started, "granted", from - 1, to - 1);
        for (long at = from; at <= to; at += 100) {
            lines.add("%d till %d %s".formatted(at * 1000, token, pod));
        }
    }

    private Timeline timeline() {
        return Timeline.parse(lines, "till");
    }

    @Test
    void timeUntilTheOldApplicationHasEndedBelongsToTheEvent() {
        works("a", 0, 1, 100, 1000);
        signs("a", 0, "refused", 1100, 3000);
        signs("b", 0, "refused", 100, 3600);
        works("b", 0, 2, 3700, 4000);

        assertThat(timeline().work().longestGap()).hasMillis(2700);
        assertThat(timeline().longestGapBeyondTheEvent()).hasMillis(700);
    }

    @Test
    void applicationThatLivesOnExcusesNothing() {
        works("a", 0, 1, 100, 1000);
        signs("a", 0, "refused", 1100, 4000);
        works("b", 0, 2, 3700, 4000);

        assertThat(timeline().longestGapBeyondTheEvent()).hasMillis(2700);
    }

    @Test
    void restartOfTheApplicationBelongsToTheEvent() {
        works("a", 0, 1, 100, 1000);
        works("a", 2800, 1, 3000, 4000);

        assertThat(timeline().longestGapBeyondTheEvent()).hasMillis(200);
    }

    @Test
    void pausesOfOneProcessCountInFullAndAddUp() {
        works("a", 0, 1, 100, 1000);
        works("a", 0, 1, 1400, 2000);
        works("a", 0, 1, 2600, 2600);

        assertThat(timeline().longestGapBeyondTheEvent()).hasMillis(600);
        assertThat(timeline().totalDowntime()).hasMillis(1000);
        assertThat(timeline()
                        .during(Instant.ofEpochMilli(1450), Instant.ofEpochMilli(2000))
                        .totalDowntime())
                .hasMillis(100);
    }

    @Test
    void silenceOfASidecarLastsFromAnswerToAnswer() {
        signs("a", 0, "granted", 100, 1000);
        signs("a", 0, "unanswered", 1100, 2400);
        signs("a", 0, "granted", 2500, 3000);
        signs("a", 0, "granted", 9000, 9100);

        assertThat(timeline().longestSidecarOutage("a", Instant.EPOCH, Instant.MAX))
                .hasMillis(1500);
        assertThat(timeline().longestSidecarOutage("a", Instant.ofEpochMilli(2600), Instant.MAX))
                .isZero();
    }
}
