package dev.holdfast.operator.lock.pods;

import dev.holdfast.contract.CandidateReport.Cause;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Remembers the leases of pods that end, until their kubelet reports that no container runs any more. The application cannot work after
 * that, but the sidecar has ended too. What this class misses or forgets only expires later. Thread-safe.
 */
public final class EndedPods {
    private static final int MOST = 256;

    /** The oldest first. */
    private final LinkedHashMap<Id, LastLeases> known = new LinkedHashMap<>();

    private record Id(String namespace, String lock, String podUid) {}

    /**
     * What a pod held last. Its sidecar has usually released it.
     *
     * @param tokens by slot or shard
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

    /** Returns the leases of a lock's pods that have ended, once. They may belong to a deleted lock of the same name. */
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
