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
 * A user of a set's nodes, and the password that its sidecars find in a Secret. Nodes accept a new password before it
 * is in the Secret. They refuse the old one only after kubelets have had time to bring the new one to all pods. So
 * sidecars always have a valid password, and no node restarts.
 *
 * @param user as nodes know it
 * @param secret the present Secret of the sidecars; empty if there is none
 * @param password in the Secret now, or after the next write; empty if there is none
 * @param request the request that led to this password; empty if there was none
 * @param since when the Secret got the password
 */
record SidecarPassword(NodeUser user, Optional<Secret> secret, String password, String request, Instant since) {

    private static final String REQUEST = "holdfast.dev/rotate-credentials";
    /** The request in the data of a Secret of format 0. */
    private static final String FORMER_REQUEST = "rotation";

    private static final String SINCE = "holdfast.dev/password-since";
    /** The present password, its replacement, and one more if the Secret was lost in between. */
    private static final int MOST_PASSWORDS = 3;

    static SidecarPassword read(NodeUser user, Optional<Secret> secret) {
        return new SidecarPassword(
                user,
                secret,
                secret.map(it -> SecretStore.value(it, PASSWORD)).orElse(""),
                secret.map(SidecarPassword::request).orElse(""),
                secret.flatMap(it -> SecretStore.instant(it, SINCE)).orElse(Instant.EPOCH));
    }

    /** Ignores the password in the Secret, so that nodes never accept it. */
    SidecarPassword withoutPassword() {
        return new SidecarPassword(user, secret, "", request, since);
    }

    private static String request(Secret secret) {
        return secret.getMetadata().getAnnotations().containsKey(REQUEST)
                ? SecretStore.annotation(secret, REQUEST)
                : SecretStore.value(secret, FORMER_REQUEST);
    }

    /**
     * The next state of this login. Usually it does not change.
     *
     * @param asked the request for a new password; each new value is a request, an empty value is none
     * @param propagation how long kubelets may take to bring a changed Secret to pods
     */
    SidecarPassword next(String asked, Instant now, Duration propagation) {
        List<String> hashes = user.passwordHashes();
        boolean isAccepted = !password.isEmpty() && (hashes.isEmpty() || hashes.contains(NodeUser.hash(password)));
        // Another password would replace one that some sidecars may have just received.
        boolean isDue = !asked.isEmpty() && !asked.equals(request) && hashes.size() < MOST_PASSWORDS;
        if (!isAccepted || isDue) {
            return withNewPassword(asked, now);
        }
        // The time may also lie in the future, because users of the namespace can change it in the Secret.
        boolean isEverywhere = Duration.between(since, now).abs().compareTo(propagation) >= 0;
        return hashes.isEmpty() || isEverywhere
                ? new SidecarPassword(accepting(List.of(NodeUser.hash(password))), secret, password, request, since)
                : this;
    }

    private SidecarPassword withNewPassword(String asked, Instant now) {
        String next = NodeFiles.newPassword();
        // If the record of the users was lost, the sidecars still have the password of their Secret.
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

    /** Whether there is a Secret that still has another password. */
    boolean isNew() {
        return secret.filter(it -> !SecretStore.value(it, PASSWORD).equals(password))
                .isPresent();
    }

    /** The Secret with this password. */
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
