package dev.holdfast.operator.webhook;

import dev.holdfast.operator.trimming.ProxyVariableSource;
import dev.holdfast.operator.webhook.AdmissionHandler.ClusterLookup;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.EnvFromSource;
import io.fabric8.kubernetes.api.model.EnvVar;
import io.fabric8.kubernetes.api.model.EnvVarSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a pod's calls to its sidecar from going through an HTTP proxy, by adding 127.0.0.1 to {@code no_proxy} and
 * {@code NO_PROXY}. The added variables reference the existing ones as {@code $(NAME)}, which the kubelet expands, so
 * no Secret value ends up in the pod spec. An instance serves one pod, and is not thread-safe.
 *
 * <p>The webhook cannot see variables that are set in the image, and a variable in the pod would override them. It
 * therefore creates a new exclusion list only if the pod itself sets a proxy, and only in the letter case of that proxy
 * variable.
 */
final class ProxyBypass {
    private static final String LOOPBACK = "127.0.0.1";

    /**
     * The maximum number of ConfigMaps and Secrets to read for one pod. Each read is an API call that delays the pod's
     * creation.
     */
    private static final int MAX_ENV_SOURCE_READS_PER_POD = 16;

    /**
     * The classification of the value of a proxy variable such as {@code HTTP_PROXY} or {@code NO_PROXY}. {@code
     * EXCLUDES_LOOPBACK} is meaningful only for the exclusion lists {@code NO_PROXY} and {@code no_proxy}.
     */
    private enum ValueKind {
        EMPTY,
        /** The list contains 127.0.0.1, or is exactly {@code *}, which programs recognize only if it stands alone. */
        EXCLUDES_LOOPBACK,
        OTHER
    }

    private record EnvSourceKey(ProxyVariableSource kind, String name) {}

    private final ClusterLookup lookup;
    private final String namespace;
    private final Map<EnvSourceKey, Optional<Map<String, String>>> variablesBySource = new HashMap<>();

    ProxyBypass(ClusterLookup lookup, String namespace) {
        this.lookup = lookup;
        this.namespace = namespace;
    }

    /** Returns the {@code no_proxy} and {@code NO_PROXY} variables to add after the container's own. May block. */
    List<EnvVar> noProxyVariablesToAdd(Container container) {
        Map<String, ValueKind> known = new HashMap<>();
        boolean knowsAll = true;
        for (EnvFromSource source : container.getEnvFrom()) {
            Optional<Map<String, String>> variables = readProxyVariables(source);
            variables.ifPresent(found -> found.forEach((name, value) -> known.put(name, classify(value, Map.of()))));
            knowsAll &= variables.isPresent();
        }
        for (EnvVar variable : container.getEnv()) {
            if (variable.getName() != null && ProxyVariableSource.isProxyVariable(variable.getName())) {
                known.put(variable.getName(), classify(variable, known));
            }
        }
        List<EnvVar> added = new ArrayList<>();
        for (String list : ProxyVariableSource.NO_PROXY_VARIABLES) {
            if (known.get(list) == ValueKind.OTHER) {
                added.add(new EnvVar(list, variableReference(list) + ',' + LOOPBACK, null));
            }
        }
        for (String list : ProxyVariableSource.NO_PROXY_VARIABLES) {
            // Create a list only if all envFrom sources were readable. An unreadable one may define a list, which a new
            // one would override.
            if (knowsAll && !isSet(list, known) && hasProxyVariableInSameLetterCase(list, known)) {
                // If the list exists in the other letter case (NO_PROXY or no_proxy), the new variable references it. A
                // program reads only one of the two, and would otherwise miss the existing entries. The existing list
                // already has 127.0.0.1, or got it in the loop above.
                String value = ProxyVariableSource.NO_PROXY_VARIABLES.stream()
                        .filter(other -> isSet(other, known))
                        .map(ProxyBypass::variableReference)
                        .findAny()
                        .orElse(LOOPBACK);
                added.add(new EnvVar(list, value, null));
            }
        }
        return added;
    }

    private static boolean isSet(String name, Map<String, ValueKind> kindsByVariable) {
        return kindsByVariable.getOrDefault(name, ValueKind.EMPTY) != ValueKind.EMPTY;
    }

    private static boolean hasProxyVariableInSameLetterCase(
            String noProxyVariableName, Map<String, ValueKind> kindsByVariable) {
        return ProxyVariableSource.PROXY_VARIABLES.stream()
                .anyMatch(proxy -> isSet(proxy, kindsByVariable)
                        && proxy.endsWith("proxy") == noProxyVariableName.endsWith("proxy"));
    }

    private static String variableReference(String name) {
        return "$(" + name + ')';
    }

    private ValueKind classify(EnvVar variable, Map<String, ValueKind> earlierVariables) {
        EnvVarSource from = variable.getValueFrom();
        if (from == null) {
            return classify(Objects.requireNonNullElse(variable.getValue(), ""), earlierVariables);
        }
        Optional<String> value = Optional.empty();
        if (from.getConfigMapKeyRef() != null) {
            var key = from.getConfigMapKeyRef();
            value = readProxyVariables(ProxyVariableSource.CONFIG_MAP, key.getName(), key.getKey());
        } else if (from.getSecretKeyRef() != null) {
            var key = from.getSecretKeyRef();
            value = readProxyVariables(ProxyVariableSource.SECRET, key.getName(), key.getKey());
        }
        return value.map(text -> classify(text, Map.of())).orElse(ValueKind.OTHER);
    }

    /**
     * Classifies a literal value.
     *
     * @param earlierVariables the variables that the value may reference
     */
    private static ValueKind classify(String value, Map<String, ValueKind> earlierVariables) {
        if (value.isBlank()) {
            return ValueKind.EMPTY;
        }
        List<String> enough = Stream.concat(
                        Stream.of(LOOPBACK),
                        ProxyVariableSource.NO_PROXY_VARIABLES.stream()
                                .filter(list -> earlierVariables.get(list) == ValueKind.EXCLUDES_LOOPBACK)
                                .map(ProxyBypass::variableReference))
                .toList();
        boolean bypasses = value.strip().equals("*")
                || enough.stream().anyMatch(entry -> (',' + value.replace(" ", "") + ',').contains(',' + entry + ','));
        return bypasses ? ValueKind.EXCLUDES_LOOPBACK : ValueKind.OTHER;
    }

    /** Returns the proxy variables that an {@code envFrom} source defines, or empty if they cannot be determined. */
    private Optional<Map<String, String>> readProxyVariables(EnvFromSource source) {
        String prefix = Objects.requireNonNullElse(source.getPrefix(), "");
        if (!prefix.isEmpty()) {
            boolean matters = Stream.concat(
                            ProxyVariableSource.PROXY_VARIABLES.stream(),
                            ProxyVariableSource.NO_PROXY_VARIABLES.stream())
                    .anyMatch(name -> name.startsWith(prefix));
            return matters ? Optional.empty() : Optional.of(Map.of());
        }
        if (source.getConfigMapRef() != null) {
            var from = source.getConfigMapRef();
            return readProxyVariables(
                    ProxyVariableSource.CONFIG_MAP, from.getName(), Boolean.TRUE.equals(from.getOptional()));
        }
        var from = source.getSecretRef();
        return from == null
                ? Optional.empty()
                : readProxyVariables(
                        ProxyVariableSource.SECRET, from.getName(), Boolean.TRUE.equals(from.getOptional()));
    }

    private Optional<String> readProxyVariables(ProxyVariableSource kind, @Nullable String name, @Nullable String key) {
        return key != null && ProxyVariableSource.isProxyVariable(key)
                ? readProxyVariables(kind, name, false).map(variables -> variables.get(key))
                : Optional.empty();
    }

    private Optional<Map<String, String>> readProxyVariables(
            ProxyVariableSource kind, @Nullable String name, boolean isOptional) {
        EnvSourceKey sourceKey = new EnvSourceKey(kind, Objects.requireNonNullElse(name, ""));
        if (variablesBySource.size() >= MAX_ENV_SOURCE_READS_PER_POD && !variablesBySource.containsKey(sourceKey)) {
            return Optional.empty();
        }
        return variablesBySource
                .computeIfAbsent(sourceKey, _ -> lookup.proxyVariables(kind, namespace, sourceKey.name()))
                .or(() -> isOptional ? Optional.of(Map.of()) : Optional.empty());
    }
}
