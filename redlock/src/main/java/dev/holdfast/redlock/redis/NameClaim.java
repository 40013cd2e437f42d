package dev.holdfast.redlock.redis;

import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * One cluster's claim to its name, for the case that several clusters use the same name. It decides which stored
 * reports the cluster may overwrite. The name belongs to the identity whose report is on a quorum of Redis nodes.
 * Immutable.
 *
 * @param owner the identity that last had a quorum. It is remembered so that a clone also stays out while nodes are
 *     empty or unresponsive
 * @param rival another identity that owns the name, or may own it
 * @param mayWriteOver the identities that have lost their claim, and {@link #NOBODY} if this cluster may claim a node
 *     without a report
 * @param identity the identity of this cluster
 * @param isOwn whether this cluster owns the name
 */
record NameClaim(String identity, boolean isOwn, String owner, Optional<String> rival, Set<String> mayWriteOver) {

    /** The identity that stands for a Redis node without a report. */
    static final String NOBODY = "";

    /** Returns the initial claim, before any report has been read. */
    static NameClaim of(String identity) {
        return new NameClaim(identity, false, NOBODY, Optional.empty(), Set.of());
    }

    boolean mayWrite(String stored) {
        return stored.equals(identity) || mayWriteOver.contains(stored);
    }

    /**
     * Returns the claim that results from a new read of the Redis nodes.
     *
     * @param stored the identity in the report on each node that has responded
     * @param replaces the identity that this cluster replaces, which is treated as {@link #NOBODY}
     * @param nodes the total number of nodes
     */
    NameClaim after(List<String> stored, int nodes, String replaces) {
        int quorum = NodeCalls.quorum(nodes);
        List<String> claimants =
                stored.stream().filter(claimant -> counts(claimant, replaces)).toList();
        // All claimants must compute the same ranking: by number of nodes, descending, and then alphabetically.
        List<String> ranking = claimants.stream()
                .distinct()
                .sorted(Comparator.<String>comparingInt(claimant -> -Collections.frequency(claimants, claimant))
                        .thenComparing(Comparator.naturalOrder()))
                .toList();
        Optional<String> withQuorum = ranking.stream()
                .filter(claimant -> Collections.frequency(claimants, claimant) >= quorum)
                .findFirst();
        String known = withQuorum.orElse(counts(owner, replaces) ? owner : NOBODY);
        if (!known.equals(NOBODY) && !known.equals(identity)) {
            return new NameClaim(identity, false, known, Optional.of(known), Set.of());
        }
        if (stored.size() < quorum) {
            return new NameClaim(identity, false, known, Optional.empty(), Set.of());
        }
        int silent = nodes - stored.size();
        Optional<String> ahead = ranking.stream()
                .filter(claimant -> !claimant.equals(identity))
                .findFirst()
                .filter(other ->
                        other.equals(ranking.getFirst()) || Collections.frequency(claimants, other) + silent >= quorum);
        Set<String> losers = ahead.isPresent()
                ? Set.of()
                : Stream.concat(Stream.of(NOBODY), stored.stream()).collect(Collectors.toUnmodifiableSet());
        return new NameClaim(identity, withQuorum.isPresent(), known, ahead, losers);
    }

    private boolean counts(String claimant, String replaces) {
        return claimant.equals(identity) || !(claimant.equals(NOBODY) || claimant.equals(replaces));
    }
}
