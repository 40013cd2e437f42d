package dev.holdfast.operator.trimming;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.Labels;
import java.util.regex.Pattern;

/**
 * Recognizes the objects that the operator manages or reads. Anyone can put the operator's labels on any number of
 * other objects, and those must not be cached.
 */
final class Ownership {

    private static final String NAME_PREFIX = "holdfast-";

    /** Matches the suffixes that the names of a node set's objects have after the set's name. */
    private static final Pattern NODE_SET_OBJECT_SUFFIX =
            Pattern.compile("|-\\d|-\\d-ip|-credentials|-nodes|-backup|-tls");

    private static final Pattern REDIS_NODE_SUFFIX = Pattern.compile("-\\d");
    private static final Pattern REDIS_POD_SUFFIX = Pattern.compile("-\\d-0");

    private Ownership() {}

    /**
     * Whether the owner is a lock or node set, and the object has a name that the operator would use for that owner.
     */
    static boolean isObjectNamedAfterOwner(JsonNode owner, JsonNode resource) {
        String name = name(resource);
        String ownerName = owner.path("name").asText();
        // Stored objects of format 0 have the prefix "holdfast-lock-".
        return isLock(owner)
                ? name.equals(PodContract.lockObject(ownerName)) || name.equals("holdfast-lock-" + ownerName)
                : hasKind(owner, RedisNodeSet.KIND) && isNamedAfter(ownerName, NODE_SET_OBJECT_SUFFIX, name);
    }

    /**
     * Whether the object is owned by a lock, or is owned by a node set and has a name that the operator would use for
     * that set. The name is not checked for a lock, because users choose the names of its Service and thereby of its
     * EndpointSlices.
     */
    static boolean isOwnedByLockOrNamedAfterNodeSet(JsonNode owner, JsonNode resource) {
        return isLock(owner) || isObjectNamedAfterOwner(owner, resource);
    }

    static boolean isLock(JsonNode owner) {
        return hasKind(owner, DistributedLock.KIND);
    }

    private static boolean hasKind(JsonNode owner, String kind) {
        return owner.path("kind").asText().equals(kind)
                && owner.path("apiVersion").asText().equals(DistributedLock.API_VERSION);
    }

    /** Returns the owner reference of a trimmed object, or a missing node if it has none. */
    static JsonNode owner(JsonNode resource) {
        return resource.at("/metadata/ownerReferences/0");
    }

    static boolean hasOwner(JsonNode resource) {
        return !owner(resource).isMissingNode();
    }

    /** Whether this is a lock's Secret or RoleBinding that has lost its owner reference. */
    static boolean isOrphanedLockObject(JsonNode resource) {
        return isOrphan(resource, Labels.LOCK_APP_NAME)
                && name(resource).equals(PodContract.lockObject(label(resource, Labels.INSTANCE)));
    }

    static boolean isOrphanedService(JsonNode service) {
        return isOrphanedNodeSetObject(service)
                || (isOrphan(service, Labels.LOCK_APP_NAME)
                        && label(service, "app.kubernetes.io/component").equals("holder"));
    }

    static boolean isOrphanedEndpointSlice(JsonNode slice) {
        return isOrphan(slice, Labels.LOCK_APP_NAME)
                && label(slice, "endpointslice.kubernetes.io/managed-by").equals("holdfast.dev");
    }

    /**
     * Whether this is a Redis node's StatefulSet that has neither an owner reference nor a persistent volume. The
     * operator never adopts one with a volume, because its data may be stale or cloned.
     */
    static boolean isAdoptableRedisStatefulSet(JsonNode statefulSet) {
        return isOrphanedNodeSetObject(statefulSet)
                && statefulSet.at("/spec/volumeClaimTemplates").isEmpty();
    }

    static boolean isOrphanedNodeSetObject(JsonNode resource) {
        return isOrphan(resource, Labels.NODE_SET_APP_NAME)
                && isNamedAfter(label(resource, Labels.INSTANCE), NODE_SET_OBJECT_SUFFIX, name(resource));
    }

    /**
     * Whether an object's label {@code app.kubernetes.io/name} equals {@code appName}, and it has no
     * {@code ownerReferences} field. An empty list in that field gives false: the API server never sends one, so the
     * object had owners that response trimming has removed.
     */
    private static boolean isOrphan(JsonNode resource, String appName) {
        return !resource.path("metadata").has("ownerReferences")
                && label(resource, Labels.NAME).equals(appName);
    }

    private static String label(JsonNode resource, String key) {
        return resource.at("/metadata/labels").path(key).asText();
    }

    /**
     * Whether this is a namespace's credentials Secret for the cluster's Redis. It has no owner, because the cluster's
     * node set is in another namespace.
     */
    static boolean isClusterRedisCredentialsSecret(JsonNode secret) {
        return name(secret).equals(PodContract.CLUSTER_CREDENTIALS);
    }

    static boolean hasRedisNodeName(JsonNode resource) {
        return isNamedAfter(
                resource.at("/metadata/labels").path(Labels.NODE_SET).asText(), REDIS_NODE_SUFFIX, name(resource));
    }

    static boolean usesLocksOrIsRedisPod(JsonNode pod) {
        String set = pod.at("/metadata/labels").path(Labels.NODE_SET).asText();
        return pod.at("/metadata/annotations").has(PodContract.LOCKS_ANNOTATION)
                || isNamedAfter(set, REDIS_POD_SUFFIX, name(pod));
    }

    private static boolean isNamedAfter(String set, Pattern suffix, String name) {
        return name.startsWith(NAME_PREFIX + set)
                && suffix.matcher(name.substring(NAME_PREFIX.length() + set.length()))
                        .matches();
    }

    /**
     * Returns the object's name. Trimming rules may call this on a partly parsed object, because the API server
     * serializes the name before {@code ownerReferences} and {@code data}.
     */
    static String name(JsonNode resource) {
        return resource.at("/metadata/name").asText();
    }
}
