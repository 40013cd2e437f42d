package dev.holdfast.redlock.internal.admin;

import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Decides whether this cluster owns its name, in case a clone uses the same name with a different identity. The name
 * belongs to the identity whose {@link ClusterReport} is on a quorum of Redis nodes. It also decides which stored
 * reports this cluster may overwrite. Immutable.
 *
 * @param lastKnownOwner the identity that last had a quorum. It is remembered so that a clone does not take the name
 *     while Redis nodes are empty or unresponsive
 * @param rivalIdentity another identity that owns the name, or may own it
 * @param overwritableIdentities the identities whose reports this cluster may overwrite. Includes {@link #NO_IDENTITY}
 *     if it may write to a Redis node that has no report
 * @param ownIdentity the identity of this cluster
 * @param ownsName whether this cluster owns the name
 */
record ClusterNameClaim(
        String ownIdentity,
        boolean ownsName,
        String lastKnownOwner,
        Optional<String> rivalIdentity,
        Set<String> overwritableIdentities) {

    /**
     * The placeholder cluster identity for a Redis node that stores no report under this cluster's name, and for an
     * unknown owner of that name.
     */
    static final String NO_IDENTITY = "";

    /** Returns the initial state, in which no report has been read and the name's owner is unknown. */
    static ClusterNameClaim initial(String ownIdentity) {
        return new ClusterNameClaim(ownIdentity, false, NO_IDENTITY, Optional.empty(), Set.of());
    }

    boolean mayOverwriteReportOf(String storedIdentity) {
        return storedIdentity.equals(ownIdentity) || overwritableIdentities.contains(storedIdentity);
    }

    /**
     * Decides again who owns the cluster's name, from a new read of the Redis nodes, and returns the updated state.
     *
     * @param storedIdentities the identity in the report on each node that has responded
     * @param replacedClusterIdentity the identity that this cluster replaces, which is treated as {@link #NO_IDENTITY}
     * @param nodeCount the total number of nodes
     */
    ClusterNameClaim updatedFromStoredIdentities(
            List<String> storedIdentities, int nodeCount, String replacedClusterIdentity) {
        int quorum = NodeCalls.quorum(nodeCount);
        List<String> claimants = storedIdentities.stream()
                .filter(claimant -> mayOwnClusterName(claimant, replacedClusterIdentity))
                .toList();
        // Rank the identities by the number of Redis nodes that have their report, and then alphabetically. All
        // competing clusters must compute the same ranking.
        List<String> ranking = claimants.stream()
                .distinct()
                .sorted(Comparator.<String>comparingInt(claimant -> -Collections.frequency(claimants, claimant))
                        .thenComparing(Comparator.naturalOrder()))
                .toList();
        Optional<String> withQuorum = ranking.stream()
                .filter(claimant -> Collections.frequency(claimants, claimant) >= quorum)
                .findFirst();
        String known = withQuorum.orElse(
                mayOwnClusterName(lastKnownOwner, replacedClusterIdentity) ? lastKnownOwner : NO_IDENTITY);
        if (!known.equals(NO_IDENTITY) && !known.equals(ownIdentity)) {
            return new ClusterNameClaim(ownIdentity, false, known, Optional.of(known), Set.of());
        }
        if (storedIdentities.size() < quorum) {
            return new ClusterNameClaim(ownIdentity, false, known, Optional.empty(), Set.of());
        }
        int unresponsiveNodes = nodeCount - storedIdentities.size();
        Optional<String> ahead = ranking.stream()
                .filter(claimant -> !claimant.equals(ownIdentity))
                .findFirst()
                .filter(other -> other.equals(ranking.getFirst())
                        || Collections.frequency(claimants, other) + unresponsiveNodes >= quorum);
        Set<String> losers = ahead.isPresent()
                ? Set.of()
                : Stream.concat(Stream.of(NO_IDENTITY), storedIdentities.stream())
                        .collect(Collectors.toUnmodifiableSet());
        return new ClusterNameClaim(ownIdentity, withQuorum.isPresent(), known, ahead, losers);
    }

    private boolean mayOwnClusterName(String clusterIdentity, String replacedClusterIdentity) {
        return clusterIdentity.equals(ownIdentity)
                || !(clusterIdentity.equals(NO_IDENTITY) || clusterIdentity.equals(replacedClusterIdentity));
    }
}
