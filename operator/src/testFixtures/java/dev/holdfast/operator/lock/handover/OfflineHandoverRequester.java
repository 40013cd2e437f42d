package dev.holdfast.operator.lock.handover;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.lock.pods.LiveReads;
import dev.holdfast.operator.lock.pods.LockHolders;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Clock;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;

/**
 * Exposes the decisions of {@link HandoverRequester} without a Kubernetes client, for simulations in other packages. No
 * Kubernetes node is cordoned.
 */
public final class OfflineHandoverRequester {

    private final HandoverRequester handoverRequester;

    @SuppressWarnings("NullAway") // Only the writes need a client.
    public OfflineHandoverRequester(LiveReads reads, Clock wallClock) {
        this.handoverRequester = new HandoverRequester(null, reads, null, null, _ -> CordonState.NONE, wallClock);
    }

    public Succession plan(DistributedLock lock, LockHolders pods) {
        return handoverRequester.plan(lock, pods, new ApplyErrors());
    }

    /** Like {@link HandoverRequester#request}, but passes the annotations to the caller, and records no Event. */
    public void request(DistributedLock lock, Succession cached, BiConsumer<Pod, Map<String, String>> annotate) {
        handoverRequester
                .replanWithLiveReads(lock, cached)
                .ifPresent(confirmed -> confirmed.dueHandovers().stream()
                        .filter(it -> !confirmed
                                .pendingHandoverRequest(it.heldLease())
                                .equals(Optional.of(it.resignRequest())))
                        .flatMap(it -> it.patches(confirmed.pods().lockName(), confirmed.now()).stream())
                        .forEach(patch -> annotate.accept(patch.pod(), patch.annotations())));
    }

    public Optional<Duration> untilNextStep(Succession succession) {
        return handoverRequester.requeueDelay(succession);
    }
}
