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
    boolean show(DistributedLock lock, LockNodes nodes, LockHolders lockHolders, Suspension.Shown pause) {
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
                        hold.since()))
                .toList();
        List<Holder> acquired = without(holders, known);
        List<Holder> released = known.stream()
                .filter(old -> holders.stream().noneMatch(now -> slot(now) == slot(old)))
                .toList();
        long generation = lock.getMetadata().getGeneration();
        Conditions conditions =
                new Conditions(before.map(DistributedLockStatus::conditions).orElse(List.of()), generation, wallClock);
        describe(nodes, lockHolders, conditions);
        conditions.set(
                "Held",
                !holders.isEmpty(),
                holders.isEmpty() ? "NotHeld" : "Held",
                holders.isEmpty()
                        ? notHeld(lock, lockHolders.candidates())
                        : isOneOfSeveral
                                ? holders.size() + " of " + lock.getSpec().holders() + " slots are held"
                                : holds(holders.getFirst()));
        pause.condition()
                .ifPresent(it -> conditions.set(SuspendedCondition.TYPE, it.isProven(), it.reason(), it.message()));
        DistributedLockStatus status = new DistributedLockStatus(
                conditions.list(),
                holders.isEmpty() ? null : holders.getFirst(),
                holders,
                holders.isEmpty() ? null : names(holders),
                lockHolders.candidates(),
                before.map(DistributedLockStatus::transitions).orElse(0L) + acquired.size(),
                generation,
                LockHistory.next(
                        before.map(DistributedLockStatus::history).orElse(List.of()),
                        known,
                        holders,
                        new TurnEnds(lock.getSpec(), lockHolders, wallClock.instant())),
                pause.isBarred() ? true : null);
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

    /** The holders with a new acquisition. */
    private static List<Holder> without(List<Holder> holders, List<Holder> known) {
        return holders.stream()
                .filter(now -> known.stream()
                        .noneMatch(old -> old.uid().equals(now.uid())
                                && old.fencingToken() == now.fencingToken()
                                && Objects.equals(old.since(), now.since())))
                .toList();
    }

    private static String names(List<Holder> holders) {
        String named = holders.stream().limit(NAMED).map(Holder::pod).collect(joining(","));
        return holders.size() > NAMED ? named + " and " + (holders.size() - NAMED) + " more" : named;
    }

    private static String holds(Holder holder) {
        return holder.pod() + " holds " + (holder.slot() == null ? "" : "slot " + holder.slot() + ' ')
                + "with fencing token " + holder.fencingToken();
    }

    private static String notHeld(DistributedLock lock, int candidates) {
        if (lock.getSpec().suspends()) {
            return "no pod holds the lock, because it has spec.suspend";
        }
        return candidates == 0
                ? "no pod campaigns; label pods holdfast.dev/inject=true and name the lock in the annotation"
                        + " holdfast.dev/locks"
                : "no pod holds the lock; candidates: " + candidates;
    }

    private void describe(LockNodes nodes, LockHolders lockHolders, Conditions conditions) {
        switch (nodes) {
            case LockNodes.Waiting(var reason, var message) ->
                conditions.set("Ready", false, reason, message).set("NodeSetReady", false, reason, message);
            case LockNodes.Ready(var _, var quorum, var summary)
            when !quorum ->
                conditions.set("Ready", false, "NoQuorum", summary).set("NodeSetReady", false, "NoQuorum", summary);
            case LockNodes.Ready(var told, var _, var summary) -> {
                if (isCutOff(lockHolders)) {
                    conditions.set("Ready", false, "NodesUnreachable", unreachable(told.addresses()));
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
        String nodes = first.matches()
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
