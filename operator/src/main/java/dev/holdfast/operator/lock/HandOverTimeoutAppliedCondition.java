package dev.holdfast.operator.lock;

import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.lock.pods.LockHolders;
import java.util.List;

/**
 * The condition {@code HandOverTimeoutApplied} of a lock with {@code handOverTimeout} or {@code shardHandOverTimeout}.
 * It names the pods whose sidecars have not confirmed that they apply the setting. A kubelet may deliver the lock's new
 * file minutes late, and until then a hand-over follows the sidecar's default.
 */
final class HandOverTimeoutAppliedCondition {

    private static final String TYPE = "HandOverTimeoutApplied";

    private HandOverTimeoutAppliedCondition() {}

    /**
     * Adds the condition. Only pods that hold the lock or campaign are checked, because only their sidecars report
     * whether they apply the timeout.
     *
     * @param field the name of the spec field, for the message: {@code handOverTimeout} or {@code shardHandOverTimeout}
     */
    static void addTo(Conditions conditions, LockHolders pods, String field) {
        List<String> ignoring = pods.livePods().stream()
                .filter(pod -> pods.holderPods().contains(pod) || pods.isCampaigning(pod))
                .filter(pod ->
                        !LockHolders.conditionMessage(pods.lockName(), pod).has(Flag.HAND_OVER_TIMEOUT))
                .map(pod -> pod.getMetadata().getName())
                .sorted()
                .toList();
        if (ignoring.isEmpty()) {
            conditions.set(TYPE, true, "Applied", "each sidecar that holds the lock or campaigns applies " + field);
        } else {
            conditions.set(
                    TYPE,
                    false,
                    "SidecarsIgnoreIt",
                    "the sidecars of these pods ignore " + field + ": "
                            + ShardStatus.joinAbbreviated(ignoring)
                            + "; a new setting needs up to two minutes; if they stay here, restart the pods");
        }
    }
}
