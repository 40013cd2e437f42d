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

/** Finds out why a node has no pod. Only the Events of its StatefulSet say that a quota or a policy refuses it. Thread-safe. */
public record RefusedPods(KubernetesClient client) {

    /** Adds the refusal of the first node without a pod. Blocks for the API server, but only if there is such a node. */
    public void addTo(ApplyErrors errors, List<StatefulSet> nodes) {
        // Without the right to list Events, the status only says that the node cannot be reached.
        new ApplyErrors()
                .collect(
                        "Event",
                        () -> nodes.stream()
                                .filter(RefusedPods::lacksPod)
                                .findFirst()
                                .flatMap(this::lastRefusal)
                                .ifPresent(message -> errors.addRefusal("Pod", message)));
    }

    private static boolean lacksPod(StatefulSet node) {
        return node.getStatus() != null
                && Objects.requireNonNullElse(node.getStatus().getReplicas(), 0) == 0;
    }

    private Optional<String> lastRefusal(StatefulSet node) {
        return client
                .v1()
                .events()
                .inNamespace(node.getMetadata().getNamespace())
                .withField("involvedObject.uid", node.getMetadata().getUid())
                .withField("reason", "FailedCreate")
                .list(new ListOptionsBuilder()
                        .withLimit(ManagedResources.PAGE_SIZE)
                        .build())
                .getItems()
                .stream()
                .max(Comparator.comparing(event -> Objects.requireNonNullElse(event.getLastTimestamp(), "")))
                .map(Event::getMessage);
    }
}
