package dev.holdfast.operator.lock.pods;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ShardReport;
import dev.holdfast.contract.ShardReport.OwnedShard;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.crds.DistributedLockStatus.TermRecord;
import dev.holdfast.operator.lock.pods.LockHolders.HeldLease;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodCondition;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Determines the owner of each shard from the reports of a lock's pods. If several pods claim a shard, the one with the
 * greatest fencing token acquired it last.
 */
public final class ShardClaims {

    private ShardClaims() {}

    /**
     * Returns a snapshot with one lease for each shard that has an owner. A pod is listed as a stale claimant only if
     * it owns none of the shards that it reports. While it still owns one, its condition is correct, and its sidecar
     * may be about to report the loss of the others.
     *
     * @param count the shard count in effect. Pods that report another count are ignored, because their shards divide
     *     the work differently
     */
    public static LockHolders of(DistributedLock resource, int count, Collection<Pod> pods) {
        String lock = resource.getMetadata().getName();
        List<TermRecord> history = Optional.ofNullable(resource.getStatus())
                .map(DistributedLockStatus::history)
                .orElse(List.of());
        Map<Integer, HeldLease> byShard = new TreeMap<>();
        List<Pod> claims = new ArrayList<>();
        for (Pod pod : pods) {
            shardReport(lock, pod).ifPresent(report -> {
                if (hasReportingSidecarExited(lock, pod, report)) {
                    claims.add(pod);
                } else if (report.of() == count) {
                    claims.add(pod);
                    report.shards().stream()
                            .filter(owned -> !isSuperseded(owned, history))
                            .map(owned -> new HeldLease(
                                    pod,
                                    owned.shard(),
                                    owned.token(),
                                    owned.since().toString()))
                            .forEach(heldLease -> byShard.merge(heldLease.slot(), heldLease, ShardClaims::newerLease));
                }
            });
        }
        byShard.values().forEach(heldLease -> claims.removeIf(pod -> name(pod).equals(name(heldLease.pod()))));
        return new LockHolders(
                lock,
                List.copyOf(byShard.values()),
                claims,
                pods.stream().filter(pod -> !PodStates.isTerminated(pod)).toList(),
                pods);
    }

    /**
     * The shards that the pod reports in its annotation. The annotation counts only while the pod's condition is true,
     * because a copy of the pod would have the annotation but not the condition.
     */
    public static Optional<ShardReport> shardReport(String lock, Pod pod) {
        return PodReports.lockConditionOf(lock, pod)
                .filter(condition -> condition.getStatus().equals("True"))
                .map(_ -> pod.getMetadata().getAnnotations().get(PodContract.shardsAnnotation(lock)))
                .flatMap(ShardReport::inAnnotation);
    }

    /**
     * Returns the lease with the greater token. Equal tokens occur only if users write them; the pod name then breaks
     * the tie, so that the status is deterministic.
     */
    private static HeldLease newerLease(HeldLease one, HeldLease other) {
        Comparator<HeldLease> order =
                Comparator.comparingLong(HeldLease::token).thenComparing(heldLease -> name(heldLease.pod()));
        return order.compare(one, other) >= 0 ? one : other;
    }

    /**
     * Whether the lock's history shows that the shard was acquired again after this pod acquired it. The history is
     * needed because a disconnected pod keeps reporting a shard, even when the next owner has released it and no longer
     * reports it. The later term must have a greater fencing token and must not have started earlier, because tokens
     * may restart lower after a move to other Redis nodes.
     */
    private static boolean isSuperseded(OwnedShard owned, List<TermRecord> history) {
        return history.stream()
                .anyMatch(turn -> Objects.requireNonNullElse(turn.slot(), 0) == owned.shard()
                        && turn.fencingToken() > owned.token()
                        && turn.since().compareTo(owned.since().toString()) >= 0);
    }

    /**
     * Whether the sidecar that wrote this report has exited since. The condition's transition time does not change when
     * shards come and go, so the report is dated by the latest of that time and its shards' acquisition times.
     */
    private static boolean hasReportingSidecarExited(String lock, Pod pod, ShardReport report) {
        String written = Stream.concat(
                        PodReports.lockConditionOf(lock, pod)
                                .map(PodCondition::getLastTransitionTime)
                                .map(Instant::parse)
                                .stream(),
                        report.shards().stream().map(OwnedShard::since))
                .max(Comparator.naturalOrder())
                .map(Instant::toString)
                .orElse(null);
        return PodStates.isTerminated(pod) || PodStates.hasSidecarExitedSince(written, pod);
    }

    private static String name(Pod pod) {
        return pod.getMetadata().getName();
    }
}
