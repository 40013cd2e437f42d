package dev.holdfast.operator.lock;

import dev.holdfast.contract.ConditionReasons;
import dev.holdfast.operator.lock.pods.LockHolders;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.List;

/**
 * Changes the number of shards while pods run. It has no memory, so any replica can take the next step.
 *
 * <ol>
 *   <li>The configuration announces the next number, and each sidecar confirms it. An older one never does, and work goes on.
 *   <li>The lock pauses, until the nodes show that all leases have ended.
 *   <li>One write of the configuration changes the number and ends the pause. Then the nodes grant the shards again.
 * </ol>
 *
 * <p>A pod that misses the last step stays paused. One that misses all steps is kept apart from the others by the roster.
 *
 * @param next 0 if the number stays
 * @param awaited the pods that have yet to confirm it
 */
record ShardResize(int next, List<Pod> awaited, boolean pauses) {
    static final ShardResize NONE = new ShardResize(0, List.of(), false);

    static ShardResize of(int next, LockHolders pods) {
        if (pods.living().stream().noneMatch(pod -> hasConfirmed(next, pods.lock(), pod))) {
            return new ShardResize(next, pods.living(), false);
        }
        List<Pod> awaited = pods.living().stream()
                .filter(pod -> takesPart(pods.lock(), pod) && !hasConfirmed(next, pods.lock(), pod))
                .toList();
        return new ShardResize(next, awaited, awaited.isEmpty());
    }

    static boolean hasConfirmed(int next, String lock, Pod pod) {
        return next > 0 && LockHolders.message(lock, pod).nextShards() == next;
    }

    /** A pod that has lost its shards without a report is frozen or cut off, and may never respond. */
    private static boolean takesPart(String lock, Pod pod) {
        return pod.getMetadata().getDeletionTimestamp() == null
                && LockHolders.condition(lock, pod)
                        .filter(it -> !ConditionReasons.SUPERSEDED.equals(it.getReason()))
                        .isPresent();
    }
}
