package dev.holdfast.operator.api;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.fabric8.kubernetes.api.model.ObjectMeta;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.SecretBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.net.URLEncoder;
import java.util.Optional;

/**
 * Selects the part of a Secret that is kept when it is read. Always read user-writable Secrets through a view, which
 * limits their size in memory.
 */
public enum SecretView {
    /** The fields that the informer caches keep. */
    CACHED,
    /** The credentials for external Redis nodes. */
    CREDENTIALS,
    /** All labels, annotations, owners and finalizers. */
    METADATA;

    /** Size limit of a Secret's metadata, in approximate heap bytes. Kubernetes allows 256 KiB of annotations. */
    public static final int MAX_METADATA_BYTES = 320 << 10;

    /** Returns the query parameter that selects this view in the operator's HTTP client. The API server ignores it. */
    public String queryParameter() {
        return "holdfastView=" + name();
    }

    /**
     * Reads this view of a Secret from the API server. Empty if the Secret does not exist.
     *
     * @throws io.fabric8.kubernetes.client.KubernetesClientException if the API server rejects the request or does not
     *     respond
     */
    public Optional<Secret> read(KubernetesClient client, String namespace, String name) {
        // Encode the name to prevent path traversal, because users choose the name of external credentials.
        String path = "/api/v1/namespaces/" + namespace + "/secrets/" + URLEncoder.encode(name, UTF_8);
        return Optional.ofNullable(client.raw(path + '?' + queryParameter()))
                .map(json -> client.getKubernetesSerialization().unmarshal(json, Secret.class));
    }

    /**
     * Returns a cached Secret with its full metadata, read from the API server. An update replaces all metadata, and
     * must not remove what others have added. The result keeps the cached resourceVersion, so the API server rejects
     * the update if the Secret has changed.
     *
     * @throws IllegalArgumentException if the metadata is too large; the message says what to do
     */
    public static Secret withFullMetadata(KubernetesClient client, Secret cached) {
        ObjectMeta known = cached.getMetadata();
        Optional<Secret> whole = METADATA.read(client, known.getNamespace(), known.getName());
        if (whole.filter(TrimAnnotations::isTruncated).isPresent()) {
            throw new IllegalArgumentException("the labels, annotations, owners and finalizers of " + known.getName()
                    + " are larger than " + (MAX_METADATA_BYTES >> 10) + " KiB; remove some");
        }
        // If the Secret was deleted, keep the cached metadata. The API server then rejects the update.
        return new SecretBuilder(cached)
                .withMetadata(whole.orElse(cached).getMetadata())
                .editMetadata()
                .withResourceVersion(known.getResourceVersion())
                .endMetadata()
                .build();
    }
}
