package dev.holdfast.client;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(30)
class StandbyTest {

    /** The sidecar asks for the next poll in an hour, and sends no event. */
    @Test
    void standbyEndsWithItsClient() throws Exception {
        try (ScriptedShardSidecar sidecar = new ScriptedShardSidecar()) {
            sidecar.setResponse("{\"mode\":\"Leader\",\"pollAfterMs\":3600000}");
            Holdfast client = Holdfast.connect(sidecar.address());
            FutureTask<Boolean> standby = new FutureTask<>(() -> {
                client.leader("orders").run(lease -> {});
                return true;
            });
            Thread thread = Thread.ofPlatform().daemon().start(standby);
            sidecar.awaitResponseHandled();
            while (thread.getState() != Thread.State.TIMED_WAITING) {
                Thread.sleep(2);
            }

            client.close();

            assertThatThrownBy(standby::get).hasMessageContaining("this client was closed");
        }
    }
}
