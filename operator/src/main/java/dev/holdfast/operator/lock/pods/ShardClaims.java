package dev.holdfast.operator.lock.pods;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ShardReport;
import dev.holdfast.contract.ShardReport.OwnedShard;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.crds.DistributedLockStatus.Turn;
import dev.holdfast.operator.lock.pods.LockHolders.Hold;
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
 * Reads from the pods of a Shards lock who owns which shard. If several pods claim a shard, the one with the greatest token
 * acquired it last.
 */
public final class ShardClaims {

    private ShardClaims() {}

    /**
     * A hold for each shard that has an owner. A pod counts as a wrong claim only when it has no shard left. Until then its
     * condition is right, and its sidecar may be about to report the rest.
     *
     * @param count the number of shards in force. The shards of a pod with another number are other parts of the work
     */
    public static LockHolders of(DistributedLock resource, int count, Collection<Pod> pods) {
        String lock = resource.getMetadata().getName();
        List<Turn> history = Optional.ofNullable(resource.getStatus())
                .map(DistributedLockStatus::history)
                .orElse(List.of());
        Map<Integer, Hold> byShard = new TreeMap<>();
        List<Pod> claims = new ArrayList<>();
        for (Pod pod : pods) {
            report(lock, pod).ifPresent(report -> {
                if (isGone(lock, pod, report)) {
                    claims.add(pod);
                } else if (report.of() == count) {
                    claims.add(pod);
                    report.shards().stream()
                            .filter(owned -> !isSuperseded(owned, history))
                            .map(owned -> new Hold(
                                    pod,
                                    owned.shard(),
                                    owned.token(),
                                    owned.since().toString()))
                            .forEach(hold -> byShard.merge(hold.slot(), hold, ShardClaims::later));
                }
            });
        }
        byShard.values().forEach(hold -> claims.removeIf(pod -> name(pod).equals(name(hold.pod()))));
        return new LockHolders(
                lock,
                List.copyOf(byShard.values()),
                claims,
                pods.stream().filter(pod -> !LockHolders.isOver(pod)).toList(),
                pods);
    }

    /** What the pod says that it owns. The annotation counts only with the condition, which a copy of the pod lacks. */
    public static Optional<ShardReport> report(String lock, Pod pod) {
        return LockHolders.condition(lock, pod)
                .filter(condition -> condition.getStatus().equals("True"))
                .map(_ -> pod.getMetadata().getAnnotations().get(PodContract.shardsAnnotation(lock)))
                .flatMap(ShardReport::inAnnotation);
    }

    /** The names decide between equal tokens, which only users write, so that the status stays the same. */
    private static Hold later(Hold one, Hold other) {
        Comparator<Hold> order = Comparator.comparingLong(Hold::token).thenComparing(hold -> name(hold.pod()));
        return order.compare(one, other) >= 0 ? one : other;
    }

    /**
     * A pod that is cut off goes on claiming a shard after its successor has released it. The times count too, because
     * tokens may begin lower on other nodes.
     */
    private static boolean isSuperseded(OwnedShard owned, List<Turn> history) {
        return history.stream()
                .anyMatch(turn -> Objects.requireNonNullElse(turn.slot(), 0) == owned.shard()
                        && turn.fencingToken() > owned.token()
                        && turn.since().compareTo(owned.since().toString()) >= 0);
    }

    /** The condition keeps its time while shards come and go, so the report is as new as its newest part. */
    private static boolean isGone(String lock, Pod pod, ShardReport report) {
        String written = Stream.concat(
                        LockHolders.condition(lock, pod)
                                .map(PodCondition::getLastTransitionTime)
                                .map(Instant::parse)
                                .stream(),
                        report.shards().stream().map(OwnedShard::since))
                .max(Comparator.naturalOrder())
                .map(Instant::toString)
                .orElse(null);
        return LockHolders.isOver(pod) || LockHolders.hasSidecarEndedSince(written, pod);
    }

    private static String name(Pod pod) {
        return pod.getMetadata().getName();
    }
}
