package dev.holdfast.operator.access;

import static dev.holdfast.contract.SidecarFiles.PASSWORD;
import static dev.holdfast.contract.SidecarFiles.USERNAME;

import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.redlock.redis.NodeUser;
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
 * @param request the value of the rotation annotation that led to this password; empty if there was none
 * @param since when the password was written to the Secret
 */
record SidecarPassword(NodeUser user, Optional<Secret> secret, String password, String request, Instant since) {

    private static final String REQUEST = "holdfast.dev/rotate-credentials";
    /** The data key under which Secrets of compatibility format 0 stored the rotation request. */
    private static final String FORMER_REQUEST = "rotation";

    private static final String SINCE = "holdfast.dev/password-since";
    /**
     * Maximum number of valid passwords per user: the current one, its replacement, and one more in case the Secret was
     * lost in between.
     */
    private static final int MOST_PASSWORDS = 3;

    static SidecarPassword read(NodeUser user, Optional<Secret> secret) {
        return new SidecarPassword(
                user,
                secret,
                secret.map(it -> SecretStore.value(it, PASSWORD)).orElse(""),
                secret.map(SidecarPassword::request).orElse(""),
                secret.flatMap(it -> SecretStore.instant(it, SINCE)).orElse(Instant.EPOCH));
    }

    /** Returns a copy that ignores the password in the Secret, so that the Redis nodes never accept it. */
    SidecarPassword withoutPassword() {
        return new SidecarPassword(user, secret, "", request, since);
    }

    private static String request(Secret secret) {
        return secret.getMetadata().getAnnotations().containsKey(REQUEST)
                ? SecretStore.annotation(secret, REQUEST)
                : SecretStore.value(secret, FORMER_REQUEST);
    }

    /**
     * Advances the password rotation by one step, and returns the new state. Usually nothing changes.
     *
     * @param asked the value of the rotation annotation; each new value requests a rotation, an empty one does not
     * @param propagation how long kubelets may take to propagate a changed Secret to pods
     */
    SidecarPassword next(String asked, Instant now, Duration propagation) {
        List<String> hashes = user.passwordHashes();
        boolean isAccepted = !password.isEmpty() && (hashes.isEmpty() || hashes.contains(NodeUser.hash(password)));
        // Postpone a rotation at the password limit, because it would evict a password that some sidecars may have just
        // received.
        boolean isDue = !asked.isEmpty() && !asked.equals(request) && hashes.size() < MOST_PASSWORDS;
        if (!isAccepted || isDue) {
            return withNewPassword(asked, now);
        }
        // Use the absolute difference, because users of the namespace can set the timestamp in the Secret to the
        // future.
        boolean isEverywhere = Duration.between(since, now).abs().compareTo(propagation) >= 0;
        return hashes.isEmpty() || isEverywhere
                ? new SidecarPassword(accepting(List.of(NodeUser.hash(password))), secret, password, request, since)
                : this;
    }

    private SidecarPassword withNewPassword(String asked, Instant now) {
        String next = NodeFiles.newPassword();
        // If the record of the users was lost, keep accepting the password in the Secret, which the sidecars still use.
        List<String> known = user.passwordHashes().isEmpty() && !password.isEmpty()
                ? List.of(NodeUser.hash(password))
                : user.passwordHashes();
        List<String> hashes =
                new ArrayList<>(known.stream().limit(MOST_PASSWORDS - 1).toList());
        hashes.add(NodeUser.hash(next));
        return new SidecarPassword(accepting(hashes), secret, next, asked, now);
    }

    private NodeUser accepting(List<String> hashes) {
        return new NodeUser(user.name(), user.rights(), user.uid(), hashes);
    }

    /** Whether the Secret exists and still holds a different password. */
    boolean isNew() {
        return secret.filter(it -> !SecretStore.value(it, PASSWORD).equals(password))
                .isPresent();
    }

    /** Builds the desired credentials Secret with this password. */
    Secret wanted(String set, String namespace, String name, String authorities) {
        Map<String, String> texts = new TreeMap<>(Map.of(USERNAME, user.name(), PASSWORD, password));
        if (!authorities.isEmpty()) {
            texts.put(NodeFiles.AUTHORITIES, authorities);
        }
        return SecretStore.secret(set, namespace, name, texts)
                .editMetadata()
                .addToAnnotations(REQUEST, request)
                .addToAnnotations(SINCE, since.toString())
                .endMetadata()
                .build();
    }

    /** Keeps the password out of logs. */
    @Override
    public String toString() {
        return "SidecarPassword[" + user.name() + ']';
    }
}
