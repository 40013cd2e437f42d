package dev.holdfast.operator.webhook;

import dev.holdfast.operator.trimming.ProxyView;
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
 * Keeps the calls of one pod's containers to the sidecar away from HTTP proxies, by adding 127.0.0.1 to {@code no_proxy}
 * and {@code NO_PROXY}. The added variables only refer to the container's lists, so the kubelet fills those in, and no
 * value of a Secret gets into the pod. Not thread-safe.
 *
 * <p>The webhook cannot see the variables of an image, and one of the pod hides them. So it starts a list only for a
 * proxy that the pod sets, and only in the letter case of that proxy's variable.
 */
final class ProxyBypass {
    private static final String LOOPBACK = "127.0.0.1";

    /** Each is a call to the API server, for which the pod waits. */
    private static final int MOST_SOURCES = 16;

    /** What a variable has. A proxy's variable is {@code EMPTY} or {@code OTHER}. */
    private enum Content {
        EMPTY,
        /** It has 127.0.0.1, or it is {@code *}, which programs understand only if it stands alone. */
        BYPASS,
        OTHER
    }

    private record Source(ProxyView kind, String name) {}

    private final Lookup lookup;
    private final String namespace;
    private final Map<Source, Optional<Map<String, String>>> sources = new HashMap<>();

    ProxyBypass(Lookup lookup, String namespace) {
        this.lookup = lookup;
        this.namespace = namespace;
    }

    /** The variables that must follow those of the container. May block. */
    List<EnvVar> variablesFor(Container container) {
        Map<String, Content> known = new HashMap<>();
        boolean knowsAll = true;
        for (EnvFromSource source : container.getEnvFrom()) {
            Optional<Map<String, String>> variables = read(source);
            variables.ifPresent(found -> found.forEach((name, value) -> known.put(name, content(value, Map.of()))));
            knowsAll &= variables.isPresent();
        }
        for (EnvVar variable : container.getEnv()) {
            if (variable.getName() != null && ProxyView.has(variable.getName())) {
                known.put(variable.getName(), content(variable, known));
            }
        }
        List<EnvVar> added = new ArrayList<>();
        for (String list : ProxyView.LISTS) {
            if (known.get(list) == Content.OTHER) {
                added.add(new EnvVar(list, reference(list) + ',' + LOOPBACK, null));
            }
        }
        for (String list : ProxyView.LISTS) {
            // A source that cannot be read may have a list, which a new one would hide.
            if (knowsAll && !isSet(list, known) && hasProxyFor(list, known)) {
                // Adding NO_PROXY hides no_proxy, and the reverse, so copy the existing list. That list has
                // 127.0.0.1 at this point.
                String value = ProxyView.LISTS.stream()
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
        return ProxyView.PROXIES.stream()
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
            value = read(ProxyView.CONFIG_MAP, key.getName(), key.getKey());
        } else if (from.getSecretKeyRef() != null) {
            var key = from.getSecretKeyRef();
            value = read(ProxyView.SECRET, key.getName(), key.getKey());
        }
        return value.map(text -> content(text, Map.of())).orElse(Content.OTHER);
    }

    /** @param earlier the variables that the value may refer to */
    private static Content content(String value, Map<String, Content> earlier) {
        if (value.isBlank()) {
            return Content.EMPTY;
        }
        List<String> enough = Stream.concat(
                        Stream.of(LOOPBACK),
                        ProxyView.LISTS.stream()
                                .filter(list -> earlier.get(list) == Content.BYPASS)
                                .map(ProxyBypass::reference))
                .toList();
        boolean bypasses = value.strip().equals("*")
                || enough.stream().anyMatch(entry -> (',' + value.replace(" ", "") + ',').contains(',' + entry + ','));
        return bypasses ? Content.BYPASS : Content.OTHER;
    }

    /** Empty if its variables are unknown. */
    private Optional<Map<String, String>> read(EnvFromSource source) {
        String prefix = Objects.requireNonNullElse(source.getPrefix(), "");
        if (!prefix.isEmpty()) {
            boolean matters = Stream.concat(ProxyView.PROXIES.stream(), ProxyView.LISTS.stream())
                    .anyMatch(name -> name.startsWith(prefix));
            return matters ? Optional.empty() : Optional.of(Map.of());
        }
        if (source.getConfigMapRef() != null) {
            var from = source.getConfigMapRef();
            return read(ProxyView.CONFIG_MAP, from.getName(), Boolean.TRUE.equals(from.getOptional()));
        }
        var from = source.getSecretRef();
        return from == null
                ? Optional.empty()
                : read(ProxyView.SECRET, from.getName(), Boolean.TRUE.equals(from.getOptional()));
    }

    private Optional<String> read(ProxyView kind, @Nullable String name, @Nullable String key) {
        return key != null && ProxyView.has(key)
                ? read(kind, name, false).map(variables -> variables.get(key))
                : Optional.empty();
    }

    private Optional<Map<String, String>> read(ProxyView kind, @Nullable String name, boolean isOptional) {
        Source source = new Source(kind, Objects.requireNonNullElse(name, ""));
        if (sources.size() >= MOST_SOURCES && !sources.containsKey(source)) {
            return Optional.empty();
        }
        return sources.computeIfAbsent(source, _ -> lookup.proxyVariables(kind, namespace, source.name()))
                .or(() -> isOptional ? Optional.of(Map.of()) : Optional.empty());
    }
}
