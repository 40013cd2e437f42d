package dev.holdfast.operator.nodeset.managed;

import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.ManagedResources;
import io.fabric8.kubernetes.api.model.Event;
import io.fabric8.kubernetes.api.model.ListOptionsBuilder;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * Finds out why a Redis node's StatefulSet has no pod. A rejection by a quota or an admission policy shows only in the
 * StatefulSet's Events. Thread-safe.
 */
public record PodCreationFailures(KubernetesClient client) {

    /**
     * Adds to {@code errors} the latest {@code FailedCreate} message of the first StatefulSet without a pod. Calls the
     * API server only if there is such a StatefulSet.
     */
    public void addTo(ApplyErrors errors, List<StatefulSet> nodes) {
        // Ignore failures to list Events. Without that permission, the status only says that the node is unreachable.
        new ApplyErrors()
                .applyAndRecordFailure(
                        "Event",
                        () -> nodes.stream()
                                .filter(PodCreationFailures::lacksPod)
                                .findFirst()
                                .flatMap(this::lastFailedCreateMessage)
                                .ifPresent(message -> errors.addRejectionFromOtherController("Pod", message)));
    }

    private static boolean lacksPod(StatefulSet node) {
        return node.getStatus() != null
                && Objects.requireNonNullElse(node.getStatus().getReplicas(), 0) == 0;
    }

    private Optional<String> lastFailedCreateMessage(StatefulSet node) {
        return client
                .v1()
                .events()
                .inNamespace(node.getMetadata().getNamespace())
                .withField("involvedObject.uid", node.getMetadata().getUid())
                .withField("reason", "FailedCreate")
                .list(new ListOptionsBuilder()
                        .withLimit(ManagedResources.LIST_PAGE_SIZE)
                        .build())
                .getItems()
                .stream()
                .max(Comparator.comparing(event -> Objects.requireNonNullElse(event.getLastTimestamp(), "")))
                .map(Event::getMessage);
    }
}
