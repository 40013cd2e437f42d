package dev.holdfast.operator.lock;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.crds.DistributedLockStatus.Holder;
import dev.holdfast.crds.DistributedLockStatus.Turn;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.StatusPatch;
import dev.holdfast.operator.lock.clusters.AcrossClusters;
import dev.holdfast.operator.lock.clusters.ClusterHandover;
import dev.holdfast.operator.lock.clusters.Standby;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.nodeset.LockNodes;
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
final class LockStatus {

    /**
     * How long all sidecars must lack a quorum before the status reports the Redis nodes as unreachable. A sidecar
     * briefly has no quorum after it starts, and the operator's view of the nodes may be stale.
     */
    static final Duration CUT_OFF = Duration.ofSeconds(10);

    /**
     * The time within which the cache usually reflects a status write. It serves as a requeue delay, because a status
     * change triggers no reconciliation.
     */
    static final Duration CACHE_DELAY = Duration.ofMillis(200);

    private static final DistributedLockStatus NO_STATUS =
            new DistributedLockStatus(List.of(), null, null, null, 0, 0, 0);

    private final KubernetesClient client;
    private final EventRecorder events;
    private final Clock wallClock;

    LockStatus(KubernetesClient client, EventRecorder events, Clock wallClock) {
        this.client = client;
        this.events = events;
        this.wallClock = wallClock;
    }

    /** Updates the status of a lock that has no Secret. */
    boolean write(DistributedLock lock, LockNodes nodes, LockHolders pods, AcrossClusters across, ModeStatus mode) {
        return write(lock, Optional.empty(), nodes, pods, across, mode);
    }

    /**
     * Updates the status if it has changed.
     *
     * @param secret the Secret with the configuration of the lock's sidecars
     * @return false if the lock has changed since it was read. The stored status is then kept, because it may be newer
     */
    boolean write(
            DistributedLock lock,
            Optional<Secret> secret,
            LockNodes nodes,
            LockHolders pods,
            AcrossClusters across,
            ModeStatus mode) {
        String restart = secret.map(it -> OutdatedSidecars.advice(it, pods)).orElse("");
        return write(
                lock,
                pods,
                across,
                mode,
                conditions -> describeNodes(
                        nodes, pods, mode.flaw().or(across::notNamed), mode.advice(), restart, conditions));
    }

    /**
     * Updates only the holder information in the status, and keeps the readiness conditions. Writes nothing if the lock
     * is paused or its spec has changed, because that needs a full reconciliation.
     */
    void writeHolders(DistributedLock lock, LockHolders pods, AcrossClusters across, ModeStatus mode) {
        DistributedLockStatus before = Objects.requireNonNullElse(lock.getStatus(), NO_STATUS);
        if (before.observedGeneration() == lock.getMetadata().getGeneration()
                && !Boolean.TRUE.equals(before.barred())) {
            write(
                    lock,
                    pods,
                    across,
                    mode,
                    conditions -> before.conditions().stream()
                            .filter(it -> Set.of("Ready", "NodeSetReady").contains(it.getType()))
                            .forEach(it -> conditions.set(
                                    it.getType(), "True".equals(it.getStatus()), it.getReason(), it.getMessage())));
        }
    }

    private boolean write(
            DistributedLock lock,
            LockHolders pods,
            AcrossClusters across,
            ModeStatus mode,
            Consumer<Conditions> describeNodes) {
        DistributedLockStatus before = Objects.requireNonNullElse(lock.getStatus(), NO_STATUS);
        List<Turn> history = Objects.requireNonNullElse(before.history(), List.of());
        List<Holder> known = holders(before);
        List<Holder> holders = mode.holders();
        List<Holder> everywhere = withOtherCluster(holders, across.elsewhere());
        ModeStatus.Moved moved = new ModeStatus.Moved(
                LockHistory.acquisitions(history, known, holders),
                known.stream()
                        .filter(old -> holders.stream().noneMatch(now -> slot(now) == slot(old)))
                        .toList());

        long generation = lock.getMetadata().getGeneration();
        Conditions conditions = new Conditions(before.conditions(), generation, wallClock);
        describeNodes.accept(conditions);
        mode.describeHolders(conditions);
        across.addTo(conditions);
        Optional<SuspendedCondition> suspended = mode.pause().condition();
        suspended.ifPresent(it -> conditions.set(SuspendedCondition.TYPE, it.isProven(), it.reason(), it.message()));

        DistributedLockStatus status = new DistributedLockStatus(
                conditions.list(),
                mode instanceof ShardStatus
                        ? null
                        : holders.stream().findFirst().or(across::elsewhere).orElse(null),
                holders,
                everywhere.isEmpty() ? null : mode.heldBy(everywhere),
                pods.candidates(),
                before.transitions() + moved.acquired().size(),
                generation,
                LockHistory.next(
                        history,
                        withOtherCluster(known, Optional.ofNullable(before.holder())),
                        everywhere,
                        new TurnEnds(lock.getSpec(), pods, wallClock.instant())),
                mode.pause().isBarred() ? true : null,
                across.cluster().orElse(null),
                across.standby().map(Standby::clusters).orElse(null),
                across.handover().map(ClusterHandover::request).orElse(null),
                mode.shards() == 0 ? null : mode.shards(),
                mode.degraded().map(DegradedCondition::pods).orElse(null));
        if (isStored(status, before)) {
            return true;
        }
        mode.beforeWrite(events, moved);
        try {
            StatusPatch.writeIfUnchanged(client, lock, status);
        } catch (KubernetesClientException e) {
            if (e.getCode() == HttpURLConnection.HTTP_CONFLICT) {
                return false;
            }
            throw e;
        }
        mode.afterWrite(events, moved);
        announce(lock, suspended);
        return true;
    }

    /**
     * Whether the stored status already matches, so that no write is needed. A missing {@code degradedPods} is ignored,
     * because an older CRD prunes that field and each reconciliation would write again. Readers then fall back on the
     * condition's message.
     */
    static boolean isStored(DistributedLockStatus status, DistributedLockStatus stored) {
        return status.equals(stored) || withoutDegradedPods(status).equals(stored);
    }

    private static DistributedLockStatus withoutDegradedPods(DistributedLockStatus status) {
        return new DistributedLockStatus(
                status.conditions(),
                status.holder(),
                status.holders(),
                status.heldBy(),
                status.candidates(),
                status.transitions(),
                status.observedGeneration(),
                status.history(),
                status.barred(),
                status.cluster(),
                status.clusters(),
                status.handOver(),
                status.shards());
    }

    private static List<Holder> withOtherCluster(List<Holder> here, Optional<Holder> holder) {
        return Stream.concat(here.stream(), holder.flatMap(AcrossClusters::withFullName).stream())
                .toList();
    }

    /**
     * Records an Event if the lock was suspended or resumed, or if its pause is no longer confirmed.
     *
     * @param lock the lock with its previous status
     */
    private void announce(DistributedLock lock, Optional<SuspendedCondition> now) {
        String occasion = Long.toString(wallClock.millis());
        if (now.isEmpty()) {
            SuspendedCondition.shown(lock)
                    .ifPresent(_ -> events.normal(lock, "Resumed", occasion, "the pause is over"));
        } else if (now.get().isProven() && !SuspendedCondition.isProven(lock)) {
            events.normal(lock, "Suspended", occasion, now.get().message());
        } else if (!now.get().isProven() && SuspendedCondition.isProven(lock)) {
            events.warning(lock, "SuspensionBroken", occasion, now.get().message());
        }
    }

    /**
     * The holders in a status. Falls back on {@code holder}, because format 1 wrote either {@code holders} or
     * {@code holder}.
     */
    static List<Holder> holders(DistributedLockStatus status) {
        if (status.holders() != null) {
            return status.holders();
        }
        return status.holder() == null ? List.of() : List.of(status.holder());
    }

    private static int slot(Holder holder) {
        return LockHistory.slot(holder.slot());
    }

    /**
     * Sets the conditions {@code Ready} and {@code NodeSetReady}.
     *
     * @param flaw why the lock is not Ready, although its pods work
     * @param restart a message suffix that names the pods that need a restart; empty if there are none
     */
    private void describeNodes(
            LockNodes nodes,
            LockHolders lockHolders,
            Optional<LockNodes.Waiting> flaw,
            String advice,
            String restart,
            Conditions conditions) {
        switch (nodes) {
            case LockNodes.Waiting(var reason, var message) ->
                conditions.set("Ready", false, reason, message).set("NodeSetReady", false, reason, message);
            case LockNodes.Ready(var _, var quorum, var summary)
            when !quorum ->
                conditions.set("Ready", false, "NoQuorum", summary).set("NodeSetReady", false, "NoQuorum", summary);
            case LockNodes.Ready(var told, var _, var summary) -> {
                if (isCutOff(lockHolders)) {
                    conditions.set(
                            "Ready",
                            false,
                            "NodesUnreachable",
                            UnreachableNodes.message(lockHolders, told.addresses()) + restart);
                } else if (flaw.isPresent()) {
                    conditions.set(
                            "Ready", false, flaw.get().reason(), flaw.get().message());
                } else {
                    conditions.set("Ready", true, "Ready", summary + advice + restart);
                }
                conditions.set("NodeSetReady", true, "QuorumAvailable", summary);
            }
        }
    }

    private boolean isCutOff(LockHolders lockHolders) {
        return lockHolders
                .withoutQuorumSince()
                .filter(since -> !since.plus(CUT_OFF).isAfter(wallClock.instant()))
                .isPresent();
    }
}
