package dev.holdfast.operator.lock.status;

import dev.holdfast.contract.ConditionReasons;
import dev.holdfast.operator.lock.migration.ShardMigration;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodReports;
import dev.holdfast.operator.lock.pods.PodStates;
import io.fabric8.kubernetes.api.model.ContainerStatus;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Secret;
import java.time.Instant;
import java.util.List;

/**
 * Finds the sidecars that may be using different Redis nodes than their lock's Secret names. Sidecars do not report
 * their Redis nodes. But a sidecar that is older than the Secret must have started with an earlier one, such as a
 * restored Secret that a user has since deleted.
 */
final class OutdatedSidecars {

    private OutdatedSidecars() {}

    /**
     * Returns a message suffix that advises a restart of the pods whose sidecar is older than the Secret and reaches no
     * quorum. Empty if there are none. The advice is valid only if the Redis nodes in the Secret do have a quorum.
     */
    static String restartAdvice(Secret secret, LockHolders pods) {
        Instant created = Instant.parse(secret.getMetadata().getCreationTimestamp());
        List<Pod> outdated = pods.livePods().stream()
                .filter(pod -> PodReports.lockConditionOf(pods.lockName(), pod)
                        .filter(condition -> ConditionReasons.NO_QUORUM.equals(condition.getReason()))
                        .isPresent())
                .filter(pod -> pod.getStatus().getInitContainerStatuses().stream()
                        .anyMatch(sidecar -> startedBefore(sidecar, created)))
                .toList();
        return outdated.isEmpty()
                ? ""
                : "; restart these pods, which reach no quorum and started with an earlier Secret that may have named"
                        + " other Redis nodes: " + ShardMigration.formatPodNames(outdated);
    }

    private static boolean startedBefore(ContainerStatus sidecar, Instant time) {
        String started =
                PodStates.isRunning(sidecar) ? sidecar.getState().getRunning().getStartedAt() : null;
        return started != null && Instant.parse(started).isBefore(time);
    }
}
