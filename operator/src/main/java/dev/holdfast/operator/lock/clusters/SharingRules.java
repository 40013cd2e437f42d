package dev.holdfast.operator.lock.clusters;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.Sharing;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.crds.DistributedLockSpec.ReadinessGate;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.Json;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.LockNodes;
import dev.holdfast.operator.nodeset.LockNodes.Ready;
import dev.holdfast.operator.nodeset.LockNodes.Waiting;
import dev.holdfast.operator.nodeset.clusters.SharedLock;
import dev.holdfast.operator.nodeset.clusters.SharedLockRecords;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Keeps a lock from running on a shared set in one cluster and on other nodes in another. No node could see that, and
 * each cluster would have a holder. The rules withhold a lock's first configuration, without which no pod starts:
 *
 * <ol>
 *   <li>A lock that comes after the shared set of its namespace must name a set. It must be a shared one if another
 *       cluster has the lock there.
 *   <li>A lock on the shared set waits while another cluster reports one of its name on other nodes. This covers the locks
 *       that came before the set.
 *   <li>Each lock tells the other clusters where it runs, before it reads what they say. This covers locks that come at the same time.
 *   <li>A name that was shared stays so after the set is deleted here, because the other clusters go on.
 * </ol>
 */
public final class SharingRules {

    static final String NOT_NAMED = "NodeSetNotNamed";

    private SharingRules() {}

    /** Whether the lock's author has named no set. */
    public static boolean namesNoSet(DistributedLock lock) {
        boolean isBoundByWebhook =
                PodContract.OWN_NODE_SET.equals(lock.getSpec().nodeSet())
                        && PodContract.OWN_NODE_SET.equals(
                                lock.getMetadata().getLabels().get(PodContract.NODES_LABEL));
        return lock.getSpec().nodeSet() == null || isBoundByWebhook;
    }

    /**
     * Rule 1.
     *
     * @param sets those of the lock's namespace
     * @param notes what the other clusters of a set say about this lock
     */
    public static Optional<Waiting> notNamed(
            DistributedLock lock, List<RedisNodeSet> sets, Function<RedisNodeSet, Stream<String>> notes) {
        List<RedisNodeSet> shared = sets.stream()
                .filter(set -> !NodeSetNames.clusters(set).isEmpty())
                .toList();
        boolean isSettled = shared.stream()
                        .anyMatch(set -> set.getMetadata()
                                .getName()
                                .equals(lock.getSpec().nodeSet()))
                || isForThisCluster(lock);
        return shared.stream()
                .filter(_ -> !isSettled)
                .filter(set -> namesNoSet(lock)
                        || notes.apply(set).map(LockNote::parse).anyMatch(LockNote.Inside.class::isInstance))
                .map(set -> set.getMetadata().getName())
                .min(Comparator.naturalOrder())
                .map(set -> new Waiting(
                        NOT_NAMED,
                        "clusters share " + NodeSetNames.inMessages(set)
                                + " of this namespace, but this lock does not name it, so"
                                + " each cluster could have a holder; scale its pods to zero, delete it, and apply it with"
                                + " nodeSet: " + set + "; if it is for this cluster alone, annotate it with "
                                + PodContract.THIS_CLUSTER_ONLY_ANNOTATION + "=true"));
    }

    public static boolean isForThisCluster(DistributedLock lock) {
        return "true".equals(lock.getMetadata().getAnnotations().get(PodContract.THIS_CLUSTER_ONLY_ANNOTATION));
    }

    /** Rule 3, for a lock on other nodes than this shared set. */
    public static Optional<Waiting> unpublished(RedisNodeSet set, Optional<String> published) {
        return published
                        .map(LockNote::parse)
                        .filter(LockNote.Outside.class::isInstance)
                        .isPresent()
                ? Optional.empty()
                : Optional.of(new Waiting(
                        "NodeSetStarting",
                        "the operator checks that no other cluster has this lock on "
                                + NodeSetNames.inMessages(set.getMetadata().getName())
                                + "; if that lasts, see the status of that set, or annotate the lock with "
                                + PodContract.THIS_CLUSTER_ONLY_ANNOTATION + "=true"));
    }

    /** Rule 4. */
    public static Waiting afterDeletion(String lock, String set) {
        return new Waiting(
                "SharedSetDeleted",
                "clusters shared this lock on " + NodeSetNames.inMessages(set)
                        + ", and another cluster may still hold it; apply that set and name it in nodeSet, or, if no other cluster runs this lock, delete the Secret "
                        + SharedLockRecords.secretOf(lock));
    }

    /** A lock that runs already keeps its nodes. A lock that waits to move keeps that reason. */
    public static LockNodes checkNamed(LockNodes nodes, Optional<Waiting> notNamed, Optional<String> configuration) {
        boolean waitsToMove =
                nodes instanceof Waiting waiting && waiting.reason().equals(Waiting.NODE_SET_REPLACED);
        return notNamed.isPresent() && configuration.isEmpty() && !waitsToMove ? notNamed.get() : nodes;
    }

    /**
     * The nodes that a lock may use, or why it may not use a shared set.
     *
     * @param configuration what its sidecars read last
     */
    public static LockNodes check(
            DistributedLock lock, LockNodes nodes, Optional<SharedLock> seen, Optional<String> configuration) {
        if (!(nodes instanceof Ready ready) || ready.nodes().sharing().isEmpty()) {
            return nodes;
        }
        boolean isFirst = isFirstOn(nodes, configuration);
        return unfit(lock)
                .or(() -> seen.flatMap(SharedLock::refusal).map(it -> new Waiting(it.reason(), it.message())))
                .or(() -> isFirst ? beforeFirst(ready, seen) : Optional.empty())
                .<LockNodes>map(refusal -> refusal)
                .orElse(nodes);
    }

    /** Whether the lock is about to get its first configuration for these nodes. */
    public static boolean isFirstOn(LockNodes nodes, Optional<String> configuration) {
        return nodes instanceof Ready ready
                && !configuration
                        .flatMap(text -> LockFile.uidIn(Json.fieldsOf(text)))
                        .equals(Optional.of(ready.nodes().uid()));
    }

    private static Optional<Waiting> unfit(DistributedLock lock) {
        if (lock.getSpec().mode() == Mode.Shards) {
            return Optional.of(new Waiting(
                    "NotAcrossClusters",
                    "clusters cannot divide shards among them; delete the lock, and apply it with a nodeSet of this cluster"
                            + " alone, or in mode Leader"));
        }
        if (lock.getSpec().holders() > 1) {
            return Optional.of(new Waiting(
                    "NotAcrossClusters",
                    "a lock across clusters has one holder; remove holders, or delete the lock, and apply it with"
                            + " a nodeSet of this cluster alone"));
        }
        return lock.getSpec().exposure().readinessGate() == ReadinessGate.Holder
                ? Optional.of(new Waiting(
                        "NotAcrossClusters",
                        "with a readiness gate, a rollout would never finish in a cluster that does not have the holder; remove"
                                + " exposure.readinessGate, and use exposure.service"))
                : Optional.empty();
    }

    /** Rule 2. */
    private static Optional<Waiting> beforeFirst(Ready ready, Optional<SharedLock> seen) {
        String set = NodeSetNames.inMessages(ready.nodes().name());
        if (seen.filter(SharedLock::hasName).isEmpty()) {
            return Optional.of(new Waiting(
                    "NodeSetStarting", "the operator has not reached a quorum of " + set + " yet; see its status"));
        }
        Sharing sharing = seen.orElseThrow().sharing();
        for (String cluster : sharing.others()) {
            String note = seen.orElseThrow().notes().get(cluster);
            // A set that votes has started, so this cluster was added since, or its report was lost with a memory.
            if (note == null && !ready.quorum()) {
                return Optional.of(new Waiting(
                        "NodeSetStarting",
                        set + " starts when cluster " + cluster + " reaches it too; see its status"));
            }
            if (note != null && LockNote.parse(note) instanceof LockNote.Outside) {
                return Optional.of(new Waiting(
                        "OtherNodesElsewhere", outside(cluster, ready.nodes().name())));
            }
        }
        return Optional.empty();
    }

    /** Says that a cluster reports {@link LockNote.Outside}, and what to do. */
    static String outside(String cluster, String set) {
        return "cluster " + cluster
                + " has a lock of this name on other Redis nodes; there, scale its pods to zero, delete it,"
                + " and apply it with nodeSet: " + set;
    }
}
