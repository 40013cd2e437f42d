package dev.holdfast.operator.nodeset.redis;

import dev.holdfast.contract.SidecarFiles;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.redlock.internal.admin.NodeUser;
import dev.holdfast.redlock.internal.admin.NodeUser.Rights;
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
 * The ACL users, Redis functions and certificates that a set's Redis nodes load at startup. The Secret that stores them
 * is the source of truth for the users.
 *
 * @param operatorPassword the password of the operator's own ACL user
 * @param users all other ACL users
 * @param functionsFileBase64 the file with the nodes' functions, in Base64; empty if sidecars send scripts
 * @param tls the CA and the nodes' certificate, if the nodes use TLS
 */
public record NodeFiles(String operatorPassword, List<NodeUser> users, String functionsFileBase64, Optional<Tls> tls) {

    public static final String CA_FILE = SidecarFiles.NODE_AUTHORITY;
    public static final String ACL_FILE = "users.acl";
    public static final String FUNCTIONS_FILE = "functions.rdb";
    public static final String CERTIFICATE_FILE = "tls.crt";
    public static final String PRIVATE_KEY_FILE = "tls.key";

    /** The Secret key of the operator's password. Redis pods do not mount this key. */
    private static final String OPERATOR_PASSWORD_KEY = "operator-password";

    private static final String OPERATOR_USERNAME = "operator";
    private static final String TRUSTED_SINCE_ANNOTATION = "holdfast.dev/trusted-since";
    private static final int PASSWORD_BYTES = 32;

    public NodeFiles {
        users = List.copyOf(users);
    }

    /**
     * The TLS certificates and private keys of a node set.
     *
     * @param pemFiles the PEM contents by file name: {@code ca.crt}, {@code ca.key}, {@code tls.crt}, {@code tls.key}
     * @param distributedToSidecarsAt since when the Secrets of all sidecars have contained these CAs
     */
    public record Tls(Map<String, String> pemFiles, Instant distributedToSidecarsAt) {
        public Tls {
            pemFiles = Map.copyOf(pemFiles);
        }

        public String caBundle() {
            return pemFiles.getOrDefault(CA_FILE, "");
        }

        public static Tls read(Secret secret) {
            Map<String, String> pemFiles = new TreeMap<>();
            secret.getData().keySet().forEach(key -> pemFiles.put(key, SecretStore.decodedValue(secret, key)));
            return new Tls(
                    pemFiles,
                    SecretStore.instantAnnotation(secret, TRUSTED_SINCE_ANNOTATION)
                            .orElse(Instant.EPOCH));
        }

        public Secret toSecret(NodeSetNames names) {
            return SecretStore.secretBuilder(names.setName(), names.namespace(), names.tlsSecretName(), pemFiles)
                    .editMetadata()
                    .addToAnnotations(TRUSTED_SINCE_ANNOTATION, distributedToSidecarsAt.toString())
                    .endMetadata()
                    .build();
        }

        /** Omits the private keys, so that they are never logged. */
        @Override
        public String toString() {
            return "Tls[" + distributedToSidecarsAt + ']';
        }
    }

    /**
     * Parses the Redis nodes' Secret. If the operator's password is missing, a new one is generated. Redis pods that
     * are already running do not accept the new password, so the operator then has to replace them.
     */
    public static NodeFiles read(Optional<Secret> nodeFilesSecret) {
        String password = nodeFilesSecret
                .map(secret -> SecretStore.decodedValue(secret, OPERATOR_PASSWORD_KEY))
                .orElse("");
        List<NodeUser> users =
                nodeFilesSecret
                        .map(secret -> NodeUser.parse(SecretStore.decodedValue(secret, ACL_FILE)))
                        .orElse(List.of())
                        .stream()
                        .filter(user -> user.rights() != Rights.EVERYTHING)
                        .toList();
        String functions = nodeFilesSecret
                .map(Secret::getData)
                .map(data -> data.get(FUNCTIONS_FILE))
                .orElse("");
        return new NodeFiles(password.isEmpty() ? newPassword() : password, users, functions, Optional.empty());
    }

    /** Whether the Secret still has the operator's password and the ACL file. False if someone has emptied it. */
    public static boolean hasRequiredKeys(Secret nodeFilesSecret) {
        return nodeFilesSecret.getData().keySet().containsAll(List.of(OPERATOR_PASSWORD_KEY, ACL_FILE));
    }

    /** Returns a copy with the given users and functions. */
    public NodeFiles withUsersAndFunctions(List<NodeUser> newUsers, String newFunctionsFileBase64) {
        return new NodeFiles(operatorPassword, newUsers, newFunctionsFileBase64, tls);
    }

    /** Builds the Secret that the Redis pods mount. */
    public Secret toSecret(RedisNodeSet set) {
        NodeSetNames names = NodeSetNames.of(set);
        SecretBuilder secret = SecretStore.secretBuilder(
                names.setName(),
                names.namespace(),
                names.nodeFilesSecretName(),
                Map.of(
                        OPERATOR_PASSWORD_KEY,
                        operatorPassword,
                        ACL_FILE,
                        NodeUser.file(allUsers()),
                        RedisConfiguration.FILE_NAME,
                        RedisConfiguration.render(set.getSpec())));
        if (!functionsFileBase64.isEmpty()) {
            secret.addToData(FUNCTIONS_FILE, functionsFileBase64);
        }
        // Keep a copy of the CA in case the certificate Secret is lost. Redis does not read it.
        tls.ifPresent(files -> secret.addToData(CA_FILE, SecretStore.encodeBase64(files.caBundle())));
        return secret.build();
    }

    public List<NodeUser> allUsers() {
        List<NodeUser> all = new ArrayList<>(users);
        all.addFirst(operatorUser());
        return all;
    }

    private NodeUser operatorUser() {
        return new NodeUser(OPERATOR_USERNAME, Rights.EVERYTHING, "", List.of(NodeUser.hash(operatorPassword)));
    }

    /** Returns the operator's credentials for the Redis nodes. */
    public NodeClient.Credentials credentials() {
        return new NodeClient.Credentials(
                OPERATOR_USERNAME, operatorPassword, tls.map(Tls::caBundle).orElse(""));
    }

    /**
     * Reads the operator's credentials from the Redis nodes' Secret. It also works on a cached Secret that has been
     * trimmed to these values.
     */
    public static NodeClient.Credentials credentials(Secret nodeFilesSecret) {
        return new NodeClient.Credentials(
                OPERATOR_USERNAME,
                SecretStore.decodedValue(nodeFilesSecret, OPERATOR_PASSWORD_KEY),
                SecretStore.decodedValue(nodeFilesSecret, CA_FILE));
    }

    /**
     * Returns a hash of the operator's password and the server certificate, which a running Redis node cannot reload. A
     * change triggers a rolling update.
     */
    public String hashOfSettingsRequiringRestart() {
        return NodeUser.hash(operatorPassword
                + tls.map(files -> files.pemFiles().get(CERTIFICATE_FILE)).orElse(""));
    }

    public static String newPassword() {
        byte[] bytes = new byte[PASSWORD_BYTES];
        new SecureRandom().nextBytes(bytes);
        return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
    }

    /** Omits the password, so that it is never logged. */
    @Override
    public String toString() {
        return "NodeFiles" + users.stream().map(NodeUser::name).toList();
    }
}
