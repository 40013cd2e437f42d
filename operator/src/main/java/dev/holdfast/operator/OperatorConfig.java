package dev.holdfast.operator;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.ObjectMapper;
import dev.holdfast.contract.DurationText;
import dev.holdfast.operator.webhook.InjectionSettings;
import io.fabric8.kubernetes.api.model.ResourceRequirements;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;

/**
 * The operator's settings, read from environment variables.
 *
 * @param namespace the operator's namespace
 * @param podName the name of this replica's pod
 * @param injectionSettings settings of the webhook; the operator reconciles locks in the same namespaces
 * @param clusterNodeSetSpec the spec of the cluster's RedisNodeSet, from the chart; empty if there is none
 * @param webhookCertificateDirectory the directory with an externally issued {@code tls.crt} and {@code tls.key}; empty if the
 *     operator issues the certificate
 * @param webhookPort the webhook's port; 0 picks any free port, in tests only
 * @param healthPort the port for probes and metrics; 0 picks any free port, in tests only
 * @param secretPropagationTimeout how long kubelets may take to propagate a changed Secret to pods
 * @param dedicatedNodeSetSpec the spec of the RedisNodeSet for a namespace that requests its own Redis nodes, from the chart
 * @param clusterName this cluster's name in node sets that several clusters share; empty if it has no name
 * @param trustsWallClocks whether Redis nodes may rely on wall clocks to leave quarantine early after a majority has
 *     lost its data; if empty, they may, unless the installation was upgraded from an old version (see
 *     {@link InstallationRecord})
 * @param hostNetworkCidrs the source addresses of the replicas if they run on the host's network; otherwise empty
 */
record OperatorConfig(
        String namespace,
        String podName,
        InjectionSettings injectionSettings,
        Optional<Map<String, Object>> clusterNodeSetSpec,
        String webhookCertificateDirectory,
        int webhookPort,
        int healthPort,
        Duration secretPropagationTimeout,
        Map<String, Object> dedicatedNodeSetSpec,
        String clusterName,
        Optional<Boolean> trustsWallClocks,
        List<String> hostNetworkCidrs) {

    private static final int DEFAULT_WEBHOOK_PORT = 9443;
    private static final int DEFAULT_HEALTH_PORT = 8080;
    /**
     * Default time for a changed Secret to reach all pods. The kubelet syncs a pod's files every minute, from a cache
     * that may be a minute old. The rest is a safety margin.
     */
    private static final Duration DEFAULT_SECRET_PROPAGATION_TIMEOUT = Duration.ofMinutes(5);

    private static final ObjectMapper JSON = new ObjectMapper();

    /**
     * Parses the settings from environment variables. Validates only what the chart's schema has not validated.
     *
     * @throws IllegalArgumentException if a variable is missing or invalid; the message says what to set
     */
    static OperatorConfig read(Map<String, String> environment) {
        EnvironmentVariables variables = new EnvironmentVariables(environment);
        Optional<Map<String, Object>> clusterNodeSet = variables.parse(
                "HOLDFAST_CLUSTER_NODE_SET",
                Optional.empty(),
                "a JSON object",
                text -> Optional.of(parseJsonObject(text)));
        return new OperatorConfig(
                variables.require("HOLDFAST_NAMESPACE", "the operator's own namespace"),
                variables.require("HOLDFAST_POD", "the name of the operator's own pod"),
                new InjectionSettings(
                        variables.require("HOLDFAST_SIDECAR_IMAGE", "the image of the injected sidecar"),
                        variables.getOrDefault("HOLDFAST_SIDECAR_PULL_POLICY", "IfNotPresent"),
                        variables.getOrDefault("HOLDFAST_SIDECAR_LOG_LEVEL", ""),
                        variables.parse(
                                "HOLDFAST_SIDECAR_RESOURCES",
                                new ResourceRequirements(),
                                "JSON such as {\"requests\":{\"memory\":\"96Mi\"},\"limits\":{\"memory\":\"160Mi\"}}",
                                text -> JSON.readValue(text, ResourceRequirements.class)),
                        Set.copyOf(splitCommaSeparated(variables.getOrDefault("HOLDFAST_WATCH_NAMESPACES", ""))),
                        clusterNodeSet.isPresent(),
                        variables.parse("HOLDFAST_SIDECAR_RESUME", true, "true or false", OperatorConfig::parseBoolean),
                        variables.parse(
                                "HOLDFAST_SIDECAR_AUTO_CPU", false, "true or false", OperatorConfig::parseBoolean),
                        variables.parse("HOLDFAST_WAIT_CONTAINER", true, "true or false", OperatorConfig::parseBoolean),
                        splitCommaSeparated(variables.getOrDefault("HOLDFAST_SIDECAR_PULL_SECRETS", ""))),
                clusterNodeSet,
                variables.getOrDefault("HOLDFAST_WEBHOOK_CERTIFICATE", ""),
                variables.parse("HOLDFAST_WEBHOOK_PORT", DEFAULT_WEBHOOK_PORT, "a free port", Integer::parseInt),
                variables.parse("HOLDFAST_HEALTH_PORT", DEFAULT_HEALTH_PORT, "a free port", Integer::parseInt),
                variables.parse(
                        "HOLDFAST_SECRET_PROPAGATION_TIMEOUT",
                        DEFAULT_SECRET_PROPAGATION_TIMEOUT,
                        "a duration such as 90s or 5m",
                        text -> DurationText.ofResource(text).orElseThrow()),
                variables.parse("HOLDFAST_OWN_NODE_SET", Map.of(), "a JSON object", OperatorConfig::parseJsonObject),
                variables.getOrDefault("HOLDFAST_CLUSTER_NAME", ""),
                variables.parse(
                        "HOLDFAST_TRUST_WALL_CLOCKS",
                        Optional.empty(),
                        "true or false",
                        text -> Optional.of(parseBoolean(text))),
                splitCommaSeparated(variables.getOrDefault("HOLDFAST_HOST_NETWORK_CIDRS", "")));
    }

    private static Map<String, Object> parseJsonObject(String text) throws JsonProcessingException {
        return JSON.readValue(text, new TypeReference<Map<String, Object>>() {});
    }

    private static boolean parseBoolean(String text) {
        return switch (text) {
            case "true" -> true;
            case "false" -> false;
            default -> throw new IllegalArgumentException(text);
        };
    }

    /** Splits a comma-separated list into its distinct, non-empty items, in their order. */
    private static List<String> splitCommaSeparated(String list) {
        return Arrays.stream(list.split(",", -1))
                .map(String::strip)
                .filter(item -> !item.isEmpty())
                .distinct()
                .toList();
    }

    /** Parses the value of an environment variable, and throws if it is invalid. */
    private interface Parser<T> {
        T parse(String text) throws JsonProcessingException;
    }

    /** Typed access to environment variables. A blank variable counts as not set. */
    private record EnvironmentVariables(Map<String, String> environment) {

        String getOrDefault(String variable, String defaultValue) {
            String text = environment.getOrDefault(variable, "").strip();
            return text.isEmpty() ? defaultValue : text;
        }

        /**
         * Returns the value of a mandatory variable.
         *
         * @param expected describes a valid value, for the error message
         */
        String require(String variable, String expected) {
            String text = getOrDefault(variable, "");
            if (text.isEmpty()) {
                throw new IllegalArgumentException(variable + " is not set; set it to " + expected);
            }
            return text;
        }

        /**
         * Parses an optional variable, or returns the default if it is not set.
         *
         * @param expected describes a valid value, for the error message
         */
        <T> T parse(String variable, T defaultValue, String expected, Parser<T> parser) {
            String text = getOrDefault(variable, "");
            try {
                return text.isEmpty() ? defaultValue : Objects.requireNonNull(parser.parse(text));
            } catch (JsonProcessingException | RuntimeException e) {
                throw new IllegalArgumentException(variable + " is \"" + text + "\"; set it to " + expected, e);
            }
        }
    }
}
