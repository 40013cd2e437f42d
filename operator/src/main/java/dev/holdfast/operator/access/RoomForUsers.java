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
 * Decides which new namespaces fit into the Secret with the users of the cluster's Redis. If the API server refused that
 * Secret for its size, the operator could change the nodes for no namespace. So each user has room for the second
 * password that it gets during a change.
 */
final class RoomForUsers {

    /** The limit of Kubernetes for the data of a Secret, in bytes. */
    private static final int SECRET = 1 << 20;
    /** For the configuration, the CAs, the functions of later versions, and the third passwords of a few users. */
    private static final int RESERVE = 48 << 10;

    private static final int PASSWORDS = 2;
    private static final String ANY_HASH = NodeUser.hash("");
    private static final String ANY_UID = new UUID(0, 0).toString();
    private static final int WITHOUT_USERS = NodeUser.file(List.of()).length();

    private RoomForUsers() {}

    /** The namespaces whose new users fit beside those in the files. Earlier ones get the room first. */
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

    /** Whether the API server accepts so much data. */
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
