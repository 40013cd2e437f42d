package dev.holdfast.local;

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

    record LockVerdict(String group, @Nullable String why) {}

    record PodVerdict(
            String pod,
            String state,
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
