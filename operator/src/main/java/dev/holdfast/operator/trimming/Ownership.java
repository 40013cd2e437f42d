package dev.holdfast.operator.trimming;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.Labels;
import java.util.regex.Pattern;

/**
 * Recognizes the objects that the operator works with. Everybody can put its labels on any number of other objects, and
 * those get no place in a cache.
 */
final class Ownership {

    private static final String PREFIX = "holdfast-";

    /** How the names of a set's objects end, after the name of the set. */
    private static final Pattern OF_A_SET = Pattern.compile("|-\\d|-\\d-ip|-credentials|-nodes|-backup|-tls");

    private static final Pattern OF_A_NODE = Pattern.compile("-\\d");
    private static final Pattern OF_A_NODE_POD = Pattern.compile("-\\d-0");

    private Ownership() {}

    /** Whether the owner is a lock or a node set that may have an object of this name. */
    static boolean fits(JsonNode owner, JsonNode resource) {
        String name = name(resource);
        String of = owner.path("name").asText();
        return isLock(owner)
                ? name.equals(PodContract.lockObject(of)) || name.equals("holdfast-lock-" + of) // The latter: format 0.
                : is(owner, RedisNodeSet.KIND) && isNamedAfter(of, OF_A_SET, name);
    }

    /** Users choose the name of a lock's Service, and so of its EndpointSlices. */
    static boolean fitsOrIsLock(JsonNode owner, JsonNode resource) {
        return isLock(owner) || fits(owner, resource);
    }

    static boolean isLock(JsonNode owner) {
        return is(owner, DistributedLock.KIND);
    }

    private static boolean is(JsonNode owner, String kind) {
        return owner.path("kind").asText().equals(kind)
                && owner.path("apiVersion").asText().equals(DistributedLock.API_VERSION);
    }

    /** Missing if the trimmed object has no owner. */
    static JsonNode owner(JsonNode resource) {
        return resource.at("/metadata/ownerReferences/0");
    }

    static boolean hasOwner(JsonNode resource) {
        return !owner(resource).isMissingNode();
    }

    /** The Secret or the RoleBinding of a lock, without its owner. */
    static boolean isOrphanedLockObject(JsonNode resource) {
        return isOrphan(resource, Labels.OF_A_LOCK)
                && name(resource).equals(PodContract.lockObject(label(resource, Labels.INSTANCE)));
    }

    static boolean isOrphanedService(JsonNode service) {
        return isOrphanOfASet(service)
                || (isOrphan(service, Labels.OF_A_LOCK)
                        && label(service, "app.kubernetes.io/component").equals("holder"));
    }

    static boolean isOrphanedSlice(JsonNode slice) {
        return isOrphan(slice, Labels.OF_A_LOCK)
                && label(slice, "endpointslice.kubernetes.io/managed-by").equals("holdfast.dev");
    }

    /** The operator never takes a node with a volume back, because its data may be old or a clone. */
    static boolean isOrphanedNode(JsonNode statefulSet) {
        return isOrphanOfASet(statefulSet)
                && statefulSet.at("/spec/volumeClaimTemplates").isEmpty();
    }

    static boolean isOrphanOfASet(JsonNode resource) {
        return isOrphan(resource, Labels.OF_A_NODE_SET)
                && isNamedAfter(label(resource, Labels.INSTANCE), OF_A_SET, name(resource));
    }

    /** Trimming leaves an empty list of the owners that it drops, and the API server sends no empty list. */
    private static boolean isOrphan(JsonNode resource, String kind) {
        return !resource.path("metadata").has("ownerReferences")
                && label(resource, Labels.NAME).equals(kind);
    }

    private static String label(JsonNode resource, String key) {
        return resource.at("/metadata/labels").path(key).asText();
    }

    /** The credentials of a namespace have no owner, because the cluster's node set is in another namespace. */
    static boolean isClusterCredentials(JsonNode secret) {
        return name(secret).equals(PodContract.CLUSTER_CREDENTIALS);
    }

    static boolean isNamedLikeNode(JsonNode resource) {
        return isNamedAfter(
                resource.at("/metadata/labels").path(Labels.NODE_SET).asText(), OF_A_NODE, name(resource));
    }

    static boolean namesLocksOrIsNode(JsonNode pod) {
        String set = pod.at("/metadata/labels").path(Labels.NODE_SET).asText();
        return pod.at("/metadata/annotations").has(PodContract.LOCKS_ANNOTATION)
                || isNamedAfter(set, OF_A_NODE_POD, name(pod));
    }

    private static boolean isNamedAfter(String set, Pattern end, String name) {
        return name.startsWith(PREFIX + set)
                && end.matcher(name.substring(PREFIX.length() + set.length())).matches();
    }

    /** The API server writes the name before the owners and before the data. */
    static String name(JsonNode resource) {
        return resource.at("/metadata/name").asText();
    }
}
