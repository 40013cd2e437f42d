package dev.holdfast.operator;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.CommandResult;
import dev.holdfast.sidecar.kubernetes.ApiServerProcess;
import io.fabric8.kubernetes.api.model.Condition;
import io.fabric8.kubernetes.client.Config;
import io.fabric8.kubernetes.client.ConfigBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/**
 * A real API server with the project's CRDs and an audit log. It checks the right to set an owner reference that blocks
 * deletion, as some clusters do. There is no kubelet, no controller and no garbage collector.
 */
public final class ApiServer implements AutoCloseable {

    private final ApiServerProcess server;
    private final Config config;
    private final KubernetesClient client;
    private final AuditLog audit;
    private final Map<String, KubernetesClient> operatorClients = new ConcurrentHashMap<>();

    ApiServer() {
        try {
            Path target = Files.createDirectories(Path.of("target").toAbsolutePath());
            this.audit = AuditLog.in(Files.createTempDirectory(target, "api-server-"));
            this.server = new ApiServerProcess(Map.of(
                    "--enable-admission-plugins", "OwnerReferencesPermissionEnforcement",
                    "--audit-policy-file", audit.policy().toString(),
                    "--audit-log-path", audit.file().toString()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        this.config = Config.fromKubeconfig(server.kubeconfig());
        this.client = new KubernetesClientBuilder().withConfig(config).build();
        Crds.apply(client);
    }

    /** With all rights. */
    public KubernetesClient client() {
        return client;
    }

    /** For clients with another user or user agent. */
    ConfigBuilder config() {
        return new ConfigBuilder(config);
    }

    /** For an operator in this namespace, with the name of its service account and only the chart's rights. */
    ConfigBuilder operatorConfig(String namespace) {
        OperatorRights.grant(client, namespace);
        return config().withImpersonateUsername("system:serviceaccount:" + namespace + ":holdfast-operator")
                .withImpersonateGroups(OperatorRights.GROUP);
    }

    /** Builds clients with {@link #operatorConfig}. */
    KubernetesClientBuilder operatorClients(String namespace) {
        return OperatorClient.builder().withConfig(operatorConfig(namespace).build());
    }

    /** For a part of the operator, with only the chart's rights. This server closes it. */
    public KubernetesClient operatorClient(String namespace) {
        return operatorClients.computeIfAbsent(
                namespace, _ -> operatorClients(namespace).build());
    }

    public KubernetesClient operatorClient() {
        return operatorClient(Chart.NAMESPACE);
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
        return server.kubeconfig();
    }

    /**
     * Runs kubectl as the administrator.
     *
     * @return what it printed
     * @throws AssertionError if it fails
     */
    String kubectl(String... arguments) throws IOException {
        Path kubectl = ApiServerProcess.binariesFolder().orElseThrow().resolve("kubectl");
        Path kubeconfig = Files.writeString(audit.file().resolveSibling("kubeconfig"), kubeconfig());
        CommandLine command = CommandLine.of(kubectl.toString(), "--kubeconfig", kubeconfig.toString())
                .with(arguments);
        CommandResult result = command.timeout(CommandLine.NO_TIMEOUT).run();
        if (!result.succeeded()) {
            // Awaitility tries again only after this kind of error.
            throw new AssertionError(command + ": " + result.output());
        }
        return result.output();
    }

    /** Waits for the command with which the operator asks to adopt objects, as on OpenShift, and runs it. */
    void grantAdoption(Supplier<Condition> condition) {
        String message = await().atMost(TestNamespace.AWAIT_TIMEOUT)
                .until(() -> String.valueOf(condition.get().getMessage()), it -> it.contains("create role "));
        for (String command : message.substring(message.indexOf("kubectl -n")).split(" && ", -1)) {
            assertThatCode(() -> kubectl(command.replaceFirst("kubectl ", "").split(" ")))
                    .doesNotThrowAnyException();
        }
    }

    AuditLog audit() {
        return audit;
    }

    @Override
    public void close() {
        operatorClients.values().forEach(KubernetesClient::close);
        client.close();
        server.close();
    }
}
