package dev.holdfast.operator.access;

import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.redlock.internal.admin.NodeUser;
import dev.holdfast.redlock.internal.admin.NodeUser.Rights;
import io.fabric8.kubernetes.api.model.Secret;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.UUID;

/**
 * Decides which new namespaces fit into the Secret that holds the ACL users of the cluster's Redis. If the API server
 * rejected that Secret for its size, the operator could not update the Redis nodes for any namespace. So space is
 * reserved for the second password that each user has during a rotation.
 */
final class AclCapacity {

    /** Kubernetes' size limit for the data of a Secret. */
    private static final int MAX_SECRET_BYTES = 1 << 20;
    /**
     * Space in the Secret that namespaces may not use. It is reserved for the Redis configuration, the CAs, the Redis
     * functions of later versions, and the few users that have a third password during a rotation.
     */
    private static final int SECRET_HEADROOM_BYTES = 48 << 10;

    private static final int RESERVED_PASSWORDS_PER_USER = 2;
    private static final String PLACEHOLDER_HASH = NodeUser.hash("");
    private static final String PLACEHOLDER_UID = new UUID(0, 0).toString();
    private static final int EMPTY_ACL_FILE_BYTES = NodeUser.file(List.of()).length();

    private AclCapacity() {}

    /** Returns the namespaces whose new users fit beside the existing ones. Namespaces earlier in the list go first. */
    static List<String> namespacesThatFit(NodeFiles files, List<String> namespaces) {
        int freeBytes = MAX_SECRET_BYTES
                - SECRET_HEADROOM_BYTES
                - Base64.getDecoder().decode(files.functionsFileBase64()).length
                - files.users().stream()
                        .mapToInt(AclCapacity::aclBytesReservedFor)
                        .sum();
        List<String> fitting = new ArrayList<>();
        for (String namespace : namespaces) {
            int size = aclBytesReservedFor(new NodeUser(
                    NodeSetSecrets.NAMESPACE_USER_PREFIX + namespace, Rights.FUNCTIONS, PLACEHOLDER_UID, List.of()));
            if (size <= freeBytes) {
                freeBytes -= size;
                fitting.add(namespace);
            }
        }
        return fitting;
    }

    /** Whether the Secret's data is within the API server's size limit. */
    static boolean isWithinSizeLimit(Secret secret) {
        return secret.getData().values().stream()
                        .mapToInt(base64 -> base64.length() / 4 * 3)
                        .sum()
                <= MAX_SECRET_BYTES;
    }

    private static int aclBytesReservedFor(NodeUser user) {
        List<String> hashes = Collections.nCopies(
                Math.max(RESERVED_PASSWORDS_PER_USER, user.passwordHashes().size()), PLACEHOLDER_HASH);
        NodeUser changing = new NodeUser(user.name(), user.rights(), user.uid(), hashes);
        return NodeUser.file(List.of(changing)).length() - EMPTY_ACL_FILE_BYTES;
    }
}
