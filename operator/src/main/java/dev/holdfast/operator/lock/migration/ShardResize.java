package dev.holdfast.operator.lock.migration;

import dev.holdfast.contract.ConditionReasons;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodReports;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.List;

/**
 * The state of an online change of the shard count. It is derived from the pods' reports alone, so any replica can take
 * the next step.
 *
 * <ol>
 *   <li>The configuration announces the next count, and each sidecar confirms it. The lock keeps working with the old
 *       count while a confirmation is missing, because that sidecar's file may be late.
 *   <li>The lock is paused until the Redis nodes show that all leases have ended.
 *   <li>One write of the configuration changes the count and ends the pause. The Redis nodes then grant the shards
 *       again.
 * </ol>
 *
 * <p>A pod that misses the last step stays paused. A pod that misses all steps keeps the old count, but cannot work
 * alongside pods with the new one: each pod registers its count in Redis, and cannot join while a pod with a different
 * count is registered.
 *
 * @param newShardCount the new shard count; 0 if it is not changing
 * @param unconfirmedPods the pods that have not confirmed the new count yet
 */
public record ShardResize(int newShardCount, List<Pod> unconfirmedPods, boolean requiresPause) {
    static final ShardResize NONE = new ShardResize(0, List.of(), false);

    public static ShardResize of(int newShardCount, LockHolders pods) {
        if (pods.livePods().stream().noneMatch(pod -> hasConfirmedShardCount(newShardCount, pods.lockName(), pod))) {
            return new ShardResize(newShardCount, pods.livePods(), false);
        }
        List<Pod> unconfirmedPods = pods.livePods().stream()
                .filter(pod -> mustConfirmShardCount(pods.lockName(), pod)
                        && !hasConfirmedShardCount(newShardCount, pods.lockName(), pod))
                .toList();
        return new ShardResize(newShardCount, unconfirmedPods, unconfirmedPods.isEmpty());
    }

    public static boolean hasConfirmedShardCount(int newShardCount, String lock, Pod pod) {
        return newShardCount > 0 && PodReports.conditionMessage(lock, pod).nextShards() == newShardCount;
    }

    /**
     * Whether the resize must wait for this pod's confirmation. A pod is skipped if the operator had to correct its
     * stale lock condition, because that pod is frozen or disconnected and may never respond.
     */
    private static boolean mustConfirmShardCount(String lock, Pod pod) {
        return pod.getMetadata().getDeletionTimestamp() == null
                && PodReports.lockConditionOf(lock, pod)
                        .filter(it -> !ConditionReasons.SUPERSEDED.equals(it.getReason()))
                        .isPresent();
    }
}
