package dev.holdfast.operator;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import io.fabric8.kubeapitest.KubeAPIServer;
import io.fabric8.kubeapitest.KubeAPIServerConfigBuilder;
import io.fabric8.kubernetes.client.Config;
import io.fabric8.kubernetes.client.ConfigBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A real API server with the project's CRDs and an audit log. It checks the right to set an owner reference that blocks
 * deletion, as some clusters do. There is no kubelet, no controller and no garbage collector.
 */
public final class ApiServer implements AutoCloseable {

    private final KubeAPIServer server;
    private final Config config;
    private final KubernetesClient client;
    private final AuditLog audit;
    private final Path kubectl;

    ApiServer(Path programs, String version) {
        this.audit = AuditLog.in(temporary());
        this.kubectl = programs.resolve("k8s").resolve(version + "-linux-amd64").resolve("kubectl");
        this.server = new KubeAPIServer(KubeAPIServerConfigBuilder.anAPIServerConfig()
                .withOfflineMode(true)
                .withTestDir(programs.toString())
                .withApiServerVersion(version)
                .withStartupTimeout(180_000) // Long enough for a busy machine.
                .withApiServerFlag("--enable-admission-plugins", "OwnerReferencesPermissionEnforcement")
                .withApiServerFlag("--audit-policy-file", audit.policy().toString())
                .withApiServerFlag("--audit-log-path", audit.file().toString())
                .build());
        start(programs);
        this.config = Config.fromKubeconfig(server.getKubeConfigYaml());
        this.client = new KubernetesClientBuilder().withConfig(config).build();
        Crds.apply(client);
    }

    /** The first start on a machine creates certificates. A second process must not replace them under the running server. */
    private void start(Path programs) {
        try (FileChannel file = FileChannel.open(programs.resolve("certificates.lock"), CREATE, WRITE);
                FileLock lock = file.lock()) {
            if (Files.exists(programs.resolve("client.key"))) {
                lock.release();
            }
            server.start();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Path temporary() {
        try {
            Path target = Files.createDirectories(Path.of("target").toAbsolutePath());
            return Files.createTempDirectory(target, "api-server-");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** With all rights. */
    public KubernetesClient client() {
        return client;
    }

    /** For clients with another user or user agent. */
    ConfigBuilder config() {
        return new ConfigBuilder(config);
    }

    /** For a client with only the rights of a service account. */
    ConfigBuilder configOf(String token) {
        return config().withClientCertData(null)
                .withClientKeyData(null)
                .withClientCertFile(null)
                .withClientKeyFile(null)
                .withOauthToken(token);
    }

    /** With all rights. */
    String kubeconfig() {
        return server.getKubeConfigYaml();
    }

    /**
     * Runs kubectl as the administrator.
     *
     * @return what it printed
     * @throws AssertionError if it fails
     */
    String kubectl(String... arguments) throws IOException, InterruptedException {
        Path kubeconfig = Files.writeString(audit.file().resolveSibling("kubeconfig"), kubeconfig());
        List<String> command = new ArrayList<>(List.of(kubectl.toString(), "--kubeconfig", kubeconfig.toString()));
        command.addAll(List.of(arguments));
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        String printed = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (process.waitFor() != 0) {
            throw new AssertionError(String.join(" ", command) + ": " + printed);
        }
        return printed;
    }

    AuditLog audit() {
        return audit;
    }

    @Override
    public void close() {
        client.close();
        server.stop();
    }
}
