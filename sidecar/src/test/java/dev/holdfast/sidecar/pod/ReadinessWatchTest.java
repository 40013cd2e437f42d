package dev.holdfast.sidecar.pod;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.sidecar.FakeTime;
import dev.holdfast.sidecar.kubernetes.ContainersPhase;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ReadinessWatchTest {

    private final FakeTime time = new FakeTime();
    private final FakePod pod = new FakePod(time);
    private boolean hasBeenReady = true;

    private void start(boolean isExposed) {
        new ReadinessWatch(time, pod, now -> hasBeenReady = now, () -> isExposed && !hasBeenReady).start();
        pod.containersPhase = ContainersPhase.STEADY;
        pod.publishState();
    }

    @ParameterizedTest
    @CsvSource({"true, true, 0", "false, false, 0", "true, false, 15"})
    void onlyAnUnreadyPodOfAnExposedLockIsReadAndNotForever(boolean isExposed, boolean isReady, int reads) {
        pod.isReady = isReady;
        start(isExposed);

        time.advance(Duration.ofDays(1));

        assertThat(pod.reads).isEqualTo(reads);
    }

    @Test
    void lateReadinessIsNoticedAndRemembered() {
        start(true);
        time.advance(Duration.ofSeconds(60));
        assertThat(hasBeenReady).isFalse();

        pod.isReady = true;
        time.advance(Duration.ofSeconds(30));
        pod.isReady = false;
        pod.publishState();

        assertThat(hasBeenReady).isTrue();
    }
}
