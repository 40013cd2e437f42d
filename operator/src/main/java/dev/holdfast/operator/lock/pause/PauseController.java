package dev.holdfast.operator.lock.pause;

import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.Preference;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.StatusPatch;
import dev.holdfast.operator.lock.migration.ShardResize;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodPatches;
import dev.holdfast.operator.lock.pods.PodReports;
import dev.holdfast.operator.lock.pods.PodStates;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import dev.holdfast.operator.nodeset.clusters.SharedLock;
import dev.holdfast.operator.nodeset.redis.LockAdmin;
import dev.holdfast.operator.nodeset.redis.LockAdmin.ActiveLease;
import dev.holdfast.operator.nodeset.redis.LockAdmin.PauseState;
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
 * Pauses and resumes locks. To pause a lock, the operator writes a pause marker into Redis in place of a holder. The
 * Redis nodes then refuse the lock to all pods, so a pause works even if the lock's new file is late. If the operator's
 * leader changes, the new one continues from the lock's status and the Redis nodes; only the timeouts start again.
 * Thread-safe for different locks.
 *
 * <ol>
 *   <li>The operator sets the lock's {@code status.barred}, so that a later replica knows that it must remove the pause
 *       marker.
 *   <li>The operator sets the marker on the free slots, and requests a hand-over from each holder. The request names
 *       the marker as successor, so that no pod gets the released slot.
 *   <li>A holder that does not react in time is displaced: the Redis nodes stop renewing its lease. A holder that
 *       waits for its work to stop is exempt, and so is one whose containers would keep running without the lock.
 *   <li>The operator sets the marker again periodically, because Redis nodes may lose their data.
 *   <li>To resume, the operator first removes the condition {@code Suspended}, and then the marker.
 * </ol>
 */
public final class PauseController {

    /**
     * How long the holder of a paused lock gets to hand over before the Redis nodes stop renewing its lease. The
     * request takes a few seconds to reach the sidecar, which then waits until the validity ({@code validForMs}) that
     * it last promised to its application has expired. That takes at most ten seconds.
     */
    static final Duration HAND_OVER_TIMEOUT = Duration.ofSeconds(20);

    private static final Duration DEFAULT_SHARD_HAND_OVER_TIMEOUT = Duration.ofSeconds(30);
    private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);
    private static final Duration IMMEDIATE_REQUEUE_DELAY = Duration.ofMillis(1);
    private static final Duration MAX_PAUSE_MARKER_REFRESH_INTERVAL = Duration.ofSeconds(20);
    private static final Duration PAUSE_MARKER_REMOVAL_RETRY_DELAY = Duration.ofSeconds(10);

    /**
     * How long the removal of the pause marker waits for the lock's preferred pods to campaign again. {@code VolumeRefresher}
     * makes three attempts in this time.
     */
    private static final Duration PREFERRED_POD_RESUME_TIMEOUT = Duration.ofSeconds(12);

    /**
     * How long pods must campaign for a lock without a holder before the operator suspects a leftover pause marker and
     * tries to remove it. Pods normally acquire a free lock much sooner, so the delay keeps that call to Redis from
     * slowing down the Service's update in a normal hand-over.
     */
    private static final Duration LEFTOVER_PAUSE_MARKER_CHECK_DELAY = Duration.ofSeconds(3);

    /**
     * A lock's in-memory pause state is discarded after it has been unused for this long. A lock that still exists is
     * reconciled much more often.
     */
    private static final Duration IDLE_STATE_TTL = Duration.ofMinutes(10);

    private final LockAdmin lockAdmin;
    private final PodPatches patches;
    private final LongSupplier nanoClock;
    /** The pauses in progress, by lock uid. */
    private final Map<String, PauseProgress> pausesByLockUid = new ConcurrentHashMap<>();

    /** The scheduled removals of pause markers, by lock uid. */
    private final Map<String, MarkerRemoval> scheduledPauseMarkerRemovalsByLockUid = new ConcurrentHashMap<>();

    /**
     * The part of a lock's status that describes its pause.
     *
     * @param mayHavePauseMarker whether the Redis nodes may have a pause marker for the lock
     */
    public record PauseStatus(Optional<SuspendedCondition> condition, boolean mayHavePauseMarker) {
        public static final PauseStatus NOT_PAUSED = new PauseStatus(Optional.empty(), false);
    }

    private static final class PauseProgress {
        private final LockAdmin.LockPauser pauser;
        /** When each lease was first seen on the Redis nodes, in monotonic nanoseconds. */
        private final Map<ActiveLease, Long> firstSeenNanosByLease = new HashMap<>();
        /** The pods that were sent a hand-over request while the Redis nodes had no quorum. */
        private final Set<String> podsAskedToHandOverWithoutQuorum = new HashSet<>();

        private volatile long lastUsedNanos;

        PauseProgress(LockAdmin.LockPauser lockPauser, long now) {
            this.pauser = lockPauser;
            this.lastUsedNanos = now;
        }
    }

    /** When to try next to remove a pause marker, and whether all Redis nodes confirmed the last attempt. */
    private record MarkerRemoval(long dueAtNanos, boolean isConfirmedByAllNodes) {}

    public PauseController(LockAdmin lockAdmin, PodPatches patches, LongSupplier nanoClock) {
        this.lockAdmin = lockAdmin;
        this.patches = patches;
        this.nanoClock = nanoClock;
    }

    /**
     * Sets or refreshes the pause marker of a paused lock, and blocks the renewals of holders that have not handed over
     * in time. Waits for up to a second if a holder may be about to release, in order to set the marker right
     * afterwards. Returns what the Redis nodes show, or empty if they were not queried.
     */
    public Optional<PauseState> advancePause(
            DistributedLock lock,
            boolean isPaused,
            Optional<RedisNodeSet> set,
            NodeSetResolution nodes,
            LockHolders pods) {
        if (!isPaused) {
            pausesByLockUid.remove(uid(lock));
            return Optional.empty();
        }
        scheduledPauseMarkerRemovalsByLockUid.remove(uid(lock));
        if (!statusRecordsPauseMarker(lock) || set.isEmpty() || !(nodes instanceof NodeSetResolution.Ready ready)) {
            return Optional.empty();
        }
        long now = nanoClock.getAsLong();
        pausesByLockUid.values().removeIf(other -> now - other.lastUsedNanos > IDLE_STATE_TTL.toNanos());
        PauseProgress pauseProgress = pausesByLockUid.computeIfAbsent(
                uid(lock),
                _ -> new PauseProgress(
                        lockAdmin.newPauser(pods.lockName(), lock.getSpec().mode() == DistributedLockSpec.Mode.Shards),
                        now));
        pauseProgress.lastUsedNanos = now;
        Set<String> overdueHolders = pauseProgress.firstSeenNanosByLease.entrySet().stream()
                .filter(lease -> now - lease.getValue()
                                >= timeoutBeforeBlockingRenewal(
                                                lock, pods.pod(lease.getKey().pod()))
                                        .toNanos()
                        && !wouldKeepRunningWithoutLock(lease.getKey().pod(), pods)
                        && !reports(Flag.AWAITING_WORK, lease.getKey().pod(), pods))
                .map(lease -> lease.getKey().pod())
                .collect(Collectors.toSet());
        Duration watchFor = mayAnyHolderReleaseLockSoon(List.copyOf(pauseProgress.firstSeenNanosByLease.keySet()), pods)
                ? POLL_INTERVAL
                : Duration.ZERO;
        PauseState pauseState = pauseProgress.pauser.pauseFreeSlots(set.get(), ready.nodes(), overdueHolders, watchFor);
        pauseProgress.firstSeenNanosByLease.keySet().retainAll(pauseState.leases());
        pauseState.leases().forEach(lease -> pauseProgress.firstSeenNanosByLease.putIfAbsent(lease, now));
        return Optional.of(pauseState);
    }

    /**
     * How long a holder may keep its lease during a pause, unless it reports that it waits for its work to stop. This
     * is normally {@link #HAND_OVER_TIMEOUT}.
     *
     * <p>If the pause is for a change of the shard count and the pod has confirmed the new count, {@code
     * shardHandOverTimeout} is added, so that the pod can finish its running work. Such a pause ends automatically, so
     * unfinished work would overlap with the work on the new shards. That matters for the last release's sidecars,
     * which do not report their wait.
     */
    static Duration timeoutBeforeBlockingRenewal(DistributedLock lock, Optional<Pod> holder) {
        DistributedLockSpec spec = lock.getSpec();
        int shards = Objects.requireNonNullElse(spec.shards(), 0);
        boolean awaitsRounds = !spec.suspends()
                && holder.filter(pod -> ShardResize.hasConfirmedShardCount(
                                shards, lock.getMetadata().getName(), pod))
                        .isPresent();
        return awaitsRounds
                ? HAND_OVER_TIMEOUT.plus(
                        Objects.requireNonNullElse(spec.shardHandOverTimeout(), DEFAULT_SHARD_HAND_OVER_TIMEOUT))
                : HAND_OVER_TIMEOUT;
    }

    /**
     * Whether any holder of a paused lock may release it soon. The operator must then set the pause marker right after
     * the release, before a sidecar whose file does not show the pause yet acquires the lock.
     *
     * <p>A holder whose containers would keep running without the lock, such as a Job's pod with the start policy
     * {@code WhenHeld}, is never asked to hand over and may keep the lock for hours. So may a holder whose
     * work is overdue. For such holders, the result is true only while another pod is campaigning.
     */
    private static boolean mayAnyHolderReleaseLockSoon(List<ActiveLease> leases, LockHolders pods) {
        return leases.stream()
                .anyMatch(lease -> !lease.isRenewalBlocked()
                        && (isAnyPodCampaigning(pods)
                                || !(wouldKeepRunningWithoutLock(lease.pod(), pods)
                                        || reports(Flag.OVERDUE, lease.pod(), pods))));
    }

    /** Whether the pod's condition has this flag. The report of a pod on a lost Kubernetes node may be stale. */
    public static boolean reports(Flag flag, String pod, LockHolders pods) {
        return pods.pod(pod)
                .filter(it -> !PodStates.isOnLostKubernetesNode(it)
                        && PodReports.conditionMessage(pods.lockName(), it).has(flag))
                .isPresent();
    }

    /** Requests that the holders hand over, and corrects the conditions of pods whose leases have certainly expired. */
    public void requestHandoversAndWithdrawExpiredClaims(
            DistributedLock lock, PauseState pauseState, LockHolders pods) {
        Map<String, Long> tokens = new HashMap<>();
        pauseState.leases().forEach(lease -> tokens.put(lease.pod(), lease.token()));
        PauseProgress pauseProgress = pausesByLockUid.get(uid(lock));
        for (LockHolders.HeldLease heldLease : pods.leases()) {
            String name = heldLease.pod().getMetadata().getName();
            if (SuspendedCondition.hasLeaseEnded(heldLease, pauseState)) {
                patches.markPodAsNotHolding(pods.lockName(), heldLease.pod());
            } else if (pauseState.hasQuorum()
                    // Without a quorum the pause marker cannot be set, so after each hand-over request a sidecar whose
                    // file is late could acquire the lock again. To avoid an endless loop, request a hand-over only
                    // once per pod,
                    // and only if no pod campaigns.
                    || (pauseProgress != null
                            && !isAnyPodCampaigning(pods)
                            && pauseProgress.podsAskedToHandOverWithoutQuorum.add(name))) {
                tokens.put(name, heldLease.token());
            }
        }
        tokens.forEach((name, token) -> pods.pod(name)
                .ifPresent(pod -> requestHandover(
                        pods.lockName(), pod, new ResignRequest(token, PodContract.SUSPENDING_SUCCESSOR))));
    }

    /**
     * Corrects the conditions of pods whose shard leases have certainly expired. No hand-over request is needed,
     * because sidecars release their shards by themselves in a pause.
     */
    public void withdrawExpiredShardClaims(PauseState pauseState, LockHolders owners) {
        owners.leases().stream()
                .filter(heldLease -> SuspendedCondition.hasLeaseEnded(heldLease, pauseState))
                .map(LockHolders.HeldLease::pod)
                .distinct()
                .forEach(pod -> patches.markPodAsNotHolding(owners.lockName(), pod));
    }

    /** Writes a hand-over request to the pod, unless its containers would keep running without the lock. */
    public void requestHandover(String lock, Pod pod, ResignRequest request) {
        String annotation = PodContract.resignAnnotation(lock);
        if (!SuspendedCondition.wouldKeepRunningWithoutLock(pod)
                && !request.text().equals(pod.getMetadata().getAnnotations().get(annotation))) {
            patches.annotate(pod, annotation, request.text());
        }
    }

    /** Computes what the lock's next status says about the pause. */
    public PauseStatus nextPauseStatus(
            DistributedLock lock,
            boolean isPaused,
            NodeSetResolution nodes,
            Optional<PauseState> observedPause,
            LockHolders pods) {
        if (lock.getSpec().suspends()) {
            return new PauseStatus(
                    Optional.of(
                            SuspendedCondition.of(nodes, observedPause, pods, SuspendedCondition.isConfirmed(lock))),
                    true);
        }
        MarkerRemoval markerRemoval = scheduledPauseMarkerRemovalsByLockUid.get(uid(lock));
        return new PauseStatus(
                Optional.empty(),
                isPaused
                        || (statusRecordsPauseMarker(lock)
                                && (markerRemoval == null || !markerRemoval.isConfirmedByAllNodes)));
    }

    /** The delay until the next reconciliation of a paused lock. */
    public static Duration requeueDelay(NodeSetResolution nodes, Optional<PauseState> observedPause, LockHolders pods) {
        if (!(nodes instanceof NodeSetResolution.Ready ready)) {
            return MAX_PAUSE_MARKER_REFRESH_INTERVAL;
        }
        if (observedPause.isEmpty()) {
            return StatusPatch.CACHE_SYNC_DELAY;
        }
        // A restarted Redis node has lost the pause marker, so set it again before the node leaves quarantine. The
        // quarantine lasts longer than maxLeaseDuration.
        Duration refreshInterval = Collections.min(
                List.of(ready.nodes().maxLeaseDuration().dividedBy(3), MAX_PAUSE_MARKER_REFRESH_INTERVAL));
        if (observedPause.get().isPaused()) {
            return refreshInterval;
        }
        return mayAnyHolderReleaseLockSoon(observedPause.get().leases(), pods)
                ? IMMEDIATE_REQUEUE_DELAY
                : Collections.min(List.of(refreshInterval, POLL_INTERVAL));
    }

    /**
     * Removes the pause marker of a lock that is no longer paused. Call it only after the condition {@code Suspended}
     * has been removed from the status.
     *
     * <p>If pods campaign but none gets the lock, it also removes a stray marker that the status does not record. A
     * deleted lock of the same name can leave one behind.
     *
     * @param sharedLock the state of a lock that clusters share, which shows directly whether it has a stray marker.
     *     Campaigning pods prove nothing there, because another cluster may hold or pause the lock
     * @return the delay until the next call; empty if nothing is left to do
     */
    public Optional<Duration> removePauseMarker(
            DistributedLock lock,
            Optional<RedisNodeSet> set,
            NodeSetResolution nodes,
            LockHolders pods,
            Optional<SharedLock> sharedLock) {
        boolean mayHaveStrayMarker = sharedLock
                .map(SharedLock::hasOwnOrOrphanedPauseMarker)
                .orElseGet(() -> pods.leases().isEmpty() && isAnyPodCampaigning(pods));
        if ((!statusRecordsPauseMarker(lock) && !mayHaveStrayMarker)
                || set.isEmpty()
                || !(nodes instanceof NodeSetResolution.Ready ready)) {
            scheduledPauseMarkerRemovalsByLockUid.remove(uid(lock));
            return Optional.empty();
        }
        long now = nanoClock.getAsLong();
        scheduledPauseMarkerRemovalsByLockUid
                .values()
                .removeIf(other -> now - other.dueAtNanos > IDLE_STATE_TTL.toNanos());
        long dueAtNanos = scheduledPauseMarkerRemovalsByLockUid.computeIfAbsent(
                        uid(lock),
                        _ -> new MarkerRemoval(
                                statusRecordsPauseMarker(lock)
                                        ? now
                                        : now + LEFTOVER_PAUSE_MARKER_CHECK_DELAY.toNanos(),
                                false))
                .dueAtNanos;
        if (dueAtNanos - now > 0) {
            return Optional.of(Duration.ofNanos(dueAtNanos - now).plus(IMMEDIATE_REQUEUE_DELAY));
        }
        if (now - dueAtNanos < PREFERRED_POD_RESUME_TIMEOUT.toNanos() && isPreferredPodStillPaused(lock, pods)) {
            return Optional.of(POLL_INTERVAL);
        }
        boolean isConfirmedByAllNodes = lockAdmin.resume(set.get(), ready.nodes(), pods.lockName());
        scheduledPauseMarkerRemovalsByLockUid.put(
                uid(lock), new MarkerRemoval(now + PAUSE_MARKER_REMOVAL_RETRY_DELAY.toNanos(), isConfirmedByAllNodes));
        return Optional.of(
                isConfirmedByAllNodes && statusRecordsPauseMarker(lock)
                        ? StatusPatch.CACHE_SYNC_DELAY
                        : PAUSE_MARKER_REMOVAL_RETRY_DELAY);
    }

    /**
     * Whether the pods have different ranks in {@code spec.prefer}, and no pod of the best rank has resumed campaigning
     * yet. Sidecars learn of the end of a pause one after another, so without waiting, the first one would get the lock
     * regardless of its rank.
     */
    private static boolean isPreferredPodStillPaused(DistributedLock lock, LockHolders pods) {
        ToIntFunction<Pod> rank = pod ->
                Preference.rank(lock.getSpec().preferred(), pod.getMetadata().getLabels());
        IntSummaryStatistics ranks = pods.livePods().stream()
                .filter(pod -> pods.isSuspended(pod) || pods.isCampaigning(pod))
                .mapToInt(rank)
                .summaryStatistics();
        return ranks.getMin() < ranks.getMax()
                && pods.livePods().stream()
                        .noneMatch(pod -> pods.isCampaigning(pod) && rank.applyAsInt(pod) == ranks.getMin());
    }

    private static boolean wouldKeepRunningWithoutLock(String pod, LockHolders pods) {
        return pods.pod(pod)
                .filter(SuspendedCondition::wouldKeepRunningWithoutLock)
                .isPresent();
    }

    private static boolean isAnyPodCampaigning(LockHolders pods) {
        return pods.livePods().stream().anyMatch(pods::isCampaigning);
    }

    private static boolean statusRecordsPauseMarker(DistributedLock lock) {
        return lock.getStatus() != null && Boolean.TRUE.equals(lock.getStatus().barred());
    }

    private static String uid(DistributedLock lock) {
        return lock.getMetadata().getUid();
    }
}
