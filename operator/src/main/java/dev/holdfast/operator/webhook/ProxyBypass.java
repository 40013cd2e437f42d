package dev.holdfast.operator.webhook;

import dev.holdfast.operator.trimming.ProxyVariableSource;
import dev.holdfast.operator.webhook.AdmissionHandler.Lookup;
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
    private static final int MOST_SOURCES = 16;

    /**
     * Classifies the value of a proxy variable or an exclusion list. A proxy variable is {@code EMPTY} or
     * {@code OTHER}.
     */
    private enum Content {
        EMPTY,
        /** The list contains 127.0.0.1, or is exactly {@code *}, which programs recognize only if it stands alone. */
        BYPASS,
        OTHER
    }

    private record Source(ProxyVariableSource kind, String name) {}

    private final Lookup lookup;
    private final String namespace;
    private final Map<Source, Optional<Map<String, String>>> sources = new HashMap<>();

    ProxyBypass(Lookup lookup, String namespace) {
        this.lookup = lookup;
        this.namespace = namespace;
    }

    /** Returns the {@code no_proxy} and {@code NO_PROXY} variables to add after the container's own. May block. */
    List<EnvVar> variablesFor(Container container) {
        Map<String, Content> known = new HashMap<>();
        boolean knowsAll = true;
        for (EnvFromSource source : container.getEnvFrom()) {
            Optional<Map<String, String>> variables = read(source);
            variables.ifPresent(found -> found.forEach((name, value) -> known.put(name, content(value, Map.of()))));
            knowsAll &= variables.isPresent();
        }
        for (EnvVar variable : container.getEnv()) {
            if (variable.getName() != null && ProxyVariableSource.isProxyVariable(variable.getName())) {
                known.put(variable.getName(), content(variable, known));
            }
        }
        List<EnvVar> added = new ArrayList<>();
        for (String list : ProxyVariableSource.NO_PROXY_VARIABLES) {
            if (known.get(list) == Content.OTHER) {
                added.add(new EnvVar(list, reference(list) + ',' + LOOPBACK, null));
            }
        }
        for (String list : ProxyVariableSource.NO_PROXY_VARIABLES) {
            // Create a list only if all envFrom sources were readable. An unreadable one may define a list, which a new
            // one would override.
            if (knowsAll && !isSet(list, known) && hasProxyFor(list, known)) {
                // Programs read only one of NO_PROXY and no_proxy, so the new list copies the existing one, which
                // includes 127.0.0.1 by now.
                String value = ProxyVariableSource.NO_PROXY_VARIABLES.stream()
                        .filter(other -> isSet(other, known))
                        .map(ProxyBypass::reference)
                        .findAny()
                        .orElse(LOOPBACK);
                added.add(new EnvVar(list, value, null));
            }
        }
        return added;
    }

    private static boolean isSet(String name, Map<String, Content> known) {
        return known.getOrDefault(name, Content.EMPTY) != Content.EMPTY;
    }

    private static boolean hasProxyFor(String list, Map<String, Content> known) {
        return ProxyVariableSource.PROXY_VARIABLES.stream()
                .anyMatch(proxy -> isSet(proxy, known) && proxy.endsWith("proxy") == list.endsWith("proxy"));
    }

    private static String reference(String name) {
        return "$(" + name + ')';
    }

    private Content content(EnvVar variable, Map<String, Content> earlier) {
        EnvVarSource from = variable.getValueFrom();
        if (from == null) {
            return content(Objects.requireNonNullElse(variable.getValue(), ""), earlier);
        }
        Optional<String> value = Optional.empty();
        if (from.getConfigMapKeyRef() != null) {
            var key = from.getConfigMapKeyRef();
            value = read(ProxyVariableSource.CONFIG_MAP, key.getName(), key.getKey());
        } else if (from.getSecretKeyRef() != null) {
            var key = from.getSecretKeyRef();
            value = read(ProxyVariableSource.SECRET, key.getName(), key.getKey());
        }
        return value.map(text -> content(text, Map.of())).orElse(Content.OTHER);
    }

    /**
     * Classifies a literal value.
     *
     * @param earlier the variables that the value may reference
     */
    private static Content content(String value, Map<String, Content> earlier) {
        if (value.isBlank()) {
            return Content.EMPTY;
        }
        List<String> enough = Stream.concat(
                        Stream.of(LOOPBACK),
                        ProxyVariableSource.NO_PROXY_VARIABLES.stream()
                                .filter(list -> earlier.get(list) == Content.BYPASS)
                                .map(ProxyBypass::reference))
                .toList();
        boolean bypasses = value.strip().equals("*")
                || enough.stream().anyMatch(entry -> (',' + value.replace(" ", "") + ',').contains(',' + entry + ','));
        return bypasses ? Content.BYPASS : Content.OTHER;
    }

    /** Returns the proxy variables that an {@code envFrom} source defines, or empty if they cannot be determined. */
    private Optional<Map<String, String>> read(EnvFromSource source) {
        String prefix = Objects.requireNonNullElse(source.getPrefix(), "");
        if (!prefix.isEmpty()) {
            boolean matters = Stream.concat(ProxyVariableSource.PROXY_VARIABLES.stream(), ProxyVariableSource.NO_PROXY_VARIABLES.stream())
                    .anyMatch(name -> name.startsWith(prefix));
            return matters ? Optional.empty() : Optional.of(Map.of());
        }
        if (source.getConfigMapRef() != null) {
            var from = source.getConfigMapRef();
            return read(ProxyVariableSource.CONFIG_MAP, from.getName(), Boolean.TRUE.equals(from.getOptional()));
        }
        var from = source.getSecretRef();
        return from == null
                ? Optional.empty()
                : read(ProxyVariableSource.SECRET, from.getName(), Boolean.TRUE.equals(from.getOptional()));
    }

    private Optional<String> read(ProxyVariableSource kind, @Nullable String name, @Nullable String key) {
        return key != null && ProxyVariableSource.isProxyVariable(key)
                ? read(kind, name, false).map(variables -> variables.get(key))
                : Optional.empty();
    }

    private Optional<Map<String, String>> read(ProxyVariableSource kind, @Nullable String name, boolean isOptional) {
        Source source = new Source(kind, Objects.requireNonNullElse(name, ""));
        if (sources.size() >= MOST_SOURCES && !sources.containsKey(source)) {
            return Optional.empty();
        }
        return sources.computeIfAbsent(source, _ -> lookup.proxyVariables(kind, namespace, source.name()))
                .or(() -> isOptional ? Optional.of(Map.of()) : Optional.empty());
    }
}
