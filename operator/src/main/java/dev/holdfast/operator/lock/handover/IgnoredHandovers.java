package dev.holdfast.operator.lock.handover;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.Evictions;
import dev.holdfast.operator.api.LeaseExpiryWait;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.LockHolders.Hold;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.time.Duration;
import java.util.Objects;

/**
 * Lets a rollout with {@code WhenHeld} finish without an overlap. The sidecar keeps the lock if its application never asks for it, while
 * Kubernetes waits for the new pod. So the operator evicts the old one, which then releases the lock. Thread-safe for different locks.
 */
record IgnoredHandovers(KubernetesClient client, EventRecorder events, LeaseExpiryWait waits) {
    static final Duration POLL_INTERVAL = Duration.ofSeconds(5);

    /** Enough for the request to arrive, for the application's next poll, and for its last promise. */
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    /** A successor that could not create its containers has restarted its sidecar. It must not end one working pod after another. */
    static boolean mayBeIgnored(Succession succession, Transfer transfer) {
        return transfer.cause() == HandoverCause.ROLLOUT
                && succession.holder(transfer.hold()).waitsToStart()
                && !LockHolders.hasRestartedSidecar(transfer.successor().pod());
    }

    /** Call it again and again while the holder has not carried out the request. */
    void onPending(DistributedLock lock, Hold hold) {
        String pod = hold.pod().getMetadata().getName();
        String term = Long.toString(hold.token());
        String key = lock.getMetadata().getUid() + ' ' + term;
        if (!waits.has(key)) {
            waits.end(key); // Forgets the waits of old terms.
        }
        Duration ofLock = Objects.requireNonNullElse(lock.getSpec().handOverTimeout(), TIMEOUT);
        if (!waits.isOver(key, ofLock.compareTo(TIMEOUT) > 0 ? ofLock : TIMEOUT)) {
            return;
        }
        String why = pod
                + " has holdfast.dev/start: WhenHeld and does not ask its sidecar, so it keeps the lock until it ends; ";
        if (Evictions.evict(client, hold.pod())) {
            events.normal(lock, "HolderEvicted", term, why + "the operator evicts it for the rollout");
        } else {
            events.warning(
                    lock,
                    hold.pod(),
                    "RolloutBlocked",
                    term,
                    why + "a disruption budget forbids its eviction, so delete it");
        }
    }
}
