package dev.holdfast.operator.trimming;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.fabric8.kubernetes.api.model.ConfigMap;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.net.URLEncoder;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Reads the HTTP proxy variables from an application's ConfigMap or Secret. All its other data is trimmed away. */
public enum ProxyVariableSource {
    CONFIG_MAP("configmaps"),
    SECRET("secrets");

    /** The environment variables that set a proxy for {@code http://} URLs. */
    public static final List<String> PROXY_VARIABLES = List.of("http_proxy", "all_proxy", "HTTP_PROXY", "ALL_PROXY");

    /** The environment variables that list the hosts that bypass the proxy. */
    public static final List<String> NO_PROXY_VARIABLES = List.of("no_proxy", "NO_PROXY");

    /**
     * The query parameter that makes the operator's HTTP client keep only the proxy variables of a response. The API
     * server ignores it.
     */
    static final String QUERY_PARAMETER = "holdfastView=PROXY";

    /** Validates the object's name to prevent path traversal, because users choose it. */
    private static final Pattern VALID_NAME_PATTERN = Pattern.compile("[a-z0-9][-.a-z0-9]{0,252}");

    private final String pluralResourceName;

    ProxyVariableSource(String pluralResourceName) {
        this.pluralResourceName = pluralResourceName;
    }

    /** Whether this key is one of the proxy variables that are kept. */
    public static boolean isProxyVariable(String key) {
        return PROXY_VARIABLES.contains(key) || NO_PROXY_VARIABLES.contains(key);
    }

    /**
     * Reads the proxy variables from the API server, and blocks meanwhile. Values may be truncated.
     *
     * @return empty if there is no such object
     * @throws io.fabric8.kubernetes.client.KubernetesClientException if the API server rejects the request or does not
     *     respond
     */
    public Optional<Map<String, String>> read(KubernetesClient client, String namespace, String name) {
        if (!VALID_NAME_PATTERN.matcher(name).matches()) {
            return Optional.empty();
        }
        String path =
                "/api/v1/namespaces/" + URLEncoder.encode(namespace, UTF_8) + '/' + pluralResourceName + '/' + name;
        return Optional.ofNullable(client.raw(path + '?' + QUERY_PARAMETER)).map(json -> {
            Map<String, String> data = this == SECRET
                    ? client.getKubernetesSerialization()
                            .unmarshal(json, Secret.class)
                            .getData()
                    : client.getKubernetesSerialization()
                            .unmarshal(json, ConfigMap.class)
                            .getData();
            Map<String, String> variables = new HashMap<>();
            Stream.concat(PROXY_VARIABLES.stream(), NO_PROXY_VARIABLES.stream())
                    .forEach(key -> Optional.ofNullable(data.get(key))
                            .ifPresent(value -> variables.put(key, decodeIfSecret(value))));
            return variables;
        });
    }

    private String decodeIfSecret(String value) {
        return this == SECRET ? new String(Base64.getDecoder().decode(value), UTF_8) : value;
    }
}
