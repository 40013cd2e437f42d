package dev.holdfast.benchmarks;

import dev.holdfast.client.Holdfast;
import dev.holdfast.kit.HttpCalls;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;

/**
 * The Java contestants of the benchmark {@code clients} that call the sidecar: the Holdfast client, and bare HTTP.
 */
final class JavaClients {
    private JavaClients() {}

    /** The client releases a key when the work ends, so {@link #acquireFreeLock} makes the whole call. */
    record Client(Holdfast holdfast, ClientVariant.CallKind call) implements LockClient {
        @Override
        public HeldLock acquireFreeLock(String key) throws InterruptedException {
            var hasRun = switch (call) {
                case ONE_KEY -> holdfast.withKey(MeasuredSidecar.LOCK, key, Duration.ZERO, _ -> {});
                case KEYS ->
                    holdfast.withKeys(
                            MeasuredSidecar.LOCK,
                            List.of(key + "a", key + "b", key + "c", key + "d"),
                            Duration.ZERO,
                            _ -> {});
                case ONCE ->
                    holdfast.once(MeasuredSidecar.LOCK, key + "-" + System.nanoTime(), Duration.ofSeconds(1), _ -> {});
                case LAST_SLOT -> holdfast.tryWithKey(MeasuredSidecar.SEMAPHORE, "nearly-full", _ -> {});
                case REFUSAL -> holdfast.tryWithKey(MeasuredSidecar.SEMAPHORE, "full", _ -> {});
            };
            if (hasRun == (call == ClientVariant.CallKind.REFUSAL)) {
                throw new IllegalStateException(call + " has returned " + hasRun);
            }
            return () -> {};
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
