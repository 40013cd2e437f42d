package dev.holdfast.operator.lock.pods;

import dev.holdfast.contract.CandidateReport.Cause;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Tracks the leases of terminating pods, so that the operator can release them once the kubelet reports that all
 * containers have exited. By then the application can no longer work, but the sidecar can no longer release anything
 * either. This is best effort: a lease that is missed or evicted here simply expires later. Thread-safe.
 */
public final class EndedPods {
    private static final int MOST = 256;

    /** The tracked leases by pod and lock, the least recently updated first. */
    private final LinkedHashMap<Id, LastLeases> known = new LinkedHashMap<>();

    private record Id(String namespace, String lock, String podUid) {}

    /**
     * The leases that a terminating pod held last. Usually its sidecar has already released them.
     *
     * @param tokens the fencing tokens by slot or shard
     * @param hasEnded whether all containers of the pod have exited
     */
    public record LastLeases(String pod, Map<Integer, Long> tokens, boolean hasEnded) {}

    public synchronized void onUpdate(Pod before, Pod now) {
        if (!before.getMetadata().getUid().equals(now.getMetadata().getUid()) || LockHolders.hasStopped(before)) {
            return;
        }
        for (String lock : LockHolders.locksOf(now)) {
            boolean isStopping = LockHolders.cause(lock, now).equals(Optional.of(Cause.STOPPING));
            if (isStopping || LockHolders.isOver(now) || now.getMetadata().getDeletionTimestamp() != null) {
                Id id = new Id(
                        now.getMetadata().getNamespace(),
                        lock,
                        now.getMetadata().getUid());
                Map<Integer, Long> tokens = LockHolders.tokens(lock, before);
                Optional.ofNullable(known.get(id)).ifPresent(earlier -> earlier.tokens.forEach(tokens::putIfAbsent));
                if (!tokens.isEmpty()) {
                    known.putLast(id, new LastLeases(now.getMetadata().getName(), tokens, LockHolders.hasStopped(now)));
                }
                if (known.size() > MOST) {
                    known.pollFirstEntry();
                }
            }
        }
    }

    /**
     * Removes and returns the leases of those pods of a lock whose containers have all exited. The leases may belong to
     * a deleted lock of the same name.
     */
    public synchronized List<LastLeases> take(String namespace, String lock) {
        List<Id> ended = known.entrySet().stream()
                .filter(it -> it.getValue().hasEnded
                        && it.getKey().lock.equals(lock)
                        && it.getKey().namespace.equals(namespace))
                .map(Map.Entry::getKey)
                .toList();
        return ended.stream().map(known::remove).toList();
    }
}
