package dev.holdfast.sidecar.image;

import dev.holdfast.contract.SidecarFiles;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.sidecar.SidecarMain;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import javax.net.ssl.SSLContext;

/** Exercises a sidecar as a pod would, so that the JVM records which classes belong in the AOT cache. */
final class TrainingRun implements AutoCloseable {

    private static final Duration SHORT_LEASE_DURATION = Duration.ofSeconds(2);

    /** The duration of the leases that must survive the sidecar restart at the start of a training run. */
    private static final Duration LONG_LEASE_DURATION = Duration.ofSeconds(60);

    private static final String RESUMED_KEY_ACQUIRE_PATH = "/v1/locks/orders/keys/c/acquire";
    private static final String RESUMED_KEY_REQUEST_BODY =
            "{\"leaseDuration\":\"60s\",\"wait\":\"5s\",\"requestId\":\"r\"}";

    private final Path directory;
    private final NodeSet nodeSet;
    private final JsonArray tlsAddresses = new JsonArray();
    private final FakeApiServer apiServer;
    // Uses HTTP/1.1, like the callers in a pod. An upgrade to HTTP/2 would load classes that are never used.
    private final HttpClient client =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    TrainingRun(Path directory) throws Exception {
        this.directory = Files.createDirectories(directory);
        nodeSet = TrainingNodes.start(directory, LONG_LEASE_DURATION);
        Path credentials = directory.resolve(SidecarFiles.credentials(nodeSet.name()));
        SSLContext tls = TrainingCertificate.create(credentials, "-keyalg EC -groupname secp384r1");
        for (NodeSet.Endpoint node : nodeSet.nodes()) {
            tlsAddresses.add("localhost:" + TlsProxy.start(tls, node.port()));
        }
        // The default user of these nodes accepts any password.
        Files.writeString(credentials.resolve(SidecarFiles.PASSWORD), "password");
        Files.writeString(directory.resolve(SidecarFiles.LABELS), "app=\"shop\"\n");
        Path locks = Files.createDirectories(directory.resolve("locks"));
        Files.writeString(locks.resolve("payments.json"), lockFileJson("payments", "Leader", SHORT_LEASE_DURATION));
        Files.writeString(locks.resolve("shifts.json"), lockFileJson("shifts", "Leader", LONG_LEASE_DURATION));
        Files.writeString(locks.resolve("orders.json"), lockFileJson("orders", "Mutex", SHORT_LEASE_DURATION));
        apiServer = new FakeApiServer(directory.resolve("kubernetes"));
    }

    private String lockFileJson(String name, String mode, Duration lease) {
        return new JsonObject()
                .put("lock", name)
                .put("mode", mode)
                .put("leaseDuration", lease.toSeconds() + "s")
                .put(
                        "nodeSet",
                        new JsonObject()
                                .put("name", nodeSet.name())
                                .put("uid", nodeSet.uid())
                                .put("maxLeaseDuration", LONG_LEASE_DURATION.toSeconds() + "s")
                                .put("tls", true)
                                .put("nodes", tlsAddresses)
                                .put("clusterIPs", new JsonObject().put("localhost", "127.0.0.1")))
                .encode();
    }

    /**
     * Starts a sidecar that resumes the leases of a killed one, exercises it, and shuts it down.
     *
     * @param arguments the JVM arguments of both sidecars
     * @param aotOptions the additional AOT cache options of the second sidecar
     */
    void run(Path java, List<String> arguments, String... aotOptions) throws Exception {
        Path state = Files.createTempDirectory(directory, "state");
        int port = ChildProcess.freePortPair();
        acquireLeasesAndKill(startSidecar(java, arguments, port, state), port);

        List<String> all = new ArrayList<>(List.of(aotOptions));
        all.addAll(arguments);
        ChildProcess sidecar = startSidecar(java, all, port, state);
        sidecar.awaitLogged("leases resumed");
        releaseResumedLeases(port);
        exerciseApi(port);
        sidecar.process().destroy();
        sidecar.awaitSuccess();
    }

    /** Starts a sidecar process, and returns once it responds to requests. */
    private ChildProcess startSidecar(Path java, List<String> arguments, int port, Path state) throws Exception {
        List<String> command = new ArrayList<>(List.of(java.toString()));
        command.addAll(arguments);
        command.add(SidecarMain.class.getName());
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.environment().clear();
        builder.environment()
                .putAll(Map.of(
                        "HOLDFAST_CONFIG",
                        directory.toString(),
                        "HOLDFAST_POD",
                        "pod",
                        "HOLDFAST_PORT",
                        Integer.toString(port),
                        "HOLDFAST_HEALTH_PORT",
                        Integer.toString(port + 1),
                        "HOLDFAST_NAMESPACE",
                        "shop",
                        "HOLDFAST_POD_UID",
                        "uid",
                        "KUBERNETES_SERVICE_HOST",
                        "127.0.0.1",
                        "KUBERNETES_SERVICE_PORT",
                        Integer.toString(apiServer.port())));
        builder.environment().put("HOLDFAST_SHARED_MEMORY", state.toString());
        ChildProcess sidecar = ChildProcess.start(builder, directory.resolve("sidecar.log"));
        sidecar.await("a response", () -> isServing(port));
        return sidecar;
    }

    private boolean isServing(int port) throws InterruptedException {
        try {
            return get(port, "/v1/locks").contains("payments");
        } catch (IOException _) {
            return false;
        }
    }

    /** Acquires a lock and a key, and then kills the sidecar, so that the next one has leases to resume. */
    private void acquireLeasesAndKill(ChildProcess sidecar, int port) throws Exception {
        get(port, "/v1/locks/shifts?until=held&timeout=20s");
        post(port, RESUMED_KEY_ACQUIRE_PATH, RESUMED_KEY_REQUEST_BODY);
        sidecar.process().destroyForcibly().waitFor();
    }

    /** Releases the resumed leases, because the shutdown would otherwise wait for their granted validity to expire. */
    private void releaseResumedLeases(int port) throws Exception {
        release(
                port,
                new JsonObject(post(port, RESUMED_KEY_ACQUIRE_PATH, RESUMED_KEY_REQUEST_BODY)).getString("leaseId"));
        long token = new JsonObject(get(port, "/v1/locks/shifts")).getLong("fencingToken");
        post(port, "/v1/locks/shifts/resign", "{\"fencingToken\":" + token + ",\"standDown\":\"1h\"}");
    }

    private void release(int port, String lease) throws IOException, InterruptedException {
        client.send(
                HttpRequest.newBuilder(uri(port, "/v1/leases/" + lease))
                        .DELETE()
                        .build(),
                BodyHandlers.ofString());
    }

    /** Exercises all code paths that a pod needs soon after it starts. */
    private void exerciseApi(int port) throws Exception {
        get(port, "/v1/locks/payments?until=held&timeout=20s");
        try (InputStream _ = openEventStream(port, "/v1/locks/payments/events");
                InputStream _ = openEventStream(port, "/v1/locks/orders/keys/a/hold")) {
            for (String path : List.of("/v1/locks/payments/held", "/", "/v1/locks/none", "/openapi.yaml")) {
                get(port, path);
            }
            for (String path : List.of("/livez", "/startupz", "/metrics")) {
                get(port + 1, path);
            }
            String lease = new JsonObject(post(port, "/v1/locks/orders/keys/b/acquire", "{\"wait\":\"1s\"}"))
                    .getString("leaseId");
            post(port, "/v1/leases/" + lease + "/renew", "");
            release(port, lease);
            post(port, "/v1/locks/payments/resign", "{\"standDown\":\"100ms\"}");
            get(port, "/v1/locks/payments?until=held&timeout=20s");
        }
        // Waits for one or two renewals.
        Thread.sleep(SHORT_LEASE_DURATION);
        exerciseWorkerProtocol(port);
    }

    /** Leads and resigns as a worker, the way the client libraries do. */
    private void exerciseWorkerProtocol(int port) throws IOException, InterruptedException {
        String path = "/v1/locks/payments";
        get(port, path + "?until=held&timeout=20s");
        try (InputStream events = client.send(
                        workerRequest(port, path + "/events").build(), BodyHandlers.ofInputStream())
                .body()) {
            events.skipNBytes(1);
            String token = String.valueOf(new JsonObject(send(workerRequest(port, path))).getLong("fencingToken"));
            send(workerRequest(port, path).header("Holdfast-Tokens", token));
            pollInBatch(port, token);
            send(workerRequest(port, path + "/resign")
                    .POST(BodyPublishers.ofString("{\"fencingToken\":" + token + ",\"standDown\":\"1ms\"}")));
            get(port, path + "?until=held&timeout=20s");
        }
    }

    private void pollInBatch(int port, String token) throws IOException, InterruptedException {
        try (InputStream _ = openEventStream(port, "/v1/processes/training/events")) {
            post(port, "/v1/processes/training/polls", """
                    {"polls":[{"lock":"payments","worker":"training","fencingToken":%s},
                      {"lock":"payments","worker":"standby"},{"lock":"payments","worker":"standby","ended":true}]}""".formatted(token));
        }
    }

    private static HttpRequest.Builder workerRequest(int port, String path) {
        return HttpRequest.newBuilder(uri(port, path)).header("Holdfast-Worker", "training");
    }

    private String send(HttpRequest.Builder request) throws IOException, InterruptedException {
        return client.send(request.build(), BodyHandlers.ofString()).body();
    }

    /** Opens an event stream, and returns once the first byte of an event has arrived. */
    private InputStream openEventStream(int port, String path) throws IOException, InterruptedException {
        InputStream events = client.send(HttpRequest.newBuilder(uri(port, path)).build(), BodyHandlers.ofInputStream())
                .body();
        events.skipNBytes(1);
        return events;
    }

    private static URI uri(int port, String path) {
        return URI.create("http://127.0.0.1:" + port + path);
    }

    private String get(int port, String path) throws IOException, InterruptedException {
        return client.send(HttpRequest.newBuilder(uri(port, path)).build(), BodyHandlers.ofString())
                .body();
    }

    private String post(int port, String path, String body) throws IOException, InterruptedException {
        HttpRequest request = HttpRequest.newBuilder(uri(port, path))
                .POST(BodyPublishers.ofString(body))
                .build();
        return client.send(request, BodyHandlers.ofString()).body();
    }

    @Override
    public void close() {
        apiServer.close();
    }
}
