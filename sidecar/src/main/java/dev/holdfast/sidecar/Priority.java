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
 * Computes this pod's priority for one Leader lock, following the table in {@code docs/leader.md}. It also hands the
 * lock over to a waiting pod if the application has never requested the lock, or if Kubernetes cannot reach this pod.
 * Thread-safe, and never blocks.
 */
final class Priority {

    private static final Logger log = LoggerFactory.getLogger("application");

    /** How often an idle holder checks for a pod that is waiting for the lock. */
    private static final long CHECK_PERIOD = Duration.ofMillis(1500).toNanos();

    private final Election election;
    private final Environment environment;
    private final Runnable onFlags;

    /**
     * Whether the application's behavior can lower the priority or cause a hand-over. False with {@code WhenHeld},
     * where the containers would keep running without the lock.
     */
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
     * Creates the priority. Call it before the election starts.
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

    /** Records whether the lock sets a hand-over timeout. This affects only {@link #flags}, not the priority. */
    synchronized void onHandOverTimeout(boolean isSet) {
        hasHandOverTimeout = isSet;
        apply();
    }

    /** Sets the priority that follows from the state of the pod's containers. */
    synchronized void onPod(Standing now) {
        ofPod = now;
        apply();
    }

    /**
     * Records whether the pod has ever been ready. Until the first call it is assumed to have been, because the API
     * server may be down.
     */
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

    /**
     * Records whether the operator has marked this pod as unreachable; see {@link UnreachableWatch}. With
     * {@code WhenHeld}, that only lets other standbys go first, and causes no hand-over.
     */
    synchronized void onUnreachable(boolean now) {
        isUnreachable = now;
        apply();
    }

    /** Hands the lock over if a waiting pod has a higher priority than an unreachable pod can have. */
    synchronized void yieldToReachablePod() {
        if (judgesApplication) {
            election.term()
                    .filter(term -> !term.isHandingOver())
                    .ifPresent(term -> election.isBetterWaiting(whileUnreachable())
                            .thenAccept(waits -> election.handOver(term.fencingToken(), "", () -> waits)));
        }
    }

    /**
     * The highest priority that this pod can have while it is unreachable. It gets no traffic then, so with
     * {@code exposure} it counts as failing. Without {@code exposure} it may still work, so it ranks above an idle pod.
     */
    private Standing whileUnreachable() {
        return isIdleUntil(IdleUntil.Ready) ? Standing.FAILING : Standing.DEGRADED;
    }

    /**
     * The flags that the pod's condition reports to the operator and the kubectl plugin. This method takes no monitor.
     */
    Set<Flag> flags() {
        return flags;
    }

    /**
     * Whether this pod counts as idle because it has never been ready. Always false under holdfast-run, where a
     * standby's readiness is meaningless.
     */
    synchronized boolean awaitsReadiness() {
        return isIdleUntil(IdleUntil.Ready) && wasNeverReady && !election.isSupervised();
    }

    private boolean awaitsRequest() {
        return isIdleUntil(IdleUntil.Asked) && workers.demand() == Demand.NONE;
    }

    /**
     * Whether this pod's application is steadily waiting for the lock, so that an idle holder should hand over to it.
     */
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
            // A pod that already waits for the lock but still counts as starting has crashed before. It must
            // nevertheless rank above an idle pod.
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
            environment.after(0, onFlags); // Deferred: PodConditions calls this class under its own monitor.
        }
    }

    /** The current term, if the application has never requested the lock and no hand-over has begun. */
    private synchronized Optional<ActiveTerm> idleTerm() {
        return election.term().filter(term -> awaitsRequest() && !term.isHandingOver());
    }

    /**
     * Schedules a check for a waiting pod if this pod is an idle holder. The checks of all locks are aligned to the
     * same instants, so that the process wakes up only once per interval.
     */
    private synchronized void checkLater() {
        if (!isCheckPending && idleTerm().isPresent()) {
            isCheckPending = true;
            environment.after(
                    CHECK_PERIOD - Math.floorMod(environment.now().monotonic(), CHECK_PERIOD),
                    () -> election.findRequestingWaiter().thenAccept(this::onChecked));
        }
    }

    /**
     * Hands over to the waiting pod that the check has found, if any. The hand-over names that pod as the successor,
     * because an idle pod with an older sidecar also has the highest priority.
     */
    private synchronized void onChecked(Optional<String> waiter) {
        waiter.ifPresent(successor -> idleTerm()
                .ifPresent(term -> election.handOver(term.fencingToken(), successor, () -> yieldsTo(successor))));
        isCheckPending = false;
        checkLater();
    }

    /**
     * Confirms and logs the hand-over of an idle term. Returns false if the term is no longer idle: the application may
     * have requested the lock since the check, and started to work.
     */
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
