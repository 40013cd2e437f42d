package dev.holdfast.operator.api;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.crds.RedisNodeSet;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.Namespace;
import io.fabric8.kubernetes.api.model.OwnerReference;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.SecretBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import io.javaoperatorsdk.operator.processing.event.source.informer.InformerEventSource;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Reads and writes the Secrets of node sets. The cache may not show a new password yet, and the operator must not
 * create a second one. So the cache gets each written Secret at once, and a Secret that the cache lacks is read from
 * the API server. Thread-safe.
 *
 * @param cache all Secrets that the operator created
 * @param operatorNamespace users cannot write its Secrets, so they are read whole. The record of the cluster's Redis may
 *     have 1 MiB
 */
public record SecretStore(
        KubernetesClient client, InformerEventSource<Secret, RedisNodeSet> cache, String operatorNamespace) {

    private static final int CONFLICT = 409;
    private static final int FORBIDDEN = 403;
    private static final int SERVER_ERROR = 500;

    /** Empty also for a Secret that the operator did not create. */
    public Optional<Secret> find(String namespace, String name) {
        return cache.get(new ResourceID(name, namespace))
                .filter(secret -> !Trimmed.isIncomplete(secret) || !namespace.equals(operatorNamespace))
                .or(() -> read(namespace, name));
    }

    /** The same, but always from the API server. */
    public Optional<Secret> read(String namespace, String name) {
        return get(namespace, name, SecretView.CACHED)
                .filter(secret ->
                        Labels.HOLDFAST.equals(secret.getMetadata().getLabels().get(Labels.MANAGED_BY)));
    }

    /**
     * Reads the Secret from the API server, even if the operator did not create it. Empty if the operator may not read
     * it.
     *
     * @throws IllegalStateException if the API server cannot read it now. That is no refusal, so no status shows it
     */
    public Optional<Secret> get(String namespace, String name, SecretView view) {
        try {
            return view == SecretView.CACHED && namespace.equals(operatorNamespace)
                    ? Optional.ofNullable(client.secrets()
                            .inNamespace(namespace)
                            .withName(name)
                            .get())
                    : view.read(client, namespace, name);
        } catch (KubernetesClientException e) {
            if (e.getCode() == FORBIDDEN) {
                return Optional.empty();
            }
            if (e.getCode() >= SERVER_ERROR) {
                throw new IllegalStateException("Secret " + namespace + '/' + name + " cannot be read now", e);
            }
            throw e;
        }
    }

    /** The Secret has changed since it was read. The next reconciliation reads it again. */
    public static final class ChangedMeanwhile extends IllegalStateException {
        private static final long serialVersionUID = 1;

        ChangedMeanwhile(String message, Throwable cause) {
            super(message, cause);
        }
    }

    /** Whether a namespace can have Secrets. */
    public enum Place {
        OPEN,
        /** The operator does not watch it any more. Its pods may still run. */
        NOT_WATCHED,
        /** It is being deleted. */
        ENDING,
        GONE
    }

    public Place place(String namespace) {
        try {
            Namespace found = client.namespaces().withName(namespace).get();
            if (found == null) {
                return Place.GONE;
            }
            return found.getMetadata().getDeletionTimestamp() == null ? Place.OPEN : Place.ENDING;
        } catch (KubernetesClientException e) {
            if (e.getCode() == FORBIDDEN) {
                return Place.NOT_WATCHED;
            }
            throw e;
        }
    }

    /**
     * Writes a Secret if it differs from the present one. Backups leave it out.
     *
     * @param before the Secret as it was read; the API server refuses the change if the Secret has changed since
     */
    public void write(Optional<Secret> before, Secret wanted) {
        Labels.excludeFromBackups(wanted);
        ResourceID id = ResourceID.fromResource(wanted);
        if (before.isEmpty()) {
            cache.handleRecentResourceCreate(id, client.resource(wanted).create());
            return;
        }
        Secret found = before.get();
        if (isAsWanted(found, wanted)) {
            return;
        }
        Secret edited = new SecretBuilder(SecretView.forUpdate(client, found))
                .withData(wanted.getData())
                .editMetadata()
                .addToLabels(wanted.getMetadata().getLabels())
                .addToAnnotations(wanted.getMetadata().getAnnotations())
                .withOwnerReferences(wanted.getMetadata().getOwnerReferences())
                .endMetadata()
                .build();
        if (hasSurplusInstance(found, wanted)) {
            edited.getMetadata().getLabels().remove(Labels.INSTANCE);
        }
        cache.handleRecentResourceUpdate(id, update(edited), found);
    }

    private Secret update(Secret edited) {
        try {
            return client.resource(edited)
                    .lockResourceVersion(edited.getMetadata().getResourceVersion())
                    .update();
        } catch (KubernetesClientException e) {
            if (e.getCode() == CONFLICT) {
                throw new ChangedMeanwhile("Secret " + edited.getMetadata().getName() + " has changed meanwhile", e);
            }
            throw e;
        }
    }

    private static boolean isAsWanted(Secret found, Secret wanted) {
        return !Trimmed.isIncomplete(found)
                && found.getData().equals(wanted.getData())
                && found.getMetadata()
                        .getAnnotations()
                        .entrySet()
                        .containsAll(wanted.getMetadata().getAnnotations().entrySet())
                && Labels.isExcludedFromBackups(found)
                && owners(found).equals(owners(wanted))
                && !hasSurplusInstance(found, wanted);
    }

    /** Older versions gave every Secret this label, with the name of its set. Another value is not the operator's. */
    private static boolean hasSurplusInstance(Secret found, Secret wanted) {
        Map<String, String> labels = wanted.getMetadata().getLabels();
        String instance = found.getMetadata().getLabels().get(Labels.INSTANCE);
        return !labels.containsKey(Labels.INSTANCE) && instance != null && instance.equals(labels.get(Labels.NODE_SET));
    }

    private static List<String> owners(Secret secret) {
        return secret.getMetadata().getOwnerReferences().stream()
                .map(OwnerReference::getUid)
                .toList();
    }

    /** A Secret of a node set with these texts. */
    public static SecretBuilder secret(String set, String namespace, String name, Map<String, String> texts) {
        Map<String, String> data = new TreeMap<>();
        texts.forEach((key, text) -> data.put(key, encode(text)));
        return new SecretBuilder()
                .withNewMetadata()
                .withName(name)
                .withNamespace(namespace)
                .withLabels(Labels.ofNodeSet(set))
                .endMetadata()
                .withData(data);
    }

    /** A value of a Secret as text; empty if there is none. */
    public static String value(Secret secret, String key) {
        String encoded = secret.getData().get(key);
        return encoded == null ? "" : new String(Base64.getDecoder().decode(encoded), UTF_8);
    }

    /** Encodes a text for a Secret, as Base64. */
    public static String encode(String text) {
        return Base64.getEncoder().encodeToString(text.getBytes(UTF_8));
    }

    public static String annotation(HasMetadata resource, String name) {
        return resource.getMetadata().getAnnotations().getOrDefault(name, "");
    }

    public static Optional<Instant> instant(Secret secret, String annotation) {
        try {
            return Optional.of(Instant.parse(annotation(secret, annotation)));
        } catch (DateTimeException _) {
            return Optional.empty();
        }
    }
}
