package dev.holdfast.operator.access;

import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * The lease bound of each namespace's logical node set on the cluster's Redis. A logical set is one namespace's key
 * space on those Redis nodes, and its lease bound is the longest duration that a lease in it can have. A restarted
 * Redis node stays in quarantine (out of the set's quorum) for that long, so that the leases that it has forgotten
 * expire.
 *
 * <p>For a set without a bound, the quarantine lasts for the full {@code maxLeaseDuration}. So it is always safe to
 * lose a bound. It is never safe to revert to an older one, which may be too low.
 *
 * @param boundsBySetUid the lease bound of each logical set, by its uid
 */
record LeaseBounds(Map<String, LeaseBound> boundsBySetUid) {

    static final LeaseBounds NONE = new LeaseBounds(Map.of());

    /** Formats up to 7 stored in this line when a quarantine had last ended by the wall clock. */
    private static final Pattern OBSOLETE_CLOCK_LINE = Pattern.compile("\nclock \\S+");

    LeaseBounds {
        boundsBySetUid = Map.copyOf(boundsBySetUid);
    }

    /**
     * The lease bound of one logical node set.
     *
     * @param pendingUntil present while the bound is not in effect yet, because pods that were created before this time
     *     may still use longer leases
     */
    record LeaseBound(Duration duration, Optional<Instant> pendingUntil) {

        LeaseBound atLeast(Duration needed) {
            return needed.compareTo(duration) > 0 ? new LeaseBound(needed, pendingUntil) : this;
        }
    }

    /** Returns the lease bound of a set. Empty if it has none, or if its bound is still pending. */
    Optional<Duration> confirmedLeaseBound(String uid) {
        return Optional.ofNullable(boundsBySetUid.get(uid))
                .filter(bound -> bound.pendingUntil.isEmpty())
                .map(LeaseBound::duration);
    }

    /**
     * Returns a copy with a lease bound of zero for each of these new logical sets. No lock has been configured on them
     * yet, so they can have no leases.
     */
    LeaseBounds withZeroLeaseBoundsForNewSets(List<String> uids) {
        Map<String, LeaseBound> changed = new HashMap<>(boundsBySetUid);
        uids.forEach(uid -> changed.putIfAbsent(uid, new LeaseBound(Duration.ZERO, Optional.empty())));
        return new LeaseBounds(changed);
    }

    /**
     * Returns a copy in which each existing lease bound is raised to at least the duration that the map has for its
     * set.
     *
     * <p>A bound that would reach {@code maxLeaseDuration} is removed instead. The effect is the same, because a set
     * without a bound is quarantined for {@code maxLeaseDuration}. But stored bounds never decrease, so only the
     * removal lets the set get a lower bound later.
     */
    LeaseBounds raisedTo(Map<String, Duration> requiredBoundsBySetUid, Duration maxLeaseDuration) {
        Map<String, LeaseBound> changed = new HashMap<>(boundsBySetUid);
        requiredBoundsBySetUid.forEach((uid, duration) -> changed.computeIfPresent(
                uid, (_, bound) -> duration.compareTo(maxLeaseDuration) < 0 ? bound.atLeast(duration) : null));
        return new LeaseBounds(changed);
    }

    /**
     * Serializes the bounds as text, one per line.
     *
     * @param header the first line of the text
     */
    String serialize(String header) {
        List<String> lines = new ArrayList<>(List.of(header));
        new TreeMap<>(boundsBySetUid)
                .forEach((uid, bound) -> lines.add(uid
                        + ' '
                        + bound.duration
                        + bound.pendingUntil.map(until -> " " + until).orElse("")));
        return String.join("\n", lines);
    }

    /**
     * Parses serialized bounds. Returns {@link #NONE} unless {@link #serialize} has written exactly this text and header.
     */
    static LeaseBounds parse(String stored, String header) {
        String text = OBSOLETE_CLOCK_LINE.matcher(stored).replaceFirst("");
        Map<String, LeaseBound> bounds = new HashMap<>();
        try {
            for (String line : text.lines().skip(1).toList()) {
                String[] words = line.split(" ", -1);
                if (words.length < 2) {
                    return NONE;
                }
                Optional<Instant> until = words.length > 2 ? Optional.of(Instant.parse(words[2])) : Optional.empty();
                bounds.put(words[0], new LeaseBound(Duration.parse(words[1]), until));
            }
        } catch (DateTimeException _) {
            return NONE;
        }
        LeaseBounds read = new LeaseBounds(bounds);
        return read.serialize(header).equals(text) ? read : NONE;
    }
}
