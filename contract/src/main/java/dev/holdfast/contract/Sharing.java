package dev.holdfast.contract;

import java.util.List;
import java.util.stream.Stream;

/**
 * The Kubernetes clusters that share a node set, and therefore its locks. Pods in different clusters may have the same
 * name, so Redis stores a holder under the qualified name {@code <pod>.<cluster>}. A cluster name never contains a dot.
 *
 * @param cluster the name of this cluster
 * @param clusters the names of all clusters including this one, as the node set lists them
 */
public record Sharing(String cluster, List<String> clusters) {

    public Sharing {
        clusters = List.copyOf(clusters);
    }

    /** Returns the names of all clusters, with this one first. */
    public List<String> ownFirst() {
        return Stream.concat(Stream.of(cluster), others().stream()).toList();
    }

    /** Returns the names of all clusters except this one. */
    public List<String> others() {
        return clusters.stream().filter(other -> !other.equals(cluster)).toList();
    }

    /**
     * Returns the qualified holder name {@code <pod>.<cluster>}. With an empty pod name, it stands for any pod of the
     * cluster.
     */
    public static String holder(String pod, String cluster) {
        return pod + '.' + cluster;
    }

    /** Returns the pod part of a qualified holder name. */
    public static String podOf(String holder) {
        return holder.contains(".") ? holder.substring(0, holder.lastIndexOf('.')) : holder;
    }

    /** Returns the cluster part of a qualified holder name, or an empty string if it has none. */
    public static String clusterOf(String holder) {
        return holder.contains(".") ? holder.substring(holder.lastIndexOf('.') + 1) : "";
    }

    /** Returns the plain pod name if the holder runs in this cluster, and otherwise its qualified name. */
    public String shortName(String holder) {
        return clusterOf(holder).equals(cluster) ? podOf(holder) : holder;
    }

    /**
     * Returns the qualified name for the successor in a {@link ResignRequest}. A plain pod name refers to this cluster.
     */
    public String successor(String requested) {
        boolean isComplete = requested.startsWith(".")
                || clusters.contains(clusterOf(requested))
                || requested.equals(PodContract.SUSPENDING_SUCCESSOR);
        return isComplete ? requested : holder(requested, cluster);
    }
}
