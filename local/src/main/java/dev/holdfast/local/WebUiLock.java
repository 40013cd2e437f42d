package dev.holdfast.local;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import dev.holdfast.local.TermLog.ObservedTerm;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A snapshot of one lock, serialized as JSON for the web UI. The component names are the JSON field names, which the
 * UI's {@code picture.js} documents.
 *
 * @param slots how many pods may hold the lock at once
 * @param standby how many pods are ready to take over
 * @param preferred the status text for a lock with {@code prefer}, or null for other locks
 * @param holders the current terms
 * @param freeSince when the latest term ended, or when the cluster started if none has
 * @param turns the recent terms, newest last
 * @param transitions how many terms have begun
 * @param shards the state of the shards, or null unless the mode is Shards
 */
record WebUiLock(
        String namespace,
        String name,
        Instant created,
        String mode,
        int slots,
        String leaseDuration,
        String lockDelay,
        boolean suspend,
        @JsonUnwrapped LockVerdict verdict,
        long standby,
        List<PodVerdict> pods,
        @Nullable String preferred,
        List<ObservedTerm> holders,
        Instant freeSince,
        @Nullable Instant pausedSince,
        List<WebUiTerm> turns,
        long transitions,
        @Nullable WebUiShards shards,
        WebUiNodeSet redis) {

    /**
     * The overall health of a lock, by which the web UI groups locks. The JSON values match those of the kubectl
     * plugin.
     */
    enum Group {
        /** The lock has a problem that needs the user's attention. */
        @JsonProperty("needs-you")
        NEEDS_YOU,
        @JsonProperty("fine")
        FINE,
        @JsonProperty("idle")
        IDLE
    }

    /**
     * A pod's state with respect to a lock, in the order in which the web UI lists pods. The JSON values match those of
     * the kubectl plugin.
     */
    enum PodState {
        @JsonProperty("holds")
        HOLDS,
        @JsonProperty("ready")
        READY,
        @JsonProperty("paused")
        PAUSED,
        /** The pod cannot hold the lock because of a problem, such as an unresponsive sidecar. */
        @JsonProperty("cannot")
        CANNOT,
        @JsonProperty("ended")
        ENDED
    }

    /** The overall health of a lock, and an optional explanation. */
    record LockVerdict(Group group, @Nullable String why) {}

    /**
     * Explains why one pod does or does not hold the lock.
     *
     * @param needsPerson whether the pod has a problem that needs the user's attention
     * @param node the sidecar's address, shown in place of a Kubernetes node
     * @param rankText the pod's rank in the lock's {@code prefer} list, or null if the lock has none
     * @param handOver a shell command that makes this pod hand over the lock, or null if that does not apply
     */
    record PodVerdict(
            String pod,
            PodState state,
            String why,
            boolean needsPerson,
            String node,
            @Nullable String rankText,
            @Nullable String handOver) {}

    /**
     * A term in the lock's history.
     *
     * @param gapSeconds how long the slot had no holder before this term, or null if that is unknown
     */
    record WebUiTerm(
            @JsonUnwrapped ObservedTerm turn, @Nullable Long gapSeconds) {}

    /**
     * The state of a lock's shards.
     *
     * @param of the total number of shards
     * @param restless the flapping shards, which change owners suspiciously often
     */
    record WebUiShards(int of, List<Integer> withoutOwner, List<Integer> restless) {}

    /**
     * The state of the lock's Redis nodes.
     *
     * @param nodeSet the name of the node set, or null for the default set
     * @param votes a summary such as "2 of 3 Redis nodes vote"
     */
    record WebUiNodeSet(@Nullable String nodeSet, String votes, int quorum, List<WebUiRedisNode> nodes) {}

    record WebUiRedisNode(
            String name, String state, @Nullable String reason) {}
}
