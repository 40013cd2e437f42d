package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.local.MutualExclusionMonitor.ProvenTerm;
import dev.holdfast.local.MutualExclusionMonitor.Sample;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** All times are in milliseconds. Each answer takes two milliseconds. */
class MutualExclusionMonitorTest {
    private final MutualExclusionMonitor watch = new MutualExclusionMonitor();

    @Test
    void acceptsOneHolderAfterAnother() {
        held("a", 1, 0, 100);
        held("a", 1, 10, 100);
        notHeld("a", 20);
        held("b", 2, 22, 100);
        held("b", 2, 30, 100);

        assertThat(watch.violations()).isEmpty();
        assertThat(watch.provenTerms()).extracting(ProvenTerm::pod).containsExactly("a", "b");
    }

    @Test
    void reportsTwoHoldersAtOnce() {
        held("a", 1, 0, 100);
        held("b", 2, 10, 100);
        held("b", 2, 20, 100);
        held("a", 1, 30, 100);

        assertThat(watch.violations()).singleElement().asString().contains("held at the same time");
    }

    @Test
    void acceptsANewHolderAfterAResignation() {
        held("a", 1, 0, 3000);
        held("a", 1, 10, 3000);
        // Pod a resigns here. Pod b answers before the next request to pod a.
        held("b", 2, 14, 3000);
        held("b", 2, 24, 3000);

        assertThat(watch.violations()).isEmpty();
    }

    @Test
    void reportsANewHolderBeforeTheLeaseOfAKilledOneExpires() {
        held("a", 1, 0, 1000);
        watch.recordKillOrFreeze("a", millis(5));
        held("b", 2, 900, 1000);
        held("b", 2, 910, 1000);

        assertThat(watch.violations()).singleElement().asString().contains("held at the same time");
    }

    @Test
    void acceptsANewHolderAfterTheLeaseOfAKilledOneExpired() {
        held("a", 1, 0, 1000);
        watch.recordKillOrFreeze("a", millis(5));
        held("b", 2, 1000, 1000);
        held("b", 2, 1010, 1000);

        assertThat(watch.violations()).isEmpty();
    }

    @Test
    void reportsAThawedHolderThatStillSaysHeld() {
        held("a", 1, 0, 1000);
        watch.recordKillOrFreeze("a", millis(5));
        held("b", 2, 1100, 1000);
        held("b", 2, 1110, 1000);
        held("a", 1, 1120, 1);

        assertThat(watch.violations()).singleElement().asString().contains("held at the same time");
    }

    @Test
    void ignoresTheKillOfAPodThatNoLongerHeld() {
        held("a", 1, 0, 1000);
        notHeld("a", 10);
        watch.recordKillOrFreeze("a", millis(20));
        held("b", 2, 30, 1000);
        held("b", 2, 40, 1000);

        assertThat(watch.violations()).isEmpty();
    }

    @Test
    void reportsASmallerTokenLater() {
        held("a", 2, 0, 100);
        held("b", 1, 10, 100);

        assertThat(watch.violations()).singleElement().asString().contains("tokens did not rise");
    }

    @Test
    void reportsTheSameTokenTwice() {
        held("a", 1, 0, 100);
        held("b", 1, 10, 100);

        assertThat(watch.violations()).singleElement().asString().contains("both had token 1");
    }

    @Test
    void acceptsOverlappingAnswersInAnyOrder() {
        watch.addSample(new Sample("a", millis(0), millis(50), true, 2, Duration.ofMillis(10)));
        watch.addSample(new Sample("b", millis(10), millis(60), true, 1, Duration.ofMillis(10)));

        assertThat(watch.violations()).isEmpty();
    }

    private void held(String pod, long token, long sentAt, long validFor) {
        watch.addSample(new Sample(pod, millis(sentAt), millis(sentAt + 2), true, token, Duration.ofMillis(validFor)));
    }

    private void notHeld(String pod, long sentAt) {
        watch.addSample(new Sample(pod, millis(sentAt), millis(sentAt + 2), false, 0, Duration.ZERO));
    }

    private static long millis(long millis) {
        return Duration.ofMillis(millis).toNanos();
    }
}
