package dev.holdfast.operator;

import com.fasterxml.jackson.databind.ObjectMapper;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.FreePorts;
import dev.holdfast.kit.Jdk;
import dev.holdfast.kit.Signals;
import io.fabric8.kubernetes.client.Config;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.Map;

/**
 * An operator replica in its own process, with the JVM options of its image and the permissions of its service account.
 */
final class OperatorProcess implements AutoCloseable {

    /** A third of the chart's memory limit of 384Mi. */
    static final int HEAP_MIB = 128;

    /** As in the image. */
    private static final List<String> JVM_OPTIONS = List.of(
            "--enable-native-access=ALL-UNNAMED",
            "-XX:+UseSerialGC",
            "-XX:TieredStopAtLevel=1",
            "-XX:+ExitOnOutOfMemoryError",
            "-XX:-UsePerfData");

    private final HttpClient http = HttpClient.newHttpClient();
    private final Process process;
    private final Path log;
    private final int webhookPort;
    private final int healthPort;

    private OperatorProcess(
            ApiServer server,
            Path directory,
            String pod,
            Map<String, String> settings,
            int heapMib,
            Class<?> main,
            List<String> arguments)
            throws IOException {
        this.webhookPort = FreePorts.pair();
        this.healthPort = webhookPort + 1;
        this.log = directory.resolve(pod + ".log");
        this.process = CommandLine.java(JVM_OPTIONS.toArray(String[]::new))
                .with("-Xmx" + heapMib + "m", "-ea:dev.holdfast...", "-cp", Jdk.classPath(), main.getName())
                .with(arguments.toArray(String[]::new))
                .unsetEnvMatching("(HOLDFAST_|KUBE).*")
                .env(Map.of(
                        "KUBECONFIG",
                        kubeconfig(server, directory.resolve(pod + ".kubeconfig"))
                                .toString(),
                        "MALLOC_ARENA_MAX",
                        "1",
                        "HOLDFAST_NAMESPACE",
                        Chart.NAMESPACE,
                        "HOLDFAST_POD",
                        pod,
                        "HOLDFAST_SIDECAR_IMAGE",
                        "sidecar",
                        "HOLDFAST_WEBHOOK_PORT",
                        Integer.toString(webhookPort),
                        "HOLDFAST_HEALTH_PORT",
                        Integer.toString(healthPort)))
                .env(settings)
                .start(log);
    }

    /** The chart must be installed. */
    static OperatorProcess start(ApiServer server, Path directory, String pod) throws IOException {
        return start(server, directory, pod, OperatorMain.class);
    }

    /** With another main class, and with the cluster's Redis. */
    static OperatorProcess start(ApiServer server, Path directory, String pod, Class<?> main, String... arguments)
            throws IOException {
        return start(server, directory, pod, HEAP_MIB, main, arguments);
    }

    static OperatorProcess start(
            ApiServer server, Path directory, String pod, int heapMib, Class<?> main, String... arguments)
            throws IOException {
        return new OperatorProcess(
                server, directory, pod, Map.of("HOLDFAST_CLUSTER_NODE_SET", "{}"), heapMib, main, List.of(arguments));
    }

    /** With more environment variables. */
    static OperatorProcess start(ApiServer server, Path directory, String pod, Map<String, String> settings)
            throws IOException {
        return new OperatorProcess(server, directory, pod, settings, HEAP_MIB, OperatorMain.class, List.of());
    }

    private static Path kubeconfig(ApiServer server, Path file) throws IOException {
        Config config = server.config().build();
        String authority = config.getCaCertData() == null
                ? Base64.getEncoder().encodeToString(Files.readAllBytes(Path.of(config.getCaCertFile())))
                : config.getCaCertData();
        return Files.writeString(
                file,
                new ObjectMapper()
                        .writeValueAsString(Map.of(
                                "apiVersion",
                                "v1",
                                "kind",
                                "Config",
                                "current-context",
                                "test",
                                "contexts",
                                List.of(Map.of("name", "test", "context", Map.of("cluster", "test", "user", "test"))),
                                "clusters",
                                List.of(Map.of(
                                        "name",
                                        "test",
                                        "cluster",
                                        Map.of(
                                                "server",
                                                config.getMasterUrl(),
                                                "certificate-authority-data",
                                                authority))),
                                "users",
                                List.of(Map.of(
                                        "name", "test", "user", Map.of("token", Account.token(server.client())))))));
    }

    int webhookPort() {
        return webhookPort;
    }

    long pid() {
        return process.pid();
    }

    boolean isAlive() {
        return process.isAlive();
    }

    /** Whether a probe succeeds; false if the process does not answer. */
    boolean probeSucceeds(String path) {
        try {
            return get(path).statusCode() == 200;
        } catch (IOException _) {
            return false;
        }
    }

    /** Empty if the process does not answer. */
    String metrics() {
        return body("/metrics");
    }

    /** Empty if the process does not answer. */
    String body(String path) {
        try {
            return get(path).body();
        } catch (IOException _) {
            return "";
        }
    }

    boolean isLeader() {
        return metrics().lines().anyMatch("holdfast_operator_leading 1.0"::equals);
    }

    private HttpResponse<String> get(String path) throws IOException {
        try {
            return http.send(
                    HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + healthPort + path))
                            .build(),
                    HttpResponse.BodyHandlers.ofString());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException(e);
        }
    }

    String log() {
        try {
            return Files.readString(log);
        } catch (IOException e) {
            return String.valueOf(e.getMessage());
        }
    }

    /** Like a machine that fails. */
    void kill() {
        process.destroyForcibly();
        process.onExit().join();
    }

    /** Sends a signal, such as STOP or CONT. */
    void signal(String name) throws IOException, InterruptedException {
        Signals.send(name, process);
    }

    /** Like the kubelet, which first sends SIGTERM. */
    void terminate() {
        process.destroy();
    }

    @Override
    public void close() {
        kill();
        http.close();
    }
}
