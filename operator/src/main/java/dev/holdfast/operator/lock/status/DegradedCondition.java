package dev.holdfast.operator.lock.status;

import dev.holdfast.contract.CandidateReport.Cause;
import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.Start;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockSpec.ReadinessGate;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.NameList;
import dev.holdfast.operator.lock.pause.PauseController;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodReports;
import dev.holdfast.operator.lock.pods.PodStates;
import io.fabric8.kubernetes.api.model.Condition;
import io.fabric8.kubernetes.api.model.ContainerState;
import io.fabric8.kubernetes.api.model.ContainerStateWaiting;
import io.fabric8.kubernetes.api.model.ContainerStatus;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The condition {@code Degraded}, which is present in a lock's status only while it is true. It reports the first of
 * these problems that applies:
 *
 * <ul>
 *   <li>A pod reports a lease that has ended on Redis, or holds one there without reporting it.
 *   <li>The containers of a {@code WhenHeld} holder do not run.
 *   <li>A holder keeps the lock, although all workers of its application have exited or stopped polling the sidecar.
 *   <li>The lock has an {@link Outage}.
 *   <li>A hand-over has waited for a holder's work for over a minute.
 *   <li>Pods lack the readiness gate.
 *   <li>Calls have waited for one lease of a key for over a minute.
 *   <li>A holder's sidecar has stopped renewing its lease.
 * </ul>
 *
 * @param affectedPods the value of {@code status.degradedPods}
 */
public record DegradedCondition(String reason, String message, List<String> affectedPods) {
    private static final String REASON_POD_NOT_REPORTING = "PodNotReporting";
    private static final String REASON_HOLDER_NOT_RENEWING = "HolderNotRenewing";

    private static final Set<String> CONTAINER_STARTING_REASONS = Set.of("ContainerCreating", "PodInitializing");

    public DegradedCondition {
        affectedPods = affectedPods.stream()
                .limit(DistributedLockStatus.MAX_DEGRADED_PODS)
                .toList();
    }

    /** Creates a condition for a problem that concerns no particular pods. */
    DegradedCondition(String reason, String message) {
        this(reason, message, List.of());
    }

    /**
     * Computes the condition. Empty if the lock is not degraded.
     *
     * @param outage the lock's outage, if it has outlasted its grace period
     */
    public static Optional<DegradedCondition> of(DistributedLockSpec spec, LockHolders pods, Optional<Outage> outage) {
        return detectPodsNotReporting(pods)
                .or(() -> detectHolderNotRunning(pods))
                .or(() -> detectHolderWithoutLiveWorker(pods))
                .or(() -> outage.map(Outage::condition))
                .or(() -> detectDelayedHandOver(pods))
                .or(() -> detectMissingReadinessGate(spec, pods))
                .or(() -> detectStuckKey(spec, pods))
                .or(() -> detectStalledHolder(pods));
    }

    private static Optional<DegradedCondition> detectStalledHolder(LockHolders pods) {
        return pods.holderPods().stream()
                .filter(pod -> pods.stalledHolders().contains(pod.getMetadata().getName()))
                .findFirst()
                .map(
                        pod -> forProblemOfHolder(
                                REASON_HOLDER_NOT_RENEWING,
                                pod,
                                "Redis shows no renewal of its lease, and no other pod takes over; its sidecar may be frozen or cut off, so delete the pod"));
    }

    /**
     * Reports the holders of the keys that pods report as stuck. It does not name those waiting pods, because then each
     * of their reports would cost a write of the status.
     */
    private static Optional<DegradedCondition> detectStuckKey(DistributedLockSpec spec, LockHolders pods) {
        List<Pod> waiting = pods.podsReportedByRunningSidecar()
                .filter(pod -> !PodStates.isOnLostKubernetesNode(pod))
                .filter(pod -> PodReports.notHeldCause(pods.lockName(), pod).equals(Optional.of(Cause.KEY_STUCK)))
                .toList();
        if (waiting.isEmpty()) {
            return Optional.empty();
        }
        List<String> holders = waiting.stream()
                .flatMap(pod -> PodReports.conditionMessage(pods.lockName(), pod).stuckKeyHolder().stream())
                .distinct()
                .sorted()
                .toList();
        return Optional.of(new DegradedCondition(
                "KeyStuck",
                "calls have been waiting or timing out for over a minute on a key"
                        + (spec.holders() > 1 ? " with all " + spec.holders() + " slots in use" : "")
                        + (holders.isEmpty() ? "" : ", held by " + NameList.abbreviate(holders))
                        + "; kubectl holdfast keys names the key",
                holders));
    }

    /** Computes the condition of a lock with shards. */
    public static Optional<DegradedCondition> ofShards(LockHolders pods) {
        return detectPodsNotReporting(pods)
                .or(() -> detectDelayedHandOver(pods))
                .or(() -> detectStalledHolder(pods));
    }

    private static Optional<DegradedCondition> detectDelayedHandOver(LockHolders pods) {
        return Optional.of(pods.holderPods().stream()
                        .map(pod -> pod.getMetadata().getName())
                        .distinct()
                        .filter(name -> PauseController.reports(Flag.OVERDUE, name, pods))
                        .sorted()
                        .toList())
                .filter(names -> !names.isEmpty())
                .map(names -> new DegradedCondition(
                        "HandOverDelayed",
                        "a hand-over has waited over a minute for the work of these pods to stop: "
                                + NameList.abbreviate(names)
                                + "; wait for the work, or delete the pod if it hangs",
                        names));
    }

    /**
     * Creates a condition for a problem of a holder. Do not change the start of the message, because the kubectl
     * plugin removes it to show the problem beside the pod.
     */
    static DegradedCondition forProblemOfHolder(String reason, Pod holder, String problem) {
        String name = holder.getMetadata().getName();
        return new DegradedCondition(reason, "pod " + name + " holds the lock, but " + problem, List.of(name));
    }

    /**
     * Reports the pods that lack the lock's readiness gate. They need a restart, because a pod's readiness gates are
     * immutable.
     */
    private static Optional<DegradedCondition> detectMissingReadinessGate(DistributedLockSpec spec, LockHolders pods) {
        if (spec.exposure().readinessGate() != ReadinessGate.Holder) {
            return Optional.empty();
        }
        List<String> names = pods.livePods().stream()
                .filter(pod -> pod.getMetadata().getDeletionTimestamp() == null
                        && !PodReports.hasReadinessGate(pods.lockName(), pod))
                .map(pod -> pod.getMetadata().getName())
                .sorted()
                .toList();
        return names.isEmpty()
                ? Optional.empty()
                : Optional.of(new DegradedCondition(
                        "ReadinessGateMissing",
                        "these pods lack the readiness gate, so they get traffic even without the lock: "
                                + NameList.abbreviate(names)
                                + "; restart their workload, because only new pods get the gate",
                        names));
    }

    /**
     * Returns the condition {@code PodNotReporting} if any pod reports a lease that has ended on Redis, or holds one
     * there without reporting it.
     */
    private static Optional<DegradedCondition> detectPodsNotReporting(LockHolders pods) {
        return Optional.of(pods.podNamesContradictedByRedis())
                .filter(names -> !names.isEmpty())
                .map(names -> new DegradedCondition(
                        REASON_POD_NOT_REPORTING,
                        "Redis contradicts what these pods report: " + NameList.abbreviate(names)
                                + "; their sidecars cannot update them, because they cannot reach the API server, or because their"
                                + " ServiceAccount was created again; check the network, or restart these pods",
                        names));
    }

    /** The pods that the lock's status names with the reason {@code PodNotReporting}. */
    public static Set<String> podsThatStatusListsAsNotReporting(DistributedLock lock) {
        return podsThatStatusLists(lock, REASON_POD_NOT_REPORTING);
    }

    /** The pods that the lock's status names with the reason {@code HolderNotRenewing}. */
    public static Set<String> podsThatStatusListsAsNotRenewing(DistributedLock lock) {
        return podsThatStatusLists(lock, REASON_HOLDER_NOT_RENEWING);
    }

    private static Set<String> podsThatStatusLists(DistributedLock lock, String reason) {
        DistributedLockStatus status = lock.getStatus();
        return status != null && status.degradedPods() != null && statusHasAnyReason(lock, Set.of(reason))
                ? Set.copyOf(status.degradedPods())
                : Set.of();
    }

    /**
     * Records an Event if a pod is newly listed as not reporting, and so needs a restart.
     *
     * @param lock the lock with its previous status
     */
    void recordEventForNewNonReportingPods(EventRecorder events, DistributedLock lock) {
        if (reason.equals(REASON_POD_NOT_REPORTING)
                && !podsThatStatusListsAsNotReporting(lock).containsAll(affectedPods)) {
            events.warning(lock, reason, lock.getMetadata().getResourceVersion(), message);
        }
    }

    private static Optional<DegradedCondition> detectHolderNotRunning(LockHolders pods) {
        return pods.holderPods().stream()
                .flatMap(pod -> containerStatusesIfStartsWhenHeld(pod)
                        .flatMap(container -> describeContainerFailure(container).stream())
                        .map(failure ->
                                forProblemOfHolder("HolderNotRunning", pod, failure + "; repair or delete the pod")))
                .findFirst();
    }

    /** Whether any condition in the lock's status has one of these reasons. */
    public static boolean statusHasAnyReason(DistributedLock lock, Set<String> reasons) {
        return Stream.ofNullable(lock.getStatus())
                .flatMap(status -> Stream.ofNullable(status.conditions()))
                .flatMap(List::stream)
                .map(Condition::getReason)
                .filter(Objects::nonNull)
                .anyMatch(reasons::contains);
    }

    private static Optional<DegradedCondition> detectHolderWithoutLiveWorker(LockHolders pods) {
        return pods.holderPods().stream()
                .filter(pod -> PodReports.reportsNoLiveWorker(pods.lockName(), pod))
                .findFirst()
                .map(pod -> forProblemOfHolder(
                        "HolderWithoutWorker",
                        pod,
                        "all its workers have ended or are"
                                + " silent, and no other pod takes over; read its log, then delete the pod"));
    }

    /**
     * The container statuses of a pod with {@code holdfast.dev/start: WhenHeld}. Empty for any other pod, because its
     * sidecar hands the lock over by itself if the application fails.
     */
    private static Stream<ContainerStatus> containerStatusesIfStartsWhenHeld(Pod pod) {
        boolean startsWhenHeld =
                Start.WhenHeld.name().equals(pod.getMetadata().getAnnotations().get(PodContract.START_ANNOTATION));
        return Stream.ofNullable(pod.getStatus())
                .filter(_ -> startsWhenHeld)
                .flatMap(status -> status.getContainerStatuses().stream());
    }

    private static Optional<String> describeContainerFailure(ContainerStatus container) {
        Optional<ContainerState> state = Optional.ofNullable(container.getState());
        boolean hasEndedAgain = state.map(ContainerState::getTerminated).isPresent()
                && Objects.requireNonNullElse(container.getRestartCount(), 0) > 0;
        return state.map(ContainerState::getWaiting)
                .map(ContainerStateWaiting::getReason)
                .filter(reason -> !CONTAINER_STARTING_REASONS.contains(reason))
                .map(reason -> "waits: " + reason)
                .or(() -> Optional.of("has ended again").filter(_ -> hasEndedAgain))
                .map(what -> "its container " + container.getName() + ' ' + what);
    }

    public void addTo(Conditions conditions) {
        conditions.set("Degraded", true, reason, message);
    }
}
