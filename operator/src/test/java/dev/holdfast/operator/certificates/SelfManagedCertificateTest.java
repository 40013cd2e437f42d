package dev.holdfast.operator.certificates;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.operator.ApiServer;
import dev.holdfast.operator.RealApiServer;
import dev.holdfast.operator.certificates.CertificateRenewal.Purpose;
import dev.holdfast.operator.certificates.SelfManagedCertificate.WebhookNames;
import dev.holdfast.operator.certificates.ServingCertificate.ChainAndKey;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.SecretBuilder;
import io.fabric8.kubernetes.api.model.admissionregistration.v1.MutatingWebhookConfiguration;
import io.fabric8.kubernetes.api.model.admissionregistration.v1.MutatingWebhookConfigurationBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Replicas share a certificate in a Secret, on a real API server. */
@ExtendWith(RealApiServer.class)
@Tag("slice-webhook")
class SelfManagedCertificateTest {
    private static final Instant NOW = Instant.parse("2026-11-23T12:00:00Z");

    private final KubernetesClient client;
    private final KubernetesClient operator;
    private final String namespace = "certificates-" + UUID.randomUUID();
    private final WebhookNames webhookNames = new WebhookNames(namespace, "holdfast-webhook", "holdfast");
    private final AtomicReference<Instant> now = new AtomicReference<>(NOW);
    private final InstantSource clock = now::get;

    SelfManagedCertificateTest(ApiServer server) {
        this.client = server.client();
        this.operator = server.operatorClient(namespace);
    }

    @BeforeEach
    void createNamespace() {
        RestrictedNamespace.create(client, namespace);
    }

    @AfterEach
    void deleteConfiguration() {
        client.admissionRegistration()
                .v1()
                .mutatingWebhookConfigurations()
                .withName(webhookNames.webhookConfigurationName())
                .delete();
    }

    @Test
    void replicasThatStartTogetherServeOneCertificate() throws Exception {
        // Given
        List<Replica> replicas = replicas(8);

        // When
        checkAllAtOnce(replicas);

        // Then
        assertThat(replicas).extracting(Replica::served).containsOnly(stored().leafChainAndKey());
        assertThat(replicas).allSatisfy(replica -> assertThat(replica.pairs).hasSize(1));
        assertThatGoodCertificatesAreStored();
    }

    @Test
    void replicasThatRenewTogetherServeOneCertificate() throws Exception {
        // Given
        List<Replica> replicas = replicas(8);
        checkAllAtOnce(replicas);
        StoredCertificates first = stored();
        now.set(NOW.plus(Duration.ofDays(25)));

        // When
        checkAllAtOnce(replicas);

        // Then
        assertThat(replicas).extracting(Replica::served).containsOnly(stored().leafChainAndKey());
        assertThat(replicas).allSatisfy(replica -> assertThat(replica.pairs).hasSize(2));
        assertThat(stored().leaf()).isNotEqualTo(first.leaf());
        assertThat(stored().caBundle()).isEqualTo(first.caBundle());
    }

    @Test
    void secondCheckWritesNothing() {
        // Given
        createConfiguration();
        Replica replica = new Replica();
        replica.certificates.check();
        String secretVersion = secret().getMetadata().getResourceVersion();
        String configurationVersion = configuration().getMetadata().getResourceVersion();

        // When
        Duration next = replica.certificates.check();

        // Then
        assertThat(next).isEqualTo(Duration.ofMinutes(1));
        assertThat(secret().getMetadata().getResourceVersion()).isEqualTo(secretVersion);
        assertThat(configuration().getMetadata().getResourceVersion()).isEqualTo(configurationVersion);
        assertThat(replica.pairs).hasSize(1);
    }

    @Test
    void damagedSecretIsReplacedAndKeepsItsLabels() {
        // Given
        Replica replica = new Replica();
        replica.certificates.check();
        Map<String, String> data = new HashMap<>(secret().getData());
        data.put("tls.key", encoded("hunter2"));
        client.resource(new SecretBuilder(secret()).withData(data).build()).update();

        // When
        replica.certificates.check();

        // Then
        assertThatGoodCertificatesAreStored();
        assertThat(replica.served()).isEqualTo(stored().leafChainAndKey());
        assertThat(secret().getMetadata().getLabels()).containsEntry("app.kubernetes.io/managed-by", "holdfast");
    }

    /** Another replica serves the old certificate until its next check, and the API server may call that one. */
    @Test
    void theOldAuthorityStaysTrustedWhenTheSecretIsLost() {
        // Given
        createConfiguration();
        new Replica().certificates.check();
        String old = stored().caBundle();
        client.resource(secret()).delete();

        // When
        new Replica().certificates.check();

        // Then
        assertThat(stored().caBundle()).endsWith(old).isNotEqualTo(old);
        assertThat(configuration().getWebhooks())
                .allSatisfy(webhook ->
                        assertThat(webhook.getClientConfig().getCaBundle()).isEqualTo(encoded(stored().caBundle())));
    }

    @Test
    void foreignSecretIsReplaced() {
        // Given
        client.resource(new SecretBuilder()
                        .withNewMetadata()
                        .withNamespace(namespace)
                        .withName("holdfast-webhook-certificate")
                        .endMetadata()
                        .addToStringData("password", "hunter2")
                        .build())
                .create();
        Replica replica = new Replica();

        // When
        replica.certificates.check();

        // Then
        assertThatGoodCertificatesAreStored();
        assertThat(replica.served()).isEqualTo(stored().leafChainAndKey());
    }

    @Test
    void everyWebhookOfTheConfigurationGetsTheAuthority() {
        // Given
        createConfiguration();
        Replica replica = new Replica();

        // When
        replica.certificates.check();

        // Then
        assertThat(configuration().getWebhooks())
                .hasSize(2)
                .allSatisfy(webhook ->
                        assertThat(webhook.getClientConfig().getCaBundle()).isEqualTo(encoded(stored().caBundle())));
    }

    @Test
    void withoutAConfigurationACertificateIsServedToo() {
        // Given
        Replica replica = new Replica();
        assertThat(replica.certificates.notReadyReason()).isPresent();

        // When
        Duration next = replica.certificates.check();

        // Then
        assertThat(next).isEqualTo(Duration.ofSeconds(5));
        assertThat(replica.certificates.notReadyReason()).isEmpty();
    }

    @Test
    void laterConfigurationGetsTheAuthority() {
        // Given
        Replica replica = new Replica();
        try (SelfManagedCertificate certificates = replica.certificates) {
            certificates.start();
            await().until(() -> replica.certificates.notReadyReason().isEmpty());

            // When
            createConfiguration();

            // Then
            await().atMost(Duration.ofSeconds(20))
                    .untilAsserted(() -> assertThat(configuration()
                                    .getWebhooks()
                                    .getFirst()
                                    .getClientConfig()
                                    .getCaBundle())
                            .isEqualTo(encoded(stored().caBundle())));
        }
    }

    /** The next regular check comes after the test has given up. */
    @Test
    void replacedConfigurationGetsTheAuthorityAgain() {
        // Given
        createConfiguration();
        MutatingWebhookConfiguration manifest = configuration();
        manifest.getMetadata().setResourceVersion(null);
        try (SelfManagedCertificate certificates = new Replica().certificates) {
            certificates.start();
            await().until(() -> certificates.notReadyReason().isEmpty());

            for (int i = 0; i < 2; i++) {
                // When
                client.resource(manifest).unlock().update();

                // Then
                await().atMost(Duration.ofSeconds(20))
                        .until(
                                () -> configuration()
                                        .getWebhooks()
                                        .getFirst()
                                        .getClientConfig()
                                        .getCaBundle(),
                                encoded(stored().caBundle())::equals);
            }
        }
    }

    private List<Replica> replicas(int count) {
        List<Replica> replicas = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            replicas.add(new Replica());
        }
        return replicas;
    }

    private static void checkAllAtOnce(List<Replica> replicas) throws InterruptedException, ExecutionException {
        List<Callable<Duration>> checks = replicas.stream()
                .map(replica -> (Callable<Duration>) replica.certificates::check)
                .toList();
        try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            for (Future<Duration> check : threads.invokeAll(checks)) {
                check.get();
            }
        }
    }

    private void createConfiguration() {
        var configuration = new MutatingWebhookConfigurationBuilder()
                .withNewMetadata()
                .withName(webhookNames.webhookConfigurationName())
                .endMetadata();
        for (String name : List.of("inject.holdfast.dev", "other.holdfast.dev")) {
            configuration
                    .addNewWebhook()
                    .withName(name)
                    .withAdmissionReviewVersions("v1")
                    .withSideEffects("None")
                    .withNewClientConfig()
                    .withNewService()
                    .withName("holdfast-webhook")
                    .withNamespace(namespace)
                    .endService()
                    .endClientConfig()
                    .endWebhook();
        }
        client.resource(configuration.build()).create();
    }

    private MutatingWebhookConfiguration configuration() {
        return client.admissionRegistration()
                .v1()
                .mutatingWebhookConfigurations()
                .withName(webhookNames.webhookConfigurationName())
                .require();
    }

    private Secret secret() {
        return client.secrets()
                .inNamespace(namespace)
                .withName("holdfast-webhook-certificate")
                .require();
    }

    private StoredCertificates stored() {
        return StoredCertificates.of(secret().getData().entrySet().stream()
                .collect(Collectors.toMap(
                        Map.Entry::getKey,
                        entry -> new String(Base64.getDecoder().decode(entry.getValue()), StandardCharsets.UTF_8))));
    }

    private void assertThatGoodCertificatesAreStored() {
        assertThat(CertificateRenewal.renewIfDue(
                        Purpose.WEBHOOK, stored().toSecretData(), "", webhookNames.allDnsNames(), NOW))
                .isEqualTo(stored());
    }

    private static String encoded(String text) {
        return Base64.getEncoder().encodeToString(text.getBytes(StandardCharsets.UTF_8));
    }

    private final class Replica {
        final List<ChainAndKey> pairs = Collections.synchronizedList(new ArrayList<>());
        final SelfManagedCertificate certificates =
                new SelfManagedCertificate(operator, webhookNames, clock, pairs::add);

        ChainAndKey served() {
            return pairs.getLast();
        }
    }
}
