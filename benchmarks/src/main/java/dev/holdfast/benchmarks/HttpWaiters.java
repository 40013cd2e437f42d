package dev.holdfast.benchmarks;

import dev.holdfast.kit.HttpCalls;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/** Concurrent HTTP callers that all request the same key from one sidecar, and release it as soon as they get it. */
record HttpWaiters(MeasuredSidecar sidecar, HttpClient client) implements AutoCloseable {
    private static final String LEASE_ID_PREFIX = "\"leaseId\":\"";

    HttpWaiters(MeasuredSidecar sidecar) {
        this(sidecar, HttpCalls.newClient());
    }

    /** Returns when each of so many callers has had the key. */
    void runCallers(int callers) {
        var acquire = HttpRequest.newBuilder(sidecar.uri("keys/waiters/acquire"))
                .POST(HttpRequest.BodyPublishers.ofString("{\"wait\":\"5m\"}"))
                .build();
        CompletableFuture.allOf(IntStream.range(0, callers)
                        .mapToObj(_ -> send(acquire, 201).thenCompose(this::release))
                        .toArray(CompletableFuture[]::new))
                .join();
    }

    private CompletableFuture<String> release(String lease) {
        var id = lease.indexOf(LEASE_ID_PREFIX) + LEASE_ID_PREFIX.length();
        var uri = sidecar.uri("").resolve("/v1/leases/" + lease.substring(id, lease.indexOf('"', id)));
        return send(HttpRequest.newBuilder(uri).DELETE().build(), 204);
    }

    private CompletableFuture<String> send(HttpRequest request, int expected) {
        return client.sendAsync(request, HttpResponse.BodyHandlers.ofString()).thenApply(response -> {
            if (response.statusCode() != expected) {
                throw new IllegalStateException(response.statusCode() + " " + response.body());
            }
            return response.body();
        });
    }

    @Override
    public void close() throws IOException {
        client.close();
        sidecar.close();
    }
}
