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
public final class PodEnd {

    private static final Logger log = LoggerFactory.getLogger("kubernetes");

    /** How long the application may still run after the grace period has ended, or after the sidecar's SIGTERM. */
    private static final Duration LATE = Duration.ofMillis(500);

    /** How long the application may still run after the sidecar's SIGTERM if the pod was force-deleted. */
    private static final Duration LATE_BY_FORCE = Duration.ofSeconds(1);

    /**
     * How long the application may still run after the grace period if its {@code preStop} hook overruns. By then the
     * sidecar has been killed too, and its leases expire.
     */
    private static final Duration LATE_AFTER_HOOK = Duration.ofMillis(2500);

    /**
     * How long past the grace period validity may last if the application's {@code preStop} hook can overrun. It ends
     * shortly before the kill, so that this process can still release its locks.
     */
    private static final Duration VALID_AFTER_HOOK = Duration.ofMillis(1700);

    /** A kubelet waits at least this long between SIGTERM and SIGKILL. */
    private static final Duration SHORTEST_GRACE = Duration.ofSeconds(2);

    /**
     * The initial backoff between the pod reads that {@code preStop} calls trigger. It grows, so that calls from other
     * pods cannot flood the API server.
     */
    private static final Duration FIRST_PAUSE = Duration.ofSeconds(1);

    private static final Duration LONGEST_PAUSE = Duration.ofSeconds(16);

    private final Environment environment;
    private final OwnPod pod;
    private final Consumer<Duration> onKnown;

    private TerminationState fate = new TerminationState.NotTerminating();
    private @Nullable String image;
    private boolean hasNewImage;

    /** Whether the pod stays, and its spec names a new sidecar image that can resume the leases. */
    private boolean isReplaced;

    private boolean hasFinished;

    /** The time of the latest {@code preStop} call that has not been checked against the API server; null if none. */
    private @Nullable Tick calledAt;

    /** Computes the time left until the application is killed; null until a {@code preStop} call is confirmed. */
    private @Nullable Supplier<Duration> untilKnownKill;

    /** Whether a read of the pod is in flight, or the backoff after it is still running. */
    private boolean isBusy;

    private Duration pause = FIRST_PAUSE;
    private Tick judgedAt;

    /**
     * Starts observing the pod.
     *
     * @param onKnown receives the time left until the application is killed, and is called again if a later deletion
     *     shortens it
     */
    public PodEnd(Environment environment, OwnPod pod, Consumer<Duration> onKnown) {
        this.environment = environment;
        this.pod = pod;
        this.onKnown = onKnown;
        this.judgedAt = environment.now();
        pod.observe(this::onPod);
    }

    /** Records a call of the sidecar's {@code preStop} hook, and reads the pod to verify it. */
    public synchronized void onHook() {
        calledAt = environment.now();
        if (calledAt.leastSince(judgedAt) > LONGEST_PAUSE.multipliedBy(2).toNanos()) {
            pause = FIRST_PAUSE;
        }
        if (!isBusy) {
            read();
        }
    }

    private synchronized void read() {
        Tick call = calledAt;
        isBusy = call != null;
        if (call != null) {
            environment.after(0, () -> pod.read().thenRun(() -> judge(call)));
        }
    }

    private synchronized void judge(Tick call) {
        judgedAt = environment.now();
        if (call.equals(calledAt)) {
            calledAt = null;
        }
        environment.after(pause.toNanos(), this::read);
        pause = pause.compareTo(LONGEST_PAUSE) < 0 ? pause.multipliedBy(2) : LONGEST_PAUSE;
    }

    private synchronized void onPod(PodView view) {
        fate = view.terminationState();
        hasFinished = view.containers() == ContainersPhase.FINISHED;
        image = image == null ? view.sidecarImage() : image;
        hasNewImage = !view.sidecarImage().equals(image);
        isReplaced = fate instanceof TerminationState.NotTerminating && hasNewImage && view.canResumeLeases();
        Duration lasts = switch (fate) {
            case TerminationState.Terminating(var grace, var mayOverrun) -> grace.plus(mayOverrun ? VALID_AFTER_HOOK : LATE);
            case TerminationState.ForceDeleted _ -> SHORTEST_GRACE.plus(LATE);
            case TerminationState.NotTerminating _, TerminationState.EvictionPending _ -> null;
        };
        if (calledAt != null && lasts != null) {
            Tick called = calledAt;
            untilKnownKill = () -> lasts.minusNanos(environment.now().mostSince(called));
            Duration left = untilKnownKill.get();
            calledAt = null;
            log.atInfo().addKeyValue("killedIn", left).log("this pod ends");
            onKnown.accept(left.isNegative() ? Duration.ZERO : left);
        }
    }

    /**
     * Checks whether only the sidecar container is being replaced, because the pod's spec now names another image that
     * can resume the leases. Call it after SIGTERM. It is not enough that the pod has not been deleted: the pod of a
     * finished Job terminates too.
     *
     * @param hasAsked whether this process has asked the kubelet for a restart, which also counts as a replacement
     * @return a future that does not complete until the API server responds, unless the pod is already known to be
     *     terminating
     */
    public CompletableFuture<Boolean> isOnlySidecarReplaced(boolean hasAsked) {
        return fate() instanceof TerminationState.NotTerminating
                ? pod.read().thenApply(view -> isReplaced() || (hasAsked && view.terminationState() instanceof TerminationState.NotTerminating))
                : CompletableFuture.completedFuture(false);
    }

    /**
     * Whether a change of the sidecar's image may have caused SIGTERM. If so, the signal does not prove that the
     * application has exited, even if the pod has been deleted since.
     */
    public synchronized boolean mayBeSignalForNewImage() {
        return hasNewImage && !hasFinished;
    }

    /**
     * Whether the API server has shown that the pod is terminating or finished, so that no further sidecar will run.
     */
    public synchronized boolean isPodEnding() {
        return hasFinished || !(fate instanceof TerminationState.NotTerminating);
    }

    /** Whether a {@code preStop} call has established the end of the grace period, and that end is past or imminent. */
    public synchronized boolean isKilledSoon() {
        return untilKnownKill != null && untilKnownKill.get().compareTo(LATE_AFTER_HOOK) <= 0;
    }

    private synchronized TerminationState fate() {
        return fate;
    }

    private synchronized boolean isReplaced() {
        return isReplaced;
    }

    /**
     * How long after the sidecar's SIGTERM the application may still be running.
     *
     * @param worksWithoutPolling whether the application may work without polling, and so does not stop when its
     *     validity ends
     */
    Duration untilKilled(boolean worksWithoutPolling) {
        return switch (fate()) {
            case TerminationState.NotTerminating _ -> Duration.ZERO;
            case TerminationState.Terminating(var _, var mayOverrun) -> mayOverrun && worksWithoutPolling ? LATE_AFTER_HOOK : LATE;
            case TerminationState.EvictionPending _ -> LATE;
            case TerminationState.ForceDeleted _ -> LATE_BY_FORCE;
        };
    }

    /**
     * The time from now until the locks may be released. It is what remains of {@link #untilKilled}, but never extends
     * past the deadline that the Redis nodes were given.
     */
    public synchronized Duration untilRelease(Tick signal, boolean worksWithoutPolling) {
        Duration left =
                untilKilled(worksWithoutPolling).minusNanos(environment.now().leastSince(signal));
        if (!worksWithoutPolling && untilKnownKill != null) {
            left = Collections.min(List.of(left, untilKnownKill.get()));
        }
        return left.isNegative() ? Duration.ZERO : left;
    }

    /**
     * How long after SIGTERM the application may still send requests to the sidecar. Zero at the end of an ordinary
     * grace period.
     */
    public Duration lastRequests() {
        return untilKilled(true).minus(LATE);
    }
}
