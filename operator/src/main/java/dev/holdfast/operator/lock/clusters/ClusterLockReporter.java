package dev.holdfast.operator.lock.clusters;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodReports;
import dev.holdfast.operator.lock.pods.PodStates;
import dev.holdfast.operator.nodeset.NodeSetResolution.Waiting;
import dev.holdfast.operator.nodeset.clusters.SharedSets;
import io.fabric8.kubernetes.api.model.Pod;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Builds the {@link ClusterLockReport} of each lock in this cluster. It reads the same cache as the reconciler, so it knows
 * every lock that has a configuration.
 *
 * @param locksInNamespace returns the locks of a namespace
 * @param podsInNamespace returns the pods of a namespace that have a sidecar injected
 */
public record ClusterLockReporter(
        Function<String, Stream<DistributedLock>> locksInNamespace,
        Function<String, Stream<Pod>> podsInNamespace,
        Consumer<ResourceID> onChange)
        implements SharedSets.LocalLocks {

    @Override
    public Set<String> lockNamesOn(RedisNodeSet set) {
        return locksInNamespace
                .apply(set.getMetadata().getNamespace())
                .filter(lock ->
                        set.getMetadata().getName().equals(lock.getSpec().nodeSet()))
                .map(lock -> lock.getMetadata().getName())
                .collect(Collectors.toUnmodifiableSet());
    }

    @Override
    public Map<String, String> lockDescriptionsToPublish(RedisNodeSet set) {
        String name = set.getMetadata().getName();
        Map<String, List<Pod>> podsByLock = new HashMap<>();
        podsInNamespace
                .apply(set.getMetadata().getNamespace())
                .forEach(pod -> PodReports.locksOf(pod).stream()
                        // Skip invalid lock names, because users can write arbitrary text into the annotation.
                        .filter(lock -> lock.matches("[-a-z0-9]{1,63}"))
                        .forEach(lock -> podsByLock
                                .computeIfAbsent(lock, _ -> new ArrayList<>())
                                .add(pod)));
        Map<String, ClusterLockReport> notes = new HashMap<>();
        // Report each lock that a pod names, even if it does not exist, because pods keep running after their lock is
        // deleted.
        podsByLock.forEach((lock, its) -> notes.put(
                lock,
                LockHolders.of(lock, its).livePodsOnOtherNodeSet(name).findAny().isPresent()
                        ? new ClusterLockReport.OnOtherNodes()
                        : new ClusterLockReport.NoLock()));
        locksInNamespace.apply(set.getMetadata().getNamespace()).forEach(lock -> {
            String own = lock.getMetadata().getName();
            notes.put(own, reportFor(lock, name, LockHolders.of(own, podsByLock.getOrDefault(own, List.of()))));
        });
        return notes.entrySet().stream()
                .filter(note -> !(note.getValue() instanceof ClusterLockReport.NoLock))
                .collect(Collectors.toUnmodifiableMap(
                        Map.Entry::getKey, note -> note.getValue().serialize()));
    }

    private static ClusterLockReport reportFor(DistributedLock lock, String set, LockHolders pods) {
        String reason = Optional.ofNullable(lock.getStatus())
                .flatMap(status -> Conditions.find(status.conditions(), "NodeSetReady"))
                .map(condition -> condition.getReason())
                .orElse("");
        if (reason.equals(SharingRules.REASON_NODE_SET_NOT_NAMED)) {
            // The operator has not written this lock's configuration Secret, so any sidecar that runs belongs to an
            // earlier lock of the same name.
            return pods.livePodsOnOtherNodeSet(set).anyMatch(PodStates::hasSidecarEverRun)
                    ? new ClusterLockReport.OnOtherNodes()
                    : new ClusterLockReport.NoLock();
        }
        boolean isOutside = !set.equals(lock.getSpec().nodeSet())
                || reason.equals(Waiting.NODE_SET_REPLACED)
                || pods.livePodsOnOtherNodeSet(set).findAny().isPresent();
        return isOutside
                ? new ClusterLockReport.OnOtherNodes()
                : new ClusterLockReport.OnSharedSet(pods.candidateCount(), ClusterHandover.pendingRequest(lock));
    }

    @Override
    public Set<String> namesOfLocksOnSharedSet(Map<String, String> notes) {
        return notes.entrySet().stream()
                .filter(note -> ClusterLockReport.parse(note.getValue()) instanceof ClusterLockReport.OnSharedSet)
                .map(Map.Entry::getKey)
                .collect(Collectors.toSet());
    }

    @Override
    public void onLockChanged(ResourceID lock) {
        onChange.accept(lock);
    }
}
