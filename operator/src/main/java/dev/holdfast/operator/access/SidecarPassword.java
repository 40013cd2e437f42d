package dev.holdfast.operator.access;

import static dev.holdfast.contract.SidecarFiles.PASSWORD;
import static dev.holdfast.contract.SidecarFiles.USERNAME;

import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.redlock.internal.admin.NodeUser;
import io.fabric8.kubernetes.api.model.Secret;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * A Redis user of a node set, and the password that its sidecars read from a Secret.
 *
 * <p>In a rotation, the Redis nodes accept the new password before it is written to the Secret. They reject the old one
 * only after kubelets have had time to propagate the new one to all pods. So sidecars always have a valid password, and
 * no Redis node restarts.
 *
 * @param user the user as the Redis nodes know it
 * @param secret the current Secret of the sidecars; empty if there is none
 * @param password the password that is in the Secret now, or will be after the next write; empty if there is none
 * @param rotationRequestId the value of the rotation annotation that led to this password; empty if there was none
 * @param passwordWrittenAt when the password was written to the Secret
 */
record SidecarPassword(
        NodeUser user, Optional<Secret> secret, String password, String rotationRequestId, Instant passwordWrittenAt) {

    private static final String ROTATION_REQUEST_ANNOTATION = "holdfast.dev/rotate-credentials";
    /** The data key under which a Secret of format 0 stores the rotation request. */
    private static final String FORMAT_0_ROTATION_REQUEST_KEY = "rotation";

    private static final String PASSWORD_SINCE_ANNOTATION = "holdfast.dev/password-since";
    /**
     * Maximum number of valid passwords per user: the current one, its replacement, and one more in case the Secret was
     * lost in between.
     */
    private static final int MAX_PASSWORDS = 3;

    static SidecarPassword read(NodeUser user, Optional<Secret> secret) {
        return new SidecarPassword(
                user,
                secret,
                secret.map(it -> SecretStore.decodedValue(it, PASSWORD)).orElse(""),
                secret.map(SidecarPassword::rotationRequestId).orElse(""),
                secret.flatMap(it -> SecretStore.instantAnnotation(it, PASSWORD_SINCE_ANNOTATION))
                        .orElse(Instant.EPOCH));
    }

    /** Returns a copy that ignores the password in the Secret, so that the Redis nodes never accept it. */
    SidecarPassword withoutPassword() {
        return new SidecarPassword(user, secret, "", rotationRequestId, passwordWrittenAt);
    }

    private static String rotationRequestId(Secret secret) {
        return secret.getMetadata().getAnnotations().containsKey(ROTATION_REQUEST_ANNOTATION)
                ? SecretStore.annotationOrEmpty(secret, ROTATION_REQUEST_ANNOTATION)
                : SecretStore.decodedValue(secret, FORMAT_0_ROTATION_REQUEST_KEY);
    }

    /**
     * Advances the password rotation by one step, and returns the new state. Usually nothing changes.
     *
     * @param requestedRotation the value of the rotation annotation; each new value requests a rotation, an empty one does not
     * @param propagationTimeout how long kubelets may take to propagate a changed Secret to pods
     */
    SidecarPassword advanceRotation(String requestedRotation, Instant now, Duration propagationTimeout) {
        List<String> hashes = user.passwordHashes();
        boolean isAccepted = !password.isEmpty() && (hashes.isEmpty() || hashes.contains(NodeUser.hash(password)));
        // Postpone a rotation while the user has the maximum number of passwords, because it would remove a password
        // that some sidecars may have just received.
        boolean isDue = !requestedRotation.isEmpty()
                && !requestedRotation.equals(rotationRequestId)
                && hashes.size() < MAX_PASSWORDS;
        if (!isAccepted || isDue) {
            return withNewPassword(requestedRotation, now);
        }
        // Use the absolute value, so that a write time in the distant future also counts as propagated. That time is
        // stored in the Secret, where users of the namespace could otherwise edit it to keep the old password valid.
        boolean hasPropagated = Duration.between(passwordWrittenAt, now).abs().compareTo(propagationTimeout) >= 0;
        return hashes.isEmpty() || hasPropagated
                ? new SidecarPassword(
                        userWithPasswordHashes(List.of(NodeUser.hash(password))),
                        secret,
                        password,
                        rotationRequestId,
                        passwordWrittenAt)
                : this;
    }

    private SidecarPassword withNewPassword(String requestedRotation, Instant now) {
        String next = NodeFiles.newPassword();
        // If the stored ACL users were lost, keep accepting the password in the sidecars' Secret, because they still
        // use it.
        List<String> known = user.passwordHashes().isEmpty() && !password.isEmpty()
                ? List.of(NodeUser.hash(password))
                : user.passwordHashes();
        List<String> hashes =
                new ArrayList<>(known.stream().limit(MAX_PASSWORDS - 1).toList());
        hashes.add(NodeUser.hash(next));
        return new SidecarPassword(userWithPasswordHashes(hashes), secret, next, requestedRotation, now);
    }

    private NodeUser userWithPasswordHashes(List<String> hashes) {
        return new NodeUser(user.name(), user.rights(), user.uid(), hashes);
    }

    /** Whether the Secret exists and still holds a different password. */
    boolean differsFromSecret() {
        return secret.filter(it -> !SecretStore.decodedValue(it, PASSWORD).equals(password))
                .isPresent();
    }

    /** Builds the desired credentials Secret with this password. */
    Secret desiredSecret(String set, String namespace, String name, String caBundle) {
        Map<String, String> texts = new TreeMap<>(Map.of(USERNAME, user.name(), PASSWORD, password));
        if (!caBundle.isEmpty()) {
            texts.put(NodeFiles.CA_FILE, caBundle);
        }
        return SecretStore.secretBuilder(set, namespace, name, texts)
                .editMetadata()
                .addToAnnotations(ROTATION_REQUEST_ANNOTATION, rotationRequestId)
                .addToAnnotations(PASSWORD_SINCE_ANNOTATION, passwordWrittenAt.toString())
                .endMetadata()
                .build();
    }

    /** Keeps the password out of logs. */
    @Override
    public String toString() {
        return "SidecarPassword[" + user.name() + ']';
    }
}
