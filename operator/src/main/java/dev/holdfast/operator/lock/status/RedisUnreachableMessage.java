package dev.holdfast.operator.lock.status;

import static java.util.stream.Collectors.joining;

import dev.holdfast.contract.ConnectionFailure;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodReports;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Builds the status message for a lock whose Redis nodes have a quorum that none of its sidecars can reach. It uses the
 * connection failures that the sidecars report.
 */
final class RedisUnreachableMessage {

    /**
     * Matches the Service address of a Redis node that the operator manages. The groups are Service, namespace and
     * port.
     */
    private static final Pattern MANAGED_NODE_ADDRESS = Pattern.compile("([^.:]+)\\.([^.:]+)\\.svc:(\\d+)");

    private RedisUnreachableMessage() {}

    static String message(LockHolders pods, List<String> addresses) {
        Optional<ConnectionFailure> seen = ConnectionFailure.mostCommon(pods.livePods().stream()
                .flatMap(pod -> PodReports.conditionMessage(pods.lockName(), pod).connectionFailure().stream())
                .toList());
        String nodes = describeAddresses(addresses);
        return "the Redis nodes vote, but no sidecar of this lock reaches a quorum of them; "
                + seen.map(failure -> advice(failure, nodes))
                        .orElse("a NetworkPolicy may block egress from the lock's pods to the cluster's DNS or to "
                                + nodes);
    }

    private static String advice(ConnectionFailure failure, String nodes) {
        return switch (failure) {
            case NO_DNS_RESPONSE ->
                "the sidecars get no response from DNS; check the cluster's DNS, and that these pods may reach it";
            case NO_SUCH_NAME ->
                "DNS tells the sidecars that the names of their Redis nodes do not exist; check the pods' dnsPolicy and dnsConfig,"
                        + " and restart pods that are older than the node set";
            case PASSWORD_REFUSED ->
                "the Redis nodes refuse the sidecars' password; if the kubelet brings no new one within two minutes, restart the pods";
            case TLS_FAILED -> "TLS fails between the sidecars and the Redis nodes; the log of a sidecar says why";
            case CONNECTION_REFUSED ->
                "the sidecars' connections are refused; a NetworkPolicy or a service mesh may reject connections to "
                        + nodes;
            case TIMEOUT ->
                "the sidecars' connections time out; a NetworkPolicy may block egress from the lock's pods to " + nodes;
        };
    }

    private static String describeAddresses(List<String> addresses) {
        Matcher first = MANAGED_NODE_ADDRESS.matcher(addresses.getFirst());
        boolean differOnlyByService = first.matches()
                && addresses.stream().allMatch(MANAGED_NODE_ADDRESS.asMatchPredicate())
                && addresses.stream()
                        .allMatch(address -> address.endsWith(first.group().substring(first.end(1))));
        return differOnlyByService
                ? "port " + first.group(3) + " of the Services "
                        + addresses.stream()
                                .map(address -> address.substring(0, address.indexOf('.')))
                                .collect(joining(", "))
                        + " in namespace " + first.group(2)
                : String.join(", ", addresses);
    }
}
