package dev.holdfast.conformance;

import java.time.Duration;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;

/** Pod a's sidecar is killed and starts again in the middle of each scenario. */
@Tag("slice-workers")
class WorkersThroughARestartTest extends WorkersContract {
    @Override
    Duration lease() {
        return Duration.ofSeconds(15);
    }

    @Override
    void disturb() throws Exception {
        bed.injectRecoverableFault(() -> {
            bed.a.kill();
            bed.a.restart();
            Awaitility.await()
                    .atMost(LanguageClients.LONG_TIMEOUT)
                    .ignoreExceptions()
                    .until(() -> bed.a.apiGet("/v1/locks/orders").statusCode() == 200);
        });
    }
}
