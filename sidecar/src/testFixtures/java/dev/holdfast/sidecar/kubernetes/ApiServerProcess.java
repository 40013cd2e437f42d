package dev.holdfast.sidecar.kubernetes;

import static org.awaitility.Awaitility.await;

import io.fabric8.kubeapitest.KubeAPIServer;
import io.fabric8.kubeapitest.KubeAPIServerConfigBuilder;
import io.fabric8.kubeapitest.KubeAPITestException;
import io.fabric8.kubernetes.client.Config;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.lang.management.RuntimeMXBean;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** A real kube-apiserver with its etcd, for the tests of the sidecar and of the operator. */
public final class ApiServerProcess implements AutoCloseable {

    private static final Path VERSIONS = Path.of(
                    System.getenv()
                            .getOrDefault("KUBE_API_TEST_DIR", System.getProperty("user.home") + "/.kubeapitest"),
                    "k8s")
            .toAbsolutePath();

    /** Why a test is skipped if {@link #binariesFolder} is empty. */
    public static final String NOT_INSTALLED_MESSAGE = "put etcd, kube-apiserver and kubectl into " + VERSIONS
            + "/<version>-linux-amd64, or set KUBE_API_TEST_DIR";

    /** Long enough for a busy machine. */
    private static final Duration START_TIMEOUT = Duration.ofMinutes(3);

    private final KubeAPIServer server;

    /**
     * Starts the server, and blocks until it is ready.
     *
     * @param flags further flags of kube-apiserver, with their values
     */
    public ApiServerProcess(Map<String, String> flags) throws IOException {
        Path programs = binariesFolder().orElseThrow(() -> new IllegalStateException(NOT_INSTALLED_MESSAGE));
        KubeAPIServerConfigBuilder config = KubeAPIServerConfigBuilder.anAPIServerConfig()
                .withOfflineMode(true)
                .withTestDir(directory().toString())
                .withApiServerVersion(programs.getFileName().toString().replaceFirst("-.*", ""))
                .withStartupTimeout(0);
        flags.forEach(config::withApiServerFlag);
        server = new KubeAPIServer(config.build());
        try {
            server.start();
        } catch (KubeAPITestException notReady) {
            // The library's deadline is a time of day, so one that falls after midnight has passed at once.
            // It therefore gets no time, and this class waits.
            awaitReady(notReady);
        }
    }

    /** The folder with etcd, kube-apiserver and kubectl, if they are installed. */
    public static Optional<Path> binariesFolder() {
        try (Stream<Path> versions = Files.list(VERSIONS)) {
            return versions.filter(folder -> Stream.of("etcd", "kube-apiserver", "kubectl")
                            .allMatch(program -> Files.isExecutable(folder.resolve(program))))
                    .max(Comparator.naturalOrder());
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    /** With all rights. */
    public String kubeconfig() {
        return server.getKubeConfigYaml();
    }

    /**
     * The library creates certificates beside the programs, which takes seconds. Each JVM has its own, because two would
     * replace each other's, and because they expire after a year.
     */
    private static Path directory() throws IOException {
        RuntimeMXBean jvm = ManagementFactory.getRuntimeMXBean();
        Path directory = Path.of("target", "certificates-" + jvm.getPid() + "-" + jvm.getStartTime())
                .toAbsolutePath();
        if (Files.notExists(directory)) {
            Files.createSymbolicLink(Files.createDirectories(directory).resolve("k8s"), VERSIONS);
        }
        return directory;
    }

    private void awaitReady(KubeAPITestException notReady) {
        Config config = Config.fromKubeconfig(kubeconfig());
        config.setRequestRetryBackoffLimit(0);
        try (KubernetesClient client =
                new KubernetesClientBuilder().withConfig(config).build()) {
            await("the API server is ready")
                    .atMost(START_TIMEOUT)
                    .ignoreExceptions()
                    .until(() -> "ok".equals(client.raw("/readyz"))
                            && client.namespaces().withName("default").get() != null);
        } catch (RuntimeException e) {
            e.addSuppressed(notReady);
            close();
            throw e;
        }
    }

    @Override
    public void close() {
        server.stop();
    }
}
