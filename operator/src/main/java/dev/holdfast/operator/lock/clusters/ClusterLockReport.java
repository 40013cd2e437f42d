package dev.holdfast.operator.lock.clusters;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * What the operator of one cluster reports to the other clusters about a lock. The reports are stored on their shared
 * node set.
 */
sealed interface ClusterLockReport {

    Pattern SERIALIZED_ON_SHARED_SET_PATTERN = Pattern.compile("(\\d{1,9})(?:,(\\d{1,16}),([-a-z0-9]{1,63}))?");

    /** The cluster has no lock of this name, or one that none of its pods can hold. */
    record NoLock() implements ClusterLockReport {}

    /** Pods of the cluster may hold a lock of this name on Redis nodes other than the shared node set. */
    record OnOtherNodes() implements ClusterLockReport {}

    /**
     * The cluster has the lock on the shared node set.
     *
     * @param candidateCount how many of the cluster's pods have a running sidecar
     */
    record OnSharedSet(int candidateCount, Optional<MoveRequest> handoverRequest) implements ClusterLockReport {}

    /** A user's request that the holder with this fencing token hand the lock over to a cluster. */
    record MoveRequest(long holderToken, String targetCluster) {}

    default String serialize() {
        return switch (this) {
            case NoLock _ -> "";
            case OnOtherNodes _ -> "outside";
            case OnSharedSet(var candidates, var request) ->
                candidates
                        + request.map(it -> "," + it.holderToken() + ',' + it.targetCluster())
                                .orElse("");
        };
    }

    /**
     * Parses the result of {@link #serialize}. An unknown format, as a later version may write it, is parsed as
     * {@link NoLock}.
     */
    static ClusterLockReport parse(String text) {
        Matcher found = SERIALIZED_ON_SHARED_SET_PATTERN.matcher(text);
        if (!found.matches()) {
            return text.equals(new OnOtherNodes().serialize()) ? new OnOtherNodes() : new NoLock();
        }
        return new OnSharedSet(
                Integer.parseInt(found.group(1)),
                Optional.ofNullable(found.group(2))
                        .map(token -> new MoveRequest(Long.parseLong(token), found.group(3))));
    }
}
