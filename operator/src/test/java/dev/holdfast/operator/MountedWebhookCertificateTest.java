package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.operator.certificates.MountedSecret;
import dev.holdfast.operator.certificates.OtherAuthority;
import dev.holdfast.operator.certificates.OtherAuthority.Leaf;
import dev.holdfast.operator.certificates.OtherAuthority.LeafSpec;
import dev.holdfast.operator.webhook.HttpsClient;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import io.fabric8.kubernetes.api.model.admissionregistration.v1.WebhookClientConfig;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * A replica process with a certificate from cert-manager, and only the rights that it needs then. The test replaces the
 * files like the kubelet, and writes the CA into the webhook's configuration like cert-manager.
 */
@Tag("slice-webhook")
@ExtendWith(RealApiServer.class)
class MountedWebhookCertificateTest {

    private static final String SERVICE = "holdfast-webhook";
    private static final String NAME = SERVICE + '.' + Chart.NAMESPACE + ".svc";
    private static final String USER = "system:serviceaccount:" + Chart.NAMESPACE + ":holdfast-operator";
    private static final int FORBIDDEN = 403;

    @TempDir
    private Path directory;

    private ApiServer server;
    private KubernetesClient client;
    private TestNamespace namespace;
    private Chart chart;
    private OtherAuthority authority;
    private MountedSecret secret;
    private OperatorProcess operator;
    private Instant began;

    @BeforeEach
    void start(ApiServer given) throws Exception {
        server = given;
        client = new KubernetesClientBuilder()
                // A retry would hide a failure.
                .withConfig(server.config().withRequestRetryBackoffLimit(0).build())
                .build();
        namespace = TestNamespace.create(server.client());
        chart = Chart.render(Map.of(
                "webhook.certificate.source", "CertManager",
                // If the webhook fails, no pod may be created without a sidecar.
                "webhook.failurePolicy", "Fail",
                "watchNamespaces[0]", namespace.name()));
        chart.install(server.client());
        server.client().resource(Webhooks.localService()).serverSideApply();
        authority = OtherAuthority.create();
        secret = new MountedSecret(directory.resolve("certificate"));
        began = Instant.now();
        operator = OperatorProcess.start(
                server,
                directory,
                "holdfast-operator-1",
                Map.of(
                        "HOLDFAST_WEBHOOK_CERTIFICATE",
                        secret.directory().toString(),
                        "HOLDFAST_WATCH_NAMESPACES",
                        namespace.name()));
        editWebhook(webhook -> webhook.getService().setPort(operator.webhookPort()));
    }

    @AfterEach
    void stop() {
        operator.close();
        client.close();
        server.client()
                .services()
                .inNamespace(Chart.NAMESPACE)
                .withName(SERVICE)
                .delete();
        chart.uninstall(server.client());
    }

    private void editWebhook(Consumer<WebhookClientConfig> edit) {
        server.client()
                .admissionRegistration()
                .v1()
                .mutatingWebhookConfigurations()
                .withName("holdfast")
                .edit(configuration -> {
                    configuration.getWebhooks().forEach(webhook -> edit.accept(webhook.getClientConfig()));
                    return configuration;
                });
    }

    /** As cert-manager's cainjector does. */
    private void trust(OtherAuthority trusted) {
        String bundle = Base64.getEncoder().encodeToString(trusted.pem().getBytes(StandardCharsets.UTF_8));
        editWebhook(webhook -> webhook.setCaBundle(bundle));
    }

    private Leaf mount(OtherAuthority signer) throws Exception {
        Leaf leaf = signer.issue(LeafSpec.of(NAME));
        secret.put(leaf);
        return leaf;
    }

    private X509Certificate presented() throws Exception {
        return new HttpsClient(operator.webhookPort(), NAME, authority.pem()).serverCertificate();
    }

    private void awaitServed(Leaf leaf) {
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(presented()).isEqualTo(leaf.certificate()));
    }

    /** Waits until the webhook injects a pod. */
    private Leaf serve() throws Exception {
        namespace.createNodeSet("default", "{}");
        namespace.createLock("payments", "{}");
        Leaf leaf = mount(authority);
        trust(authority);
        // This includes the start of the operator's JVM.
        await().atMost(AWAIT_TIMEOUT.multipliedBy(2))
                .untilAsserted(() -> assertThat(operator.probeSucceeds("/readyz"))
                        .as(operator.log())
                        .isTrue());
        await().atMost(AWAIT_TIMEOUT).ignoreExceptions().untilAsserted(this::assertThatAPodIsInjected);
        return leaf;
    }

    private void assertThatAPodIsInjected() {
        Pod pod = client.resource(new PodBuilder()
                        .withNewMetadata()
                        .withName("app")
                        .withNamespace(namespace.name())
                        .addToLabels("holdfast.dev/inject", "true")
                        .addToAnnotations("holdfast.dev/locks", "payments")
                        .endMetadata()
                        .withNewSpec()
                        .withServiceAccountName("default")
                        .addNewContainer()
                        .withName("app")
                        .withImage("app")
                        .endContainer()
                        .endSpec()
                        .build())
                .dryRun()
                .create();
        assertThat(pod.getSpec().getInitContainers())
                .extracting(Container::getName)
                .containsExactly("holdfast");
    }

    @Test
    void theOperatorReconcilesWithoutACertificateAndSaysWhatIsMissing() throws Exception {
        String missing = "tls.crt is missing in " + secret.directory();
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(
                        () -> assertThat(operator.isLeader()).as(operator.log()).isTrue());
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(operator.body("/readyz"))
                        .isEqualTo("not ready: the webhook has no certificate: " + missing + "\n"));
        assertThat(operator.probeSucceeds("/readyz")).isFalse();
        assertThat(operator.log().lines())
                .filteredOn(line -> line.contains("\"level\":\"WARN\"") && line.contains(missing))
                .hasSize(1);

        serve();

        assertThatAPodIsInjected();
    }

    /** The CA's certificate is renewed too, with its key. The API server gets it before replicas get a new leaf. */
    @Test
    void noPodIsRefusedWhileLeafAndAuthorityAreRenewed() throws Exception {
        serve();
        OtherAuthority renewed = authority.renewed();
        try (PodCreationLoop pods = PodCreationLoop.start(this::assertThatAPodIsInjected)) {
            awaitServed(mount(authority));
            assertThatNoneIsRefused(pods);

            trust(renewed);
            assertThatNoneIsRefused(pods);
            awaitServed(mount(renewed));
            assertThatNoneIsRefused(pods);

            awaitServed(mount(renewed));
            assertThatNoneIsRefused(pods);
        }
    }

    private static void assertThatNoneIsRefused(PodCreationLoop pods) {
        pods.awaitMore(20);
        assertThat(pods.failures()).isEmpty();
    }

    interface Change {
        void apply(MountedSecret secret, OtherAuthority authority) throws Exception;
    }

    record BadSecret(String name, Change change, String message) {}

    private static List<BadSecret> badSecrets() {
        Instant now = Instant.now();
        return List.of(
                new BadSecret(
                        "another name",
                        (secret, authority) -> secret.put(authority.issue(LeafSpec.of("webhook.example"))),
                        "the certificate is not for " + NAME
                                + ", by which the API server calls the webhook, but for webhook.example"),
                new BadSecret(
                        "an expired certificate",
                        (secret, authority) -> secret.put(authority.issue(LeafSpec.of(NAME)
                                .during(now.minus(Duration.ofDays(2)), now.minus(Duration.ofDays(1))))),
                        "the certificate expired at "),
                new BadSecret(
                        "another key",
                        (secret, authority) -> secret.put(Map.of(
                                "tls.crt", authority.issue(LeafSpec.of(NAME)).chain(),
                                "tls.key", authority.issue(LeafSpec.of(NAME)).pem())),
                        "tls.crt and tls.key do not belong together"),
                new BadSecret(
                        "no PEM",
                        (secret, _) -> secret.put(Map.of("tls.crt", "nothing", "tls.key", "nothing")),
                        "tls.crt is not PEM of certificates"),
                new BadSecret(
                        "no key",
                        (secret, authority) -> secret.put(Map.of(
                                "tls.crt", authority.issue(LeafSpec.of(NAME)).chain())),
                        "tls.key is missing in "));
    }

    @Test
    void aBadCertificateIsLoggedOnceAndTheLastGoodOneStays() throws Exception {
        Leaf good = serve();
        for (BadSecret bad : badSecrets()) {
            bad.change().apply(secret, authority);

            await(bad.name()).atMost(AWAIT_TIMEOUT).until(() -> lines(bad.message()) > 0);
            assertThat(presented()).as(bad.name()).isEqualTo(good.certificate());
            assertThat(operator.probeSucceeds("/readyz")).as(bad.name()).isTrue();
            assertThatAPodIsInjected();
            assertThat(operator.log().lines().filter(line -> line.contains(bad.message())))
                    .hasSize(1)
                    .allSatisfy(line -> assertThat(line).contains("the webhook keeps the last good one"));
        }
        awaitServed(mount(authority));
    }

    private long lines(String message) {
        return operator.log().lines().filter(line -> line.contains(message)).count();
    }

    @Test
    void theOperatorNeedsNoRightToTheWebhooksSecretOrConfiguration() throws Exception {
        serve();
        await().atMost(AWAIT_TIMEOUT).until(operator::isLeader);
        namespace.bringUpNodes();
        awaitServed(mount(authority));

        List<ApiCall> calls = server.audit().callsOfUser(USER).stream()
                .filter(call -> call.at().isAfter(began))
                .toList();
        assertThat(calls)
                .anyMatch(call -> call.resource().equals("secrets"))
                .noneMatch(call -> call.status() == FORBIDDEN)
                .noneMatch(call -> call.resource().equals("mutatingwebhookconfigurations"));
        assertThat(calls)
                .filteredOn(call ->
                        call.resource().equals("secrets") && !call.namespace().equals(namespace.name()))
                .as("calls for Secrets elsewhere")
                .isEmpty();
        assertThat(chart.rightsOf("holdfast-operator-webhook")).isEmpty();
        assertThat(chart.rightsOf("holdfast-operator-own"))
                .isNotEmpty()
                .noneMatch(rbacPermission -> rbacPermission.resource().equals("secrets"));
    }
}
