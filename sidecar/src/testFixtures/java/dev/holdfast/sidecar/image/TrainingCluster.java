package dev.holdfast.sidecar.image;

import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import dev.holdfast.redlock.redis.FreePorts;
import dev.holdfast.redlock.redis.RedisCluster;
import dev.holdfast.redlock.redis.TestCertificates;
import dev.holdfast.sidecar.SidecarMain;
import dev.holdfast.sidecar.http.EventReader;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;

/** Everything that a sidecar uses in a pod, which is real nodes, callers of its API, and a fake API server. */
final class TrainingCluster implements AutoCloseable {

    private static final Duration LEASE = Duration.ofSeconds(2);

    /** Of the leases that outlast the start of a training run. */
    private static final Duration LONG_LEASE = Duration.ofSeconds(60);

    private static final Duration PATIENCE = Duration.ofSeconds(60);
    private static final String RESUMED_KEY = "/v1/locks/orders/keys/c/acquire";
    private static final String RESUMED_REQUEST = "{\"leaseDuration\":\"60s\",\"wait\":\"5s\",\"requestId\":\"r\"}";
    private static final char[] PASSWORD = "changeit".toCharArray();

    private final RedisCluster cluster = new RedisCluster(3, LONG_LEASE);
    private final HttpsServer apiServer;
    private final Path directory = Files.createTempDirectory("holdfast-training");
    // Uses HTTP/1.1, like the callers in a pod. An upgrade to HTTP/2 would load classes that are never used.
    private final HttpClient client =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    TrainingCluster() throws Exception {
        TestCertificates certificates = TestCertificates.make();
        apiServer = apiServer(certificates.certificate().resolveSibling("store.p12"));
        Path kubernetes = Files.createDirectories(directory.resolve("kubernetes"));
        Files.copy(certificates.certificate(), kubernetes.resolve("ca.crt"));
        Files.writeString(kubernetes.resolve("token"), "token");
        Path locks = Files.createDirectories(directory.resolve("locks"));
        Files.writeString(locks.resolve("payments.json"), lock("payments", "Leader", LEASE));
        Files.writeString(locks.resolve("shifts.json"), lock("shifts", "Leader", LONG_LEASE));
        Files.writeString(locks.resolve("orders.json"), lock("orders", "Mutex", LEASE));
    }

    private static HttpsServer apiServer(Path store) throws Exception {
        KeyStore keys = KeyStore.getInstance("PKCS12");
        try (InputStream in = Files.newInputStream(store)) {
            keys.load(in, PASSWORD);
        }
        KeyManagerFactory managers = KeyManagerFactory.getInstance("PKIX");
        managers.init(keys, PASSWORD);
        SSLContext tls = SSLContext.getInstance("TLS");
        tls.init(managers.getKeyManagers(), null, null);
        HttpsServer server = HttpsServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.setHttpsConfigurator(new HttpsConfigurator(tls));
        byte[] answer = "{\"kind\":\"PartialObjectMetadata\",\"apiVersion\":\"meta.k8s.io/v1\",\"metadata\":{}}"
                .getBytes(StandardCharsets.UTF_8);
        server.createContext("/", call -> {
            call.getRequestBody().readAllBytes();
            call.getResponseHeaders().add("Content-Type", "application/json");
            call.sendResponseHeaders(200, answer.length);
            call.getResponseBody().write(answer);
            call.close();
        });
        server.start();
        return server;
    }

    private String lock(String name, String mode, Duration lease) {
        JsonArray nodes = new JsonArray();
        cluster.set().nodes().forEach(node -> nodes.add(node.toString()));
        return new JsonObject()
                .put("lock", name)
                .put("mode", mode)
                .put("leaseDuration", lease.toSeconds() + "s")
                .put(
                        "nodeSet",
                        new JsonObject()
                                .put("name", cluster.set().name())
                                .put("uid", cluster.set().uid())
                                .put("maxLeaseDuration", LONG_LEASE.toSeconds() + "s")
                                .put("nodes", nodes))
                .encode();
    }

    /**
     * Starts a sidecar that resumes the leases of a killed one, uses it, and ends it.
     *
     * @param arguments of both sidecars
     * @param archive further arguments of the second one
     * @return the time from its start to its first answer
     */
    Duration run(Path java, List<String> arguments, String... archive) throws Exception {
        Path log = directory.resolve("log");
        Path state = Files.createTempDirectory(directory, "state");
        int port = FreePorts.pair();
        leaveLeases(sidecar(java, arguments, port, state, log).start(), port, log);
        List<String> all = new ArrayList<>(List.of(archive));
        all.addAll(arguments);
        long began = System.nanoTime();
        Process process = sidecar(java, all, port, state, log).start();
        try {
            Duration serving = awaitServing(process, port, began, log);
            useResumed(port, log);
            use(port);
            awaitLogged(process, log, "unused memory returned to the kernel");
            process.destroy();
            if (!process.waitFor(PATIENCE.toSeconds(), TimeUnit.SECONDS) || process.exitValue() != 0) {
                throw new IllegalStateException("the sidecar did not shut down in order:\n" + Files.readString(log));
            }
            return serving;
        } finally {
            process.destroyForcibly();
        }
    }

    private ProcessBuilder sidecar(Path java, List<String> arguments, int port, Path state, Path log) {
        List<String> command = new ArrayList<>(List.of(java.toString()));
        command.addAll(arguments);
        command.add(SidecarMain.class.getName());
        ProcessBuilder builder =
                new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(log.toFile());
        builder.environment().clear();
        builder.environment()
                .putAll(Map.of(
                        "MALLOC_ARENA_MAX", "1",
                        "HOLDFAST_CONFIG", directory.toString(),
                        "HOLDFAST_POD", "pod",
                        "HOLDFAST_LOG_LEVEL", "INFO,memory=DEBUG",
                        "HOLDFAST_PORT", Integer.toString(port),
                        "HOLDFAST_HEALTH_PORT", Integer.toString(port + 1),
                        "HOLDFAST_NAMESPACE", "shop",
                        "HOLDFAST_POD_UID", "uid",
                        "KUBERNETES_SERVICE_HOST", "127.0.0.1",
                        "KUBERNETES_SERVICE_PORT",
                                Integer.toString(apiServer.getAddress().getPort())));
        builder.environment().put("HOLDFAST_SHARED_MEMORY", state.toString());
        return builder;
    }

    /** Acquires a lock and a key, and kills the sidecar. */
    private void leaveLeases(Process process, int port, Path log) throws Exception {
        try {
            awaitServing(process, port, System.nanoTime(), log);
            get(port, "/v1/locks/shifts?until=held&timeout=20s");
            post(port, RESUMED_KEY, RESUMED_REQUEST);
        } finally {
            process.destroyForcibly().waitFor();
        }
    }

    /** Releases the resumed leases, or the shutdown would wait for their promises. */
    private void useResumed(int port, Path log) throws Exception {
        if (!Files.readString(log).contains("leases resumed")) {
            throw new IllegalStateException("the sidecar resumed nothing:\n" + Files.readString(log));
        }
        release(port, new JsonObject(post(port, RESUMED_KEY, RESUMED_REQUEST)).getString("leaseId"));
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

    private static void awaitLogged(Process process, Path log, String message) throws Exception {
        long began = System.nanoTime();
        while (!Files.readString(log).contains(message)) {
            if (!process.isAlive() || System.nanoTime() - began > PATIENCE.toNanos()) {
                throw new IllegalStateException(
                        "the sidecar did not log \"" + message + "\":\n" + Files.readString(log));
            }
            Thread.sleep(100);
        }
    }

    private Duration awaitServing(Process process, int port, long began, Path log) throws Exception {
        while (process.isAlive() && System.nanoTime() - began < PATIENCE.toNanos()) {
            try {
                if (get(port, "/v1/locks").contains("payments")) {
                    return Duration.ofNanos(System.nanoTime() - began);
                }
            } catch (IOException _) {
                Thread.sleep(5); // It does not listen yet.
            }
        }
        throw new IllegalStateException("the sidecar does not serve:\n" + Files.readString(log));
    }

    /** Runs all code that a pod needs soon after its start. */
    private void use(int port) throws Exception {
        get(port, "/v1/locks/payments?until=held&timeout=20s");
        try (EventReader events = new EventReader(client, uri(port, "/v1/locks/payments/events"));
                EventReader hold = new EventReader(client, uri(port, "/v1/locks/orders/keys/a/hold"))) {
            events.next();
            hold.next();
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
        Thread.sleep(LEASE);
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
        apiServer.stop(0);
        cluster.close();
    }
}
