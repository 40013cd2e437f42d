package dev.holdfast.operator.lock.status;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.crds.DistributedLockStatus.Holder;
import dev.holdfast.crds.DistributedLockStatus.TermRecord;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.StatusPatch;
import dev.holdfast.operator.lock.clusters.ClusterHandover;
import dev.holdfast.operator.lock.clusters.CrossClusterStatus;
import dev.holdfast.operator.lock.clusters.StandbyReadyCondition;
import dev.holdfast.operator.lock.pause.SuspendedCondition;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.net.HttpURLConnection;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** Writes the status of a lock of any mode, which shows whether pods can acquire the lock and which pods hold it. */
public final class LockStatusWriter {

    /**
     * How long all sidecars must lack a quorum before the status reports the Redis nodes as unreachable. A sidecar
     * briefly has no quorum after it starts, and the operator's view of the nodes may be stale.
     */
    static final Duration NO_QUORUM_GRACE_PERIOD = Duration.ofSeconds(10);

    private static final DistributedLockStatus EMPTY_STATUS = DistributedLockStatus.empty(0);

    private final KubernetesClient client;
    private final EventRecorder events;
    private final Clock wallClock;

    public LockStatusWriter(KubernetesClient client, EventRecorder events, Clock wallClock) {
        this.client = client;
        this.events = events;
        this.wallClock = wallClock;
    }

    /**
     * Updates the status if it has changed, for a lock that has no configuration Secret. Returns false if the lock has
     * changed since it was read.
     */
    boolean write(
            DistributedLock lock,
            NodeSetResolution nodes,
            LockHolders pods,
            CrossClusterStatus crossClusterStatus,
            ModeSpecificStatus modeStatus) {
        return write(lock, Optional.empty(), nodes, pods, crossClusterStatus, modeStatus);
    }

    /**
     * Updates the status if it has changed.
     *
     * @param secret the Secret with the configuration of the lock's sidecars
     * @return false if the lock has changed since it was read. The stored status is then kept, because it may be newer
     */
    public boolean write(
            DistributedLock lock,
            Optional<Secret> secret,
            NodeSetResolution nodes,
            LockHolders pods,
            CrossClusterStatus crossClusterStatus,
            ModeSpecificStatus modeStatus) {
        String restartAdvice =
                secret.map(it -> OutdatedSidecars.restartAdvice(it, pods)).orElse("");
        return write(lock, pods, crossClusterStatus, modeStatus, conditions -> {
            setReadyConditions(
                    nodes,
                    pods,
                    modeStatus.notReadyReason().or(crossClusterStatus::missingSharedSetReference),
                    modeStatus.readyMessageSuffix(),
                    restartAdvice,
                    conditions);
            InheritedLeaseLimit.addTo(conditions, lock, secret);
        });
    }

    /**
     * Updates only the holder information in the status, and keeps the readiness conditions. Writes nothing if the lock
     * is paused or its spec has changed, because that needs a full reconciliation.
     */
    public void writeHolderStatusOnly(
            DistributedLock lock,
            LockHolders pods,
            CrossClusterStatus crossClusterStatus,
            ModeSpecificStatus modeStatus) {
        DistributedLockStatus before = Objects.requireNonNullElse(lock.getStatus(), EMPTY_STATUS);
        if (before.observedGeneration() == lock.getMetadata().getGeneration()
                && !Boolean.TRUE.equals(before.barred())) {
            write(
                    lock,
                    pods,
                    crossClusterStatus,
                    modeStatus,
                    conditions -> before.conditions().stream()
                            .filter(it -> Set.of("Ready", "NodeSetReady").contains(it.getType()))
                            .forEach(it -> conditions.set(
                                    it.getType(), "True".equals(it.getStatus()), it.getReason(), it.getMessage())));
        }
    }

    private boolean write(
            DistributedLock lock,
            LockHolders pods,
            CrossClusterStatus crossClusterStatus,
            ModeSpecificStatus modeStatus,
            Consumer<Conditions> setReadyConditions) {
        DistributedLockStatus before = Objects.requireNonNullElse(lock.getStatus(), EMPTY_STATUS);
        List<TermRecord> history = Objects.requireNonNullElse(before.history(), List.of());
        List<Holder> known = holders(before);
        List<Holder> holders = modeStatus.holders();
        List<Holder> everywhere = withHolderFromOtherCluster(holders, crossClusterStatus.remoteHolder());
        ModeSpecificStatus.HolderChanges holderChanges = new ModeSpecificStatus.HolderChanges(
                LockHistory.newlyAcquiredHolders(history, known, holders),
                known.stream()
                        .filter(old -> holders.stream().noneMatch(current -> slot(current) == slot(old)))
                        .toList());

        long generation = lock.getMetadata().getGeneration();
        Conditions conditions = new Conditions(before.conditions(), generation, wallClock);
        setReadyConditions.accept(conditions);
        modeStatus.setHolderConditions(conditions);
        SettingsAppliedCondition.addTo(conditions, lock, pods);
        crossClusterStatus.addTo(conditions);
        Optional<SuspendedCondition> suspended = modeStatus.pauseStatus().condition();
        suspended.ifPresent(it -> conditions.set(SuspendedCondition.TYPE, it.isConfirmed(), it.reason(), it.message()));

        DistributedLockStatus status = new DistributedLockStatus(
                conditions.list(),
                modeStatus instanceof ShardStatus
                        ? null
                        : holders.stream()
                                .findFirst()
                                .or(crossClusterStatus::remoteHolder)
                                .orElse(null),
                holders,
                everywhere.isEmpty() ? null : modeStatus.formatHeldBy(everywhere),
                pods.candidateCount(),
                before.transitions() + holderChanges.acquired().size(),
                generation,
                LockHistory.nextHistory(
                        history,
                        withHolderFromOtherCluster(known, Optional.ofNullable(before.holder())),
                        everywhere,
                        new TermEndReasons(lock.getSpec(), pods, wallClock.instant())),
                modeStatus.pauseStatus().mayHavePauseMarker() ? true : null,
                crossClusterStatus.localClusterName().orElse(null),
                crossClusterStatus
                        .standbyReadyCondition()
                        .map(StandbyReadyCondition::clusters)
                        .orElse(null),
                crossClusterStatus.handover().map(ClusterHandover::request).orElse(null),
                modeStatus.shardCount() == 0 ? null : modeStatus.shardCount(),
                modeStatus.degraded().map(DegradedCondition::affectedPods).orElse(null),
                modeStatus.successors());
        if (status.equals(before)) {
            return true;
        }
        modeStatus.beforeWrite(events, holderChanges);
        try {
            StatusPatch.writeIfUnchanged(client, lock, status);
        } catch (KubernetesClientException e) {
            if (e.getCode() == HttpURLConnection.HTTP_CONFLICT) {
                return false;
            }
            throw e;
        }
        modeStatus.afterWrite(events, holderChanges);
        recordSuspensionEvent(lock, suspended);
        return true;
    }

    private static List<Holder> withHolderFromOtherCluster(List<Holder> localHolders, Optional<Holder> holder) {
        return Stream.concat(
                        localHolders.stream(), holder.flatMap(CrossClusterStatus::withClusterQualifiedName).stream())
                .toList();
    }

    /**
     * Records an Event if the lock was suspended or resumed, or if its pause is no longer confirmed.
     *
     * @param lock the lock with its previous status
     */
    private void recordSuspensionEvent(DistributedLock lock, Optional<SuspendedCondition> suspended) {
        String occasion = Long.toString(wallClock.millis());
        if (suspended.isEmpty()) {
            SuspendedCondition.fromStatus(lock)
                    .ifPresent(_ -> events.normal(lock, "Resumed", occasion, "the pause is over"));
        } else if (suspended.get().isConfirmed() && !SuspendedCondition.isConfirmed(lock)) {
            events.normal(lock, "Suspended", occasion, suspended.get().message());
        } else if (!suspended.get().isConfirmed() && SuspendedCondition.isConfirmed(lock)) {
            events.warning(lock, "SuspensionBroken", occasion, suspended.get().message());
        }
    }

    /**
     * Returns {@code status.holders}, or the single {@code status.holder} if that list is absent, as it is in a
     * status that was stored before locks could have several holders.
     */
    public static List<Holder> holders(DistributedLockStatus status) {
        if (status.holders() != null) {
            return status.holders();
        }
        return status.holder() == null ? List.of() : List.of(status.holder());
    }

    private static int slot(Holder holder) {
        return LockHistory.slotOrZero(holder.slot());
    }

    /**
     * Sets the conditions {@code Ready} and {@code NodeSetReady}.
     *
     * @param notReadyReason a reason to set {@code Ready} to false even though pods can use the lock, such as a pending
     *     change of the shard count
     * @param restartAdvice a message suffix that names the pods that need a restart; empty if there are none
     */
    private void setReadyConditions(
            NodeSetResolution nodes,
            LockHolders lockHolders,
            Optional<NodeSetResolution.Waiting> notReadyReason,
            String readyMessageSuffix,
            String restartAdvice,
            Conditions conditions) {
        switch (nodes) {
            case NodeSetResolution.Waiting(var reason, var message) ->
                conditions.set("Ready", false, reason, message).set("NodeSetReady", false, reason, message);
            case NodeSetResolution.Ready(var _, var quorum, var summary)
            when !quorum ->
                conditions.set("Ready", false, "NoQuorum", summary).set("NodeSetReady", false, "NoQuorum", summary);
            case NodeSetResolution.Ready(var fileNodes, var _, var summary) -> {
                if (haveAllSidecarsLackedQuorumForGracePeriod(lockHolders)) {
                    conditions.set(
                            "Ready",
                            false,
                            "NodesUnreachable",
                            RedisUnreachableMessage.message(lockHolders, fileNodes.addresses()) + restartAdvice);
                } else if (notReadyReason.isPresent()) {
                    conditions.set(
                            "Ready",
                            false,
                            notReadyReason.get().reason(),
                            notReadyReason.get().message());
                } else {
                    conditions.set("Ready", true, "Ready", summary + readyMessageSuffix + restartAdvice);
                }
                conditions.set("NodeSetReady", true, "QuorumAvailable", summary);
            }
        }
    }

    private boolean haveAllSidecarsLackedQuorumForGracePeriod(LockHolders lockHolders) {
        return lockHolders
                .allSidecarsWithoutQuorumSince()
                .filter(since -> !since.plus(NO_QUORUM_GRACE_PERIOD).isAfter(wallClock.instant()))
                .isPresent();
    }
}
