package dev.holdfast.operator.trimming;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.utils.KubernetesSerialization;
import java.net.URLEncoder;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * The result of a read of several objects by name, with one request. The API server cannot select more than one name, so
 * the request lists the namespace, and the operator's HTTP client drops all other objects as they arrive.
 *
 * @param byName the current versions of the objects that were found
 * @param isComplete false if the namespace has too many objects for one list, so that the missing ones may exist
 */
public record NamedObjects<T extends HasMetadata>(Map<String, T> byName, boolean isComplete) {

    /** Starts the query parameter that lists the names for {@link ResponseTrimmer}. The API server ignores it. */
    private static final String PARAMETER_PREFIX = "holdfastNames=";

    /** Limits the CPU time of a read. A namespace may have thousands of locks, and each costs about 0.3 ms. */
    private static final int MAX_LISTED_OBJECTS = 200;

    /**
     * Reads those of the named objects that match the selector.
     *
     * @param labelSelector may be empty
     * @throws io.fabric8.kubernetes.client.KubernetesClientException if the request fails
     */
    public static <T extends HasMetadata> NamedObjects<T> read(
            KubernetesClient client, Class<T> kind, String namespace, Collection<String> names, String labelSelector) {
        String path = "/%s/%s/namespaces/%s/%s?limit=%d&labelSelector=%s&%s%s"
                .formatted(
                        HasMetadata.getGroup(kind).isEmpty() ? "api" : "apis",
                        HasMetadata.getApiVersion(kind),
                        namespace,
                        HasMetadata.getPlural(kind),
                        MAX_LISTED_OBJECTS,
                        URLEncoder.encode(labelSelector, UTF_8),
                        PARAMETER_PREFIX,
                        URLEncoder.encode(String.join(",", names), UTF_8));
        KubernetesSerialization json = client.getKubernetesSerialization();
        JsonNode list = json.unmarshal(Objects.requireNonNullElse(client.raw(path), "{}"), JsonNode.class);
        return new NamedObjects<>(
                list.path("items")
                        .valueStream()
                        .map(item -> json.convertValue(item, kind))
                        .collect(Collectors.toMap(object -> object.getMetadata().getName(), Function.identity())),
                list.at("/metadata/continue").asText().isEmpty());
    }

    /** Returns the names that a request asks for, given its decoded query parameters. Empty for any other request. */
    static Optional<Set<String>> namesIn(List<String> query) {
        return query.stream()
                .filter(parameter -> parameter.startsWith(PARAMETER_PREFIX))
                .findAny()
                .map(parameter -> Set.copyOf(
                        List.of(parameter.substring(PARAMETER_PREFIX.length()).split(",", -1))));
    }
}
