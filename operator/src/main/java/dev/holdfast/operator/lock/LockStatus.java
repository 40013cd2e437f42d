package dev.holdfast.operator.lock;

import static java.util.stream.Collectors.joining;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.crds.DistributedLockStatus.Holder;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.StatusPatch;
import dev.holdfast.operator.nodeset.LockNodes;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.net.HttpURLConnection;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Writes a lock's status, which shows whether pods can acquire the lock and which pods hold it. Records an Event for
 * each acquisition and each release.
 */
final class LockStatus {

    /**
     * The status reports unreachable nodes only after this time. A sidecar has no quorum for a moment after its start,
     * and the known state of the nodes may be outdated.
     */
    static final Duration CUT_OFF = Duration.ofSeconds(10);

    private static final int NAMED = 5;

    /** The address of a node that the operator runs. */
    private static final Pattern NODE = Pattern.compile("([^.:]+)\\.([^.:]+)\\.svc:(\\d+)");

    private final KubernetesClient client;
    private final EventRecorder events;
    private final Clock wallClock;

    LockStatus(KubernetesClient client, EventRecorder events, Clock wallClock) {
        this.client = client;
        this.events = events;
        this.wallClock = wallClock;
    }

    /** The name of a node set in messages. */
    static String nodeSet(String name) {
        return name.equals(PodContract.CLUSTER_NODE_SET) ? "the cluster's Redis" : "RedisNodeSet \"" + name + '"';
    }

    /**
     * Updates the status if it has changed.
     *
     * @return false if the lock has changed since it was read. Then its status stays, because it may be newer
     */
    boolean show(
            DistributedLock lock,
            LockNodes nodes,
            LockHolders lockHolders,
            Suspension.Shown pause,
            AcrossClusters across,
            Optional<PreferredCondition> preferred) {
        Optional<DistributedLockStatus> before = Optional.ofNullable(lock.getStatus());
        List<Holder> known = before.map(LockStatus::holders).orElse(List.of());
        boolean isOneOfSeveral =
                lock.getSpec().holders() > 1 || lockHolders.holds().size() > 1;
        List<Holder> holders = lockHolders.holds().stream()
                .map(hold -> new Holder(
                        hold.pod().getMetadata().getName(),
                        hold.pod().getMetadata().getUid(),
                        isOneOfSeveral ? hold.slot() : null,
                        hold.token(),
                        hold.since(),
                        across.cluster().orElse(null)))
                .toList();
        List<Holder> acquired = LockHistory.acquisitions(
                before.map(DistributedLockStatus::history).orElse(List.of()), known, holders);
        List<Holder> released = known.stream()
                .filter(old -> holders.stream().noneMatch(now -> slot(now) == slot(old)))
                .toList();
        long generation = lock.getMetadata().getGeneration();
        Conditions conditions =
                new Conditions(before.map(DistributedLockStatus::conditions).orElse(List.of()), generation, wallClock);
        describe(nodes, lockHolders, across.notNamed(), conditions);
        Optional<Holder> elsewhere = across.elsewhere().flatMap(AcrossClusters::withFullName);
        List<Holder> everywhere =
                Stream.concat(holders.stream(), elsewhere.stream()).toList();
        if (elsewhere.isPresent()) {
            conditions.set("Held", false, "HeldInAnotherCluster", holds(elsewhere.get()));
        } else if (holders.isEmpty()) {
            conditions.set("Held", false, "NotHeld", notHeld(lock, lockHolders, across.pausing()));
        } else {
            String slots = holders.size() + " of " + lock.getSpec().holders() + " slots are held";
            conditions.set("Held", true, "Held", isOneOfSeveral ? slots : holds(holders.getFirst()));
        }
        preferred.ifPresent(it -> it.addTo(conditions));
        across.standby().ifPresent(it -> conditions.set(Standby.TYPE, it.isReady(), it.reason(), it.message()));
        across.handover().ifPresent(it -> conditions.set(ClusterHandover.TYPE, it.isDone(), it.reason(), it.message()));
        Stream<Holder> knownElsewhere =
                before.map(DistributedLockStatus::holder).flatMap(AcrossClusters::withFullName).stream();
        pause.condition()
                .ifPresent(it -> conditions.set(SuspendedCondition.TYPE, it.isProven(), it.reason(), it.message()));
        DistributedLockStatus status = new DistributedLockStatus(
                conditions.list(),
                holders.isEmpty() ? across.elsewhere().orElse(null) : holders.getFirst(),
                holders,
                everywhere.isEmpty() ? null : names(everywhere),
                lockHolders.candidates(),
                before.map(DistributedLockStatus::transitions).orElse(0L) + acquired.size(),
                generation,
                LockHistory.next(
                        before.map(DistributedLockStatus::history).orElse(List.of()),
                        Stream.concat(known.stream(), knownElsewhere).toList(),
                        everywhere,
                        new TurnEnds(lock.getSpec(), lockHolders, wallClock.instant())),
                pause.isBarred() ? true : null,
                across.cluster().orElse(null),
                across.standby().map(Standby::clusters).orElse(null),
                across.handover().map(ClusterHandover::request).orElse(null));
        if (before.equals(Optional.of(status))) {
            return true;
        }
        acquired.forEach(
                holder -> events.normal(lock, "Acquired", Long.toString(holder.fencingToken()), holds(holder)));
        released.forEach(holder -> events.normal(
                lock, "Released", Long.toString(holder.fencingToken()), holder.pod() + " no longer holds the lock"));
        try {
            StatusPatch.writeIfUnchanged(client, lock, status);
            announce(lock, pause.condition());
            return true;
        } catch (KubernetesClientException e) {
            if (e.getCode() == HttpURLConnection.HTTP_CONFLICT) {
                return false;
            }
            throw e;
        }
    }

    /** @param lock with the status from before the change */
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

    /** Format 1 wrote either {@code holders} or {@code holder}. */
    private static List<Holder> holders(DistributedLockStatus status) {
        if (status.holders() != null) {
            return status.holders();
        }
        return status.holder() == null ? List.of() : List.of(status.holder());
    }

    private static int slot(Holder holder) {
        return Objects.requireNonNullElse(holder.slot(), 0);
    }

    private static String names(List<Holder> holders) {
        String named = holders.stream().limit(NAMED).map(Holder::pod).collect(joining(","));
        return holders.size() > NAMED ? named + " and " + (holders.size() - NAMED) + " more" : named;
    }

    private static String holds(Holder holder) {
        return holder.pod() + " holds " + (holder.slot() == null ? "" : "slot " + holder.slot() + ' ')
                + "with fencing token " + holder.fencingToken();
    }

    private static String notHeld(DistributedLock lock, LockHolders pods, List<String> pausing) {
        if (!pausing.isEmpty()) {
            return "no pod holds the lock, because it has spec.suspend in cluster " + String.join(" and ", pausing);
        }
        if (lock.getSpec().suspends()) {
            return "no pod holds the lock, because it has spec.suspend";
        }
        return pods.candidates() == 0
                ? "no pod campaigns; " + pods.howToGetCandidates()
                : "no pod holds the lock; candidates: " + pods.candidates();
    }

    /**
     * Sets Ready and NodeSetReady.
     *
     * @param flaw why the lock is not ready, although its pods work
     */
    void describe(LockNodes nodes, LockHolders lockHolders, Optional<LockNodes.Waiting> flaw, Conditions conditions) {
        switch (nodes) {
            case LockNodes.Waiting(var reason, var message) ->
                conditions.set("Ready", false, reason, message).set("NodeSetReady", false, reason, message);
            case LockNodes.Ready(var _, var quorum, var summary)
            when !quorum ->
                conditions.set("Ready", false, "NoQuorum", summary).set("NodeSetReady", false, "NoQuorum", summary);
            case LockNodes.Ready(var told, var _, var summary) -> {
                if (isCutOff(lockHolders)) {
                    conditions.set("Ready", false, "NodesUnreachable", unreachable(told.addresses()));
                } else if (flaw.isPresent()) {
                    conditions.set(
                            "Ready", false, flaw.get().reason(), flaw.get().message());
                } else {
                    conditions.set("Ready", true, "Ready", summary);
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

    private static String unreachable(List<String> addresses) {
        Matcher first = NODE.matcher(addresses.getFirst());
        boolean differOnlyByService = first.matches()
                && addresses.stream().allMatch(NODE.asMatchPredicate())
                && addresses.stream()
                        .allMatch(address -> address.endsWith(first.group().substring(first.end(1))));
        String nodes = differOnlyByService
                ? "port " + first.group(3) + " of the Services "
                        + addresses.stream()
                                .map(address -> address.substring(0, address.indexOf('.')))
                                .collect(joining(", "))
                        + " in namespace " + first.group(2)
                : String.join(", ", addresses);
        return "the nodes vote, but no sidecar of this lock reaches a quorum of them; a NetworkPolicy may block egress from"
                + " its pods to the cluster's DNS or to " + nodes;
    }
}
