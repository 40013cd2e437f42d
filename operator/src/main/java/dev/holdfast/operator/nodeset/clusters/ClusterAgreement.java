package dev.holdfast.operator.nodeset.clusters;

import dev.holdfast.contract.Sharing;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.redlock.redis.ClusterBoard.Name;
import dev.holdfast.redlock.redis.ClusterBoard.Reached;
import dev.holdfast.redlock.redis.ClusterBoard.Reading;
import dev.holdfast.redlock.redis.ClusterReport;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The {@code ClustersAgree} condition of a node set that several clusters share: whether all clusters reach the same
 * Redis servers. The comparison is only diagnostic. The lock engine decides which servers vote.
 */
public record ClusterAgreement(String reason, String message) {

    /**
     * Annotation on a shared node set that lets this cluster take over the name of a former cluster. Its value is the
     * identity of that cluster.
     */
    static final String REPLACES_ANNOTATION = "holdfast.dev/replaces-cluster";

    /**
     * The age up to which a cluster's report counts as current. Operators report every few seconds, so this leaves time
     * for an operator restart.
     */
    static final Duration RECENT = Duration.ofMinutes(1);

    private static final String AGREED = "SameServers";
    private static final String NAME_MISSING = "ClusterNameMissing";
    private static final String NAME_TAKEN = "ClusterNameTaken";
    private static final String NOT_REACHED = "NotReached";
    private static final String OTHER_SERVER = "OtherServer";
    private static final String OTHER_LEASE = "OtherMaxLease";

    /**
     * The failure reasons in order of precedence. Misconfigurations come first, because an unreached node may be
     * temporary.
     */
    private static final List<String> ORDER = List.of(OTHER_LEASE, OTHER_SERVER, NOT_REACHED);

    /**
     * How far the server IDs in a report may lag behind the report, which lists those of the previous polling round.
     */
    private static final Duration ROUND = Duration.ofSeconds(10);

    public boolean isAgreed() {
        return reason.equals(AGREED);
    }

    /**
     * Whether this cluster's pods must not use the node set, because its cluster name is not listed or is already
     * taken.
     */
    public boolean keepsThisClusterOut() {
        return reason.equals(NAME_MISSING) || reason.equals(NAME_TAKEN);
    }

    /**
     * Returns the condition for a cluster whose name is empty or is not listed in the node set's
     * {@code external.sharingClusters}.
     */
    public static ClusterAgreement withoutName(String cluster, RedisNodeSet set) {
        String listed = "external.clusters of RedisNodeSet \""
                + set.getMetadata().getName() + "\" (" + String.join(", ", NodeSetNames.sharingClusters(set)) + ')';
        return new ClusterAgreement(
                NAME_MISSING,
                cluster.isEmpty()
                        ? "this cluster has no name; set clusterName of the chart to its name in " + listed
                        : "this cluster's name " + cluster + " is not in " + listed
                                + "; add it there in all clusters, or correct clusterName of the chart");
    }

    /**
     * Returns a {@code NotReached} condition, for Redis nodes that this or another cluster has not been able to read.
     */
    static ClusterAgreement unread(String why) {
        return new ClusterAgreement(NOT_REACHED, why);
    }

    static ClusterAgreement of(RedisNodeSet set, Sharing sharing, Reading reading) {
        if (reading.name() instanceof Name.Taken(var identity)) {
            return taken(set, sharing.cluster(), identity);
        }
        List<String> addresses = NodeSetNames.addresses(set);
        Stream<ClusterAgreement> own = IntStream.range(0, addresses.size())
                .filter(place -> reading.servers().get(place).isEmpty())
                .mapToObj(place -> notReached(sharing.cluster(), addresses.get(place)));
        boolean isAnyRead = reading.servers().stream().anyMatch(Optional::isPresent);
        Stream<ClusterAgreement> others =
                sharing.others().stream().filter(_ -> isAnyRead).flatMap(cluster -> compare(set, cluster, reading));
        return Stream.concat(others, own)
                .min(Comparator.comparingInt(found -> ORDER.indexOf(found.reason)))
                .orElseGet(() -> new ClusterAgreement(
                        AGREED, "the clusters " + String.join(", ", sharing.clusters()) + " reach the same servers"));
    }

    private static ClusterAgreement taken(RedisNodeSet set, String cluster, String identity) {
        NodeSetNames names = NodeSetNames.of(set);
        return new ClusterAgreement(
                NAME_TAKEN,
                "another cluster uses these Redis nodes under the name " + cluster
                        + "; if this cluster is a copy, give it other"
                        + " Redis nodes; if it replaces a cluster that is gone for good, run kubectl annotate --overwrite -n "
                        + names.namespace() + " redisnodeset " + names.setName() + ' ' + REPLACES_ANNOTATION + '='
                        + identity);
    }

    private static Stream<ClusterAgreement> compare(RedisNodeSet set, String cluster, Reading reading) {
        List<String> addresses = NodeSetNames.addresses(set);
        ClusterReport report = reading.reports().get(cluster);
        if (report == null) {
            return Stream.of(unread("cluster " + cluster + " has not reached " + String.join(", ", addresses)
                    + "; apply this set there, with the same namespace and name, and read its status there"));
        }
        if (report.age().compareTo(RECENT) > 0) {
            return Stream.of(unread("cluster " + cluster + " has not reached the Redis nodes for over a minute;"
                    + " if it is gone for good, remove it from external.clusters"));
        }
        long longest = set.getSpec().maxLeaseDuration().toMillis();
        if (report.maxLease().toMillis() != longest) {
            return Stream.of(new ClusterAgreement(
                    OTHER_LEASE,
                    "cluster " + cluster + " has maxLeaseDuration "
                            + report.maxLease().toMillis() + "ms, not " + longest + "ms"));
        }
        if (report.servers().size() != addresses.size()) {
            return Stream.of(new ClusterAgreement(
                    OTHER_SERVER,
                    "cluster " + cluster + " has " + report.servers().size() + " Redis nodes, not "
                            + addresses.size()));
        }
        return IntStream.range(0, addresses.size())
                .mapToObj(place -> compare(
                        cluster,
                        report,
                        place,
                        addresses.get(place),
                        reading.servers().get(place)))
                .flatMap(Optional::stream);
    }

    private static Optional<ClusterAgreement> compare(
            String cluster, ClusterReport report, int place, String address, Optional<Reached> here) {
        String there = report.servers().get(place);
        if (there.equals(ClusterReport.NO_SERVER)) {
            return Optional.of(notReached(cluster, address));
        }
        return here.filter(server -> !server.id().equals(there))
                .map(server -> server.uptime().compareTo(report.age().plus(ROUND)) < 0
                        ? notReached(cluster, address) // The server may have restarted since the report.
                        : new ClusterAgreement(
                                OTHER_SERVER, "cluster " + cluster + " reaches another server at " + address));
    }

    private static ClusterAgreement notReached(String cluster, String address) {
        return unread("cluster " + cluster + " has not reached " + address);
    }
}
