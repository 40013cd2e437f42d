package dev.holdfast.sidecar.pod;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.sidecar.FakeTime;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class CpuWatchTest {
    private final FakeTime time = new FakeTime();
    private final List<Boolean> changes = new ArrayList<>();
    private long waited;
    private final CpuWatch watch = new CpuWatch(time, () -> waited, changes::add);

    private void period(int waitedPercent) {
        waited += CpuWatch.CHECK_INTERVAL.toNanos() * waitedPercent / 100;
        time.advance(CpuWatch.CHECK_INTERVAL);
    }

    @Test
    void shortWaitsNeverAddUpToStarvation() {
        watch.start();
        for (int i = 0; i < 100; i++) {
            period(10);
        }

        assertThat(changes).isEmpty();
        assertThat(watch.starvedSeconds()).isZero();
    }

    @Test
    void sidecarNearTheLimitReportsOneStarvationAndOneRecovery() {
        watch.start();
        for (int i = 0; i < 10; i++) {
            period(0);
            period(80);
        }
        time.advance(CpuWatch.MIN_TIME_WITH_ENOUGH_CPU_TO_END_STARVATION.minus(CpuWatch.CHECK_INTERVAL));

        assertThat(watch.isStarved()).isTrue();
        time.advance(CpuWatch.CHECK_INTERVAL);

        assertThat(changes).containsExactly(true, false);
        assertThat(watch.starvedSeconds()).isEqualTo(10.0 * CpuWatch.CHECK_INTERVAL.toSeconds());
    }
}
