package dev.holdfast.operator.lock.routing;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.lock.pods.LiveReads;
import dev.holdfast.operator.lock.pods.LockHolders;
import io.fabric8.kubernetes.api.model.Pod;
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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies the {@link Routing} of a lock: updates the Service and labels, and marks unreachable pods in Redis. Routing
 * by the pods' own reports uses cached pods. The pods are read again from the API server before riskier steps: routing
 * to a holder that only Redis shows, acting on an unready holder, or marking a pod as unreachable. Thread-safe.
 */
public final class TrafficRouter {

    private static final Logger log = LoggerFactory.getLogger(TrafficRouter.class);

    /**
     * The TTL of the Redis entry that marks a pod as unreachable. It exceeds the resync period, so the operator's
     * leader refreshes its entries in time, while those of a former leader expire.
     */
    static final Duration UNREACHABLE_MARK_TTL = Duration.ofMinutes(3);

    /**
     * The interval at which a lock's routing is recomputed while it can change without any pod changing. Unreachable
     * pods are also marked again in Redis at this interval, because a Redis node or the pod may have missed the earlier
     * write.
     */
    private static final Duration RECHECK_INTERVAL = Duration.ofSeconds(10);

    /**
     * How long standbys stay marked as unreachable after all pods of a lock were unreachable at once. After an outage
     * of the API server, all Kubernetes nodes can count as lost, and they recover one by one. The lock should not move
     * to whichever pod recovers or reports first.
     */
    private static final Duration UNREACHABLE_MARK_RETENTION_AFTER_OUTAGE = Duration.ofSeconds(40);

    /** Marks a pod as unreachable on the lock's Redis nodes, without blocking. A TTL of zero removes the mark. */
    public interface UnreachableMarker {
        void mark(String pod, Duration ttl);
    }

    /** The unreachable marks that were last written for one lock. Times are on the monotonic clock, in nanoseconds. */
    private record UnreachableMarks(
            UnreachableMarker marker, Set<String> pods, long writtenAtNanos, long retainMarksUntilNanos) {}

    private final LiveReads liveReads;
    private final LongSupplier nanoClock;
    private final Map<String, UnreachableMarks> unreachableMarksByLockUid = new HashMap<>();

    public TrafficRouter(LiveReads liveReads, LongSupplier nanoClock) {
        this.liveReads = liveReads;
        this.nanoClock = nanoClock;
    }

    /**
     * Routes the lock's traffic to its holders, and marks its unreachable pods in Redis. May block on the API server.
     *
     * @param marker writes the marks; empty to reuse the last one
     * @param routeTo points the lock's Service and holder label at the given pods
     * @return the delay until the next call; empty if no timer is needed
     */
    public Optional<Duration> routeTrafficAndMarkUnreachablePods(
            DistributedLock lock,
            LockHolders cached,
            Instant now,
            Optional<UnreachableMarker> marker,
            BiConsumer<LockHolders, List<Pod>> routeTo) {
        LockHolders pods = cached;
        Routing routing = Routing.decide(lock.getSpec(), pods, Set.of(), now);
        boolean routesByRedis = !cached.renewingUnreportedHolders().isEmpty();
        boolean readsFirst = routesByRedis || routing.mayHaveHolderOnLostNode();
        if (!readsFirst) {
            routeTo.accept(pods, routing.trafficTargets());
        }
        try {
            if (readsFirst || !routing.unreachablePods().isEmpty()) {
                pods = liveReads.readPods(cached);
                routing = Routing.decide(lock.getSpec(), pods, Set.of(), now);
            }
            if (readsFirst) {
                routeTo.accept(pods, routing.trafficTargets());
            }
            if (routing.mayHaveHolderOnLostNode()) {
                routing = Routing.decide(lock.getSpec(), pods, liveReads.findLostKubernetesNodes(pods), now);
            }
        } catch (KubernetesClientException e) {
            log.atWarn()
                    .addKeyValue("cause", String.valueOf(e.getMessage()))
                    .log(
                            "cannot check or show the pods of a lock through the API server, so the lock stays where it is; the operator tries again");
            if (readsFirst && !routesByRedis) {
                routeTo.accept(pods, routing.trafficTargets());
            }
            return Optional.of(RECHECK_INTERVAL);
        }
        boolean isRecovering = syncUnreachableMarks(
                lock.getMetadata().getUid(), marker, routing, pods.livePods().size());
        return routing.needsPeriodicRecheck() || isRecovering ? Optional.of(RECHECK_INTERVAL) : Optional.empty();
    }

    /**
     * Marks the lock's unreachable pods in Redis, and removes the marks of the others. Returns whether any reachable
     * pod stays marked for now, because all pods were recently unreachable at once.
     */
    private synchronized boolean syncUnreachableMarks(
            String lockUid, Optional<UnreachableMarker> newMarker, Routing routing, int livePodCount) {
        long now = nanoClock.getAsLong();
        if (newMarker.isPresent() && !unreachableMarksByLockUid.containsKey(lockUid)) {
            unreachableMarksByLockUid
                    .values()
                    .removeIf(marks -> now - marks.writtenAtNanos > UNREACHABLE_MARK_TTL.toNanos());
            unreachableMarksByLockUid.put(lockUid, new UnreachableMarks(newMarker.get(), Set.of(), now, now));
        }
        UnreachableMarks last = unreachableMarksByLockUid.get(lockUid);
        if (last == null) {
            return false;
        }
        UnreachableMarker marker = newMarker.orElse(last.marker);
        List<Pod> unreachable = routing.unreachablePods();
        long retainMarksUntilNanos = livePodCount > 1 && unreachable.size() == livePodCount
                ? now + UNREACHABLE_MARK_RETENTION_AFTER_OUTAGE.toNanos()
                : last.retainMarksUntilNanos;
        // After all pods were unreachable at once, the standbys normally stay marked as unreachable for a while. Stop
        // that early if a holder is reachable again but not Ready. That holder must hand over, and a successor that is
        // still marked would hand the lock back.
        boolean keepsMarks = retainMarksUntilNanos - now > 0
                && routing.trafficTargets().stream().allMatch(pod -> Routing.isReady(pod) || unreachable.contains(pod));
        Set<String> pods = new HashSet<>(keepsMarks ? last.pods : Set.of());
        routing.trafficTargets().forEach(pod -> pods.remove(Routing.podName(pod)));
        unreachable.forEach(pod -> pods.add(Routing.podName(pod)));
        if (!last.pods.containsAll(pods)) {
            log.atWarn()
                    .addKeyValue("pods", String.join(",", pods))
                    .log("Kubernetes cannot reach these pods, so they leave the lock to others");
        }
        if (!last.pods.equals(pods) || now - last.writtenAtNanos >= RECHECK_INTERVAL.toNanos()) {
            last.pods.stream().filter(pod -> !pods.contains(pod)).forEach(pod -> marker.mark(pod, Duration.ZERO));
            pods.forEach(pod -> marker.mark(pod, UNREACHABLE_MARK_TTL));
            unreachableMarksByLockUid.put(lockUid, new UnreachableMarks(marker, pods, now, retainMarksUntilNanos));
        }
        return pods.size() > unreachable.size();
    }
}
