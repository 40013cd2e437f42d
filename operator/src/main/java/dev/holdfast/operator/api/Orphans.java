package dev.holdfast.operator.api;

import static dev.holdfast.operator.api.Json.object;

import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.api.model.discovery.v1.EndpointSlice;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Objects with the operator's labels and no owner. Backup tools restore objects like that, and {@code kubectl delete
 * --cascade=orphan} leaves them behind.
 */
public final class Orphans {

    private Orphans() {}

    /** A cache has no object that only others own, so this is exact for cached objects. */
    public static boolean isOrphan(HasMetadata object) {
        return object.getMetadata().getOwnerReferences().isEmpty();
    }

    /** The lock or node set that the labels name, if they have this value of {@link Labels#NAME}. */
    static Set<ResourceID> namedOwner(HasMetadata orphan, String kind) {
        Map<String, String> labels = orphan.getMetadata().getLabels();
        String owner = labels.get(Labels.INSTANCE);
        return owner != null && kind.equals(labels.get(Labels.NAME))
                ? Set.of(new ResourceID(owner, orphan.getMetadata().getNamespace()))
                : Set.of();
    }

    /** Backup tools add labels of their own. An object in a backup rarely has the label that excludes it. */
    static boolean hasLabelsOf(HasMetadata orphan, HasMetadata wanted) {
        // A StatefulSet also has its set's podLabels, which may have changed since it lost its owner.
        Map<String, String> labels = new HashMap<>(
                wanted instanceof StatefulSet node
                        ? node.getSpec().getSelector().getMatchLabels()
                        : wanted.getMetadata().getLabels());
        labels.remove(Labels.NO_BACKUP);
        return orphan.getMetadata().getLabels().entrySet().containsAll(labels.entrySet());
    }

    /**
     * Takes the fields of an object from the tool that restored it, because server-side apply never removes a field that
     * another manager has. Also removes the reference to an earlier owner of the same name.
     *
     * @param found as cached; the API server refuses the change if the object has changed since
     */
    static <R extends HasMetadata> R takeFields(KubernetesClient client, R found, String manager) {
        Map<String, Object> fields = new HashMap<>();
        // The API server drops an entry without fields.
        fields.put("f:metadata", Map.of("f:labels", Map.of("f:" + Labels.MANAGED_BY, Map.of())));
        if (found instanceof EndpointSlice) {
            // A slice without a holder is applied without these lists, and would keep the restored addresses.
            fields.putAll(Map.of("f:endpoints", Map.of(), "f:ports", Map.of()));
        }
        var entry = object(
                "manager",
                manager,
                "operation",
                "Apply",
                "apiVersion",
                found.getApiVersion(),
                "fieldsType",
                "FieldsV1",
                "fieldsV1",
                fields);
        var earlierOwners = found.getMetadata().getOwnerReferences().stream()
                .map(owner -> object("$patch", "delete", "uid", owner.getUid()))
                .toList();
        var metadata = object(
                "resourceVersion", found.getMetadata().getResourceVersion(),
                "managedFields", List.of(entry),
                "ownerReferences", earlierOwners);
        return client.resource(found)
                .patch(PatchContext.of(PatchType.STRATEGIC_MERGE), Json.text(object("metadata", metadata)));
    }
}
