package dev.holdfast.operator.lock;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.Preference;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodPatches;
import dev.holdfast.operator.nodeset.LockNodes;
import dev.holdfast.operator.nodeset.clusters.SharedLock;
import dev.holdfast.operator.nodeset.redis.NodeBars;
import dev.holdfast.operator.nodeset.redis.NodeBars.Finding;
import dev.holdfast.operator.nodeset.redis.NodeBars.RunningLease;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import java.util.function.ToIntFunction;
import java.util.stream.Collectors;

/**
 * Pauses and resumes locks. The nodes refuse a paused lock, so sidecars of every version obey. Thread-safe for different
 * locks. Another replica goes on from the status and the nodes, and only waits again.
 *
 * <ol>
 *   <li>The status records {@code barred}, so that a later replica lifts what this one sets.
 *   <li>The nodes bar the free slots, and the operator asks the holders to hand over to the bar.
 *   <li>A holder that does not is displaced, unless its containers would run on.
 *   <li>The operator repeats the bar, for nodes that lose their memory.
 *   <li>To resume, it first removes the condition, and then lifts the bar.
 * </ol>
 */
final class Suspension {

    /** The request takes a few seconds to reach a sidecar, whose last promise then lasts for ten at most. */
    static final Duration PATIENCE = Duration.ofSeconds(20);

    private static final Duration DEFAULT_SHARD_HAND_OVER_TIMEOUT = Duration.ofSeconds(30);
    private static final Duration STEP = Duration.ofSeconds(1);
    private static final Duration AT_ONCE = Duration.ofMillis(1);
    private static final Duration LONGEST_REST = Duration.ofSeconds(20);
    private static final Duration LIFT_AGAIN = Duration.ofSeconds(10);

    /** How long a resumed lock waits for its preferred pods. They get three {@link PodNudges} in this time. */
    private static final Duration PREFERRED_PODS = Duration.ofSeconds(12);

    /** Pods acquire a free lock much sooner, and the call to the nodes must not delay their Service. */
    private static final Duration SUSPICIOUS = Duration.ofSeconds(3);

    /** A lock that exists is reconciled much more often. */
    private static final Duration FORGET = Duration.ofMinutes(10);

    private final NodeBars bars;
    private final PodPatches patches;
    private final LongSupplier nanoClock;
    /** Both by the lock's uid. */
    private final Map<String, Pause> pauses = new ConcurrentHashMap<>();

    private final Map<String, Lift> lifts = new ConcurrentHashMap<>();

    /**
     * What a lock's status says about its pause.
     *
     * @param isBarred whether nodes may have a bar
     */
    record Shown(Optional<SuspendedCondition> condition, boolean isBarred) {
        static final Shown NOTHING = new Shown(Optional.empty(), false);
    }

    private static final class Pause {
        private final NodeBars.Bar bar;
        /** Since when the nodes show each lease. */
        private final Map<RunningLease, Long> leases = new HashMap<>();
        /** The pods that were asked to hand over without a quorum of nodes. */
        private final Set<String> asked = new HashSet<>();

        private volatile long seen;

        Pause(NodeBars.Bar bar, long now) {
            this.bar = bar;
            this.seen = now;
        }
    }

    private record Lift(long due, boolean isDone) {}

    Suspension(NodeBars bars, PodPatches patches, LongSupplier nanoClock) {
        this.bars = bars;
        this.patches = patches;
        this.nanoClock = nanoClock;
    }

    /** Takes the next step on the nodes of a suspended lock. Blocks for a second while a holder may release. */
    Optional<Finding> bar(
            DistributedLock lock, boolean isPaused, Optional<RedisNodeSet> set, LockNodes nodes, LockHolders pods) {
        if (!isPaused) {
            pauses.remove(uid(lock));
            return Optional.empty();
        }
        lifts.remove(uid(lock));
        if (!isBarred(lock) || set.isEmpty() || !(nodes instanceof LockNodes.Ready ready)) {
            return Optional.empty();
        }
        long now = nanoClock.getAsLong();
        pauses.values().removeIf(other -> now - other.seen > FORGET.toNanos());
        Pause pause = pauses.computeIfAbsent(
                uid(lock),
                _ -> new Pause(bars.of(pods.lock(), lock.getSpec().mode() == DistributedLockSpec.Mode.Shards), now));
        pause.seen = now;
        Set<String> displaced = pause.leases.entrySet().stream()
                .filter(lease -> now - lease.getValue()
                                >= patience(lock, pods.pod(lease.getKey().pod()))
                                        .toNanos()
                        && !keeps(lease.getKey().pod(), pods))
                .map(lease -> lease.getKey().pod())
                .collect(Collectors.toSet());
        Duration watchFor = isRace(List.copyOf(pause.leases.keySet()), pods) ? STEP : Duration.ZERO;
        Finding finding = pause.bar.advance(set.get(), ready.nodes(), displaced, watchFor);
        pause.leases.keySet().retainAll(finding.leases());
        finding.leases().forEach(lease -> pause.leases.putIfAbsent(lease, now));
        return Optional.of(finding);
    }

    /**
     * How long a holder may keep its lease in a pause before it is displaced. The pause for another number of shards ends
     * by itself, so it waits for the running rounds of each pod that takes part in the change. Otherwise they would run
     * beside the work of the new shards.
     */
    static Duration patience(DistributedLock lock, Optional<Pod> holder) {
        DistributedLockSpec spec = lock.getSpec();
        int shards = Objects.requireNonNullElse(spec.shards(), 0);
        boolean awaitsRounds = !spec.suspends()
                && holder.filter(pod -> ShardResize.hasConfirmed(
                                shards, lock.getMetadata().getName(), pod))
                        .isPresent();
        return awaitsRounds
                ? PATIENCE.plus(
                        Objects.requireNonNullElse(spec.shardHandOverTimeout(), DEFAULT_SHARD_HAND_OVER_TIMEOUT))
                : PATIENCE;
    }

    /** Whether a release may come that an older sidecar could use. A Job may keep its lock for hours. */
    private static boolean isRace(List<RunningLease> leases, LockHolders pods) {
        return leases.stream()
                .anyMatch(lease -> !lease.isDisplaced() && (!keeps(lease.pod(), pods) || isAnyCampaigning(pods)));
    }

    /** Asks the holders to hand over, and corrects the conditions of pods whose leases have certainly expired. */
    void askHolders(DistributedLock lock, Finding finding, LockHolders pods) {
        Map<String, Long> tokens = new HashMap<>();
        finding.leases().forEach(lease -> tokens.put(lease.pod(), lease.token()));
        Pause pause = pauses.get(uid(lock));
        for (LockHolders.Hold hold : pods.holds()) {
            String name = hold.pod().getMetadata().getName();
            if (SuspendedCondition.isOver(hold, finding)) {
                patches.withdraw(pods.lock(), hold.pod());
            } else if (finding.hasQuorum()
                    // Without a bar, older sidecars would pass the lock around for ever.
                    || (pause != null && !isAnyCampaigning(pods) && pause.asked.add(name))) {
                tokens.put(name, hold.token());
            }
        }
        tokens.forEach((name, token) -> pods.pod(name)
                .ifPresent(pod -> ask(pods.lock(), pod, new ResignRequest(token, PodContract.SUSPENDING_SUCCESSOR))));
    }

    /** Sidecars hand their shards over by themselves, so this only corrects the conditions. */
    void withdrawExpiredShards(Finding finding, LockHolders owners) {
        owners.holds().stream()
                .filter(hold -> SuspendedCondition.isOver(hold, finding))
                .map(LockHolders.Hold::pod)
                .distinct()
                .forEach(pod -> patches.withdraw(owners.lock(), pod));
    }

    /** Asks a pod to hand over, unless its containers would run on. */
    void ask(String lock, Pod pod, ResignRequest request) {
        String annotation = PodContract.resignAnnotation(lock);
        if (!SuspendedCondition.keepsItsLocks(pod)
                && !request.text().equals(pod.getMetadata().getAnnotations().get(annotation))) {
            patches.annotate(pod, annotation, request.text());
        }
    }

    /** What the lock's next status says. */
    Shown shown(DistributedLock lock, boolean isPaused, LockNodes nodes, Optional<Finding> finding, LockHolders pods) {
        if (lock.getSpec().suspends()) {
            return new Shown(
                    Optional.of(SuspendedCondition.of(nodes, finding, pods, SuspendedCondition.isProven(lock))), true);
        }
        Lift lift = lifts.get(uid(lock));
        return new Shown(Optional.empty(), isPaused || (isBarred(lock) && (lift == null || !lift.isDone)));
    }

    /** When to take the next step for a suspended lock. */
    static Duration untilNextStep(LockNodes nodes, Optional<Finding> finding, LockHolders pods) {
        if (!(nodes instanceof LockNodes.Ready ready)) {
            return LONGEST_REST;
        }
        if (finding.isEmpty()) {
            return LockStatus.CACHE_DELAY;
        }
        // A quarantine lasts longer than maxLeaseDuration.
        Duration rest = Collections.min(List.of(ready.nodes().maxLeaseDuration().dividedBy(3), LONGEST_REST));
        if (finding.get().isBarred()) {
            return rest;
        }
        return isRace(finding.get().leases(), pods) ? AT_ONCE : Collections.min(List.of(rest, STEP));
    }

    /**
     * Lifts the bar of a lock that is not suspended. Call it only after the status has lost the condition. It also
     * lifts a bar that the status does not know, if pods campaign in vain. A deleted lock of the same name leaves one.
     *
     * @param seen for a shared lock, whose pods also campaign in vain while another cluster holds or pauses it
     * @return when to call again; empty if nothing is left to do
     */
    Optional<Duration> lift(
            DistributedLock lock,
            Optional<RedisNodeSet> set,
            LockNodes nodes,
            LockHolders pods,
            Optional<SharedLock> seen) {
        boolean isInVain =
                seen.map(SharedLock::hasStrayBar).orElseGet(() -> pods.holds().isEmpty() && isAnyCampaigning(pods));
        if ((!isBarred(lock) && !isInVain) || set.isEmpty() || !(nodes instanceof LockNodes.Ready ready)) {
            lifts.remove(uid(lock));
            return Optional.empty();
        }
        long now = nanoClock.getAsLong();
        lifts.values().removeIf(other -> now - other.due > FORGET.toNanos());
        long due = lifts.computeIfAbsent(
                        uid(lock), _ -> new Lift(isBarred(lock) ? now : now + SUSPICIOUS.toNanos(), false))
                .due;
        if (due - now > 0) {
            return Optional.of(Duration.ofNanos(due - now).plus(AT_ONCE));
        }
        if (now - due < PREFERRED_PODS.toNanos() && isPreferredPodStillPaused(lock, pods)) {
            return Optional.of(STEP);
        }
        boolean isDone = bars.lift(set.get(), ready.nodes(), pods.lock());
        lifts.put(uid(lock), new Lift(now + LIFT_AGAIN.toNanos(), isDone));
        return Optional.of(isDone && isBarred(lock) ? LockStatus.CACHE_DELAY : LIFT_AGAIN);
    }

    /** Sidecars learn of the end of a pause one after another, and the first would get the lock. */
    private static boolean isPreferredPodStillPaused(DistributedLock lock, LockHolders pods) {
        ToIntFunction<Pod> rank = pod ->
                Preference.rank(lock.getSpec().preferred(), pod.getMetadata().getLabels());
        IntSummaryStatistics ranks = pods.living().stream()
                .filter(pod -> pods.isSuspended(pod) || pods.isCampaigning(pod))
                .mapToInt(rank)
                .summaryStatistics();
        return ranks.getMin() < ranks.getMax()
                && pods.living().stream()
                        .noneMatch(pod -> pods.isCampaigning(pod) && rank.applyAsInt(pod) == ranks.getMin());
    }

    private static boolean keeps(String pod, LockHolders pods) {
        return pods.pod(pod).filter(SuspendedCondition::keepsItsLocks).isPresent();
    }

    private static boolean isAnyCampaigning(LockHolders pods) {
        return pods.living().stream().anyMatch(pods::isCampaigning);
    }

    private static boolean isBarred(DistributedLock lock) {
        return lock.getStatus() != null && Boolean.TRUE.equals(lock.getStatus().barred());
    }

    private static String uid(DistributedLock lock) {
        return lock.getMetadata().getUid();
    }
}
