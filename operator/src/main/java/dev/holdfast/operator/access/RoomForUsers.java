package dev.holdfast.operator.access;

import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.redlock.redis.NodeUser;
import dev.holdfast.redlock.redis.NodeUser.Rights;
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
final class RoomForUsers {

    /** Kubernetes' size limit for the data of a Secret. */
    private static final int SECRET = 1 << 20;
    /**
     * Space reserved for the Redis configuration, the CAs, the functions of later versions, and the third passwords of
     * a few users.
     */
    private static final int RESERVE = 48 << 10;

    private static final int PASSWORDS = 2;
    private static final String ANY_HASH = NodeUser.hash("");
    private static final String ANY_UID = new UUID(0, 0).toString();
    private static final int WITHOUT_USERS = NodeUser.file(List.of()).length();

    private RoomForUsers() {}

    /** Returns the namespaces whose new users fit beside the existing ones. Namespaces earlier in the list go first. */
    static List<String> fitting(NodeFiles files, List<String> namespaces) {
        int room = SECRET
                - RESERVE
                - Base64.getDecoder().decode(files.functions()).length
                - files.users().stream().mapToInt(RoomForUsers::size).sum();
        List<String> fitting = new ArrayList<>();
        for (String namespace : namespaces) {
            int size = size(new NodeUser(NodeSetSecrets.NAMESPACE + namespace, Rights.FUNCTIONS, ANY_UID, List.of()));
            if (size <= room) {
                room -= size;
                fitting.add(namespace);
            }
        }
        return fitting;
    }

    /** Whether the Secret's data is within the API server's size limit. */
    static boolean fits(Secret secret) {
        return secret.getData().values().stream()
                        .mapToInt(base64 -> base64.length() / 4 * 3)
                        .sum()
                <= SECRET;
    }

    private static int size(NodeUser user) {
        List<String> hashes =
                Collections.nCopies(Math.max(PASSWORDS, user.passwordHashes().size()), ANY_HASH);
        NodeUser changing = new NodeUser(user.name(), user.rights(), user.uid(), hashes);
        return NodeUser.file(List.of(changing)).length() - WITHOUT_USERS;
    }
}
