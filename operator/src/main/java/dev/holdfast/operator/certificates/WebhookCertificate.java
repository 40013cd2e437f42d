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
public final class WebhookCertificate extends ServingCertificate {

    private static final Logger log = LoggerFactory.getLogger(WebhookCertificate.class);

    private static final String SECRET = "holdfast-webhook-certificate";
    private static final int FORBIDDEN = 403;
    private static final int CONFLICT = 409;
    private static final int NOT_FOUND = 404;
    private static final int ATTEMPTS = 10;

    /** Time between two routine checks, which also pick up a certificate that another replica has renewed. */
    private static final Duration PERIOD = Duration.ofMinutes(1);
    /**
     * Delay after the CA could not be published. It is short, because new pods get no sidecar until the CA is trusted.
     */
    private static final Duration RETRY = Duration.ofSeconds(5);

    private final KubernetesClient client;
    private final Place place;
    private final InstantSource clock;
    private final Consumer<ChainAndKey> server;
    private volatile @Nullable ChainAndKey served;

    /** Watches the MutatingWebhookConfiguration. Null before the first watch has started. */
    private @Nullable SharedIndexInformer<MutatingWebhookConfiguration> informer;

    /**
     * The names of the webhook's Kubernetes objects.
     *
     * @param namespace the operator's namespace
     * @param service the Service by which the API server reaches the webhook
     * @param configuration the MutatingWebhookConfiguration
     */
    public record Place(String namespace, String service, String configuration) {
        /** The DNS name by which the API server calls the webhook. */
        public String name() {
            return service + '.' + namespace + ".svc";
        }

        List<String> names() {
            return List.of(name(), service + '.' + namespace, name() + ".cluster.local");
        }
    }

    /** @param server receives each new certificate, on a thread that may block */
    public WebhookCertificate(KubernetesClient client, Place place, InstantSource clock, Consumer<ChainAndKey> server) {
        this.client = client;
        this.place = place;
        this.clock = clock;
        this.server = server;
    }

    @Override
    public Optional<String> obstacle() {
        return served == null ? Optional.of("the webhook has no certificate yet") : Optional.empty();
    }

    @Override
    Duration check() {
        Optional<MutatingWebhookConfiguration> configuration = configuration();
        StoredCertificates current =
                store(configuration.map(WebhookCertificate::authorities).orElse(""));
        // Publish first, so that the API server trusts a new CA before the webhook presents a certificate from it.
        boolean published = configuration
                .filter(found -> publish(found, current.authorities()))
                .isPresent();
        ChainAndKey certificate = current.server();
        if (!certificate.equals(served)) {
            server.accept(certificate);
            served = certificate;
        }
        return published ? PERIOD : RETRY;
    }

    /**
     * Watches the MutatingWebhookConfiguration. A tool that replaces it removes the CA bundle, and the API server then
     * rejects all pods with locks. A new watch begins with the current state, so no change since the last check is
     * missed.
     */
    @Override
    void watch() {
        if (informer != null && !informer.stopped().toCompletableFuture().isDone()) {
            return;
        }
        // Use an informer. A plain watch would need no list permission, but API servers with an older etcd reject a
        // watch without a resourceVersion.
        SharedIndexInformer<MutatingWebhookConfiguration> next = client.admissionRegistration()
                .v1()
                .mutatingWebhookConfigurations()
                .withName(place.configuration())
                .runnableInformer(0)
                .addEventHandler(new ConfigurationChanges());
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

    private final class ConfigurationChanges implements ResourceEventHandler<MutatingWebhookConfiguration> {

        @Override
        public void onAdd(MutatingWebhookConfiguration configuration) {
            checkSoon();
        }

        @Override
        public void onUpdate(MutatingWebhookConfiguration before, MutatingWebhookConfiguration now) {
            checkSoon();
        }

        @Override
        public void onDelete(MutatingWebhookConfiguration configuration, boolean isFinalStateUnknown) {}
    }

    /**
     * Returns the certificates in the Secret, after creating or renewing them if necessary.
     *
     * @param trusted PEM of the CAs that the API server trusts. If the Secret is lost, they stay trusted, because other
     *     replicas present the old certificate until their next check
     */
    private StoredCertificates store(String trusted) {
        for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
            Secret found = client.secrets()
                    .inNamespace(place.namespace())
                    .withName(SECRET)
                    .get();
            Map<String, String> texts = found == null ? Map.of() : decoded(found);
            StoredCertificates current =
                    CertificateRenewal.current(Purpose.WEBHOOK, texts, trusted, place.names(), clock.instant());
            if (current.equals(StoredCertificates.of(texts)) || write(found, current)) {
                return current;
            }
        }
        throw new IllegalStateException("Secret " + place.namespace() + '/' + SECRET + " keeps changing");
    }

    /** Creates or updates the Secret. Returns false if another replica changed it first. */
    private boolean write(@Nullable Secret found, StoredCertificates certificates) {
        Map<String, String> data = new HashMap<>();
        certificates.texts().forEach((key, text) -> data.put(key, encoded(text)));
        try {
            if (found == null) {
                client.resource(new SecretBuilder()
                                .withNewMetadata()
                                .withNamespace(place.namespace())
                                .withName(SECRET)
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
            if (e.getCode() == CONFLICT || e.getCode() == NOT_FOUND) {
                return false;
            }
            throw e;
        }
    }

    /**
     * Reads the MutatingWebhookConfiguration. Empty if it is missing or the operator may not read it, in which case the
     * webhook still serves its certificate.
     */
    private Optional<MutatingWebhookConfiguration> configuration() {
        try {
            return Optional.ofNullable(client.admissionRegistration()
                    .v1()
                    .mutatingWebhookConfigurations()
                    .withName(place.configuration())
                    .get());
        } catch (KubernetesClientException e) {
            if (e.getCode() != FORBIDDEN) {
                throw e; // Retry at the next check. Continuing without the old CA could replace it with a new one.
            }
            log.atWarn()
                    .addKeyValue("cause", String.valueOf(e.getMessage()))
                    .log("cannot read the webhook's configuration; the operator tries again");
            return Optional.empty();
        }
    }

    /** Returns the CA bundle with which the API server verifies the webhook, as PEM; empty if there is none yet. */
    private static String authorities(MutatingWebhookConfiguration configuration) {
        return configuration.getWebhooks().stream()
                .flatMap(webhook -> Stream.ofNullable(webhook.getClientConfig().getCaBundle()))
                .findFirst()
                .map(WebhookCertificate::decoded)
                .orElse("");
    }

    /**
     * Writes the CA bundle into the MutatingWebhookConfiguration. Returns false on failure, in which case the webhook
     * still serves its certificate.
     */
    private boolean publish(MutatingWebhookConfiguration configuration, String authorities) {
        String bundle = encoded(authorities);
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
                    .addKeyValue("configuration", place.configuration())
                    .log("wrote the CA to the webhook's configuration");
            return true;
        } catch (KubernetesClientException e) {
            log.atWarn()
                    .addKeyValue("cause", String.valueOf(e.getMessage()))
                    .log("cannot write the CA to the webhook's configuration; the operator tries again");
            return false;
        }
    }

    private static Map<String, String> decoded(Secret secret) {
        Map<String, String> texts = new HashMap<>();
        Objects.requireNonNullElse(secret.getData(), Map.<String, String>of())
                .forEach((key, value) -> texts.put(key, decoded(value)));
        return texts;
    }

    private static String decoded(String value) {
        return new String(Base64.getDecoder().decode(value), StandardCharsets.UTF_8);
    }

    private static String encoded(String text) {
        return Base64.getEncoder().encodeToString(text.getBytes(StandardCharsets.UTF_8));
    }
}
