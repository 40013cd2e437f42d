package dev.holdfast.benchmarks;

import dev.holdfast.client.Holdfast;
import dev.holdfast.kit.HttpCalls;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;

/**
 * The two Java contestants of the benchmark {@code clients} that call the sidecar: the Holdfast client, and bare HTTP.
 */
final class JavaClients {
    private JavaClients() {}

    record Client(Holdfast holdfast) implements LockClient {
        @Override
        public HeldLock acquireFreeLock(String key) throws InterruptedException {
            return holdfast.acquire(MeasuredSidecar.LOCK, key, Duration.ZERO).orElseThrow()::close;
        }

        @Override
        public void close() {
            holdfast.close();
        }
    }

    record BareHttp(HttpClient http, MeasuredSidecar sidecar) implements LockClient {
        BareHttp(MeasuredSidecar sidecar) {
            this(HttpCalls.newClient(), sidecar);
        }

        @Override
        public HeldLock acquireFreeLock(String key) throws IOException, InterruptedException {
            var acquire = HttpRequest.newBuilder(sidecar.uri("keys/" + key + "/acquire"))
                    .POST(HttpRequest.BodyPublishers.ofString("{}"));
            var lease = http.send(acquire.build(), HttpResponse.BodyHandlers.ofString())
                    .headers()
                    .firstValue("Location")
                    .orElseThrow();
            return () -> http.send(
                    HttpRequest.newBuilder(sidecar.uri("").resolve(lease))
                            .DELETE()
                            .build(),
                    HttpResponse.BodyHandlers.ofString());
        }

        @Override
        public void close() {
            http.close();
        }
    }
}
