package dev.holdfast.operator.nodeset.clusters;

import dev.holdfast.contract.SidecarFiles;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.certificates.ServingCertificate.ChainAndKey;
import dev.holdfast.operator.certificates.UserProvidedCa;
import dev.holdfast.operator.certificates.UserProvidedCa.UnusableAuthorityException;
import dev.holdfast.operator.nodeset.external.ExternalCredentialsSecret;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.operator.nodeset.redis.RedisConfiguration;
import dev.holdfast.redlock.internal.admin.NodeUser;
import dev.holdfast.redlock.internal.admin.NodeUser.Rights;
import io.fabric8.kubernetes.api.model.Secret;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Generates the configuration, ACL file and TLS certificate that a {@link LocalNode} loads at startup, from the node
 * set's credentials Secret. The CA's private key is not passed to the node.
 */
final class LocalNodeFiles {

    /**
     * Key in the credentials Secret for an additional password. The Redis node accepts it too, but no client of this
     * cluster logs in with it.
     */
    private static final String SECOND_PASSWORD_KEY = "second-password";

    private static final String CA_PRIVATE_KEY_FILE = "ca.key";

    /**
     * Key in the node's Secret for a random salt. The salt prevents the hash in the pod's annotation from revealing a
     * weak password.
     */
    private static final String SALT_KEY = "salt";

    private static final Pattern USERNAME_PATTERN = Pattern.compile("[A-Za-z0-9:._-]{1,128}");

    private final LocalNode node;
    private final NodeUser user;
    private final Optional<UserProvidedCa> certificateAuthority;

    private LocalNodeFiles(LocalNode node, NodeUser user, Optional<UserProvidedCa> authority) {
        this.node = node;
        this.user = user;
        this.certificateAuthority = authority;
    }

    /** Thrown if a Redis node cannot run with the credentials in the Secret. The message says how to fix them. */
    static final class UnusableCredentialsException extends Exception {
        private static final long serialVersionUID = 1;

        UnusableCredentialsException(String message) {
            super(message);
        }
    }

    static LocalNodeFiles of(LocalNode node, ExternalCredentialsSecret credentialsSecret, Instant now)
            throws UnusableCredentialsException {
        Optional<String> defect = credentialsSecret.validationError();
        if (defect.isPresent() && credentialsSecret.value(SidecarFiles.PASSWORD).isEmpty()) {
            throw new UnusableCredentialsException(defect.get());
        }
        String where = "in Secret " + credentialsSecret.name() + ", ";
        NodeClient.Credentials credentials = credentialsSecret.credentials();
        if (!USERNAME_PATTERN.matcher(credentials.user()).matches()
                || credentials.user().equals("default")) {
            throw new UnusableCredentialsException(where + "write a username of letters, digits, '.', '_', ':' and '-',"
                    + " such as holdfast; the user default is switched off");
        }
        if (credentials.password().isEmpty()) {
            throw new UnusableCredentialsException(where + "the password is empty; write a long random one");
        }
        // Sort the hashes, so that swapping the two passwords does not restart the node.
        List<String> hashes = Stream.of(
                        credentials.password(),
                        credentialsSecret.value(SECOND_PASSWORD_KEY).strip())
                .filter(password -> !password.isEmpty())
                .map(NodeUser::hash)
                .distinct()
                .sorted()
                .toList();
        // The operators log in as this user too. Unless the set is durable, they copy its kept keys between the nodes.
        Rights rights = NodeSetNames.isDurable(node.set()) ? Rights.SCRIPTS : Rights.SCRIPTS_AND_SCAN;
        NodeUser user = new NodeUser(credentials.user(), rights, NodeSetNames.uid(node.set()), hashes);
        try {
            return new LocalNodeFiles(
                    node,
                    user,
                    NodeSetNames.usesTls(node.set())
                            ? Optional.of(UserProvidedCa.read(
                                    credentials.certificateAuthority(),
                                    credentialsSecret.value(CA_PRIVATE_KEY_FILE),
                                    now))
                            : Optional.empty());
        } catch (UnusableAuthorityException e) {
            throw new UnusableCredentialsException(where + e.getMessage());
        }
    }

    /**
     * Writes the node's Secrets, and renews its certificate if that is due.
     *
     * @return a fingerprint of the files, which changes whenever the node must restart to load them
     */
    String write(SecretStore store, Instant now) {
        NodeSetNames names = node.names();
        String certificate = certificateAuthority
                .map(it -> ensureCertificate(it, store, now))
                .orElse("");
        Optional<Secret> before = store.find(names.namespace(), names.nodeFilesSecretName());
        String salt = secretValue(before, SALT_KEY).isEmpty() ? NodeFiles.newPassword() : secretValue(before, SALT_KEY);
        String users = NodeUser.file(List.of(user));
        // The ACL user may not change the node's configuration at run time, so set the connection limit in the file.
        String configuration = RedisConfiguration.render(node.singleNodeSpec()) + "maxclients "
                + RedisConfiguration.maxClients(node.singleNodeSpec()) + '\n';
        write(
                store,
                before,
                names.nodeFilesSecretName(),
                Map.of(RedisConfiguration.FILE_NAME, configuration, NodeFiles.ACL_FILE, users, SALT_KEY, salt));
        // The permission to scan is no reason to restart: a node that lacks it would lose its kept keys in that
        // restart.
        NodeUser withoutScan = new NodeUser(user.name(), Rights.SCRIPTS, user.uid(), user.passwordHashes());
        return NodeUser.hash(salt + configuration + NodeUser.file(List.of(withoutScan)) + certificate);
    }

    /** Returns the CA's expiry time if that is within 30 days. Otherwise empty, and also without TLS. */
    Optional<Instant> imminentCaExpiry(Instant now) {
        return certificateAuthority.flatMap(it -> it.expiryIfNear(now));
    }

    /** Issues or renews the node's certificate if necessary, stores it in its Secret, and returns the PEM chain. */
    private String ensureCertificate(UserProvidedCa signer, SecretStore store, Instant now) {
        NodeSetNames names = node.names();
        Optional<Secret> before = store.find(names.namespace(), names.tlsSecretName());
        ChainAndKey stored = new ChainAndKey(
                secretValue(before, NodeFiles.CERTIFICATE_FILE), secretValue(before, NodeFiles.PRIVATE_KEY_FILE));
        ChainAndKey current = signer.renewIfDue(stored, node.endpoint().host(), now);
        write(
                store,
                before,
                names.tlsSecretName(),
                Map.of(
                        NodeFiles.CA_FILE,
                        signer.certificatePem(),
                        NodeFiles.CERTIFICATE_FILE,
                        current.chain(),
                        NodeFiles.PRIVATE_KEY_FILE,
                        current.key()));
        return current.chain();
    }

    private void write(SecretStore store, Optional<Secret> before, String name, Map<String, String> texts) {
        NodeSetNames names = node.names();
        Secret wanted = SecretStore.secretBuilder(names.setName(), names.namespace(), name, texts)
                .build();
        wanted.addOwnerReference(node.set());
        store.write(before, wanted);
    }

    private static String secretValue(Optional<Secret> secret, String key) {
        return secret.map(it -> SecretStore.decodedValue(it, key)).orElse("");
    }
}
