package dev.holdfast.operator.webhook;

import dev.holdfast.operator.api.SecretView;
import dev.holdfast.operator.trimming.NamedObjects;
import dev.holdfast.operator.trimming.ProxyVariableSource;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.LimitRange;
import io.fabric8.kubernetes.api.model.ListOptionsBuilder;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.net.HttpURLConnection;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Gatherers;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Looks up objects directly on the API server. Users often apply locks together with their pods, so a cache may not
 * have them yet, or have an older version. Nothing repairs a pod that was injected for that version. Thread-safe.
 */
public final class ApiServerLookup implements AdmissionHandler.ClusterLookup {
    private static final Logger log = LoggerFactory.getLogger(ApiServerLookup.class);

    /** The page size for listing LimitRanges. Only one page is read, because a namespace typically has one or two. */
    private static final long MAX_LIMIT_RANGES = 16;

    /**
     * The largest number of objects that are read in a row. More are read with one list, which saves round trips, but
     * makes the API server send other objects of the namespace too.
     */
    private static final int MAX_SINGLE_READS = 4;

    /** Limits the connections of one review, in a namespace that is too large to list. */
    private static final int MAX_CONCURRENT_READS = 8;

    private final KubernetesClient client;
    private final BiPredicate<String, String> hasPodsOnClusterNodeSet;
    private final BooleanSupplier isOpenShift;

    /**
     * Creates a lookup that reads objects with this client. The other two arguments are non-blocking callbacks that
     * answer {@link #hasPodsOnClusterNodeSet} and {@link #isOpenShift}.
     */
    public ApiServerLookup(
            KubernetesClient client, BiPredicate<String, String> hasPodsOnClusterNodeSet, BooleanSupplier isOpenShift) {
        this.isOpenShift = isOpenShift;
        this.client = client;
        this.hasPodsOnClusterNodeSet = hasPodsOnClusterNodeSet;
    }

    @Override
    public <T extends HasMetadata> Optional<T> find(Class<T> kind, String namespace, String name) {
        if (kind == Secret.class) {
            // Read a trimmed view, because users can make the Secret large.
            return SecretView.CACHED.read(client, namespace, name).map(kind::cast);
        }
        return Optional.ofNullable(
                client.resources(kind).inNamespace(namespace).withName(name).get());
    }

    @Override
    public <T extends HasMetadata> Map<String, T> findAll(
            Class<T> kind, String namespace, Collection<String> names, String labelSelector) {
        if (names.size() <= MAX_SINGLE_READS) {
            return AdmissionHandler.ClusterLookup.super.findAll(kind, namespace, names, labelSelector);
        }
        NamedObjects<T> listed = NamedObjects.read(client, kind, namespace, names, labelSelector);
        Map<String, T> found = new HashMap<>(listed.byName());
        if (!listed.isComplete()) {
            names.stream()
                    .filter(name -> !listed.byName().containsKey(name))
                    .gather(Gatherers.windowFixed(MAX_SINGLE_READS))
                    .gather(Gatherers.mapConcurrent(
                            MAX_CONCURRENT_READS, few -> findAll(kind, namespace, few, labelSelector)))
                    .forEach(found::putAll);
        }
        return found;
    }

    @Override
    public boolean hasPodsOnClusterNodeSet(String namespace, String lock) {
        return hasPodsOnClusterNodeSet.test(namespace, lock);
    }

    @Override
    public boolean isOpenShift() {
        return isOpenShift.getAsBoolean();
    }

    @Override
    public List<LimitRange> limitRanges(String namespace) {
        return callOrDefaultIfForbidden(
                "list limitranges",
                List.of(),
                () -> client.limitRanges()
                        .inNamespace(namespace)
                        .list(new ListOptionsBuilder()
                                .withLimit(MAX_LIMIT_RANGES)
                                .build())
                        .getItems());
    }

    @Override
    public Optional<Map<String, String>> proxyVariables(ProxyVariableSource kind, String namespace, String name) {
        return callOrDefaultIfForbidden(
                "get configmaps and secrets", Optional.empty(), () -> kind.read(client, namespace, name));
    }

    /**
     * Runs an API call, and returns a fallback value if it is forbidden. An administrator may have removed these
     * permissions from the operator's role, and most pods work without them.
     */
    private static <T> T callOrDefaultIfForbidden(String permission, T fallback, Supplier<T> call) {
        try {
            return call.get();
        } catch (KubernetesClientException e) {
            if (e.getCode() != HttpURLConnection.HTTP_FORBIDDEN) {
                throw e;
            }
            log.atWarn()
                    .addKeyValue("right", permission)
                    .log(
                            "the operator lacks a right, and injects the pod without that right; upgrade the chart's roles");
            return fallback;
        }
    }
}
