package dev.holdfast.operator.nodeset.redis;

import dev.holdfast.contract.SidecarFiles;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.redlock.redis.NodeUser;
import dev.holdfast.redlock.redis.NodeUser.Rights;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.SecretBuilder;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * What the nodes of a set read when they start. The nodes' Secret is the record of their users.
 *
 * @param password of the operator's own user
 * @param users all other users
 * @param functions the file with the nodes' functions, in Base64; empty if sidecars send scripts
 * @param tls the CA and the nodes' certificate, if the nodes use TLS
 */
public record NodeFiles(String password, List<NodeUser> users, String functions, Optional<Tls> tls) {

    public static final String AUTHORITIES = SidecarFiles.NODE_AUTHORITY;
    public static final String USERS = "users.acl";
    public static final String FUNCTIONS = "functions.rdb";
    public static final String CERTIFICATE = "tls.crt";
    public static final String KEY = "tls.key";

    /** Nodes do not mount it. */
    private static final String PASSWORD = "operator-password";

    private static final String OPERATOR = "operator";
    private static final String TRUSTED_SINCE = "holdfast.dev/trusted-since";
    private static final int PASSWORD_BYTES = 32;

    public NodeFiles {
        users = List.copyOf(users);
    }

    /**
     * Certificates and keys as PEM.
     *
     * @param texts by file: {@code ca.crt}, {@code ca.key}, {@code tls.crt}, {@code tls.key}
     * @param trustedSince since when the Secrets of all sidecars have these CAs
     */
    public record Tls(Map<String, String> texts, Instant trustedSince) {
        public Tls {
            texts = Map.copyOf(texts);
        }

        public String authorities() {
            return texts.getOrDefault(AUTHORITIES, "");
        }

        public static Tls read(Secret secret) {
            Map<String, String> texts = new TreeMap<>();
            secret.getData().keySet().forEach(key -> texts.put(key, SecretStore.value(secret, key)));
            return new Tls(texts, SecretStore.instant(secret, TRUSTED_SINCE).orElse(Instant.EPOCH));
        }

        public Secret secret(NodeSetNames names) {
            return SecretStore.secret(names.set(), names.namespace(), names.certificates(), texts)
                    .editMetadata()
                    .addToAnnotations(TRUSTED_SINCE, trustedSince.toString())
                    .endMetadata()
                    .build();
        }

        /** Keeps the keys out of logs. */
        @Override
        public String toString() {
            return "Tls[" + trustedSince + ']';
        }
    }

    /**
     * Reads the nodes' Secret. Creates a password if it is missing. The nodes do not know the new password, so the
     * operator replaces them.
     */
    public static NodeFiles read(Optional<Secret> nodes) {
        String password =
                nodes.map(secret -> SecretStore.value(secret, PASSWORD)).orElse("");
        List<NodeUser> users =
                nodes.map(secret -> NodeUser.parse(SecretStore.value(secret, USERS))).orElse(List.of()).stream()
                        .filter(user -> user.rights() != Rights.EVERYTHING)
                        .toList();
        String functions =
                nodes.map(Secret::getData).map(data -> data.get(FUNCTIONS)).orElse("");
        return new NodeFiles(password.isEmpty() ? newPassword() : password, users, functions, Optional.empty());
    }

    /** False for a Secret that somebody has emptied. */
    public static boolean isIntact(Secret nodes) {
        return nodes.getData().keySet().containsAll(List.of(PASSWORD, USERS));
    }

    /** The same with other users and functions. */
    public NodeFiles with(List<NodeUser> otherUsers, String otherFunctions) {
        return new NodeFiles(password, otherUsers, otherFunctions, tls);
    }

    /** The Secret that nodes mount. */
    public Secret nodes(RedisNodeSet set) {
        NodeSetNames names = NodeSetNames.of(set);
        SecretBuilder secret = SecretStore.secret(
                names.set(),
                names.namespace(),
                names.nodeFiles(),
                Map.of(
                        PASSWORD,
                        password,
                        USERS,
                        NodeUser.file(allUsers()),
                        RedisConfiguration.FILE,
                        RedisConfiguration.text(set.getSpec())));
        if (!functions.isEmpty()) {
            secret.addToData(FUNCTIONS, functions);
        }
        // A copy in case the Secret with the certificates is lost. Nodes do not read it.
        tls.ifPresent(files -> secret.addToData(AUTHORITIES, SecretStore.encode(files.authorities())));
        return secret.build();
    }

    public List<NodeUser> allUsers() {
        List<NodeUser> all = new ArrayList<>(users);
        all.addFirst(operator());
        return all;
    }

    private NodeUser operator() {
        return new NodeUser(OPERATOR, Rights.EVERYTHING, "", List.of(NodeUser.hash(password)));
    }

    /** What the operator logs in with. */
    public NodeClient.Credentials credentials() {
        return new NodeClient.Credentials(
                OPERATOR, password, tls.map(Tls::authorities).orElse(""));
    }

    /** The same from the nodes' Secret, of which a cache may have no more than these values. */
    public static NodeClient.Credentials credentials(Secret nodes) {
        return new NodeClient.Credentials(
                OPERATOR, SecretStore.value(nodes, PASSWORD), SecretStore.value(nodes, AUTHORITIES));
    }

    /** A hash of the secrets that a running node cannot load. If it changes, the nodes are replaced. */
    public String fingerprint() {
        return NodeUser.hash(
                password + tls.map(files -> files.texts().get(CERTIFICATE)).orElse(""));
    }

    public static String newPassword() {
        byte[] bytes = new byte[PASSWORD_BYTES];
        new SecureRandom().nextBytes(bytes);
        return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
    }

    /** Keeps the password out of logs. */
    @Override
    public String toString() {
        return "NodeFiles" + users.stream().map(NodeUser::name).toList();
    }
}
