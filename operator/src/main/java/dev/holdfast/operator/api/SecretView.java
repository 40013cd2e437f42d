package dev.holdfast.operator.api;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.fabric8.kubernetes.api.model.ObjectMeta;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.SecretBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.net.URLEncoder;
import java.util.Optional;

/** The part of a Secret that a request reads. Read a Secret that users can write only through a view. */
public enum SecretView {
    /** What the caches keep. */
    CACHED,
    /** The credentials of external nodes. */
    CREDENTIALS,
    /** All labels, annotations, owners and finalizers. */
    METADATA;

    /** In about the bytes that it takes on the heap. Kubernetes allows 256 KiB of annotations. */
    public static final int LARGEST_METADATA = 320 << 10;

    /** The query parameter by which the operator's HTTP client knows the view. The API server ignores it. */
    public String parameter() {
        return "holdfastView=" + name();
    }

    /**
     * Reads a Secret from the API server.
     *
     * @throws KubernetesClientException if the API server refuses, or does not answer
     */
    public Optional<Secret> read(KubernetesClient client, String namespace, String name) {
        // Users write the name of external credentials, and it must not lead to another path.
        String path = "/api/v1/namespaces/" + namespace + "/secrets/" + URLEncoder.encode(name, UTF_8);
        return Optional.ofNullable(client.raw(path + '?' + parameter()))
                .map(json -> client.getKubernetesSerialization().unmarshal(json, Secret.class));
    }

    /**
     * A cached Secret with the metadata that the cache lacks. An update replaces all metadata, and must not remove what
     * others have added. The result keeps its version, so the API server refuses the update if the Secret has changed.
     *
     * @throws IllegalArgumentException if the metadata is too large; the message says what to do
     */
    public static Secret forUpdate(KubernetesClient client, Secret cached) {
        ObjectMeta known = cached.getMetadata();
        Optional<Secret> whole = METADATA.read(client, known.getNamespace(), known.getName());
        if (whole.filter(Trimmed::isIncomplete).isPresent()) {
            throw new IllegalArgumentException("the labels, annotations, owners and finalizers of " + known.getName()
                    + " are larger than " + (LARGEST_METADATA >> 10) + " KiB; remove some");
        }
        // If the Secret is gone, the API server refuses the update.
        return new SecretBuilder(cached)
                .withMetadata(whole.orElse(cached).getMetadata())
                .editMetadata()
                .withResourceVersion(known.getResourceVersion())
                .endMetadata()
                .build();
    }
}
