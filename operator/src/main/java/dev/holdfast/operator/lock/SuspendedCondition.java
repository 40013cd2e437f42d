package dev.holdfast.operator.lock;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.Start;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.LockHolders.Hold;
import dev.holdfast.operator.nodeset.LockNodes;
import dev.holdfast.operator.nodeset.redis.NodeBars.Finding;
import dev.holdfast.operator.nodeset.redis.NodeBars.RunningLease;
import io.fabric8.kubernetes.api.model.Condition;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The condition {@code Suspended} of a lock with {@code spec.suspend}. It is True only if the Redis nodes have
 * confirmed that no pod holds the lock or can acquire it.
 */
record SuspendedCondition(boolean isProven, String reason, String message) {

    static final String TYPE = "Suspended";

    private static final SuspendedCondition PROVEN = new SuspendedCondition(
            true, TYPE, "no pod holds the lock or can acquire it; remove spec.suspend to resume");

    private static final int NAMED = 5;

    /** The {@code Suspended} condition in the lock's current status, if it has one. */
    static Optional<Condition> shown(DistributedLock lock) {
        return Optional.ofNullable(lock.getStatus()).flatMap(status -> Conditions.find(status.conditions(), TYPE));
    }

    static boolean isProven(DistributedLock lock) {
        return shown(lock)
                .filter(condition -> condition.getStatus().equals("True"))
                .isPresent();
    }

    /**
     * Computes the condition for the lock's next status.
     *
     * @param finding the state of the pause on the Redis nodes; empty if the operator has not queried them
     * @param wasProven whether the current status has the condition as True. That is still reliable, because the
     *     operator removes the condition before it removes a pause marker
     */
    static SuspendedCondition of(LockNodes nodes, Optional<Finding> finding, LockHolders pods, boolean wasProven) {
        List<RunningLease> leases = finding.map(Finding::leases).orElse(List.of());
        List<String> holders = Stream.concat(
                        leases.stream().map(RunningLease::pod),
                        pods.pods().stream().map(pod -> pod.getMetadata().getName()))
                .distinct()
                .sorted()
                .toList();
        String held = holders.isEmpty() ? "" : "; still held by " + names(holders);
        if (nodes instanceof LockNodes.Waiting(var reason, var message)) {
            return unproven(reason, "the operator cannot pause the lock on its Redis nodes: " + message + held);
        }
        if (finding.isEmpty()) {
            return unproven("Suspending", "the operator begins to pause the lock" + held);
        }
        Finding found = finding.get();
        // Redis nodes that are unresponsive or in quarantine grant nothing, so only a holder disproves a confirmed
        // pause.
        boolean isUndisputed = leases.isEmpty() && pods.holds().stream().allMatch(hold -> isOver(hold, found));
        if (wasProven ? isUndisputed : found.isBarred() && holders.isEmpty()) {
            return PROVEN;
        }
        if (!found.hasQuorum()) {
            return unproven(
                    "NoQuorum",
                    "too few Redis nodes refuse the lock (" + String.join("; ", found.faults()) + ')' + held
                            + "; repair the Redis nodes and let the operator reach them, or scale the lock's pods to zero");
        }
        return whileHeld(holders, leases, pods);
    }

    private static SuspendedCondition whileHeld(List<String> holders, List<RunningLease> leases, LockHolders pods) {
        if (holders.isEmpty()) {
            return unproven("Suspending", "the operator waits until the Redis nodes refuse all slots");
        }
        if (!leases.isEmpty() && leases.stream().allMatch(RunningLease::isDisplaced)) {
            return unproven(
                    "LeaseExpiring",
                    "still held by " + names(holders)
                            + ", without a hand-over; the Redis nodes no longer renew the lease,"
                            + " and the operator waits for leaseDuration until it has expired");
        }
        List<String> keeping = holders.stream()
                .filter(name ->
                        pods.pod(name).filter(SuspendedCondition::keepsItsLocks).isPresent())
                .toList();
        if (!keeping.isEmpty()) {
            return unproven(
                    "PodKeepsLock",
                    "still held by " + names(keeping) + "; with holdfast.dev/start: WhenHeld, containers would run on"
                            + " without the lock; wait until the pod ends, or delete it");
        }
        return unproven("HandingOver", "still held by " + names(holders) + "; the operator has requested a hand-over");
    }

    /**
     * Whether the Redis nodes prove that a reported lease has ended. A frozen pod, for example, keeps reporting its
     * lease.
     */
    static boolean isOver(Hold hold, Finding finding) {
        return finding.isBarred() && hold.token() <= finding.greatestToken();
    }

    /**
     * Whether the pod must keep its locks for as long as it runs. It has {@code WhenHeld} without {@code on-lost:
     * Stop}, so nothing would stop its containers after it lost a lock.
     */
    static boolean keepsItsLocks(Pod pod) {
        Map<String, String> annotations = pod.getMetadata().getAnnotations();
        return !LockHolders.isOver(pod)
                && Start.WhenHeld.name().equals(annotations.get(PodContract.START_ANNOTATION))
                && !PodContract.STOP_ON_LOSS.equals(annotations.get(PodContract.ON_LOST_ANNOTATION));
    }

    private static String names(List<String> pods) {
        return (pods.size() == 1 ? "pod " : "pods ")
                + String.join(", ", pods.subList(0, Math.min(pods.size(), NAMED)))
                + (pods.size() > NAMED ? " and " + (pods.size() - NAMED) + " more" : "");
    }

    private static SuspendedCondition unproven(String reason, String message) {
        return new SuspendedCondition(false, reason, message);
    }
}
