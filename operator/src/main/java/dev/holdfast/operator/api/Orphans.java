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
 * Recognizes and adopts orphans: objects with the operator's labels but no owner reference. Backup tools restore
 * objects like that, and {@code kubectl delete --cascade=orphan} leaves them behind.
 */
public final class Orphans {

    private Orphans() {}

    /**
     * Whether an object has no owner reference.
     *
     * <p>The operator's client strips references to owners other than locks and node sets from API responses. That
     * cannot make a cached object look like an orphan, because an object that has only such owners is never cached.
     */
    public static boolean isOrphan(HasMetadata object) {
        return object.getMetadata().getOwnerReferences().isEmpty();
    }

    /**
     * Returns the lock or node set that an orphan's labels name as its owner. Empty unless its label
     * {@link Labels#NAME} equals {@code appName}.
     */
    static Set<ResourceID> ownerFromLabels(HasMetadata orphan, String appName) {
        Map<String, String> labels = orphan.getMetadata().getLabels();
        String owner = labels.get(Labels.INSTANCE);
        return owner != null && appName.equals(labels.get(Labels.NAME))
                ? Set.of(new ResourceID(owner, orphan.getMetadata().getNamespace()))
                : Set.of();
    }

    /**
     * Whether an orphan has all identifying labels of the desired object. Extra labels are ignored, because backup
     * tools add their own. The label that excludes an object from backups is ignored too, because a restored object
     * rarely has it.
     */
    static boolean hasLabelsOf(HasMetadata orphan, HasMetadata wanted) {
        // For a StatefulSet, compare only the selector. Its labels include the set's podLabels, which may have changed
        // since it lost its owner.
        Map<String, String> labels = new HashMap<>(
                wanted instanceof StatefulSet node
                        ? node.getSpec().getSelector().getMatchLabels()
                        : wanted.getMetadata().getLabels());
        labels.remove(Labels.EXCLUDE_FROM_BACKUP);
        return orphan.getMetadata().getLabels().entrySet().containsAll(labels.entrySet());
    }

    /**
     * Takes over the managed fields of an object from the tool that restored it, because server-side apply never
     * removes a field that another manager owns. Also removes the reference to an earlier owner of the same name.
     *
     * @param found the cached object; the API server rejects the patch if the object has changed since
     */
    static <R extends HasMetadata> R takeOverManagedFields(KubernetesClient client, R found, String manager) {
        Map<String, Object> fields = new HashMap<>();
        // Take ownership of at least one field, because the API server drops an empty managedFields entry.
        fields.put("f:metadata", Map.of("f:labels", Map.of("f:" + Labels.MANAGED_BY, Map.of())));
        if (found instanceof EndpointSlice) {
            // Take ownership of an EndpointSlice's endpoints and ports too. While a lock has no holder, its
            // EndpointSlice is applied without them, and would otherwise keep the restored addresses.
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
                .patch(PatchContext.of(PatchType.STRATEGIC_MERGE), Json.serialize(object("metadata", metadata)));
    }
}
