package dev.holdfast.sidecar.pod;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.sidecar.kubernetes.ContainersPhase;
import dev.holdfast.sidecar.kubernetes.OwnPod;
import dev.holdfast.sidecar.kubernetes.PodView;
import dev.holdfast.sidecar.kubernetes.PodView.TerminationState;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Determines whether this pod is terminating, and when the kubelet will kill the application. Thread-safe, and never
 * blocks.
 *
 * <p>The kubelet calls the sidecar's {@code preStop} hook when the grace period begins. Any pod can send that request,
 * so it is used only as a timestamp. Only the API server is trusted on whether the pod is terminating, and on the
 * length of its grace period.
 */
public final class PodTerminationWatch {

    private static final Logger log = LoggerFactory.getLogger("kubernetes");

    /** How long the application may still run after the grace period has ended, or after the sidecar's SIGTERM. */
    private static final Duration MAX_KILL_DELAY = Duration.ofMillis(500);

    /** How long the application may still run after the sidecar's SIGTERM if the pod was force-deleted. */
    private static final Duration MAX_KILL_DELAY_AFTER_FORCE_DELETE = Duration.ofSeconds(1);

    /**
     * How long the application may still run after the pod's grace period if its {@code preStop} hook runs past that
     * period. The sidecar is killed by then too, so its leases expire instead of being released.
     */
    private static final Duration MAX_KILL_DELAY_AFTER_PRE_STOP_OVERRUN = Duration.ofMillis(2500);

    /**
     * How long a lock may stay valid beyond the pod's termination grace period, if the application's {@code preStop}
     * hook may outlast that period. The kubelet then kills all containers about two seconds late. This value is
     * slightly shorter, so that the sidecar can release its locks before it is killed too.
     */
    private static final Duration EXTRA_LOCK_VALIDITY_IF_PRE_STOP_MAY_OVERRUN = Duration.ofMillis(1700);

    /** A kubelet waits at least this long between SIGTERM and SIGKILL. */
    private static final Duration MIN_GRACE_PERIOD = Duration.ofSeconds(2);

    /**
     * The initial backoff between the pod reads that {@code preStop} calls trigger. It grows, so that calls from other
     * pods cannot flood the API server.
     */
    private static final Duration INITIAL_POD_READ_BACKOFF = Duration.ofSeconds(1);

    private static final Duration MAX_POD_READ_BACKOFF = Duration.ofSeconds(16);

    private final Environment environment;
    private final OwnPod pod;
    private final Consumer<Duration> onApplicationKillDeadlineKnown;

    private TerminationState terminationState = new TerminationState.NotTerminating();
    private @Nullable String initialSidecarImage;
    private boolean hasSidecarImageChanged;

    /**
     * Whether the sidecar is being replaced in place: the pod is not terminating, and its spec names a new sidecar
     * image.
     */
    private boolean isSidecarBeingReplaced;

    private boolean haveContainersFinished;

    /** The time of the latest {@code preStop} call that has not been checked against the API server; null if none. */
    private @Nullable Tick unverifiedPreStopAt;

    /** Computes the time left until the application is killed; null until a {@code preStop} call is confirmed. */
    private @Nullable Supplier<Duration> timeUntilKill;

    /**
     * Whether the pod is being read from the API server to verify a {@code preStop} call, or the backoff after that
     * read is still running.
     */
    private boolean isVerifyingPreStop;

    private Duration podReadBackoff = INITIAL_POD_READ_BACKOFF;
    private Tick lastPreStopCallVerifiedAt;

    /**
     * Starts observing the pod.
     *
     * @param onApplicationKillDeadlineKnown receives the time left until the application is killed, and is called again if a later deletion
     *     shortens it
     */
    public PodTerminationWatch(Environment environment, OwnPod pod, Consumer<Duration> onApplicationKillDeadlineKnown) {
        this.environment = environment;
        this.pod = pod;
        this.onApplicationKillDeadlineKnown = onApplicationKillDeadlineKnown;
        this.lastPreStopCallVerifiedAt = environment.now();
        pod.observe(this::onPodUpdate);
    }

    /** Records a call of the sidecar's {@code preStop} hook, and reads the pod to verify it. */
    public synchronized void onPreStopHook() {
        unverifiedPreStopAt = environment.now();
        if (unverifiedPreStopAt.leastSince(lastPreStopCallVerifiedAt)
                > MAX_POD_READ_BACKOFF.multipliedBy(2).toNanos()) {
            podReadBackoff = INITIAL_POD_READ_BACKOFF;
        }
        if (!isVerifyingPreStop) {
            verifyPendingPreStop();
        }
    }

    private synchronized void verifyPendingPreStop() {
        Tick preStopAt = unverifiedPreStopAt;
        isVerifyingPreStop = preStopAt != null;
        if (preStopAt != null) {
            environment.after(0, () -> pod.read().thenRun(() -> onPreStopVerified(preStopAt)));
        }
    }

    private synchronized void onPreStopVerified(Tick preStopAt) {
        lastPreStopCallVerifiedAt = environment.now();
        if (preStopAt.equals(unverifiedPreStopAt)) {
            unverifiedPreStopAt = null;
        }
        environment.after(podReadBackoff.toNanos(), this::verifyPendingPreStop);
        podReadBackoff = podReadBackoff.compareTo(MAX_POD_READ_BACKOFF) < 0
                ? podReadBackoff.multipliedBy(2)
                : MAX_POD_READ_BACKOFF;
    }

    private synchronized void onPodUpdate(PodView view) {
        terminationState = view.terminationState();
        haveContainersFinished = view.containersPhase() == ContainersPhase.FINISHED;
        initialSidecarImage = initialSidecarImage == null ? view.sidecarImage() : initialSidecarImage;
        hasSidecarImageChanged = !view.sidecarImage().equals(initialSidecarImage);
        isSidecarBeingReplaced = terminationState instanceof TerminationState.NotTerminating && hasSidecarImageChanged;
        Duration timeFromPreStopToKill = switch (terminationState) {
            case TerminationState.Terminating(var grace, var mayOverrun) ->
                grace.plus(mayOverrun ? EXTRA_LOCK_VALIDITY_IF_PRE_STOP_MAY_OVERRUN : MAX_KILL_DELAY);
            case TerminationState.ForceDeleted _ -> MIN_GRACE_PERIOD.plus(MAX_KILL_DELAY);
            case TerminationState.NotTerminating _, TerminationState.EvictionPending _ -> null;
        };
        if (unverifiedPreStopAt != null && timeFromPreStopToKill != null) {
            Tick called = unverifiedPreStopAt;
            timeUntilKill =
                    () -> timeFromPreStopToKill.minusNanos(environment.now().mostSince(called));
            Duration left = timeUntilKill.get();
            unverifiedPreStopAt = null;
            log.atInfo().addKeyValue("killedIn", left).log("this pod ends");
            onApplicationKillDeadlineKnown.accept(left.isNegative() ? Duration.ZERO : left);
        }
    }

    /**
     * Checks whether only the sidecar container is being replaced, because the pod's spec now names another image.
     * Call it after SIGTERM. The image must have changed, because the sidecar of a finished Job
     * also gets SIGTERM without its pod being deleted.
     *
     * @param hasRequestedRestart whether this process has asked the kubelet for a restart, which also counts as a replacement
     * @return a future that does not complete until the API server responds, unless the pod is already known to be
     *     terminating
     */
    public CompletableFuture<Boolean> isOnlySidecarReplaced(boolean hasRequestedRestart) {
        return terminationState() instanceof TerminationState.NotTerminating
                ? pod.read()
                        .thenApply(view -> isSidecarBeingReplaced()
                                || (hasRequestedRestart
                                        && view.terminationState() instanceof TerminationState.NotTerminating))
                : CompletableFuture.completedFuture(false);
    }

    /**
     * Whether a change of the sidecar's image may have caused SIGTERM. If so, the signal does not prove that the
     * application has exited, even if the pod has been deleted since.
     */
    public synchronized boolean maySidecarImageChangeHaveCausedSigterm() {
        return hasSidecarImageChanged && !haveContainersFinished;
    }

    /**
     * Whether the API server has shown that the pod is terminating or finished, so that no further sidecar will run.
     */
    public synchronized boolean isPodTerminatingOrFinished() {
        return haveContainersFinished || !(terminationState instanceof TerminationState.NotTerminating);
    }

    /** Whether a {@code preStop} call has established the end of the grace period, and that end is past or imminent. */
    public synchronized boolean isKillImminent() {
        return timeUntilKill != null && timeUntilKill.get().compareTo(MAX_KILL_DELAY_AFTER_PRE_STOP_OVERRUN) <= 0;
    }

    private synchronized TerminationState terminationState() {
        return terminationState;
    }

    private synchronized boolean isSidecarBeingReplaced() {
        return isSidecarBeingReplaced;
    }

    /**
     * How long after the sidecar's SIGTERM the application may still be running.
     *
     * @param worksWithoutPolling whether the application may work without polling, and so does not stop when its
     *     validity ends
     */
    Duration maxRuntimeAfterSigterm(boolean worksWithoutPolling) {
        return switch (terminationState()) {
            case TerminationState.NotTerminating _ -> Duration.ZERO;
            case TerminationState.Terminating(var _, var mayOverrun) ->
                mayOverrun && worksWithoutPolling ? MAX_KILL_DELAY_AFTER_PRE_STOP_OVERRUN : MAX_KILL_DELAY;
            case TerminationState.EvictionPending _ -> MAX_KILL_DELAY;
            case TerminationState.ForceDeleted _ -> MAX_KILL_DELAY_AFTER_FORCE_DELETE;
        };
    }

    /**
     * The time from now until the locks may be released, because the application can no longer be working. That is
     * {@link #maxRuntimeAfterSigterm} after the sidecar's SIGTERM.
     *
     * <p>An application that polls the sidecar is guaranteed no lock beyond the time at which the kubelet is due to
     * kill it, and its leases in Redis expire then. So for such an application, that time is used if it is known and
     * earlier.
     */
    public synchronized Duration timeUntilRelease(Tick sigtermAt, boolean worksWithoutPolling) {
        Duration left = maxRuntimeAfterSigterm(worksWithoutPolling)
                .minusNanos(environment.now().leastSince(sigtermAt));
        if (!worksWithoutPolling && timeUntilKill != null) {
            left = Collections.min(List.of(left, timeUntilKill.get()));
        }
        return left.isNegative() ? Duration.ZERO : left;
    }

    /**
     * How long after the sidecar's SIGTERM the application may still send requests to it. The result is:
     *
     * <ul>
     *   <li>positive if the pod was force-deleted, or if the application's {@code preStop} hook may outlast the pod's
     *       termination grace period
     *   <li>zero if the pod is terminating in any other way, or is about to be evicted
     *   <li>negative if the pod is not terminating
     * </ul>
     */
    public Duration servingTimeAfterSigterm() {
        return maxRuntimeAfterSigterm(true).minus(MAX_KILL_DELAY);
    }
}
