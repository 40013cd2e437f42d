package dev.holdfast.operator;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.awaitility.Awaitility.await;

import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.admissionregistration.v1.ValidatingAdmissionPolicyBinding;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Runs the command from the chart's notes that checks an installation, with the chart's webhook and policies. */
@ExtendWith(RealApiServer.class)
@Tag("thorough")
class InstallationTest {

    private static final Duration SOON = Duration.ofSeconds(30);

    @TempDir
    private Path directory;

    private ApiServer server;
    private TestNamespace namespace;
    private Chart chart;

    @BeforeEach
    void install(ApiServer given) {
        server = given;
        namespace = TestNamespace.create(server.client());
        chart = Chart.render(Map.of("watchNamespaces[0]", namespace.name()));
        chart.install(server.client());
    }

    @AfterEach
    void uninstall() {
        chart.uninstall(server.client());
    }

    @Test
    void theWebhookRefusesAPodThatNamesNoLock() throws Exception {
        KubernetesClient client = server.client();
        client.resource(Webhooks.localService()).serverSideApply();
        try (OperatorProcess operator = OperatorProcess.start(
                server, directory, "holdfast-operator-1", Map.of("HOLDFAST_WATCH_NAMESPACES", namespace.name()))) {
            client.admissionRegistration()
                    .v1()
                    .mutatingWebhookConfigurations()
                    .withName("holdfast")
                    .edit(configuration -> {
                        configuration
                                .getWebhooks()
                                .getFirst()
                                .getClientConfig()
                                .getService()
                                .setPort(operator.webhookPort());
                        return configuration;
                    });

            await().atMost(SOON).untilAsserted(() -> assertThat(refusal()).contains("names no lock"));
        } finally {
            client.resource(Webhooks.localService()).delete();
        }
    }

    @Test
    void thePolicyReportsAWebhookThatDoesNotAnswer() {
        await().atMost(SOON)
                .untilAsserted(() -> assertThat(refusal())
                        .contains("but no Holdfast sidecar", "kubectl -n holdfast-system get deployment"));
    }

    /** A policy without a binding has no effect, like one that the API server has not loaded yet. */
    @Test
    void aPodWithoutSidecarIsRefusedBeforeThePolicyTakesEffect() {
        chart.ofKind(ValidatingAdmissionPolicyBinding.class)
                .forEach(binding -> server.client().resource(binding).delete());

        await().atMost(SOON).untilAsserted(() -> assertThat(refusal()).contains("operator-not-ready.holdfast.dev"));
    }

    private String refusal() {
        return String.valueOf(catchThrowable(() -> server.kubectl(
                "-n",
                namespace.name(),
                "run",
                "x",
                "--image=x",
                "-l",
                "holdfast.dev/inject=true",
                "--dry-run=server")));
    }

    @Test
    void afterAnUninstallOnlyPodsThatWouldWorkWithoutAnExistingLockAreRefused() {
        namespace.apply("apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: default}");
        namespace.createLockOnCluster("plain", "{}");
        namespace.createLockOnCluster("gated", "{exposure: {readinessGate: Holder}}");

        chart.ofKind(HasMetadata.class).stream()
                .filter(object -> !object.getMetadata().getAnnotations().containsKey("helm.sh/resource-policy"))
                .forEach(object -> server.client().resource(object).delete());

        await().atMost(SOON).untilAsserted(() -> {
            assertThat(refusal("plain", "Always")).isNull();
            assertThat(refusal("deleted", "WhenHeld")).isNull();
            assertThat(refusal("plain", "WhenHeld")).hasMessageContaining("would work without the lock plain");
            assertThat(refusal("gated", "Always")).hasMessageContaining("would work without the lock gated");
        });
    }

    private Throwable refusal(String lock, String start) {
        return catchThrowable(() -> server.kubectl(
                "-n",
                namespace.name(),
                "run",
                "x",
                "--image=x",
                "-l",
                "holdfast.dev/inject=true",
                "--dry-run=server",
                "--annotations=holdfast.dev/locks=" + lock,
                "--annotations=holdfast.dev/start=" + start));
    }
}
