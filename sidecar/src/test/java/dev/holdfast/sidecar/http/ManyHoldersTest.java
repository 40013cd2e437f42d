package dev.holdfast.sidecar.http;

import static dev.holdfast.sidecar.http.ApiFixture.assertProblem;
import static org.awaitility.Awaitility.await;

import dev.holdfast.sidecar.mutex.KeyLeaseRegistry;
import io.vertx.core.Future;
import io.vertx.core.net.NetClient;
import io.vertx.core.net.NetSocket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Holds the maximum number of keys, each with its own stream. */
@Timeout(120)
@Tag("slice-keys")
class ManyHoldersTest {

    private static final Duration LEASE = Duration.ofSeconds(6);
    private static final Duration PATIENCE = Duration.ofSeconds(40);

    @Test
    void allKeysAreRenewedUntilTheirStreamsClose() throws Exception {
        ApiFixture pods = new ApiFixture(ApiServer.MAX_WAITING_CALLS, KeyLeaseRegistry.MAX_KEYS, LEASE);
        try {
            NetClient client = pods.vertx.createNetClient();
            List<Future<NetSocket>> holders = new ArrayList<>();
            for (int i = 0; i < KeyLeaseRegistry.MAX_KEYS; i++) {
                String key = "key-" + i;
                holders.add(client.connect(pods.portOfA, "127.0.0.1")
                        .onSuccess(socket -> socket.write(
                                "GET /v1/locks/orders/keys/" + key + "/hold HTTP/1.1\r\nHost: localhost\r\n\r\n")));
            }
            Future.all(holders).toCompletionStage().toCompletableFuture().get(40, TimeUnit.SECONDS);
            await().atMost(PATIENCE)
                    .until(() -> pods.keyLeaseRegistry.heldLeases().size() == KeyLeaseRegistry.MAX_KEYS);
            assertProblem(pods.get(pods.portOfA, "/v1/locks/orders/keys/more/hold"), 429, "at most 1000");
            // This is longer than a lease, so the keys are renewed.
            await().during(LEASE.plusSeconds(1))
                    .atMost(PATIENCE)
                    .until(() -> pods.keyLeaseRegistry.heldLeases().size() == KeyLeaseRegistry.MAX_KEYS);

            holders.forEach(holder -> holder.result().close());
            await().atMost(PATIENCE)
                    .until(() -> pods.keyLeaseRegistry.heldLeases().isEmpty());
            pods.acquireKey(pods.portOfB, "key-0", "{\"wait\":\"1s\"}");
        } finally {
            pods.close();
        }
    }
}
