package dev.holdfast.operator.lock.migration;

import dev.holdfast.contract.DurationText;
import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.LockMode;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ShardReport;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.operator.api.Json;
import dev.holdfast.operator.api.LeaseExpiryWait;
import dev.holdfast.operator.api.NameList;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodStates;
import dev.holdfast.operator.lock.pods.ShardClaims;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import dev.holdfast.operator.nodeset.NodeSetResolution.Ready;
import dev.holdfast.operator.nodeset.NodeSetResolution.Waiting;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Delays a change of a lock's shard count, or of its mode to or from Shards, until the old pods are gone and their
 * leases have expired. Otherwise two pods could process the same data, each with a valid lease: a pod with 16 shards
 * and one with 32, or a leader and a shard owner after the lock was deleted and created again with another mode.
 *
 * <p>{@link ShardResize} is the alternative that changes the count while pods run. Thread-safe for different locks.
 */
public final class ShardMigration {

    static final String REASON_SHARD_COUNT_CHANGING = "ShardCountChanging";

    /**
     * The condition reason during a change of mode. Another replica reads it from the lock's status to continue the
     * migration.
     */
    public static final String REASON_MODE_CHANGING = "ModeChanging";

    /** The condition reasons that a lock's status has during a change of its shard count, mode or Redis nodes. */
    public static final Set<String> MIGRATION_REASONS =
            Set.of(REASON_SHARD_COUNT_CHANGING, REASON_MODE_CHANGING, Waiting.NODE_SET_REPLACED);

    /** The shard count of a lock whose mode is not Shards. */
    private static final int NO_SHARDS = 0;

    /**
     * Times how long each lock has been without old pods, to tell when their leases have expired. Keyed by lock uid.
     */
    private final LeaseExpiryWait leaseExpiryWaits;

    /**
     * The Redis nodes and the shard count that a lock's sidecars may use now. During a migration, they differ from the
     * spec.
     *
     * @param nodes the Redis nodes; not ready if no configuration may be written for the lock
     * @param shardCount the shard count in effect; 0 in other modes, or if none is in effect
     * @param pendingChange why the lock is not Ready although its pods work, such as a pending change of the shard
     *     count
     * @param maxHeldLeaseDuration the longest lease that a pod with this shard count may hold. It can exceed the spec, because
     *     a held lease keeps its duration
     */
    public record LockLayout(
            NodeSetResolution nodes,
            int shardCount,
            Optional<Waiting> pendingChange,
            Duration maxHeldLeaseDuration,
            ShardResize resize) {
        public LockLayout(
                NodeSetResolution nodes, int shards, Optional<Waiting> pendingChange, Duration maxHeldLeaseDuration) {
            this(nodes, shards, pendingChange, maxHeldLeaseDuration, ShardResize.NONE);
        }

        /**
         * Returns the layout with the new shard count if a resize is waiting for the lock to pause, and otherwise this
         * layout. Call it once the pause marker guarantees that no lease with the old shard count exists or can be
         * acquired.
         */
        public LockLayout afterPauseConfirmed() {
            return resize.requiresPause()
                    ? new LockLayout(nodes, resize.newShardCount(), pendingChange, maxHeldLeaseDuration)
                    : this;
        }

        /** Whether the lock is waiting for pods that use other Redis nodes, another mode or another shard count. */
        public boolean isMigrating() {
            return pendingChange.isPresent()
                    || (nodes instanceof Waiting waiting && MIGRATION_REASONS.contains(waiting.reason()));
        }

        /**
         * The delay until the next check of a pending change. Polling is needed, because no event signals that the old
         * leases have expired.
         */
        public Optional<Duration> requeueDelay() {
            boolean waits = pendingChange.isPresent()
                    || (nodes instanceof Waiting waiting && waiting.reason().equals(REASON_MODE_CHANGING));
            return waits ? Optional.of(Duration.ofSeconds(2)) : Optional.empty();
        }
    }

    public ShardMigration(LeaseExpiryWait waits) {
        this.leaseExpiryWaits = waits;
    }

    /**
     * Decides which Redis nodes and which shard count the lock's configuration may contain now.
     *
     * @param configuration the configuration that the sidecars read last; empty if there was none, or if it was deleted
     * @param recordedMaxHeldLeaseDuration the longest lease duration that a pod may still hold, as stored with that configuration
     */
    public LockLayout decideLayout(
            DistributedLock lock,
            Optional<String> configuration,
            Optional<Duration> recordedMaxHeldLeaseDuration,
            NodeSetResolution nodes,
            LockHolders pods) {
        boolean isSharded = lock.getSpec().mode() == Mode.Shards;
        int wanted = Objects.requireNonNullElse(lock.getSpec().shards(), NO_SHARDS);
        Duration lease = lock.getSpec().leaseDuration();
        if (isSharded && wanted == NO_SHARDS) {
            // A stored lock of mode Shards can lack spec.shards, if it was written under a CRD that pruned that field.
            Waiting missing = new Waiting("ShardCountMissing", "the lock has lost spec.shards; apply it again");
            return new LockLayout(
                    waitUnlessAlreadyWaiting(nodes, missing),
                    reportedShardCounts(pods).findAny().orElse(NO_SHARDS),
                    Optional.empty(),
                    lease);
        }
        Optional<Map<?, ?>> file =
                configuration.<Map<?, ?>>map(Json::parseObject).filter(it -> it.containsKey("mode"));
        Optional<List<Pod>> ofOtherMode = podsInPreviousMode(lock, file, pods);
        if (ofOtherMode.isPresent()) {
            Duration allowed =
                    maxLeaseDuration(file, nodes); // Assume the maximum: the deleted lock's lease duration is unknown.
            Waiting waiting = new Waiting(REASON_MODE_CHANGING, modeChangeMessage(lock, ofOtherMode.get(), allowed));
            return haveOldLeasesExpired(lock, ofOtherMode.get(), allowed)
                    ? new LockLayout(nodes, wanted, Optional.empty(), lease)
                    : new LockLayout(waitUnlessAlreadyWaiting(nodes, waiting), NO_SHARDS, Optional.empty(), lease);
        }
        int used = isSharded
                ? file.flatMap(LockFile::shardsIn).orElseGet(() -> inferShardCountInUse(lock, wanted, pods))
                : NO_SHARDS;
        Duration longest = Collections.max(List.of(
                lease,
                file.flatMap(LockFile::leaseIn).orElse(lease),
                recordedMaxHeldLeaseDuration.orElseGet(
                        () -> isSharded && mayHeldLeaseDurationsDifferFromSpec(lock, file, pods)
                                ? maxLeaseDuration(file, nodes)
                                : lease)));
        if (used == wanted) {
            leaseExpiryWaits.remove(lock.getMetadata().getUid());
            return new LockLayout(
                    nodes,
                    wanted,
                    isSharded ? checkForPodsWithOtherShardCount(wanted, pods) : Optional.empty(),
                    longest);
        }
        ShardResize resize = ShardResize.of(wanted, pods);
        Waiting change = new Waiting(
                REASON_SHARD_COUNT_CHANGING,
                resize.requiresPause()
                        ? "the lock pauses until no pod owns one of its " + used + " shards, and then resumes with "
                                + wanted
                        : shardCountChangeMessage(used, wanted, resize.unconfirmedPods(), longest));
        return haveOldLeasesExpired(lock, pods.livePods(), longest)
                ? new LockLayout(nodes, wanted, Optional.empty(), lease)
                : new LockLayout(nodes, used, Optional.of(change), longest, resize);
    }

    /**
     * Returns {@code nodes} if it already makes the lock wait, and otherwise {@code reason}. The existing wait takes
     * precedence, because {@link NodeSetMigration} must find its own condition reason in the lock's status to continue
     * a migration.
     */
    private static NodeSetResolution waitUnlessAlreadyWaiting(NodeSetResolution nodes, Waiting reason) {
        return nodes instanceof Waiting ? nodes : reason;
    }

    /**
     * The pods that still run in the lock's previous mode. Present only during a change to or from mode Shards. The
     * list is empty once the last old pod is gone.
     */
    private static Optional<List<Pod>> podsInPreviousMode(
            DistributedLock lock, Optional<Map<?, ?>> file, LockHolders pods) {
        boolean isSharded = lock.getSpec().mode() == Mode.Shards;
        if (file.isPresent()) {
            // If the lock file and the spec disagree on whether the mode is Shards, the Secret belongs to a deleted
            // lock of the same name and Kubernetes has not removed it yet. New pods read that Secret too, so all live
            // pods count as being in the previous mode.
            return LockMode.Shards.name().equals(file.get().get("mode")) == isSharded
                    ? Optional.empty()
                    : Optional.of(pods.livePods());
        }
        boolean hasWaited = Stream.ofNullable(lock.getStatus())
                .flatMap(status -> status.conditions().stream())
                .anyMatch(condition -> condition.getReason().equals(REASON_MODE_CHANGING));
        // No configuration is written while the lock waits for a change of mode. So any sidecar that has run must be
        // using the configuration of the earlier, deleted lock.
        List<Pod> old = pods.livePods().stream()
                .filter(pod -> (hasWaited && PodStates.hasSidecarEverRun(pod))
                        || (isOlderThanLock(pod, lock)
                                && shardCountOf(pods.lockName(), pod).isPresent() != isSharded))
                .toList();
        return hasWaited || !old.isEmpty() ? Optional.of(old) : Optional.empty();
    }

    /**
     * Infers the shard count that the pods use after their configuration was deleted, alone or together with the lock.
     * Falls back on the desired count.
     */
    private static int inferShardCountInUse(DistributedLock lock, int desiredShardCount, LockHolders pods) {
        Optional<Integer> shown = Optional.ofNullable(lock.getStatus())
                .map(DistributedLockStatus::shards)
                .filter(_ -> pods.livePods().stream().anyMatch(PodStates::hasSidecarEverRun));
        Stream<Integer> noted = pods.livePods().stream()
                .filter(pod -> isOlderThanLock(pod, lock))
                .flatMap(pod -> shardCountOf(pods.lockName(), pod).stream());
        return Stream.concat(Stream.concat(reportedShardCounts(pods), shown.stream()), noted)
                .filter(count -> count >= 2 && count <= LockFile.MAX_SHARDS)
                .findFirst()
                .orElse(desiredShardCount);
    }

    private static Stream<Integer> reportedShardCounts(LockHolders pods) {
        return pods.livePods().stream()
                .flatMap(pod -> ShardClaims.shardReport(pods.lockName(), pod).stream())
                .map(ShardReport::of)
                .filter(count -> count <= LockFile.MAX_SHARDS)
                .sorted();
    }

    /**
     * The pod's shard count as its sidecar reports it, or else as the webhook recorded it. Empty for a pod of another
     * mode.
     */
    private static Optional<Integer> shardCountOf(String lock, Pod pod) {
        String notes = pod.getMetadata().getAnnotations().getOrDefault(PodContract.SHARD_COUNTS_ANNOTATION, "");
        return ShardClaims.shardReport(lock, pod)
                .map(ShardReport::of)
                .or(() -> Stream.of(notes.split(",", -1))
                        .filter(note -> note.startsWith(lock + '='))
                        .map(note -> note.substring(lock.length() + 1))
                        .filter(count -> count.matches("\\d{1,3}"))
                        .map(Integer::valueOf)
                        .findAny());
    }

    private static boolean isOlderThanLock(Pod pod, DistributedLock lock) {
        return Instant.parse(pod.getMetadata().getCreationTimestamp())
                .isBefore(Instant.parse(lock.getMetadata().getCreationTimestamp()));
    }

    /**
     * Whether pods may hold leases of a different duration than the spec has now. This is used if the Secret records no
     * maximum lease duration, because it was stored without that annotation or was deleted.
     */
    private static boolean mayHeldLeaseDurationsDifferFromSpec(
            DistributedLock lock, Optional<Map<?, ?>> file, LockHolders pods) {
        boolean wasEdited = !Objects.equals(lock.getMetadata().getGeneration(), 1L);
        return (wasEdited && file.isPresent())
                || pods.livePods().stream()
                        .anyMatch(pod ->
                                PodStates.hasSidecarEverRun(pod) && (file.isEmpty() || isOlderThanLock(pod, lock)));
    }

    private static Duration maxLeaseDuration(Optional<Map<?, ?>> file, NodeSetResolution nodes) {
        return file.flatMap(LockFile::maxLeaseIn)
                .orElse(
                        nodes instanceof Ready ready
                                ? ready.nodes().maxLeaseDuration()
                                : DistributedLockSpec.MAX_LEASE);
    }

    /**
     * Whether all old pods are gone and their leases have expired. The elapsed timer is kept until the configuration
     * contains the change, so that a failed write does not restart the wait.
     */
    private boolean haveOldLeasesExpired(DistributedLock lock, List<Pod> oldPods, Duration leaseDuration) {
        if (!oldPods.isEmpty()) {
            leaseExpiryWaits.reset(lock.getMetadata().getUid());
        }
        return oldPods.isEmpty()
                && leaseExpiryWaits.hasElapsed(lock.getMetadata().getUid(), leaseDuration);
    }

    /**
     * Reports the pods that run with a different shard count. A pod that was created at the moment of a change may
     * still have received the old count. A pod that has confirmed the count merely has not reported its release yet.
     */
    private static Optional<Waiting> checkForPodsWithOtherShardCount(int count, LockHolders pods) {
        List<Pod> strays = pods.livePods().stream()
                .filter(pod -> ShardClaims.shardReport(pods.lockName(), pod)
                        .filter(report -> report.of() != count)
                        .isPresent())
                .toList();
        boolean areSwitching =
                strays.stream().allMatch(pod -> ShardResize.hasConfirmedShardCount(count, pods.lockName(), pod));
        return strays.isEmpty()
                ? Optional.empty()
                : Optional.of(new Waiting(
                        REASON_SHARD_COUNT_CHANGING,
                        "the lock has " + count + " shards, but these pods run with another number: "
                                + formatPodNames(strays) + (areSwitching ? "; they are switching" : "; delete them")));
    }

    private static String shardCountChangeMessage(
            int currentShardCount, int desiredShardCount, List<Pod> remainingPods, Duration lease) {
        return remainingPods.isEmpty()
                ? "the lock gets " + desiredShardCount + " shards" + leaseExpirySuffix(lease)
                        + "; scale up when it is Ready"
                : "the lock keeps " + currentShardCount + " shards until the sidecars of these pods are ready for "
                        + desiredShardCount + ": "
                        + formatPodNames(remainingPods)
                        + "; if that lasts for minutes, check that they reach the API server";
    }

    private static String modeChangeMessage(DistributedLock lock, List<Pod> remainingPods, Duration lease) {
        return remainingPods.isEmpty()
                ? "the lock starts in mode " + lock.getSpec().mode() + leaseExpirySuffix(lease)
                : "no new pod starts while these pods of an earlier lock run in another mode: "
                        + formatPodNames(remainingPods)
                        + "; scale the lock's pods to zero, wait until it is Ready, and scale up";
    }

    private static String leaseExpirySuffix(Duration lease) {
        return " when all old leases have expired, in about " + DurationText.format(lease);
    }

    public static String formatPodNames(List<Pod> pods) {
        return NameList.abbreviate(
                pods.stream().map(pod -> pod.getMetadata().getName()).sorted().toList());
    }
}
