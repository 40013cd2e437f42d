package dev.holdfast.operator.lock.handover;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.Evictions;
import dev.holdfast.operator.api.LeaseExpiryWait;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.LockHolders.HeldLease;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.time.Duration;
import java.util.Objects;

/**
 * Evicts a holder with the start policy {@code WhenHeld} that ignores the hand-over request of a rollout. With that
 * policy, a pod's application starts only once the pod holds the lock. If the old application never polls its sidecar,
 * that sidecar keeps the lock. The new pod then cannot start, and Kubernetes waits for it, so the rollout would never
 * finish. The evicted pod releases the lock when it terminates, so the two pods never work at the same time.
 * Thread-safe for different locks.
 */
record RolloutHolderEvictor(KubernetesClient client, EventRecorder events, LeaseExpiryWait evictionTimers) {
    static final Duration POLL_INTERVAL = Duration.ofSeconds(5);

    /**
     * The minimum time between a hand-over request and the holder's eviction. It lets the request reach the sidecar,
     * the application poll the sidecar once more, and the validity ({@code validForMs}) that the sidecar last promised
     * to the application expire.
     */
    private static final Duration MIN_WAIT_BEFORE_EVICTION = Duration.ofSeconds(30);

    /**
     * Whether the holder should be evicted if it ignores this hand-over. This applies only to a holder with the start
     * policy {@code WhenHeld} in a rollout. There is no eviction if the successor's sidecar has restarted, which
     * happens when a pod cannot create its containers. Such a broken successor must not cause the eviction of one
     * working pod after another.
     */
    static boolean mayNeedToEvictHolder(Succession succession, PlannedHandover plannedHandover) {
        return plannedHandover.cause() == HandoverCause.ROLLOUT
                && succession.holder(plannedHandover.heldLease()).startsWhenHeld()
                && !LockHolders.hasRestartedSidecar(plannedHandover.successor().pod());
    }

    /** Evicts the holder once the timeout has passed. Call it repeatedly while the hand-over request is pending. */
    void evictIfOverdue(DistributedLock lock, HeldLease heldLease) {
        String pod = heldLease.pod().getMetadata().getName();
        String term = Long.toString(heldLease.token());
        String key = lock.getMetadata().getUid() + ' ' + term;
        if (!evictionTimers.contains(key)) {
            evictionTimers.remove(key); // Called for its side effect: it discards the idle timers of old terms.
        }
        Duration ofLock = Objects.requireNonNullElse(lock.getSpec().handOverTimeout(), MIN_WAIT_BEFORE_EVICTION);
        if (!evictionTimers.hasElapsed(
                key, ofLock.compareTo(MIN_WAIT_BEFORE_EVICTION) > 0 ? ofLock : MIN_WAIT_BEFORE_EVICTION)) {
            return;
        }
        String why = pod
                + " has holdfast.dev/start: WhenHeld and does not ask its sidecar, so it keeps the lock until it ends; ";
        if (Evictions.evict(client, heldLease.pod())) {
            events.normal(lock, "HolderEvicted", term, why + "the operator evicts it for the rollout");
        } else {
            events.warning(
                    lock,
                    heldLease.pod(),
                    "RolloutBlocked",
                    term,
                    why + "a disruption budget forbids its eviction, so delete it");
        }
    }
}
