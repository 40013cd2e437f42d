package dev.holdfast.sidecar.pod;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.sidecar.kubernetes.ContainersPhase;
import dev.holdfast.sidecar.kubernetes.OwnPod;
import dev.holdfast.sidecar.kubernetes.PodView;
import dev.holdfast.sidecar.kubernetes.PodView.TerminationState;
import java.time.Duration;
import java.util.Locale;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Derives this pod's priority from the state of its containers, and decides when the pod offers its locks to a
 * candidate with a higher priority. It reads the pod's status, but also treats any request from the application as
 * proof that the application is running. So it keeps working while the API server is down. Thread-safe, and never
 * blocks.
 */
final class PodPriorityWatch implements PodWatch {

    private static final Logger log = LoggerFactory.getLogger("application");

    /**
     * How often this pod, while it holds a lock, checks that its application still sends requests. If the application
     * is not running, the check also looks for a waiting pod with a higher priority.
     */
    private static final Duration APP_CHECK_INTERVAL_WHILE_HOLDING_LOCK = Duration.ofSeconds(1);

    /**
     * After this many checks without a request from the application, the pod's status is read to detect a crash. With
     * the default lease duration, that is about when the validity from the application's last poll runs out.
     */
    private static final int IDLE_CHECKS_BEFORE_POD_READ = 8;

    private static final Duration INITIAL_POD_READ_DELAY = Duration.ofSeconds(2);
    private static final Duration MAX_POD_READ_DELAY_WHILE_HOLDING_LOCK = Duration.ofSeconds(4);
    private static final Duration MAX_POD_READ_DELAY = Duration.ofSeconds(30);

    private final Environment environment;
    private final OwnPod pod;
    private final Consumer<CandidatePriority> onPriorityChanged;
    private final Runnable yieldLocksToHigherPriorityPods;

    /**
     * Whether the application is known to be running properly. While this is true, {@link #onApplicationActivity} has
     * no state to update, and avoids synchronization.
     */
    private volatile boolean isApplicationKnownHealthy;

    private volatile boolean hasAppSentRequestSinceLastCheck;

    private CandidatePriority priority = CandidatePriority.STARTING;
    private ContainersPhase containersPhase = ContainersPhase.WAITING;
    private boolean isPodTerminating;

    /**
     * True from a container failure until the application has run for {@link ContainersPhase#MIN_UPTIME_TO_COUNT_AS_STABLE}. During that time, a
     * single request does not prove that it works.
     */
    private boolean hasContainerRecentlyFailed;

    private @Nullable Tick timeOfFirstAppRequestSinceStartOrFailure;
    private int heldLockCount;
    private int appCheckCountSinceLockAcquired;
    private int checkCountSinceLastAppRequest = IDLE_CHECKS_BEFORE_POD_READ;
    private Duration podReadDelay = INITIAL_POD_READ_DELAY;
    private Environment.Timer podReadTimer = () -> {};
    private Environment.Timer applicationCheckTimer = () -> {};

    /**
     * Sets the initial priority, and starts observing the pod.
     *
     * @param yieldLocksToHigherPriorityPods hands over each lock for which a candidate with a higher priority is waiting
     */
    PodPriorityWatch(
            Environment environment,
            OwnPod pod,
            Consumer<CandidatePriority> onPriorityChanged,
            Runnable yieldLocksToHigherPriorityPods) {
        this.environment = environment;
        this.pod = pod;
        this.onPriorityChanged = onPriorityChanged;
        this.yieldLocksToHigherPriorityPods = yieldLocksToHigherPriorityPods;
        onPriorityChanged.accept(priority);
        pod.observe(this::onPodUpdate);
    }

    @Override
    public void onApplicationActivity() {
        hasAppSentRequestSinceLastCheck = true;
        if (!isApplicationKnownHealthy) {
            onRequestWhileHealthUnconfirmed();
        }
    }

    private synchronized void onRequestWhileHealthUnconfirmed() {
        Tick now = environment.now();
        if (timeOfFirstAppRequestSinceStartOrFailure == null) {
            timeOfFirstAppRequestSinceStartOrFailure = now;
        }
        hasContainerRecentlyFailed &= now.leastSince(timeOfFirstAppRequestSinceStartOrFailure)
                < ContainersPhase.MIN_UPTIME_TO_COUNT_AS_STABLE.toNanos();
        if (containersPhase == ContainersPhase.FAILING) {
            containersPhase = ContainersPhase.JUST_STARTED;
            podReadDelay = INITIAL_POD_READ_DELAY;
            schedulePodRead();
        }
        isApplicationKnownHealthy = !hasContainerRecentlyFailed;
        updatePriority();
    }

    /** Records that this pod has acquired a lock ({@code true}) or lost one ({@code false}). */
    synchronized void onLockHeldChanged(boolean isHeld) {
        heldLockCount += isHeld ? 1 : -1;
        if (isHeld && heldLockCount == 1) {
            appCheckCountSinceLockAcquired = 0;
            applicationCheckTimer = environment.after(
                    APP_CHECK_INTERVAL_WHILE_HOLDING_LOCK.toNanos(), this::checkApplicationWhileHoldingLock);
        } else if (heldLockCount == 0) {
            applicationCheckTimer.cancel();
        }
    }

    private synchronized void onPodUpdate(PodView view) {
        isPodTerminating = !(view.terminationState() instanceof TerminationState.NotTerminating);
        if (containersPhase == ContainersPhase.STEADY) {
            podReadDelay = INITIAL_POD_READ_DELAY;
        }
        containersPhase = view.containersPhase();
        if (containersPhase == ContainersPhase.FAILING) {
            hasContainerRecentlyFailed = true;
            isApplicationKnownHealthy = false;
            timeOfFirstAppRequestSinceStartOrFailure = null;
        } else if (containersPhase == ContainersPhase.STEADY) {
            hasContainerRecentlyFailed = false;
            isApplicationKnownHealthy = true;
        }
        updatePriority();
        schedulePodRead();
        yieldLocksIfPodIsFailingOrSlowToStart();
    }

    private void updatePriority() {
        CandidatePriority updated = isPodTerminating
                ? CandidatePriority.LEAVING
                : containersPhase == ContainersPhase.FAILING
                        ? CandidatePriority.FAILING
                        : isApplicationKnownHealthy ? CandidatePriority.WORKS : CandidatePriority.STARTING;
        if (updated != priority) {
            priority = updated;
            log.atInfo()
                    .addKeyValue("standing", updated.name().toLowerCase(Locale.ROOT))
                    .log("this pod's priority among the candidates has changed");
            onPriorityChanged.accept(updated);
        }
    }

    /** Schedules the next read of the pod, with exponential backoff, unless its containers are running steadily. */
    private void schedulePodRead() {
        podReadTimer.cancel();
        if (containersPhase != ContainersPhase.STEADY) {
            podReadTimer = environment.after(
                    minNanos(
                            podReadDelay,
                            heldLockCount > 0 ? MAX_POD_READ_DELAY_WHILE_HOLDING_LOCK : MAX_POD_READ_DELAY),
                    this::readPodAndBackOff);
        }
    }

    private synchronized void readPodAndBackOff() {
        podReadDelay = Duration.ofNanos(minNanos(podReadDelay.multipliedBy(2), MAX_POD_READ_DELAY));
        environment.after(0, pod::read);
    }

    private static long minNanos(Duration one, Duration other) {
        return Math.min(one.toNanos(), other.toNanos());
    }

    private synchronized void checkApplicationWhileHoldingLock() {
        if (heldLockCount == 0) {
            return;
        }
        applicationCheckTimer.cancel();
        applicationCheckTimer = environment.after(
                APP_CHECK_INTERVAL_WHILE_HOLDING_LOCK.toNanos(), this::checkApplicationWhileHoldingLock);
        appCheckCountSinceLockAcquired++;
        checkCountSinceLastAppRequest = hasAppSentRequestSinceLastCheck ? 0 : checkCountSinceLastAppRequest + 1;
        hasAppSentRequestSinceLastCheck = false;
        if (checkCountSinceLastAppRequest == IDLE_CHECKS_BEFORE_POD_READ) {
            environment.after(0, pod::read); // The application may have crashed.
        }
        yieldLocksIfPodIsFailingOrSlowToStart();
    }

    /**
     * Offers the held locks to waiting pods with a higher priority, if this pod is failing or slow to start. A pod is
     * slow to start if it still has the priority {@code STARTING} after holding a lock for
     * {@link ContainersPhase#MIN_UPTIME_TO_COUNT_AS_STABLE}, and its containers have not just started. That wait keeps
     * a new workload from moving its lock just because another pod starts slightly sooner. A terminating pod keeps its
     * locks, because its application may need them to finish.
     */
    private void yieldLocksIfPodIsFailingOrSlowToStart() {
        boolean isGracePeriodOver = containersPhase != ContainersPhase.JUST_STARTED
                && APP_CHECK_INTERVAL_WHILE_HOLDING_LOCK
                                .multipliedBy(appCheckCountSinceLockAcquired)
                                .compareTo(ContainersPhase.MIN_UPTIME_TO_COUNT_AS_STABLE)
                        >= 0;
        if (heldLockCount > 0
                && (priority == CandidatePriority.FAILING
                        || (priority == CandidatePriority.STARTING && isGracePeriodOver))) {
            yieldLocksToHigherPriorityPods.run();
        }
    }
}
