package dev.holdfast.sidecar;

import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.LockFile.IdleUntil;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.internal.election.ActiveTerm;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.sidecar.pod.StartPolicy;
import dev.holdfast.sidecar.workers.WorkerReport;
import dev.holdfast.sidecar.workers.WorkerReport.Demand;
import dev.holdfast.sidecar.workers.WorkerReport.Status;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Computes this pod's priority for one Leader lock, following the table in {@code docs/who-holds.md}. It also hands the
 * lock over to a waiting pod if the application has never requested the lock, or if Kubernetes cannot reach this pod.
 * And it tells the election when this pod is at fault, which limits how long a hand-over waits for its work.
 * Thread-safe, and never blocks.
 */
final class Priority {

    private static final Logger log = LoggerFactory.getLogger("application");

    /**
     * How often this pod checks whether another pod is waiting for the lock, while it holds a lock that its own
     * application has never requested.
     */
    private static final long CHECK_FOR_WAITING_POD_INTERVAL_NANOS =
            Duration.ofMillis(1500).toNanos();

    /** A holder is at fault once it has been unready for this long. The operator's {@code UnreadyPolicy} agrees. */
    private static final Duration UNREADY_GRACE_PERIOD = Duration.ofSeconds(15);

    private final InternalElection election;
    private final Environment environment;
    private final Runnable onPodConditionFlagsChanged;

    /**
     * Whether the pod may lower its election priority, or hand the lock over, when its application crashes or does not
     * request the lock. False with the start policy {@code WhenHeld}, under which the application starts once the pod
     * holds the lock. Such an application need not poll the lock, so it would keep working after a hand-over.
     */
    private final boolean canApplicationLowerPriority;

    private Optional<IdleUntil> eventThatEndsIdlePriority = Optional.empty();
    private CandidatePriority priorityFromContainerState = CandidatePriority.WORKS;
    private WorkerReport workerReport = WorkerReport.INITIAL;
    private boolean isCpuStarved;
    private boolean isUnreachableFromKubernetes;
    private boolean wasNeverReady;
    private boolean isUnreadyForLong;
    private boolean isHandOverTimeoutConfigured;
    private boolean isCheckForWaitingPodPending;
    private volatile Set<Flag> podConditionFlags = Set.of();

    /**
     * Creates the priority. Call it before the election starts.
     *
     * @param onPodConditionFlagsChanged runs after each change of {@link #podConditionFlags}, on any thread
     */
    Priority(
            InternalElection election,
            StartPolicy start,
            Environment environment,
            Runnable onPodConditionFlagsChanged) {
        this.election = election;
        this.environment = environment;
        this.onPodConditionFlagsChanged = onPodConditionFlagsChanged;
        this.canApplicationLowerPriority = !start.mayApplicationWorkWithoutPolling();
        election.observe(event -> {
            if (event instanceof ElectionEvent.Acquired) {
                scheduleCheckForWaitingPod();
            }
        });
    }

    synchronized void setEventThatEndsIdlePriority(Optional<IdleUntil> updated) {
        eventThatEndsIdlePriority = updated.filter(_ -> canApplicationLowerPriority);
        publishPriorityAndFlags();
        scheduleCheckForWaitingPod();
    }

    /** Records whether the lock sets a hand-over timeout. This affects only {@link #podConditionFlags}, not the priority. */
    synchronized void setHandOverTimeoutConfigured(boolean isSet) {
        isHandOverTimeoutConfigured = isSet;
        publishPriorityAndFlags();
    }

    /** Sets the priority that follows from the state of the pod's containers. */
    synchronized void setPriorityFromContainerState(CandidatePriority updated) {
        priorityFromContainerState = updated;
        publishPriorityAndFlags();
    }

    /**
     * Records whether the pod has ever been ready. Until the first call, the pod counts as having been ready, so that
     * an API server outage does not lower its priority.
     */
    synchronized void setHasBeenReady(boolean hasBeenReady) {
        wasNeverReady = !hasBeenReady;
        publishPriorityAndFlags();
    }

    /** Records for how long the pod's containers have been unready; zero if they are ready. */
    synchronized void setUnreadyFor(Duration time) {
        isUnreadyForLong = time.compareTo(UNREADY_GRACE_PERIOD) >= 0;
        election.setAtFault(isAtFault());
    }

    /** Whether Kubernetes cannot reach this pod, or the pod is unready and the lock must go to a ready pod. */
    private boolean isAtFault() {
        return isUnreachableFromKubernetes
                || (isUnreadyForLong && isIdlePriorityEndedBy(IdleUntil.Ready) && !election.isSupervised());
    }

    synchronized void onWorkerReport(WorkerReport report) {
        workerReport = report;
        publishPriorityAndFlags();
    }

    synchronized void setCpuStarved(boolean updated) {
        isCpuStarved = updated;
        publishPriorityAndFlags();
    }

    /**
     * Records whether the operator has marked this pod as unreachable; see {@link UnreachableWatch}. If the pod has the
     * start policy {@code WhenHeld} (its containers start only once it holds the lock), the mark only lowers its
     * priority as a standby, and never makes it hand over a lock that it holds.
     */
    synchronized void setUnreachableFromKubernetes(boolean updated) {
        isUnreachableFromKubernetes = updated;
        publishPriorityAndFlags();
    }

    /**
     * Hands the lock over while Kubernetes cannot reach this pod, provided that a waiting pod has a higher priority
     * than {@link #maxPriorityWhileUnreachable}. Does nothing with the start policy {@code WhenHeld}, whose application
     * would keep working after a hand-over.
     */
    synchronized void yieldToReachablePod() {
        if (canApplicationLowerPriority) {
            election.term()
                    .filter(term -> !term.isHandingOver())
                    .ifPresent(term -> election.isBetterWaiting(maxPriorityWhileUnreachable())
                            .thenAccept(waits -> election.handOver(term.fencingToken(), "", () -> waits)));
        }
    }

    /**
     * The highest priority that this pod can have while Kubernetes cannot reach it. Such a pod gets no Service traffic.
     * So the result is {@code FAILING} if the lock routes traffic to its holder ({@code exposure}), which the setting
     * {@link IdleUntil#Ready} indicates. Otherwise the pod can still work, and the result is the higher priority
     * {@code DEGRADED}.
     */
    private CandidatePriority maxPriorityWhileUnreachable() {
        return isIdlePriorityEndedBy(IdleUntil.Ready) ? CandidatePriority.FAILING : CandidatePriority.DEGRADED;
    }

    /**
     * The status flags that this lock's pod condition reports to the operator and the kubectl plugin. This method is
     * not synchronized, so it can be called while holding any other monitor.
     */
    Set<Flag> podConditionFlags() {
        return podConditionFlags;
    }

    /**
     * Whether this pod has the low election priority {@code IDLE} because its containers have never been ready. Always
     * false if the wrapper holdfast-run supervises the application. The wrapper starts the application only while the
     * pod holds the lock, so the readiness of a standby pod says nothing.
     */
    synchronized boolean hasIdlePriorityBecausePodWasNeverReady() {
        return isIdlePriorityEndedBy(IdleUntil.Ready) && wasNeverReady && !election.isSupervised();
    }

    private boolean hasIdlePriorityBecauseAppNeverRequestedLock() {
        return isIdlePriorityEndedBy(IdleUntil.Asked) && workerReport.demand() == Demand.NONE;
    }

    /**
     * Whether this pod's application keeps requesting the lock, so that a holder whose application has never requested
     * it should hand it over to this pod. Always false unless the lock is configured with {@link IdleUntil#Asked},
     * which gives a pod a low priority until its application first requests the lock.
     */
    private boolean isApplicationWaitingForLock() {
        return isIdlePriorityEndedBy(IdleUntil.Asked) && workerReport.demand() == Demand.STEADY;
    }

    private boolean isIdlePriorityEndedBy(IdleUntil condition) {
        return eventThatEndsIdlePriority.equals(Optional.of(condition));
    }

    private CandidatePriority computePriority() {
        if (priorityFromContainerState == CandidatePriority.LEAVING
                || priorityFromContainerState == CandidatePriority.FAILING) {
            return priorityFromContainerState;
        }
        if (canApplicationLowerPriority && workerReport.areAllWorkersGone()) {
            return CandidatePriority.FAILING;
        }
        if (priorityFromContainerState == CandidatePriority.STARTING) {
            // A request from the application normally ends the STARTING priority. If the pod still has it although the
            // application keeps requesting the lock, the application has crashed recently. Use DEGRADED, so that the
            // pod still ranks above an IDLE one, whose application has never requested the lock.
            return isApplicationWaitingForLock() ? CandidatePriority.DEGRADED : CandidatePriority.STARTING;
        }
        if (hasIdlePriorityBecauseAppNeverRequestedLock() || hasIdlePriorityBecausePodWasNeverReady()) {
            return CandidatePriority.IDLE;
        }
        boolean isUnreliable = workerReport.isCrashLooping() || workerReport.hasSupervisedProgramFailedToStart();
        return isCpuStarved || (canApplicationLowerPriority && isUnreliable)
                ? CandidatePriority.DEGRADED
                : CandidatePriority.WORKS;
    }

    private boolean isPodConditionFlagSet(Flag flag) {
        return switch (flag) {
            case WITHOUT_WORKER -> workerReport.status() == Status.WORKERS_GONE;
            case FAILING -> priorityFromContainerState == CandidatePriority.FAILING;
            case NEVER_ASKED -> canApplicationLowerPriority && workerReport.demand() == Demand.NONE;
            case ASKING -> isApplicationWaitingForLock() || workerReport.status() == Status.WORKER_AVAILABLE;
            case HAND_OVER_TIMEOUT -> isHandOverTimeoutConfigured;
            case SUPERVISED, SHORT_OF_CPU, AWAITING_WORK, OVERDUE -> false; // PodConditions adds these.
        };
    }

    private void publishPriorityAndFlags() {
        CandidatePriority best = isUnreachableFromKubernetes ? maxPriorityWhileUnreachable() : CandidatePriority.WORKS;
        election.setPriority(Collections.max(List.of(computePriority(), best)), isApplicationWaitingForLock());
        election.setAtFault(isAtFault());
        Set<Flag> updated =
                Stream.of(Flag.values()).filter(this::isPodConditionFlagSet).collect(Collectors.toUnmodifiableSet());
        if (!updated.equals(podConditionFlags)) {
            podConditionFlags = updated;
            environment.after(
                    0, onPodConditionFlagsChanged); // Deferred: PodConditions calls this class under its own monitor.
        }
    }

    /** The current term, if the application has never requested the lock and no hand-over has begun. */
    private synchronized Optional<ActiveTerm> currentTermIfAppNeverRequestedLock() {
        return election.term().filter(term -> hasIdlePriorityBecauseAppNeverRequestedLock() && !term.isHandingOver());
    }

    /**
     * Schedules a check for another pod that is waiting for the lock, if this pod holds the lock but its application
     * has never requested it. The checks of all locks are aligned to the same instants, so that the process wakes up
     * only once per interval.
     */
    private synchronized void scheduleCheckForWaitingPod() {
        if (!isCheckForWaitingPodPending && currentTermIfAppNeverRequestedLock().isPresent()) {
            isCheckForWaitingPodPending = true;
            environment.after(
                    CHECK_FOR_WAITING_POD_INTERVAL_NANOS
                            - Math.floorMod(environment.now().monotonic(), CHECK_FOR_WAITING_POD_INTERVAL_NANOS),
                    () -> election.findRequestingWaiter().thenAccept(this::onCheckForWaitingPodResult));
        }
    }

    /**
     * Hands the lock over to {@code waiter}, a pod whose application is requesting the lock, if this pod's application
     * has still never requested it. Then schedules the next check.
     *
     * <p>The hand-over names that pod as the successor, because priority alone might select the wrong pod. A waiter
     * can have the highest priority although its application has never requested the lock, for example while it still
     * has a lock's file without {@code idleUntil}.
     */
    private synchronized void onCheckForWaitingPodResult(Optional<String> waiter) {
        waiter.ifPresent(successor -> currentTermIfAppNeverRequestedLock()
                .ifPresent(term -> election.handOver(
                        term.fencingToken(), successor, () -> confirmHandOverOfUnrequestedLock(successor))));
        isCheckForWaitingPodPending = false;
        scheduleCheckForWaitingPod();
    }

    /**
     * Checks again, just before the hand-over, that the application has never requested the lock, and logs the
     * hand-over. Returns false to cancel it, because the application may have requested the lock and started to work
     * meanwhile.
     */
    private boolean confirmHandOverOfUnrequestedLock(String successor) {
        if (currentTermIfAppNeverRequestedLock().isEmpty()) {
            return false;
        }
        log.atInfo()
                .addKeyValue("lock", election.lock())
                .addKeyValue("successor", successor)
                .log("the application has never asked for this lock, so it goes to a pod that waits");
        return true;
    }
}
