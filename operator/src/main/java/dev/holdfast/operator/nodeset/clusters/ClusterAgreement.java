package dev.holdfast.operator.nodeset.clusters;

import dev.holdfast.contract.Sharing;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.redlock.internal.admin.ClusterReport;
import dev.holdfast.redlock.internal.admin.ClusterReportExchange.Name;
import dev.holdfast.redlock.internal.admin.ClusterReportExchange.Reached;
import dev.holdfast.redlock.internal.admin.ClusterReportExchange.Reading;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The {@code ClustersAgree} condition of a node set that several clusters share: whether all clusters reach the same
 * Redis servers. The comparison is only diagnostic: the Redlock engine decides by itself which servers count toward the
 * quorum.
 */
public record ClusterAgreement(String reason, String message) {

    /**
     * Annotation on a multi-cluster node set that lets this Kubernetes cluster take over the cluster name under which a
     * former cluster is registered in Redis. Its value is the former cluster's ID, the UID of its {@code kube-system}
     * namespace.
     */
    static final String REPLACES_CLUSTER_ANNOTATION = "holdfast.dev/replaces-cluster";

    /**
     * The age up to which another cluster's status report in Redis counts as current. Operators write one every few
     * seconds, so this leaves time for an operator restart.
     */
    static final Duration MAX_REPORT_AGE = Duration.ofMinutes(1);

    private static final String REASON_SAME_SERVERS = "SameServers";
    private static final String REASON_CLUSTER_NAME_MISSING = "ClusterNameMissing";
    private static final String REASON_CLUSTER_NAME_TAKEN = "ClusterNameTaken";
    private static final String REASON_NODE_NOT_REACHED = "NotReached";
    private static final String REASON_SERVER_MISMATCH = "OtherServer";
    private static final String REASON_MAX_LEASE_MISMATCH = "OtherMaxLease";

    /**
     * The {@code reason} values of a false {@code ClustersAgree} condition. If several apply, the first is reported.
     * Misconfigurations come first, because a Redis node may be unreachable only temporarily.
     */
    private static final List<String> REASON_PRECEDENCE =
            List.of(REASON_MAX_LEASE_MISMATCH, REASON_SERVER_MISMATCH, REASON_NODE_NOT_REACHED);

    /**
     * How much older than a cluster's report the Redis server IDs in it may be. An operator reports the IDs that it saw
     * in its previous polling round.
     */
    private static final Duration MAX_SERVER_ID_AGE = Duration.ofSeconds(10);

    public boolean doClustersAgree() {
        return reason.equals(REASON_SAME_SERVERS);
    }

    /**
     * Whether this cluster's pods must not use the node set, because its cluster name is not listed or is already
     * taken.
     */
    public boolean excludesThisCluster() {
        return reason.equals(REASON_CLUSTER_NAME_MISSING) || reason.equals(REASON_CLUSTER_NAME_TAKEN);
    }

    /**
     * Returns the condition for a cluster whose name is empty or is not listed in the node set's
     * {@code external.clusters}.
     */
    public static ClusterAgreement clusterNameMissing(String cluster, RedisNodeSet set) {
        String listed = "external.clusters of RedisNodeSet \""
                + set.getMetadata().getName() + "\" (" + String.join(", ", NodeSetNames.sharingClusterNames(set)) + ')';
        return new ClusterAgreement(
                REASON_CLUSTER_NAME_MISSING,
                cluster.isEmpty()
                        ? "this cluster has no name; set clusterName of the chart to its name in " + listed
                        : "this cluster's name " + cluster + " is not in " + listed
                                + "; add it there in all clusters, or correct clusterName of the chart");
    }

    /**
     * Returns a {@code NotReached} condition, for Redis nodes that this or another cluster has not been able to read.
     */
    static ClusterAgreement nodesNotRead(String why) {
        return new ClusterAgreement(REASON_NODE_NOT_REACHED, why);
    }

    static ClusterAgreement of(RedisNodeSet set, Sharing sharing, Reading reading) {
        if (reading.name() instanceof Name.Taken(var identity)) {
            return clusterNameTaken(set, sharing.cluster(), identity);
        }
        List<String> addresses = NodeSetNames.addresses(set);
        Stream<ClusterAgreement> own = IntStream.range(0, addresses.size())
                .filter(nodeIndex -> reading.servers().get(nodeIndex).isEmpty())
                .mapToObj(nodeIndex -> notReached(sharing.cluster(), addresses.get(nodeIndex)));
        boolean isAnyRead = reading.servers().stream().anyMatch(Optional::isPresent);
        Stream<ClusterAgreement> others = sharing.others().stream()
                .filter(_ -> isAnyRead)
                .flatMap(cluster -> findMismatch(set, cluster, reading));
        return Stream.concat(others, own)
                .min(Comparator.comparingInt(found -> REASON_PRECEDENCE.indexOf(found.reason)))
                .orElseGet(() -> new ClusterAgreement(
                        REASON_SAME_SERVERS,
                        "the clusters " + String.join(", ", sharing.clusters()) + " reach the same servers"));
    }

    private static ClusterAgreement clusterNameTaken(RedisNodeSet set, String cluster, String owningClusterId) {
        NodeSetNames names = NodeSetNames.of(set);
        return new ClusterAgreement(
                REASON_CLUSTER_NAME_TAKEN,
                "another cluster uses these Redis nodes under the name " + cluster
                        + "; if this cluster is a copy, give it other"
                        + " Redis nodes; if it replaces a cluster that is gone for good, run kubectl annotate --overwrite -n "
                        + names.namespace() + " redisnodeset " + names.setName() + ' ' + REPLACES_CLUSTER_ANNOTATION
                        + '='
                        + owningClusterId);
    }

    private static Stream<ClusterAgreement> findMismatch(RedisNodeSet set, String cluster, Reading reading) {
        List<String> addresses = NodeSetNames.addresses(set);
        ClusterReport report = reading.reports().get(cluster);
        if (report == null) {
            return Stream.of(nodesNotRead("cluster " + cluster + " has not reached " + String.join(", ", addresses)
                    + "; apply this set there, with the same namespace and name, and read its status there"));
        }
        if (report.age().compareTo(MAX_REPORT_AGE) > 0) {
            return Stream.of(nodesNotRead("cluster " + cluster + " has not reached the Redis nodes for over a minute;"
                    + " if it is gone for good, remove it from external.clusters"));
        }
        long maxLeaseMillis = set.getSpec().maxLeaseDuration().toMillis();
        if (report.maxLease().toMillis() != maxLeaseMillis) {
            return Stream.of(new ClusterAgreement(
                    REASON_MAX_LEASE_MISMATCH,
                    "cluster " + cluster + " has maxLeaseDuration "
                            + report.maxLease().toMillis() + "ms, not " + maxLeaseMillis + "ms"));
        }
        if (report.servers().size() != addresses.size()) {
            return Stream.of(new ClusterAgreement(
                    REASON_SERVER_MISMATCH,
                    "cluster " + cluster + " has " + report.servers().size() + " Redis nodes, not "
                            + addresses.size()));
        }
        return IntStream.range(0, addresses.size())
                .mapToObj(nodeIndex -> findMismatch(
                        cluster,
                        report,
                        nodeIndex,
                        addresses.get(nodeIndex),
                        reading.servers().get(nodeIndex)))
                .flatMap(Optional::stream);
    }

    private static Optional<ClusterAgreement> findMismatch(
            String cluster, ClusterReport report, int nodeIndex, String address, Optional<Reached> localView) {
        String reportedServerId = report.servers().get(nodeIndex);
        if (reportedServerId.equals(ClusterReport.NO_SERVER)) {
            return Optional.of(notReached(cluster, address));
        }
        return localView
                .filter(server -> !server.id().equals(reportedServerId))
                .map(server -> server.uptime().compareTo(report.age().plus(MAX_SERVER_ID_AGE)) < 0
                        ? notReached(cluster, address) // The server may have restarted since the report.
                        : new ClusterAgreement(
                                REASON_SERVER_MISMATCH,
                                "cluster " + cluster + " reaches another server at " + address));
    }

    private static ClusterAgreement notReached(String cluster, String address) {
        return nodesNotRead("cluster " + cluster + " has not reached " + address);
    }
}
