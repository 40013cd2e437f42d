package dev.holdfast.local;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import dev.holdfast.local.TurnLog.SeenTurn;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** All that the page draws of one lock. The page's module {@code picture.js} describes each field. */
record ShownLock(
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
        List<SeenTurn> holders,
        Instant freeSince,
        @Nullable Instant pausedSince,
        List<ShownTurn> turns,
        long transitions,
        @Nullable ShownShards shards,
        ShownRedis redis) {

    /** Whether a lock needs a person. The words are those of the plugin. */
    enum Group {
        @JsonProperty("needs-you")
        NEEDS_YOU,
        @JsonProperty("fine")
        FINE,
        @JsonProperty("idle")
        IDLE
    }

    /** What a pod does about a lock, in the order in which the page lists pods. The words are those of the plugin. */
    enum PodState {
        @JsonProperty("holds")
        HOLDS,
        @JsonProperty("ready")
        READY,
        @JsonProperty("paused")
        PAUSED,
        @JsonProperty("cannot")
        CANNOT,
        @JsonProperty("ended")
        ENDED
    }

    record LockVerdict(Group group, @Nullable String why) {}

    record PodVerdict(
            String pod,
            PodState state,
            String why,
            boolean needsPerson,
            String node,
            @Nullable String rankText,
            @Nullable String handOver) {}

    record ShownTurn(@JsonUnwrapped SeenTurn turn, @Nullable Long gapSeconds) {}

    record ShownShards(int of, List<Integer> withoutOwner, List<Integer> restless) {}

    record ShownRedis(@Nullable String nodeSet, String votes, int quorum, List<ShownNode> nodes) {}

    record ShownNode(String name, String state, @Nullable String reason) {}
}
