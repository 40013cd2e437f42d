package dev.holdfast.operator.lock;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.AdoptionPermission;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.Orphans;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.api.StatusPatch;
import dev.holdfast.operator.lock.clusters.ClusterHandover;
import dev.holdfast.operator.lock.clusters.CrossClusterStatus;
import dev.holdfast.operator.lock.clusters.SharingRules;
import dev.holdfast.operator.lock.handover.HandoverRequester;
import dev.holdfast.operator.lock.handover.PreferredCondition;
import dev.holdfast.operator.lock.handover.Succession;
import dev.holdfast.operator.lock.migration.NodeSetInUse;
import dev.holdfast.operator.lock.migration.NodeSetSelector;
import dev.holdfast.operator.lock.migration.ShardMigration;
import dev.holdfast.operator.lock.migration.ShardMigration.LockLayout;
import dev.holdfast.operator.lock.pause.PauseController;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodReports;
import dev.holdfast.operator.lock.pods.ShardClaims;
import dev.holdfast.operator.lock.pods.TerminatedPodLeases;
import dev.holdfast.operator.lock.routing.TrafficRouter;
import dev.holdfast.operator.lock.status.DegradedCondition;
import dev.holdfast.operator.lock.status.HolderStatus;
import dev.holdfast.operator.lock.status.LockStatusWriter;
import dev.holdfast.operator.lock.status.ModeSpecificStatus;
import dev.holdfast.operator.lock.status.Outage;
import dev.holdfast.operator.lock.status.OutageTimers;
import dev.holdfast.operator.lock.status.ShardStatus;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import dev.holdfast.operator.nodeset.NodeSetResolution.Waiting;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.operator.nodeset.clusters.SharedLock;
import dev.holdfast.operator.nodeset.clusters.SharedSets;
import dev.holdfast.operator.nodeset.redis.LockAdmin;
import dev.holdfast.operator.nodeset.redis.LockAdmin.PauseState;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Secret;
import io.javaoperatorsdk.operator.api.reconciler.Context;
import io.javaoperatorsdk.operator.api.reconciler.ResourceCache;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Supplier;

/**
 * One reconciliation of one lock. {@link #run} lists the steps. Their order maintains three invariants:
 *
 * <ul>
 *   <li>The status records a pause before the operator sets the pause marker, which makes the Redis nodes refuse the
 *       lock. A replica that takes over thus knows that it must remove the marker.
 *   <li>The pods are read again after the calls to Redis, which may take seconds. Otherwise traffic could be routed
 *       back to a former holder after {@link EndpointSync} has routed it to the new one.
 *   <li>The status stops reporting the lock as suspended before the Redis nodes grant it again.
 * </ul>
 */
final class LockReconciliation {

    /**
     * The requeue delay for states whose end triggers no event, such as a rejected object, a pending migration, or
     * Redis nodes that are starting.
     */
    private static final Duration POLL_INTERVAL = Duration.ofSeconds(10);

    private static final Duration STALE_CACHE_RETRY_DELAY = Duration.ofSeconds(5);

    /** The collaborators that the reconciliations of all locks share. */
    record Dependencies(
            Clock wallClock,
            NodeSetSelector nodeSetSelector,
            SharedSets sharedSets,
            ShardMigration shardMigration,
            PauseController pauseController,
            LockAdmin lockAdmin,
            NodeSetSettings nodeSetSettings,
            ClaimVerifier claimVerifier,
            TerminatedPodLeases terminatedPodLeases,
            LockResourceApplier resourceApplier,
            HandoverRequester handoverRequester,
            TrafficRouter trafficRouter,
            VolumeRefresher volumeRefresher,
            OutageTimers outageTimers,
            LockStatusWriter statusWriter,
            WaitingPodNotifier waitingPodNotifier) {}

    private final Dependencies dependencies;
    private final DistributedLock lock;
    private final String name;
    private final Context<DistributedLock> context;
    private final Optional<RedisNodeSet> nodeSet;
    private final Optional<Secret> configurationSecret;

    /** The lock file in the Secret, which is the configuration that the lock's sidecars read last. */
    private final Optional<String> currentLockFile;

    /**
     * The lock file in the Secret, but empty if the Secret has no owner reference, as after a restore from a backup. A
     * restored lock is thus treated as new, and must pass the multi-cluster checks of {@link SharingRules} again.
     */
    private final Optional<String> lockFileIfSecretHasOwner;

    /** The state of the lock on a node set that clusters share. Empty if none is known. */
    private final Optional<SharedLock> sharedLock;

    private final ApplyErrors errors = new ApplyErrors();

    /** The requeue delays that the steps have requested. The shortest one is used. */
    private final List<Duration> requeueDelays = new ArrayList<>();

    LockReconciliation(Dependencies dependencies, DistributedLock lock, Context<DistributedLock> context) {
        this.dependencies = dependencies;
        this.lock = lock;
        this.name = lock.getMetadata().getName();
        this.context = context;
        this.nodeSet = context.getSecondaryResource(RedisNodeSet.class);
        this.configurationSecret = context.getSecondaryResourcesAsStream(Secret.class)
                .filter(it -> it.getMetadata().getName().equals(PodContract.lockObject(name)))
                .findAny();
        this.currentLockFile = configurationSecret
                .map(it -> SecretStore.decodedValue(it, LockFile.name(name)))
                .filter(text -> !text.isEmpty());
        this.lockFileIfSecretHasOwner =
                configurationSecret.filter(Orphans::isOrphan).isPresent() ? Optional.empty() : currentLockFile;
        this.sharedLock = nodeSet.flatMap(it -> dependencies.sharedSets.findLock(it, name));
    }

    /** Runs all steps. Returns the delay until the next reconciliation, or empty to wait for an event. */
    Optional<Duration> run(ResourceCache<RedisNodeSet> nodeSetCache) {
        Optional<Waiting> missingSharedSetReference = dependencies.nodeSetSelector.reasonToWaitIfSpecMustNameSharedSet(
                lock, lockFileIfSecretHasOwner.isEmpty(), nodeSetCache);
        LockHolders earlier = LockHolders.of(name, cachedPods());
        LockLayout lockLayout = chooseNodesAndShardCount(earlier, missingSharedSetReference);
        if (LockReconciler.isChangingNodeSetModeOrShardCount(lock) && !lockLayout.isMigrating()) {
            // Before the lock switches to other Redis nodes, another mode or another shard count, list the pods from
            // the API server. Even a current cache can lack the newest pod, which could become a second holder with the
            // old configuration.
            lockLayout =
                    chooseNodesAndShardCount(LockHolders.of(name, listPodsFromApiServer()), missingSharedSetReference);
        }
        NodeSetResolution nodes = lockLayout.nodes();
        releaseLeasesOfTerminatedPods(nodes);
        boolean isPaused = lock.getSpec().suspends() || lockLayout.resize().requiresPause();
        Optional<PauseState> pause = dependencies.pauseController.advancePause(lock, isPaused, nodeSet, nodes, earlier);
        if (lock.getSpec().mode() == Mode.Shards) {
            // A lock with shards needs no hand-over, routing or cross-cluster steps: its sidecars rebalance the shards
            // by themselves, it has no Service, and clusters cannot share it.
            LockLayout effectiveLayout =
                    pause.filter(PauseState::isPaused).isPresent() ? lockLayout.afterPauseConfirmed() : lockLayout;
            LockHolders owners = checkClaimsAgainstRedis(
                    ShardClaims.of(lock, effectiveLayout.shardCount(), cachedPods()),
                    effectiveLayout.shardCount(),
                    nodes,
                    nodeSetCache);
            CrossClusterStatus crossClusterStatus =
                    CrossClusterStatus.of(lock, Optional.empty(), Optional.empty(), owners, missingSharedSetReference);
            applyKubernetesObjects(effectiveLayout, owners, crossClusterStatus);
            pause.ifPresent(it -> errors.runOrThrowIfTransient(
                    "Pod", () -> dependencies.pauseController.withdrawExpiredShardClaims(it, owners)));
            refreshSidecarVolumes(
                    nodes, () -> dependencies.volumeRefresher.triggerRefresh(lock, owners, effectiveLayout.resize()));
            PauseController.PauseStatus pauseStatus =
                    dependencies.pauseController.nextPauseStatus(lock, isPaused, nodes, pause, owners);
            boolean isWritten = writeStatus(
                    nodes, owners, crossClusterStatus, new ShardStatus(lock, owners, effectiveLayout, pauseStatus));
            resumeUnlessPaused(nodes, owners, isPaused, pause, isWritten);
        } else {
            LockHolders holders = readHolders(nodes, nodeSetCache);
            CrossClusterStatus crossClusterStatus = CrossClusterStatus.of(
                    lock,
                    dependencies.nodeSetSelector.clusterNameIfShared(nodeSet),
                    sharedLock,
                    holders,
                    missingSharedSetReference);
            applyKubernetesObjects(lockLayout, holders, crossClusterStatus);
            routeTraffic(
                    holders,
                    createUnreachablePodMarker(nodes),
                    crossClusterStatus.remoteHolder().isEmpty()
                            && holders.isHandoverInProgress(lock, dependencies.wallClock.instant()));
            Succession succession = dependencies.handoverRequester.plan(lock, holders, errors);
            Optional<PreferredCondition> preferred = reconcileHandovers(succession, crossClusterStatus, pause);
            refreshSidecarVolumes(
                    nodes,
                    () -> dependencies.volumeRefresher.triggerRefresh(
                            lock, holders, crossClusterStatus.isPausedByOtherCluster()));
            PauseController.PauseStatus pauseStatus =
                    dependencies.pauseController.nextPauseStatus(lock, isPaused, nodes, pause, holders);
            HolderStatus status = new HolderStatus(
                    lock,
                    holders,
                    crossClusterStatus,
                    pauseStatus,
                    preferred,
                    degradedCondition(succession, crossClusterStatus),
                    dependencies.handoverRequester.successors(succession));
            boolean isWritten = writeStatus(nodes, holders, crossClusterStatus, status);
            notifyWaitingPods(holders);
            resumeUnlessPaused(nodes, holders, isPaused, pause, isWritten);
        }
        return requeueDelays.stream().min(Comparator.naturalOrder());
    }

    /**
     * Runs only the steps that route traffic to the holders, hand the lock over, and update the holders in the status.
     * It replaces {@link #run} while some informer caches are stale. It needs only the caches of locks, pods, Services
     * and EndpointSlices, and uses the last known Redis nodes. Returns the delay until the next reconciliation.
     */
    Duration runWithStaleCaches(ResourceCache<RedisNodeSet> nodeSetCache) {
        NodeSetResolution unknown = new Waiting("Unknown", "a cache is stale");
        Integer shards = lock.getStatus() == null ? null : lock.getStatus().shards();
        if (lock.getSpec().mode() == Mode.Leader) {
            LockHolders holders = readHolders(unknown, nodeSetCache);
            CrossClusterStatus crossClusterStatus = CrossClusterStatus.of(
                    lock,
                    dependencies.nodeSetSelector.clusterNameIfShared(nodeSet),
                    sharedLock,
                    holders,
                    Optional.empty());
            dependencies.resourceApplier.markStaleClaimantsAsNotHolding(holders, errors);
            routeTraffic(holders, Optional.empty(), false);
            Succession succession = dependencies.handoverRequester.plan(lock, holders, errors);
            Optional<PreferredCondition> preferred =
                    reconcileHandovers(succession, crossClusterStatus, Optional.empty());
            HolderStatus status = new HolderStatus(
                    lock,
                    holders,
                    crossClusterStatus,
                    PauseController.PauseStatus.NOT_PAUSED,
                    preferred,
                    degradedCondition(succession, crossClusterStatus),
                    dependencies.handoverRequester.successors(succession));
            dependencies.statusWriter.writeHolderStatusOnly(lock, holders, crossClusterStatus, status);
        } else if (shards != null) {
            LockHolders owners =
                    checkClaimsAgainstRedis(ShardClaims.of(lock, shards, cachedPods()), shards, unknown, nodeSetCache);
            LockLayout lockLayout = new LockLayout(
                    unknown, shards, Optional.empty(), lock.getSpec().leaseDuration());
            CrossClusterStatus crossClusterStatus =
                    CrossClusterStatus.of(lock, Optional.empty(), Optional.empty(), owners, Optional.empty());
            dependencies.statusWriter.writeHolderStatusOnly(
                    lock,
                    owners,
                    crossClusterStatus,
                    new ShardStatus(lock, owners, lockLayout, PauseController.PauseStatus.NOT_PAUSED));
        }
        return STALE_CACHE_RETRY_DELAY;
    }

    private LockHolders readHolders(NodeSetResolution nodes, ResourceCache<RedisNodeSet> nodeSetCache) {
        LockHolders reported = LockHolders.of(name, cachedPods())
                .withoutLeasesOlderThan(CrossClusterStatus.remoteHolderToken(sharedLock));
        return checkClaimsAgainstRedis(reported, lock.getSpec().holders(), nodes, nodeSetCache);
    }

    private Set<Pod> cachedPods() {
        return context.getSecondaryResources(Pod.class);
    }

    private List<Pod> listPodsFromApiServer() {
        return context
                .getClient()
                .pods()
                .inNamespace(lock.getMetadata().getNamespace())
                .withLabel(PodContract.INJECT_LABEL, "true")
                .list()
                .getItems()
                .stream()
                .filter(pod -> PodReports.locksOf(pod).contains(name))
                .toList();
    }

    /** Decides which Redis nodes and which shard count the sidecars may use now. */
    private LockLayout chooseNodesAndShardCount(LockHolders pods, Optional<Waiting> missingSharedSetReference) {
        NodeSetResolution nodes = dependencies.nodeSetSelector.selectNodes(lock, nodeSet, pods, currentLockFile);
        nodes = SharingRules.withholdNodesIfSpecMustNameSharedSet(
                nodes, missingSharedSetReference, lockFileIfSecretHasOwner);
        nodes = SharingRules.checkSharedSetUsable(lock, nodes, sharedLock, lockFileIfSecretHasOwner);
        nodes = SharingRules.isFirstLockFileForNodes(nodes, lockFileIfSecretHasOwner)
                ? dependencies.nodeSetSelector.checkLockIsNotSharedElsewhere(lock, nodes)
                : nodes;
        LockLayout lockLayout = dependencies.shardMigration.decideLayout(
                lock,
                currentLockFile,
                configurationSecret.flatMap(LockResources::recordedMaxHeldLeaseDuration),
                nodes,
                pods);
        lockLayout.requeueDelay().ifPresent(requeueDelays::add);
        return lockLayout;
    }

    /**
     * Releases on Redis the last leases of terminated pods, in case their sidecars could not. Does nothing without a
     * quorum.
     */
    private void releaseLeasesOfTerminatedPods(NodeSetResolution nodes) {
        if (nodes instanceof NodeSetResolution.Ready ready && ready.hasQuorum() && nodeSet.isPresent()) {
            dependencies
                    .terminatedPodLeases
                    .drainTerminated(lock.getMetadata().getNamespace(), name)
                    .forEach(ended -> dependencies.lockAdmin.releaseLeasesAsync(
                            nodeSet.get(), ready.nodes(), name, ended.pod(), ended.tokensBySlot()));
        }
    }

    /**
     * Returns the reported holders without the leases that earlier reads of Redis have shown as ended. The remaining
     * leases are checked in the background.
     */
    private LockHolders checkClaimsAgainstRedis(
            LockHolders reported, int slots, NodeSetResolution nodes, ResourceCache<RedisNodeSet> nodeSetCache) {
        Optional<NodeSetInUse> used =
                NodeSetInUse.of(lock, nodes, currentLockFile, reported, nodeSetCache, dependencies.nodeSetSettings);
        return dependencies.claimVerifier.dropStaleClaimsAndScheduleRedisCheck(lock, used, reported, slots);
    }

    private void applyKubernetesObjects(
            LockLayout lockLayout, LockHolders holders, CrossClusterStatus crossClusterStatus) {
        dependencies.resourceApplier.apply(
                lock,
                configurationSecret,
                lockLayout,
                holders,
                crossClusterStatus.isPausedByOtherCluster(),
                errors,
                context);
        dependencies.resourceApplier.markStaleClaimantsAsNotHolding(holders, errors);
    }

    /**
     * Points the lock's Service and holder label at the right pods.
     *
     * @param isHandoverInProgress whether a hand-over is in progress, so that the previous holder keeps its endpoint briefly
     *     while there is no new one
     */
    private void routeTraffic(
            LockHolders holders, Optional<TrafficRouter.UnreachableMarker> marker, boolean isHandoverInProgress) {
        BiConsumer<LockHolders, List<Pod>> expose = (pods, targets) -> {
            if (isHandoverInProgress && targets.isEmpty()) {
                requeueDelays.add(LockHolders.TRAFFIC_RETENTION_DURING_HANDOVER);
            } else {
                dependencies.resourceApplier.updateEndpointsAndLabels(lock, pods, targets, errors, context);
            }
        };
        if (lock.getSpec().mode() == Mode.Leader) {
            dependencies
                    .trafficRouter
                    .routeTrafficAndMarkUnreachablePods(lock, holders, dependencies.wallClock.instant(), marker, expose)
                    .ifPresent(requeueDelays::add);
        } else {
            expose.accept(holders, holders.holderPods());
        }
    }

    /**
     * Returns a function that marks pods as unreachable on the lock's Redis nodes, so that those pods yield the lock.
     * Empty if the nodes have no quorum. The nodes are never taken from the lock's Secret, because users can edit it.
     */
    private Optional<TrafficRouter.UnreachableMarker> createUnreachablePodMarker(NodeSetResolution nodes) {
        LockAdmin lockAdmin = dependencies.lockAdmin;
        String lockName = name; // Copied so that the long-lived lambda does not capture this object.
        return nodes instanceof NodeSetResolution.Ready ready && ready.hasQuorum()
                ? nodeSet.map(
                        it -> (pod, ttl) -> lockAdmin.markHolderUnreachableAsync(it, ready.nodes(), lockName, pod, ttl))
                : Optional.empty();
    }

    private Optional<PreferredCondition> reconcileHandovers(
            Succession succession, CrossClusterStatus crossClusterStatus, Optional<PauseState> pause) {
        LockHolders holders = succession.pods();
        errors.runOrThrowIfTransient("Pod", () -> requestHandover(succession));
        pause.ifPresent(it -> errors.runOrThrowIfTransient(
                "Pod", () -> dependencies.pauseController.requestHandoversAndWithdrawExpiredClaims(lock, it, holders)));
        dependencies.handoverRequester.requeueDelay(succession).ifPresent(requeueDelays::add);
        // A user's request for a hand-over to another cluster is acted on only after the status has recorded it, so
        // reconcile again soon.
        if (crossClusterStatus
                .handover()
                .filter(it -> it.isRequestedButNotYetInStatus(lock))
                .isPresent()) {
            requeueDelays.add(StatusPatch.CACHE_SYNC_DELAY);
        }
        return PreferredCondition.of(succession);
    }

    /**
     * Requests a hand-over if one is due. A pause in another cluster or a user's cross-cluster request takes precedence
     * over the operator's own plan.
     */
    private void requestHandover(Succession succession) {
        LockHolders holders = succession.pods();
        Optional<ResignRequest> asked = sharedLock
                .filter(_ -> !lock.getSpec().suspends())
                .flatMap(it -> ClusterHandover.resignRequestForHolder(lock, it));
        if (asked.isEmpty()) {
            dependencies.handoverRequester.request(lock, succession);
            return;
        }
        holders.leases().stream()
                .filter(heldLease -> heldLease.token() == asked.get().token())
                .forEach(heldLease ->
                        dependencies.pauseController.requestHandover(holders.lockName(), heldLease.pod(), asked.get()));
    }

    private void refreshSidecarVolumes(NodeSetResolution nodes, Supplier<Optional<Duration>> volumeRefresher) {
        if (nodes instanceof NodeSetResolution.Ready) {
            errors.runOrThrowIfTransient("Pod", () -> volumeRefresher.get().ifPresent(requeueDelays::add));
        }
    }

    private Optional<DegradedCondition> degradedCondition(
            Succession succession, CrossClusterStatus crossClusterStatus) {
        Optional<Outage> outage =
                Outage.of(lock.getSpec(), succession.pods(), crossClusterStatus, succession::whyUnreadyHolderStays);
        Optional<Duration> grace = dependencies.outageTimers.remainingGracePeriod(lock, outage);
        grace.ifPresent(requeueDelays::add);
        return DegradedCondition.of(lock.getSpec(), succession.pods(), outage.filter(_ -> grace.isEmpty()));
    }

    /**
     * Writes the lock's status. Returns false on a conflict, which means that the lock has changed since it was read.
     */
    private boolean writeStatus(
            NodeSetResolution nodes,
            LockHolders holders,
            CrossClusterStatus crossClusterStatus,
            ModeSpecificStatus mode) {
        NodeSetResolution shown = errors.isEmpty() ? nodes : withApplyErrors(nodes);
        boolean isWritten =
                dependencies.statusWriter.write(lock, configurationSecret, shown, holders, crossClusterStatus, mode);
        if (!isWritten) {
            requeueDelays.add(StatusPatch.CACHE_SYNC_DELAY);
        }
        if (!(shown instanceof NodeSetResolution.Ready ready && ready.hasQuorum())
                || holders.allSidecarsWithoutQuorumSince().isPresent()) {
            requeueDelays.add(POLL_INTERVAL);
        }
        return isWritten;
    }

    /**
     * Returns the reason and message for the lock's {@code Ready} condition when the API server has rejected some of
     * the lock's objects. The condition reason is {@code ObjectRefused}, unless the lock is migrating to another node
     * set or mode. In that case the migration's reason is kept, because another operator replica reads it from the
     * status to continue the migration.
     */
    private NodeSetResolution withApplyErrors(NodeSetResolution nodes) {
        String refusals = errors.joinedMessages(
                () -> AdoptionPermission.requiredFor(lock, dependencies.nodeSetSettings.operatorNamespace()));
        return nodes instanceof Waiting(var reason, var message)
                        && (reason.equals(Waiting.NODE_SET_REPLACED)
                                || reason.equals(ShardMigration.REASON_MODE_CHANGING))
                ? new Waiting(reason, message + "; " + refusals)
                : new Waiting("ObjectRefused", refusals);
    }

    private void notifyWaitingPods(LockHolders holders) {
        if (!dependencies.waitingPodNotifier.notifyWaitingPods(lock, holders)) {
            requeueDelays.add(POLL_INTERVAL);
        }
    }

    /**
     * Removes the pause marker so that the Redis nodes grant the lock again, but only if the status was written
     * successfully. If the lock is still paused, schedules the next step of the pause instead.
     */
    private void resumeUnlessPaused(
            NodeSetResolution nodes,
            LockHolders holders,
            boolean isPaused,
            Optional<PauseState> pause,
            boolean isStatusWritten) {
        if (isPaused) {
            requeueDelays.add(PauseController.requeueDelay(nodes, pause, holders));
        } else if (isStatusWritten) {
            dependencies
                    .pauseController
                    .removePauseMarker(lock, nodeSet, nodes, holders, sharedLock)
                    .ifPresent(requeueDelays::add);
        }
    }
}
