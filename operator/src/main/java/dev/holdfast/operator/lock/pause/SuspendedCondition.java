package dev.holdfast.operator.lock.pause;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.Start;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.api.NameList;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.LockHolders.HeldLease;
import dev.holdfast.operator.lock.pods.PodStates;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import dev.holdfast.operator.nodeset.redis.LockAdmin.ActiveLease;
import dev.holdfast.operator.nodeset.redis.LockAdmin.PauseState;
import io.fabric8.kubernetes.api.model.Condition;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The condition {@code Suspended} of a lock with {@code spec.suspend}. It is True only if the Redis nodes have
 * confirmed that no pod holds the lock or can acquire it, and no {@code WhenHeld} pod works without it.
 */
public record SuspendedCondition(boolean isConfirmed, String reason, String message) {

    public static final String TYPE = "Suspended";

    private static final SuspendedCondition CONFIRMED = new SuspendedCondition(
            true, TYPE, "no pod holds the lock or can acquire it; remove spec.suspend to resume");

    private static final int MAX_LISTED_PODS = 5;

    /** The {@code Suspended} condition in the lock's current status, if it has one. */
    public static Optional<Condition> fromStatus(DistributedLock lock) {
        return Optional.ofNullable(lock.getStatus()).flatMap(status -> Conditions.find(status.conditions(), TYPE));
    }

    public static boolean isConfirmed(DistributedLock lock) {
        return fromStatus(lock)
                .filter(condition -> condition.getStatus().equals("True"))
                .isPresent();
    }

    /**
     * Computes the condition for the lock's next status.
     *
     * @param observedPause the state of the pause on the Redis nodes; empty if the operator has not queried them
     * @param wasConfirmed whether the current status has the condition as True. That is still reliable, because the
     *     operator removes the condition before it removes a pause marker
     */
    static SuspendedCondition of(
            NodeSetResolution nodes, Optional<PauseState> observedPause, LockHolders pods, boolean wasConfirmed) {
        List<ActiveLease> leases = observedPause.map(PauseState::leases).orElse(List.of());
        List<String> holders = Stream.concat(
                        leases.stream().map(ActiveLease::pod),
                        pods.holderPods().stream().map(pod -> pod.getMetadata().getName()))
                .distinct()
                .sorted()
                .toList();
        String held = holders.isEmpty() ? "" : "; still held by " + formatPodNames(holders);
        if (nodes instanceof NodeSetResolution.Waiting(var reason, var message)) {
            return unconfirmed(reason, "the operator cannot pause the lock on its Redis nodes: " + message + held);
        }
        if (observedPause.isEmpty()) {
            return unconfirmed("Suspending", "the operator begins to pause the lock" + held);
        }
        PauseState found = observedPause.get();
        // Once confirmed, a pause stays confirmed until a holder appears. Losing the quorum does not disprove it,
        // because Redis nodes that are unresponsive or in quarantine grant no leases.
        boolean isUndisputed =
                leases.isEmpty() && pods.leases().stream().allMatch(heldLease -> hasLeaseEnded(heldLease, found));
        if (wasConfirmed ? isUndisputed : found.isPaused() && holders.isEmpty()) {
            return explainPodsRunningWithoutLock(pods).orElse(CONFIRMED);
        }
        if (!found.hasQuorum()) {
            return unconfirmed(
                    "NoQuorum",
                    "too few Redis nodes refuse the lock (" + String.join("; ", found.nodeErrors()) + ')' + held
                            + "; repair the Redis nodes and let the operator reach them, or scale the lock's pods to zero");
        }
        return explainPendingPause(holders, leases, pods);
    }

    /** Names the pods that have lost the lock but still work, because nothing stops their containers. */
    private static Optional<SuspendedCondition> explainPodsRunningWithoutLock(LockHolders pods) {
        List<String> running = pods.livePods().stream()
                .filter(pod -> wouldKeepRunningWithoutLock(pod) && hasStartedContainers(pod))
                .map(pod -> pod.getMetadata().getName())
                .sorted()
                .toList();
        return running.isEmpty()
                ? Optional.empty()
                : Optional.of(unconfirmed(
                        "PodKeepsLock",
                        "no pod holds the lock, but the containers of " + formatPodNames(running)
                                + " still run, because of holdfast.dev/start: WhenHeld without holdfast.dev/on-lost:"
                                + " Stop; wait until the pod ends, or delete it"));
    }

    /** A container that is between two restarts counts too. */
    private static boolean hasStartedContainers(Pod pod) {
        return Stream.ofNullable(pod.getStatus())
                .flatMap(status -> status.getContainerStatuses().stream())
                .anyMatch(container -> PodStates.isRunning(container)
                        || Objects.requireNonNullElse(container.getRestartCount(), 0) > 0);
    }

    private static SuspendedCondition explainPendingPause(
            List<String> holders, List<ActiveLease> leases, LockHolders pods) {
        if (holders.isEmpty()) {
            return unconfirmed("Suspending", "the operator waits until the Redis nodes refuse all slots");
        }
        if (!leases.isEmpty() && leases.stream().allMatch(ActiveLease::isRenewalBlocked)) {
            return unconfirmed(
                    "LeaseExpiring",
                    "still held by " + formatPodNames(holders)
                            + ", without a hand-over; the Redis nodes no longer renew the lease,"
                            + " and the operator waits for leaseDuration until it has expired");
        }
        List<String> keeping = holders.stream()
                .filter(name -> pods.pod(name)
                        .filter(SuspendedCondition::wouldKeepRunningWithoutLock)
                        .isPresent())
                .toList();
        if (!keeping.isEmpty()) {
            return unconfirmed(
                    "PodKeepsLock",
                    "still held by " + formatPodNames(keeping)
                            + "; with holdfast.dev/start: WhenHeld, containers would run on"
                            + " without the lock; wait until the pod ends, or delete it");
        }
        return unconfirmed(
                "HandingOver", "still held by " + formatPodNames(holders) + "; the operator has requested a hand-over");
    }

    /**
     * Whether the Redis nodes prove that a reported lease has ended. A frozen pod, for example, keeps reporting its
     * lease.
     */
    static boolean hasLeaseEnded(HeldLease heldLease, PauseState pauseState) {
        return pauseState.isPaused() && heldLease.token() <= pauseState.maxFencingToken();
    }

    /**
     * Whether the pod's containers would keep running if it lost a lock, so that the operator must not take the lock
     * away. That applies to a pod with {@code holdfast.dev/start: WhenHeld} but without {@code holdfast.dev/on-lost:
     * Stop}. The webhook refuses such a pod, but one that the last release admitted may still be running.
     */
    static boolean wouldKeepRunningWithoutLock(Pod pod) {
        Map<String, String> annotations = pod.getMetadata().getAnnotations();
        return !PodStates.isTerminated(pod)
                && Start.WhenHeld.name().equals(annotations.get(PodContract.START_ANNOTATION))
                && !PodContract.STOP_ON_LOSS.equals(annotations.get(PodContract.ON_LOST_ANNOTATION));
    }

    private static String formatPodNames(List<String> pods) {
        return (pods.size() == 1 ? "pod " : "pods ") + NameList.abbreviate(pods, MAX_LISTED_PODS, ", ");
    }

    private static SuspendedCondition unconfirmed(String reason, String message) {
        return new SuspendedCondition(false, reason, message);
    }
}
