package dev.holdfast.sidecar;

import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.LockFile.IdleUntil;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Standing;
import dev.holdfast.redlock.election.ActiveTerm;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.ElectionEvent;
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
 * Decides this pod's priority for one Leader lock, by the table in {@code docs/leader.md}. It also hands the lock over if
 * the application has never asked for it or Kubernetes cannot reach the pod, and another pod waits. Thread-safe, and never blocks.
 */
final class Priority {

    private static final Logger log = LoggerFactory.getLogger("application");

    /** In nanoseconds. How often an idle holder looks for a pod that waits. */
    private static final long CHECK_PERIOD = Duration.ofMillis(1500).toNanos();

    private final Election election;
    private final Environment environment;
    private final Runnable onFlags;

    /** With {@code WhenHeld}, the containers would run on without the lock, so no rule about the application applies. */
    private final boolean judgesApplication;

    private Optional<IdleUntil> idleUntil = Optional.empty();
    private Standing ofPod = Standing.WORKS;
    private WorkerReport workers = WorkerReport.FIRST;
    private boolean isStarved;
    private boolean isUnreachable;
    private boolean wasNeverReady;
    private boolean hasHandOverTimeout;
    private boolean isCheckPending;
    private volatile Set<Flag> flags = Set.of();

    /**
     * Create it before the election starts.
     *
     * @param onFlags runs after each change of {@link #flags}, on any thread
     */
    Priority(Election election, StartPolicy start, Environment environment, Runnable onFlags) {
        this.election = election;
        this.environment = environment;
        this.onFlags = onFlags;
        this.judgesApplication = !start.mayWorkWithoutPolling();
        election.observe(event -> {
            if (event instanceof ElectionEvent.Acquired) {
                checkLater();
            }
        });
    }

    synchronized void onSettings(Optional<IdleUntil> now) {
        idleUntil = now.filter(_ -> judgesApplication);
        apply();
        checkLater();
    }

    /** This changes only the flags. */
    synchronized void onHandOverTimeout(boolean isSet) {
        hasHandOverTimeout = isSet;
        apply();
    }

    /** What the pod's containers show. */
    synchronized void onPod(Standing now) {
        ofPod = now;
        apply();
    }

    /** Before the first call, the pod counts as ready, because the API server may be down. */
    synchronized void onReadiness(boolean hasBeenReady) {
        wasNeverReady = !hasBeenReady;
        apply();
    }

    synchronized void onWorkers(WorkerReport report) {
        workers = report;
        apply();
    }

    synchronized void onStarved(boolean now) {
        isStarved = now;
        apply();
    }

    /** See {@link UnreachableWatch}. With {@code WhenHeld}, this only lets other standbys go first. */
    synchronized void onUnreachable(boolean now) {
        isUnreachable = now;
        apply();
    }

    /** Hands the lock over if a pod waits that is better than an unreachable one. */
    synchronized void yieldToReachablePod() {
        if (judgesApplication) {
            election.term()
                    .filter(term -> !term.isHandingOver())
                    .ifPresent(term -> election.isBetterWaiting(whileUnreachable())
                            .thenAccept(waits -> election.handOver(term.fencingToken(), "", () -> waits)));
        }
    }

    /** An unreachable pod gets no traffic. Without exposure it may still work, so it goes before an idle pod. */
    private Standing whileUnreachable() {
        return isIdleUntil(IdleUntil.Ready) ? Standing.FAILING : Standing.DEGRADED;
    }

    /** What the operator and the plugin learn through the pod's condition. It takes no monitor. */
    Set<Flag> flags() {
        return flags;
    }

    /** Whether this pod is idle until it is ready. Under holdfast-run, a standby's readiness says nothing. */
    synchronized boolean awaitsReadiness() {
        return isIdleUntil(IdleUntil.Ready) && wasNeverReady && !election.isSupervised();
    }

    private boolean awaitsRequest() {
        return isIdleUntil(IdleUntil.Asked) && workers.demand() == Demand.NONE;
    }

    /** Whether a holder that has never asked should hand over to this pod. */
    private boolean waits() {
        return isIdleUntil(IdleUntil.Asked) && workers.demand() == Demand.STEADY;
    }

    private boolean isIdleUntil(IdleUntil sign) {
        return idleUntil.equals(Optional.of(sign));
    }

    private Standing decide() {
        if (ofPod == Standing.LEAVING || ofPod == Standing.FAILING) {
            return ofPod;
        }
        if (judgesApplication && workers.haveGone()) {
            return Standing.FAILING;
        }
        if (ofPod == Standing.STARTING) {
            // A pod that waits while it counts as starting has crashed before. It must still go before an idle one.
            return waits() ? Standing.DEGRADED : Standing.STARTING;
        }
        if (awaitsRequest() || awaitsReadiness()) {
            return Standing.IDLE;
        }
        boolean isUnreliable = workers.isCrashLooping() || workers.hasFailedToStart();
        return isStarved || (judgesApplication && isUnreliable) ? Standing.DEGRADED : Standing.WORKS;
    }

    private boolean shows(Flag flag) {
        return switch (flag) {
            case WITHOUT_WORKER -> workers.status() == Status.ABSENT;
            case FAILING -> ofPod == Standing.FAILING;
            case NEVER_ASKED -> judgesApplication && workers.demand() == Demand.NONE;
            case ASKING -> waits() || workers.status() == Status.PRESENT;
            case HAND_OVER_TIMEOUT -> hasHandOverTimeout;
            case SUPERVISED, SHORT_OF_CPU -> false; // PodConditions adds these.
        };
    }

    private void apply() {
        Standing best = isUnreachable ? whileUnreachable() : Standing.WORKS;
        election.stand(Collections.max(List.of(decide(), best)), waits());
        Set<Flag> now = Stream.of(Flag.values()).filter(this::shows).collect(Collectors.toUnmodifiableSet());
        if (!now.equals(flags)) {
            flags = now;
            environment.after(0, onFlags); // The pod's conditions call this class under their own monitor.
        }
    }

    private synchronized Optional<ActiveTerm> idleTerm() {
        return election.term().filter(term -> awaitsRequest() && !term.isHandingOver());
    }

    /** All locks of a pod check at the same moments, so that the process wakes up only once. */
    private synchronized void checkLater() {
        if (!isCheckPending && idleTerm().isPresent()) {
            isCheckPending = true;
            environment.after(
                    CHECK_PERIOD - Math.floorMod(environment.now().monotonic(), CHECK_PERIOD),
                    () -> election.askingWaiter().thenAccept(this::onChecked));
        }
    }

    /** The hand-over names its successor, because an idle pod with an older sidecar has the best priority too. */
    private synchronized void onChecked(Optional<String> waiter) {
        waiter.ifPresent(successor -> idleTerm()
                .ifPresent(term -> election.handOver(term.fencingToken(), successor, () -> yieldsTo(successor))));
        isCheckPending = false;
        checkLater();
    }

    /** The application may have asked since the check, and have begun to work. */
    private boolean yieldsTo(String successor) {
        if (idleTerm().isEmpty()) {
            return false;
        }
        log.atInfo()
                .addKeyValue("lock", election.lock())
                .addKeyValue("successor", successor)
                .log("the application has never asked for this lock, so it goes to a pod that waits");
        return true;
    }
}
