package dev.holdfast.redlock.redis;

import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Decides over which reports a cluster may write its own, when several clusters use one name. The name belongs to the
 * identity whose report a quorum of nodes has. Immutable.
 *
 * @param owner the identity that had a quorum last, so that a copy also stays out while nodes are empty or silent
 * @param rival the other identity that has the name, or may have it
 * @param mayWriteOver the identities that have lost, and {@link #NOBODY} if this cluster may claim an empty node
 */
record NameClaim(String identity, boolean isOwn, String owner, Optional<String> rival, Set<String> mayWriteOver) {

    /** The identity on a node without a report. */
    static final String NOBODY = "";

    /** Before the first reading. */
    static NameClaim of(String identity) {
        return new NameClaim(identity, false, NOBODY, Optional.empty(), Set.of());
    }

    boolean mayWrite(String stored) {
        return stored.equals(identity) || mayWriteOver.contains(stored);
    }

    /**
     * @param stored the identity on each node that has answered
     * @param replaces an identity that counts as {@link #NOBODY}
     */
    NameClaim after(List<String> stored, int nodes, String replaces) {
        int quorum = NodeCalls.quorum(nodes);
        List<String> claimants =
                stored.stream().filter(claimant -> counts(claimant, replaces)).toList();
        // All claimants find the same order: the most nodes first, and then the least text.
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
