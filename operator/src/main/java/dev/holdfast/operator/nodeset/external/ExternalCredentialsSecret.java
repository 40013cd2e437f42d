package dev.holdfast.operator.nodeset.external;

import static dev.holdfast.contract.SidecarFiles.PASSWORD;
import static dev.holdfast.contract.SidecarFiles.USERNAME;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetSpec.External;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.api.SecretView;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.redlock.internal.protocol.FailureCause;
import io.fabric8.kubernetes.api.model.Secret;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The credentials Secret of an external node set. Provides its values, and diagnoses missing keys and rejected logins.
 */
public final class ExternalCredentialsSecret {

    private final String name;
    private final Optional<Secret> secret;

    /**
     * Wraps a Secret that has been read.
     *
     * @param name the name of the Secret; empty if the set names none
     * @param secret the Secret; empty if it does not exist
     */
    ExternalCredentialsSecret(String name, Optional<Secret> secret) {
        this.name = name;
        this.secret = secret;
    }

    /** Reads the set's {@code external.credentialsSecret} from the API server. */
    public static ExternalCredentialsSecret of(RedisNodeSet set, SecretStore store) {
        Optional<String> name = Optional.ofNullable(set.getSpec().external()).map(External::credentialsSecret);
        return new ExternalCredentialsSecret(
                name.orElse(""),
                name.flatMap(it ->
                        store.readIncludingUnmanaged(set.getMetadata().getNamespace(), it, SecretView.CREDENTIALS)));
    }

    /**
     * Returns the credentials. Like the sidecars, it strips white space around the username and password, such as the
     * newline that {@code echo} appends.
     */
    public NodeClient.Credentials credentials() {
        return new NodeClient.Credentials(
                value(USERNAME).strip(), value(PASSWORD).strip(), value(NodeFiles.CA_FILE));
    }

    /** The name of the Secret; empty if the set names none. */
    public String name() {
        return name;
    }

    /** Returns the decoded value of a key in the Secret, or an empty string if it is missing. */
    public String value(String key) {
        return secret.map(it -> SecretStore.decodedValue(it, key)).orElse("");
    }

    /**
     * Returns an error message if the Secret or a required key is missing. New pods then cannot start, because the
     * kubelet cannot mount the files. The operator and running pods may still reach the Redis nodes.
     */
    public Optional<String> validationError() {
        if (name.isEmpty()) {
            return Optional.empty();
        }
        if (secret.isEmpty()) {
            return Optional.of("Secret " + name + " does not exist in the node set's namespace; create it, or correct"
                    + " external.credentialsSecret");
        }
        List<String> missing = Stream.of(USERNAME, PASSWORD)
                .filter(key -> !secret.get().getData().containsKey(key))
                .toList();
        return missing.isEmpty()
                ? Optional.empty()
                : Optional.of("Secret " + name + " has no key " + String.join(" and no key ", missing)
                        + "; pods need both username and password"
                        + (missing.contains(USERNAME)
                                ? ", and the username is default if the Redis nodes have no users"
                                : ""));
    }

    /**
     * Returns the inspected nodes. For each node that rejected the login, the likely problem with the Secret is
     * prepended to its reason.
     */
    public List<Node> explainLoginFailures(NodeClient.InspectionResult found) {
        return found.nodes().stream()
                .map(node -> found.failureCausesByNode().get(node.name()) == FailureCause.PASSWORD_REFUSED
                        ? new Node(
                                node.name(),
                                node.address(),
                                node.state(),
                                loginFailureCause() + " (" + node.reason() + ')',
                                null)
                        : node)
                .toList();
    }

    private String loginFailureCause() {
        if (name.isEmpty()) {
            return "the node set has no external.credentialsSecret; name a Secret with username and password";
        }
        return validationError().orElseGet(this::describeRejectedLogin);
    }

    private String describeRejectedLogin() {
        String password = value(PASSWORD);
        if (password.isBlank()) {
            return "the password in Secret " + name + " is empty";
        }
        String refused = "the Redis node does not accept the username and the password in Secret " + name;
        if (password.equals(password.strip())) {
            return refused;
        }
        return refused + "; that password "
                + (password.endsWith("\n") ? "ends with a line break" : "begins or ends with white space")
                + ", which Holdfast leaves out, so the password on the Redis node must not have it either";
    }
}
