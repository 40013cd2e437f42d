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
 * Reads and writes the Secrets of node sets, with read-your-writes consistency. The informer cache may not show a new
 * password yet, and the operator must not generate a second one. So each written Secret is put into the cache at once,
 * and a cache miss falls back to the API server. Thread-safe.
 *
 * @param cache all Secrets that the operator created
 * @param operatorNamespace the operator's namespace. Its Secrets are read in full, without the size limit that applies
 *     elsewhere, because the one with the ACL users of the cluster's Redis can reach 1 MiB. That is safe, because users
 *     cannot write Secrets there
 */
public record SecretStore(
        KubernetesClient client, InformerEventSource<Secret, RedisNodeSet> cache, String operatorNamespace) {

    private static final int HTTP_CONFLICT = 409;
    private static final int HTTP_FORBIDDEN = 403;
    private static final int HTTP_SERVER_ERROR = 500;

    /**
     * Returns a Secret from the cache, or else from the API server. Empty if it is missing or not created by the
     * operator.
     */
    public Optional<Secret> find(String namespace, String name) {
        return cache.get(new ResourceID(name, namespace))
                .filter(secret -> !TrimAnnotations.isTruncated(secret) || !namespace.equals(operatorNamespace))
                .or(() -> readIfManagedByOperator(namespace, name));
    }

    /**
     * Reads a Secret from the API server, bypassing the cache. Empty if it is missing or not created by the operator.
     */
    public Optional<Secret> readIfManagedByOperator(String namespace, String name) {
        return readIncludingUnmanaged(namespace, name, SecretView.CACHED)
                .filter(secret -> Labels.MANAGED_BY_VALUE.equals(
                        secret.getMetadata().getLabels().get(Labels.MANAGED_BY)));
    }

    /**
     * Reads a Secret from the API server, even if the operator did not create it. Empty if it is missing, or if the
     * operator may not read it.
     *
     * @throws IllegalStateException on a server error. It replaces the client's exception, which callers would report
     *     in a resource's status as a rejected request
     */
    public Optional<Secret> readIncludingUnmanaged(String namespace, String name, SecretView view) {
        try {
            return view == SecretView.CACHED && namespace.equals(operatorNamespace)
                    ? Optional.ofNullable(client.secrets()
                            .inNamespace(namespace)
                            .withName(name)
                            .get())
                    : view.read(client, namespace, name);
        } catch (KubernetesClientException e) {
            if (e.getCode() == HTTP_FORBIDDEN) {
                return Optional.empty();
            }
            if (e.getCode() >= HTTP_SERVER_ERROR) {
                throw new IllegalStateException("Secret " + namespace + '/' + name + " cannot be read now", e);
            }
            throw e;
        }
    }

    /** Signals a write conflict: the Secret has changed since it was read. The next reconciliation reads it again. */
    public static final class SecretConflictException extends IllegalStateException {
        private static final long serialVersionUID = 1;

        SecretConflictException(String message, Throwable cause) {
            super(message, cause);
        }
    }

    /** The state of a namespace, which decides whether the operator can write Secrets there. */
    public enum NamespaceState {
        ACTIVE,
        /** The operator no longer watches the namespace. Its pods may still run. */
        NOT_WATCHED,
        /** The namespace is being deleted. */
        TERMINATING,
        DELETED
    }

    public NamespaceState namespaceState(String namespace) {
        try {
            Namespace found = client.namespaces().withName(namespace).get();
            if (found == null) {
                return NamespaceState.DELETED;
            }
            return found.getMetadata().getDeletionTimestamp() == null
                    ? NamespaceState.ACTIVE
                    : NamespaceState.TERMINATING;
        } catch (KubernetesClientException e) {
            if (e.getCode() == HTTP_FORBIDDEN) {
                return NamespaceState.NOT_WATCHED;
            }
            throw e;
        }
    }

    /**
     * Creates or updates a Secret if it differs from the current one, and labels it to be excluded from backups.
     *
     * @param before the Secret as it was read; the API server rejects the update if the Secret has changed since
     */
    public void write(Optional<Secret> before, Secret wanted) {
        Labels.excludeFromBackups(wanted);
        ResourceID id = ResourceID.fromResource(wanted);
        if (before.isEmpty()) {
            cache.handleRecentResourceCreate(id, client.resource(wanted).create());
            return;
        }
        Secret found = before.get();
        if (isUpToDate(found, wanted)) {
            return;
        }
        Secret edited = new SecretBuilder(SecretView.withFullMetadata(client, found))
                .withData(wanted.getData())
                .editMetadata()
                .addToLabels(wanted.getMetadata().getLabels())
                .addToAnnotations(wanted.getMetadata().getAnnotations())
                .withOwnerReferences(wanted.getMetadata().getOwnerReferences())
                .endMetadata()
                .build();
        if (hasObsoleteInstanceLabel(found, wanted)) {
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
            if (e.getCode() == HTTP_CONFLICT) {
                throw new SecretConflictException(
                        "Secret " + edited.getMetadata().getName() + " has changed meanwhile", e);
            }
            throw e;
        }
    }

    private static boolean isUpToDate(Secret found, Secret wanted) {
        return !TrimAnnotations.isTruncated(found)
                && found.getData().equals(wanted.getData())
                && found.getMetadata()
                        .getAnnotations()
                        .entrySet()
                        .containsAll(wanted.getMetadata().getAnnotations().entrySet())
                && Labels.isExcludedFromBackups(found)
                && ownerUids(found).equals(ownerUids(wanted))
                && !hasObsoleteInstanceLabel(found, wanted);
    }

    /**
     * Whether the Secret has a label {@code app.kubernetes.io/instance} that must be removed. A stored Secret may have
     * it with the name of its set, which makes Argo CD 2 prune the Secret. A label with any other value was not set by the operator, and stays.
     */
    private static boolean hasObsoleteInstanceLabel(Secret found, Secret wanted) {
        Map<String, String> labels = wanted.getMetadata().getLabels();
        String instance = found.getMetadata().getLabels().get(Labels.INSTANCE);
        return !labels.containsKey(Labels.INSTANCE) && instance != null && instance.equals(labels.get(Labels.NODE_SET));
    }

    private static List<String> ownerUids(Secret secret) {
        return secret.getMetadata().getOwnerReferences().stream()
                .map(OwnerReference::getUid)
                .toList();
    }

    /** Returns a builder for a Secret of a node set, with these plain-text values as its data. */
    public static SecretBuilder secretBuilder(String set, String namespace, String name, Map<String, String> texts) {
        Map<String, String> data = new TreeMap<>();
        texts.forEach((key, text) -> data.put(key, encodeBase64(text)));
        return new SecretBuilder()
                .withNewMetadata()
                .withName(name)
                .withNamespace(namespace)
                .withLabels(Labels.ofNodeSet(set))
                .endMetadata()
                .withData(data);
    }

    /** Returns the decoded value of a key in a Secret, or an empty string if there is none. */
    public static String decodedValue(Secret secret, String key) {
        String encoded = secret.getData().get(key);
        return encoded == null ? "" : new String(Base64.getDecoder().decode(encoded), UTF_8);
    }

    /** Encodes a text as Base64, for the data of a Secret. */
    public static String encodeBase64(String text) {
        return Base64.getEncoder().encodeToString(text.getBytes(UTF_8));
    }

    public static String annotationOrEmpty(HasMetadata resource, String name) {
        return resource.getMetadata().getAnnotations().getOrDefault(name, "");
    }

    public static Optional<Instant> instantAnnotation(Secret secret, String annotation) {
        try {
            return Optional.of(Instant.parse(annotationOrEmpty(secret, annotation)));
        } catch (DateTimeException _) {
            return Optional.empty();
        }
    }
}
