package dev.holdfast.operator.certificates;

import dev.holdfast.operator.certificates.CertificateRenewal.Purpose;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.SecretBuilder;
import io.fabric8.kubernetes.api.model.admissionregistration.v1.MutatingWebhookConfiguration;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.fabric8.kubernetes.client.informers.ResourceEventHandler;
import io.fabric8.kubernetes.client.informers.SharedIndexInformer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Issues and renews the webhook's certificate, and writes its CA into the MutatingWebhookConfiguration. All replicas
 * share one Secret. Any replica may write it, and the others then use the new content. Thread-safe.
 */
public final class SelfManagedCertificate extends ServingCertificate {

    private static final Logger log = LoggerFactory.getLogger(SelfManagedCertificate.class);

    private static final String SECRET_NAME = "holdfast-webhook-certificate";
    private static final int HTTP_FORBIDDEN = 403;
    private static final int HTTP_CONFLICT = 409;
    private static final int HTTP_NOT_FOUND = 404;
    private static final int MAX_WRITE_ATTEMPTS = 10;

    /** Time between two routine checks, which also pick up a certificate that another replica has renewed. */
    private static final Duration CHECK_INTERVAL = Duration.ofMinutes(1);
    /**
     * Retry delay after the CA could not be written into the MutatingWebhookConfiguration. It is short, because new
     * pods get no sidecar until the CA is trusted.
     */
    private static final Duration PUBLISH_RETRY_DELAY = Duration.ofSeconds(5);

    private final KubernetesClient client;
    private final WebhookNames webhookNames;
    private final InstantSource clock;
    private final Consumer<ChainAndKey> certificateListener;
    private volatile @Nullable ChainAndKey servedCertificate;

    /** Watches the MutatingWebhookConfiguration. Null before the first watch has started. */
    private @Nullable SharedIndexInformer<MutatingWebhookConfiguration> informer;

    /**
     * The names of the webhook's Kubernetes objects.
     *
     * @param namespace the operator's namespace
     * @param service the Service by which the API server reaches the webhook
     * @param webhookConfigurationName the MutatingWebhookConfiguration
     */
    public record WebhookNames(String namespace, String service, String webhookConfigurationName) {
        /** The DNS name by which the API server calls the webhook. */
        public String dnsName() {
            return service + '.' + namespace + ".svc";
        }

        List<String> allDnsNames() {
            return List.of(dnsName(), service + '.' + namespace, dnsName() + ".cluster.local");
        }
    }

    /** @param certificateListener receives each new certificate, on a thread that may block */
    public SelfManagedCertificate(
            KubernetesClient client,
            WebhookNames webhookNames,
            InstantSource clock,
            Consumer<ChainAndKey> certificateListener) {
        this.client = client;
        this.webhookNames = webhookNames;
        this.clock = clock;
        this.certificateListener = certificateListener;
    }

    @Override
    public Optional<String> notReadyReason() {
        return servedCertificate == null ? Optional.of("the webhook has no certificate yet") : Optional.empty();
    }

    @Override
    Duration check() {
        Optional<MutatingWebhookConfiguration> configuration = readConfiguration();
        StoredCertificates current = loadOrRenew(
                configuration.map(SelfManagedCertificate::caBundleOf).orElse(""));
        // Write the CA bundle into the MutatingWebhookConfiguration first, so that the API server trusts a new CA
        // before the webhook presents a certificate from it.
        boolean published = configuration
                .filter(found -> publishCaBundle(found, current.caBundle()))
                .isPresent();
        ChainAndKey certificate = current.leafChainAndKey();
        if (!certificate.equals(servedCertificate)) {
            certificateListener.accept(certificate);
            servedCertificate = certificate;
        }
        return published ? CHECK_INTERVAL : PUBLISH_RETRY_DELAY;
    }

    /**
     * Watches the MutatingWebhookConfiguration, so that a removed CA bundle is restored quickly. A deployment tool that
     * replaces the object removes the bundle, and the API server then rejects all pods with locks. A new watch first
     * delivers the current state, so no change since the last certificate check is missed.
     */
    @Override
    void ensureWatching() {
        if (informer != null && !informer.stopped().toCompletableFuture().isDone()) {
            return;
        }
        // Use an informer. A plain watch would need no list permission, but API servers with an older etcd reject a
        // watch without a resourceVersion.
        SharedIndexInformer<MutatingWebhookConfiguration> next = client.admissionRegistration()
                .v1()
                .mutatingWebhookConfigurations()
                .withName(webhookNames.webhookConfigurationName())
                .runnableInformer(0)
                .addEventHandler(new ConfigurationChangeHandler());
        informer = next;
        var _ = next.start().exceptionally(failure -> {
            next.stop();
            log.atWarn()
                    .addKeyValue("cause", String.valueOf(failure.getMessage()))
                    .log("cannot watch the webhook's configuration; the operator checks it once a minute");
            return null;
        });
    }

    @Override
    void stopWatching() {
        if (informer != null) {
            informer.stop();
        }
    }

    private final class ConfigurationChangeHandler implements ResourceEventHandler<MutatingWebhookConfiguration> {

        @Override
        public void onAdd(MutatingWebhookConfiguration configuration) {
            checkSoon();
        }

        @Override
        public void onUpdate(MutatingWebhookConfiguration before, MutatingWebhookConfiguration current) {
            checkSoon();
        }

        @Override
        public void onDelete(MutatingWebhookConfiguration configuration, boolean isFinalStateUnknown) {}
    }

    /**
     * Returns the certificates in the Secret, after creating or renewing them if necessary.
     *
     * @param trustedCaBundle PEM of the CAs that the API server trusts. If the Secret is lost, they stay trusted, because other
     *     replicas present the old certificate until their next check
     */
    private StoredCertificates loadOrRenew(String trustedCaBundle) {
        for (int attempt = 0; attempt < MAX_WRITE_ATTEMPTS; attempt++) {
            Secret found = client.secrets()
                    .inNamespace(webhookNames.namespace())
                    .withName(SECRET_NAME)
                    .get();
            Map<String, String> texts = found == null ? Map.of() : decodeBase64(found);
            StoredCertificates current = CertificateRenewal.renewIfDue(
                    Purpose.WEBHOOK, texts, trustedCaBundle, webhookNames.allDnsNames(), clock.instant());
            if (current.equals(StoredCertificates.of(texts)) || tryWriteSecret(found, current)) {
                return current;
            }
        }
        throw new IllegalStateException("Secret " + webhookNames.namespace() + '/' + SECRET_NAME + " keeps changing");
    }

    /** Creates or updates the Secret. Returns false if another replica changed it first. */
    private boolean tryWriteSecret(@Nullable Secret found, StoredCertificates certificates) {
        Map<String, String> data = new HashMap<>();
        certificates.toSecretData().forEach((key, text) -> data.put(key, encodeBase64(text)));
        try {
            if (found == null) {
                client.resource(new SecretBuilder()
                                .withNewMetadata()
                                .withNamespace(webhookNames.namespace())
                                .withName(SECRET_NAME)
                                .addToLabels("app.kubernetes.io/managed-by", "holdfast")
                                .addToLabels("app.kubernetes.io/name", "holdfast-webhook")
                                .endMetadata()
                                .withType("kubernetes.io/tls")
                                .withData(data)
                                .build())
                        .create();
            } else {
                client.resource(new SecretBuilder(found).withData(data).build())
                        .lockResourceVersion(found.getMetadata().getResourceVersion())
                        .update();
            }
            return true;
        } catch (KubernetesClientException e) {
            if (e.getCode() == HTTP_CONFLICT || e.getCode() == HTTP_NOT_FOUND) {
                return false;
            }
            throw e;
        }
    }

    /**
     * Reads the MutatingWebhookConfiguration. Empty if it is missing or the operator may not read it, in which case the
     * webhook still serves its certificate.
     */
    private Optional<MutatingWebhookConfiguration> readConfiguration() {
        try {
            return Optional.ofNullable(client.admissionRegistration()
                    .v1()
                    .mutatingWebhookConfigurations()
                    .withName(webhookNames.webhookConfigurationName())
                    .get());
        } catch (KubernetesClientException e) {
            if (e.getCode() != HTTP_FORBIDDEN) {
                // Abort this check; the next one retries. The configuration has the CAs that the API server trusts.
                // Without them, a new CA bundle could omit a CA that other replicas still use.
                throw e;
            }
            log.atWarn()
                    .addKeyValue("cause", String.valueOf(e.getMessage()))
                    .log("cannot read the webhook's configuration; the operator tries again");
            return Optional.empty();
        }
    }

    /** Returns the CA bundle with which the API server verifies the webhook, as PEM; empty if there is none yet. */
    private static String caBundleOf(MutatingWebhookConfiguration configuration) {
        return configuration.getWebhooks().stream()
                .flatMap(webhook -> Stream.ofNullable(webhook.getClientConfig().getCaBundle()))
                .findFirst()
                .map(SelfManagedCertificate::decodeBase64)
                .orElse("");
    }

    /**
     * Writes the CA bundle into the MutatingWebhookConfiguration. Returns false on failure, in which case the webhook
     * still serves its certificate.
     */
    private boolean publishCaBundle(MutatingWebhookConfiguration configuration, String caBundlePem) {
        String bundle = encodeBase64(caBundlePem);
        if (configuration.getWebhooks().stream()
                .allMatch(webhook -> bundle.equals(webhook.getClientConfig().getCaBundle()))) {
            return true;
        }
        try {
            client.resource(configuration).edit(edited -> {
                edited.getWebhooks()
                        .forEach(webhook -> webhook.getClientConfig().setCaBundle(bundle));
                return edited;
            });
            log.atInfo()
                    .addKeyValue("configuration", webhookNames.webhookConfigurationName())
                    .log("wrote the CA to the webhook's configuration");
            return true;
        } catch (KubernetesClientException e) {
            log.atWarn()
                    .addKeyValue("cause", String.valueOf(e.getMessage()))
                    .log("cannot write the CA to the webhook's configuration; the operator tries again");
            return false;
        }
    }

    private static Map<String, String> decodeBase64(Secret secret) {
        Map<String, String> texts = new HashMap<>();
        Objects.requireNonNullElse(secret.getData(), Map.<String, String>of())
                .forEach((key, value) -> texts.put(key, decodeBase64(value)));
        return texts;
    }

    private static String decodeBase64(String value) {
        return new String(Base64.getDecoder().decode(value), StandardCharsets.UTF_8);
    }

    private static String encodeBase64(String text) {
        return Base64.getEncoder().encodeToString(text.getBytes(StandardCharsets.UTF_8));
    }
}
