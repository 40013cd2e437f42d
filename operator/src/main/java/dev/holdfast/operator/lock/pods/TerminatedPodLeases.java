package dev.holdfast.operator.lock.pods;

import dev.holdfast.contract.CandidateReport.Cause;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Tracks the leases of terminating pods, so that the operator can release them once the kubelet reports that all
 * containers have exited. Releasing is safe then, because the application has stopped. The operator must do it, because
 * the sidecar has exited too. This is best effort: a lease that this class misses, or drops because it tracks too many
 * pods, simply expires later. Thread-safe.
 */
public final class TerminatedPodLeases {
    private static final int MAX_TRACKED_PODS = 256;

    /** The tracked leases by pod and lock, the least recently updated first. */
    private final LinkedHashMap<PodLockKey, LastLeases> leasesByPodAndLock = new LinkedHashMap<>();

    private record PodLockKey(String namespace, String lock, String podUid) {}

    /**
     * The leases that a terminating pod held last. Usually its sidecar has already released them.
     *
     * @param tokensBySlot the fencing tokens by slot or shard
     * @param haveContainersExited whether all containers of the pod have exited
     */
    public record LastLeases(String pod, Map<Integer, Long> tokensBySlot, boolean haveContainersExited) {}

    public synchronized void onUpdate(Pod before, Pod updated) {
        if (!before.getMetadata().getUid().equals(updated.getMetadata().getUid())
                || PodStates.haveAllContainersExited(before)) {
            return;
        }
        for (String lock : PodReports.locksOf(updated)) {
            boolean isStopping = PodReports.notHeldCause(lock, updated).equals(Optional.of(Cause.STOPPING));
            if (isStopping
                    || PodStates.isTerminated(updated)
                    || updated.getMetadata().getDeletionTimestamp() != null) {
                PodLockKey podLockKey = new PodLockKey(
                        updated.getMetadata().getNamespace(),
                        lock,
                        updated.getMetadata().getUid());
                Map<Integer, Long> tokens = LockHolders.reportedTokens(lock, before);
                Optional.ofNullable(leasesByPodAndLock.get(podLockKey))
                        .ifPresent(earlier -> earlier.tokensBySlot.forEach(tokens::putIfAbsent));
                if (!tokens.isEmpty()) {
                    leasesByPodAndLock.putLast(
                            podLockKey,
                            new LastLeases(
                                    updated.getMetadata().getName(),
                                    tokens,
                                    PodStates.haveAllContainersExited(updated)));
                }
                if (leasesByPodAndLock.size() > MAX_TRACKED_PODS) {
                    leasesByPodAndLock.pollFirstEntry();
                }
            }
        }
    }

    /**
     * Removes and returns the leases of those pods of a lock whose containers have all exited. The leases may belong to
     * a deleted lock of the same name.
     */
    public synchronized List<LastLeases> drainTerminated(String namespace, String lock) {
        List<PodLockKey> ended = leasesByPodAndLock.entrySet().stream()
                .filter(it -> it.getValue().haveContainersExited
                        && it.getKey().lock.equals(lock)
                        && it.getKey().namespace.equals(namespace))
                .map(Map.Entry::getKey)
                .toList();
        return ended.stream().map(leasesByPodAndLock::remove).toList();
    }
}
