package dev.holdfast.contract;

import java.util.List;
import java.util.stream.Stream;

/**
 * The clusters that share a node set, and so its locks. Their pods may have equal names, so a holder's name on the nodes
 * is {@code <pod>.<cluster>}. The name of a cluster has no dot.
 *
 * @param cluster the name of this cluster
 * @param clusters all of them, with this one, as the node set lists them
 */
public record Sharing(String cluster, List<String> clusters) {

    public Sharing {
        clusters = List.copyOf(clusters);
    }

    /** All clusters, beginning with this one. */
    public List<String> ownFirst() {
        return Stream.concat(Stream.of(cluster), others().stream()).toList();
    }

    /** All clusters but this one. */
    public List<String> others() {
        return clusters.stream().filter(other -> !other.equals(cluster)).toList();
    }

    /** The name on the nodes of a pod. With an empty pod, it stands for any pod of the cluster. */
    public static String holder(String pod, String cluster) {
        return pod + '.' + cluster;
    }

    /** The pod in a name on the nodes. */
    public static String podOf(String holder) {
        return holder.contains(".") ? holder.substring(0, holder.lastIndexOf('.')) : holder;
    }

    /** The cluster in a name on the nodes; empty if it has none. */
    public static String clusterOf(String holder) {
        return holder.contains(".") ? holder.substring(holder.lastIndexOf('.') + 1) : "";
    }

    /** The pod's bare name if it runs in this cluster, and otherwise the name on the nodes. */
    public String shortName(String holder) {
        return clusterOf(holder).equals(cluster) ? podOf(holder) : holder;
    }

    /** The name on the nodes for the successor of a {@link ResignRequest}. A bare name is a pod of this cluster. */
    public String successor(String requested) {
        boolean isComplete = requested.startsWith(".")
                || clusters.contains(clusterOf(requested))
                || requested.equals(PodContract.SUSPENDING_SUCCESSOR);
        return isComplete ? requested : holder(requested, cluster);
    }
}
