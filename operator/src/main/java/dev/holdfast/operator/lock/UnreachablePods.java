package dev.holdfast.operator.lock;

import dev.holdfast.contract.ConditionReasons;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec.Exposure;
import dev.holdfast.operator.lock.pods.LockHolders;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodCondition;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Tells the pods of a Leader lock through Redis that Kubernetes cannot reach them. No annotation gets to such a pod, and no
 * Service leads to it, but its sidecar may still renew the lock or take it. The sidecar decides whether another pod can take
 * over. Thread-safe.
 */
final class UnreachablePods {

    /** Each lock is reconciled more often. A mark that an earlier leader of the operator has left ends after this time. */
    static final Duration MARK_LIFETIME = Duration.ofMinutes(3);

    /** A mark is written again after this time, because the Redis nodes or the pod may have missed it. */
    private static final Duration REPEAT = Duration.ofSeconds(10);

    /** A kubelet that works has removed a terminating pod this long after its grace period. */
    private static final Duration OVERDUE = Duration.ofSeconds(30);

    /** A kubelet that works has made a holder with a readiness gate Ready after this time. */
    private static final Duration GATE_DELAY = Duration.ofSeconds(15);

    /**
     * After an outage of the API server, all Kubernetes nodes can count as lost, and they return one by one. The marks of all pods
     * then stay for this time, so that the lock does not move to the first pod that returns.
     */
    private static final Duration RECOVERY = Duration.ofSeconds(40);

    /** For one lock at a time. Each is a request. */
    private static final int MOST_NODES_READ = 16;

    /** Times are on the monotonic clock, in nanoseconds. */
    private record Marks(Set<String> pods, long written, long keptUntil) {}

    private final LongSupplier nanoClock;
    private final Predicate<String> isNodeLost;
    private final Map<String, Marks> byUid = new HashMap<>();

    /** @param isNodeLost gets the name of a Kubernetes node, and may block */
    UnreachablePods(LongSupplier nanoClock, Predicate<String> isNodeLost) {
        this.nanoClock = nanoClock;
        this.isNodeLost = isNodeLost;
    }

    /** Blocks for a round trip. Without the right to list Kubernetes nodes, none counts as lost. */
    static boolean isLost(KubernetesClient client, String kubernetesNode) {
        try {
            return client.nodes().withField("metadata.name", kubernetesNode).list().getItems().stream()
                    .flatMap(node -> Stream.ofNullable(node.getStatus()))
                    .flatMap(status -> status.getConditions().stream())
                    .anyMatch(it -> "Ready".equals(it.getType()) && "Unknown".equals(it.getStatus()));
        } catch (KubernetesClientException _) {
            return false; // The lock's status still reports a holder that is not Ready.
        }
    }

    /**
     * Returns when to call it again.
     *
     * @param mark gets a pod's name, and how long its mark stays; zero removes it. It must not block
     */
    Optional<Duration> update(DistributedLock lock, LockHolders pods, Instant now, BiConsumer<String, Duration> mark) {
        Set<String> holders = Stream.concat(
                        pods.silent().stream(), pods.pods().stream().map(UnreachablePods::name))
                .collect(Collectors.toSet());
        Set<String> unreachable = pods.living().stream()
                .filter(pod -> LockHolders.isOnLostKubernetesNode(pod)
                        || isOverdue(pod, now)
                        || supersededAt(pods, pod)
                                .filter(time -> isOlder(time, REPEAT, now))
                                .isPresent()
                        || holdsInSilence(lock, pods, pod))
                .map(UnreachablePods::name)
                .collect(Collectors.toCollection(HashSet::new));
        if (holders.stream().anyMatch(unreachable::contains) || isHolderKeptBehindGate(pods, now)) {
            unreachable.addAll(onLostNodes(pods.living()));
        }
        write(
                lock.getMetadata().getUid(),
                unreachable,
                unreachable.size() == pods.living().size(),
                mark);
        // A lost Kubernetes node can have standbys of many locks for days, so a marked standby is not worth a timer.
        boolean needsTimer = pods.living().stream()
                .anyMatch(pod -> unreachable.contains(name(pod))
                        ? holders.contains(name(pod))
                        : supersededAt(pods, pod).isPresent());
        return Optional.of(REPEAT).filter(_ -> needsTimer);
    }

    /**
     * The holder must not hand over to a pod that is as unreachable. That pod may not show it, because Kubernetes marks one pod after
     * another, and leaves out those that are not Ready anyway.
     */
    private List<String> onLostNodes(List<Pod> pods) {
        Set<String> lost = pods.stream()
                .flatMap(pod -> Stream.ofNullable(pod.getSpec().getNodeName()))
                .distinct()
                .limit(MOST_NODES_READ)
                .filter(isNodeLost)
                .collect(Collectors.toCollection(HashSet::new));
        return pods.stream()
                .filter(pod -> lost.contains(pod.getSpec().getNodeName()))
                .map(UnreachablePods::name)
                .toList();
    }

    private synchronized void write(
            String uid, Set<String> unreachable, boolean areAll, BiConsumer<String, Duration> mark) {
        long now = nanoClock.getAsLong();
        Marks last = byUid.getOrDefault(uid, new Marks(Set.of(), now, now));
        long keptUntil = areAll ? now + RECOVERY.toNanos() : last.keptUntil;
        Set<String> pods = new HashSet<>(unreachable);
        if (!unreachable.isEmpty() && keptUntil - now > 0) {
            pods.addAll(last.pods);
        }
        if (!last.pods.equals(pods) || now - last.written >= REPEAT.toNanos()) {
            last.pods.stream().filter(pod -> !pods.contains(pod)).forEach(pod -> mark.accept(pod, Duration.ZERO));
            pods.forEach(pod -> mark.accept(pod, MARK_LIFETIME));
            byUid.put(uid, new Marks(pods, now, keptUntil));
            byUid.values().removeIf(marks -> marks.pods.isEmpty() || now - marks.written > MARK_LIFETIME.toNanos());
        }
    }

    /** Kubernetes evicts the pods of a lost Kubernetes node, and they stay in that state. */
    private static boolean isOverdue(Pod pod, Instant now) {
        return isOlder(pod.getMetadata().getDeletionTimestamp(), OVERDUE, now);
    }

    /**
     * When the operator has withdrawn a claim, if the pod has not reported since. After a restore of etcd, its sidecar does not know
     * that its last report is lost, and the mark makes it report again.
     */
    private static Optional<String> supersededAt(LockHolders pods, Pod pod) {
        return LockHolders.condition(pods.lock(), pod)
                .filter(it -> ConditionReasons.SUPERSEDED.equals(it.getReason()))
                .map(PodCondition::getLastTransitionTime);
    }

    /** Traffic follows only a holder that reports. Without exposure, one that does not report works as well. */
    private static boolean holdsInSilence(DistributedLock lock, LockHolders pods, Pod pod) {
        return !lock.getSpec().exposure().equals(Exposure.NONE) && pods.silent().contains(name(pod));
    }

    /** A standby with a readiness gate is not Ready anyway, so Kubernetes does not note in it that its kubelet is lost. */
    private static boolean isHolderKeptBehindGate(LockHolders pods, Instant now) {
        return pods.holds().stream()
                .filter(hold -> LockHolders.hasGate(pods.lock(), hold.pod()) && isOlder(hold.since(), GATE_DELAY, now))
                .flatMap(hold -> hold.pod().getStatus().getConditions().stream())
                .anyMatch(it -> "Ready".equals(it.getType()) && "ReadinessGatesNotReady".equals(it.getReason()));
    }

    private static boolean isOlder(@Nullable String time, Duration age, Instant now) {
        return time != null && Instant.parse(time).plus(age).isBefore(now);
    }

    private static String name(Pod pod) {
        return pod.getMetadata().getName();
    }
}
