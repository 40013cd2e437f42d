package dev.holdfast.operator.api;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import io.fabric8.kubernetes.api.model.HasMetadata;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The RBAC permission that the operator needs to adopt the {@linkplain Orphans orphaned objects} of one resource on
 * OpenShift. There, only a user who may delete an object may change its owner. RBAC can restrict that permission only
 * by object names, which the chart cannot know.
 *
 * @param resourceTypes the comma-separated resource types, in the form that kubectl accepts
 */
public record AdoptionPermission(
        HasMetadata owner, String resourceTypes, List<String> objectNames, String operatorNamespace) {

    public static AdoptionPermission requiredFor(DistributedLock lock, String operatorNamespace) {
        return new AdoptionPermission(
                lock,
                "secrets",
                List.of(PodContract.lockObject(lock.getMetadata().getName())),
                operatorNamespace);
    }

    public static AdoptionPermission requiredFor(RedisNodeSet set, String operatorNamespace) {
        NodeSetNames names = NodeSetNames.of(set);
        Stream<String> nodes =
                IntStream.range(0, NodeSetNames.addresses(set).size()).mapToObj(names::nodeName);
        Stream<String> others = Stream.of(
                names.disruptionBudgetAndNetworkPolicyName(),
                names.nodeFilesSecretName(),
                names.backupSecretName(),
                names.credentialsSecretName(),
                names.tlsSecretName());
        return new AdoptionPermission(
                set,
                "secrets,statefulsets.apps,poddisruptionbudgets.policy,networkpolicies.networking.k8s.io",
                Stream.concat(others, nodes).toList(),
                operatorNamespace);
    }

    /**
     * Whether an error message of the API server says that this permission is missing. It matches the text, because the
     * admission plugin OwnerReferencesPermissionEnforcement gives no machine-readable reason.
     */
    static boolean isMissingAccordingTo(String errorMessage) {
        return errorMessage.contains("cannot set an ownerRef on a resource you can't delete");
    }

    /**
     * Returns a message with the kubectl command that grants this permission. The message deliberately omits the two
     * workarounds, which are unsafe. Deleting the orphaned objects would lose the passwords and the data of the Redis
     * nodes. Setting their owner by hand would make the webhook accept a lock's pods before the operator has updated
     * the lock's Secret.
     */
    String grantInstructions() {
        String create = "kubectl -n " + owner.getMetadata().getNamespace() + " create ";
        String role = "holdfast-adopt-" + owner.getSingular() + '-'
                + owner.getMetadata().getName();
        return "this cluster lets the operator adopt only objects that it may delete; it deletes nothing, and this command"
                + " grants the right for these names alone: "
                + create + "role " + role + " --verb=delete --resource=" + resourceTypes
                + objectNames.stream().map(name -> " --resource-name=" + name).collect(Collectors.joining())
                + " && " + create + "rolebinding " + role + " --role=" + role
                + " --serviceaccount=" + operatorNamespace + ":holdfast-operator";
    }
}
