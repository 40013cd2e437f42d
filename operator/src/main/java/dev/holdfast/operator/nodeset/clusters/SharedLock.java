package dev.holdfast.operator.nodeset.clusters;

import dev.holdfast.contract.Sharing;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * What the nodes of a shared set showed of one lock, a few seconds ago at most.
 *
 * @param refusal why this cluster may not use the set
 * @param hasName whether a quorum of nodes knows this cluster under its name, and had its note on the lock before {@code notes} were read
 * @param notes what the operator of each other cluster has said about the lock, however long ago; an empty text for
 *     nothing. A cluster that has never reported is absent
 * @param silent the other clusters that have not reported lately
 * @param pausing the clusters that pause the lock, when a quorum of nodes last answered
 * @param hasStrayBar whether a node has a bar that this cluster has set, or that no listed cluster has
 * @param pods absent if too few nodes have answered
 */
public record SharedLock(
        Sharing sharing,
        Optional<ClusterAgreement> refusal,
        boolean hasName,
        Map<String, String> notes,
        Set<String> silent,
        Set<String> pausing,
        boolean hasStrayBar,
        Optional<Contest> pods) {

    /**
     * The pods of all clusters, by their names on the nodes.
     *
     * @param lease absent if no pod renews one
     * @param candidates with the holder
     */
    public record Contest(Optional<Renewed> lease, Set<String> candidates) {}

    /** A lease that its holder renews. Each later lease has a greater token. */
    public record Renewed(String holder, long token) {

        public String cluster() {
            return Sharing.clusterOf(holder);
        }
    }

    /** The lease that a pod of any cluster renews. */
    public Optional<Renewed> lease() {
        return pods.flatMap(Contest::lease);
    }

    /** The other clusters that pause the lock, in the order of the set. */
    public List<String> pausingElsewhere() {
        return sharing.others().stream().filter(pausing::contains).toList();
    }
}
