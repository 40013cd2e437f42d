package dev.holdfast.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class CompetingLoadTest {

    /** The kernel ends their input when the benchmarks are killed. */
    @Test
    void processesRunUntilTheirInputEnds() throws IOException, InterruptedException {
        var process = CompetingLoad.start(1).processes().getFirst();
        try {
            assertThat(process.waitFor(100, TimeUnit.MILLISECONDS)).isFalse();

            process.getOutputStream().close();

            assertThat(process.waitFor(20, TimeUnit.SECONDS)).isTrue();
        } finally {
            process.destroyForcibly();
        }
    }
}
