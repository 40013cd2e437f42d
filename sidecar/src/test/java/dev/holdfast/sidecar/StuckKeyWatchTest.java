package dev.holdfast.sidecar;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.CandidateReport;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.sidecar.mutex.Key;
import dev.holdfast.sidecar.mutex.WaitingKey;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class StuckKeyWatchTest {

    private final FakeTime time = new FakeTime();
    private final List<CandidateReport> reports = new ArrayList<>();
    private List<WaitingKey> waiting = List.of();
    private final StuckKeyWatch watch = new StuckKeyWatch(() -> waiting);

    @BeforeEach
    void start() {
        watch.start(time, reports::add);
    }

    private static WaitingKey blocked(String holder, long token, int seconds) {
        return new WaitingKey(
                new Key("secret-" + token), 1, Duration.ofSeconds(seconds), Optional.of(new Holder(holder, token)));
    }

    private void poll(WaitingKey... keys) {
        waiting = List.of(keys);
        time.advance(StuckKeyWatch.POLL_INTERVAL);
    }

    @Test
    void keyIsReportedOnceWhenItGetsStuckAndOnceWhenItIsFree() {
        poll(blocked("a", 1, 59));
        assertThat(reports).containsExactly(CandidateReport.onDemand());

        poll(blocked("a", 1, 60));
        poll(blocked("a", 1, 65));
        poll(blocked("b", 2, 0));
        poll();

        assertThat(reports)
                .containsExactly(
                        CandidateReport.onDemand(),
                        CandidateReport.keyStuck(Optional.of("a")),
                        CandidateReport.onDemand())
                .noneMatch(report -> report.message().contains("secret"));
        assertThat(watch.longestBlockedTime()).isZero();
    }

    @Test
    void twoStuckKeysThatTimeOutInTurnsCostOneReport() {
        poll(blocked("a", 1, 70), blocked("b", 2, 65));
        poll(blocked("b", 2, 75), blocked("a", 1, 70));

        assertThat(reports).containsExactly(CandidateReport.onDemand(), CandidateReport.keyStuck(Optional.of("a")));
        assertThat(watch.longestBlockedTime()).hasSeconds(75);
    }
}
