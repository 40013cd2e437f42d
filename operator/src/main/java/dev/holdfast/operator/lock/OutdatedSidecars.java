package dev.holdfast.operator.lock;

import dev.holdfast.contract.ConditionReasons;
import dev.holdfast.operator.lock.pods.LockHolders;
import io.fabric8.kubernetes.api.model.ContainerStatus;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Secret;
import java.time.Instant;
import java.util.List;

/**
 * Finds the sidecars that may run with other nodes than their lock has. No sidecar reports its nodes. But one that is older
 * than the lock's Secret has started with another Secret, for example a restored one that a user has deleted since.
 */
final class OutdatedSidecars {

    private OutdatedSidecars() {}

    /** The end of a message about a lock whose nodes vote; empty if all those sidecars reach them. */
    static String advice(Secret secret, LockHolders pods) {
        Instant created = Instant.parse(secret.getMetadata().getCreationTimestamp());
        List<Pod> outdated = pods.living().stream()
                .filter(pod -> LockHolders.condition(pods.lock(), pod)
                        .filter(condition -> ConditionReasons.NO_QUORUM.equals(condition.getReason()))
                        .isPresent())
                .filter(pod -> pod.getStatus().getInitContainerStatuses().stream()
                        .anyMatch(sidecar -> runsSinceBefore(sidecar, created)))
                .toList();
        return outdated.isEmpty()
                ? ""
                : "; restart these pods, which reach no quorum and started with an earlier Secret that may have named"
                        + " other Redis nodes: " + ShardMigration.names(outdated);
    }

    private static boolean runsSinceBefore(ContainerStatus sidecar, Instant time) {
        String started =
                LockHolders.runs(sidecar) ? sidecar.getState().getRunning().getStartedAt() : null;
        return started != null && Instant.parse(started).isBefore(time);
    }
}
