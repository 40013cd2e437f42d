package dev.holdfast.sidecar.pod;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.sidecar.kubernetes.Containers;
import dev.holdfast.sidecar.kubernetes.OwnPod;
import dev.holdfast.sidecar.kubernetes.PodView;
import dev.holdfast.sidecar.kubernetes.PodView.Fate;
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
 * Learns when the kubelet will kill the application. Thread-safe, and never blocks.
 *
 * <p>The kubelet calls the sidecar's {@code preStop} hook when the grace period begins. Any pod can make that call, so it
 * only tells the time. Whether the pod ends, and how long its grace period is, only the API server tells.
 */
public final class PodEnd {

    private static final Logger log = LoggerFactory.getLogger("kubernetes");

    /** The kubelet kills the application up to this long after the grace period, and after the sidecar's SIGTERM. */
    private static final Duration LATE = Duration.ofMillis(500);

    /** The same after a deletion by force. */
    private static final Duration LATE_BY_FORCE = Duration.ofSeconds(1);

    /** The same after a hook that has overrun. This process is killed too by then, and its leases expire. */
    private static final Duration LATE_AFTER_HOOK = Duration.ofMillis(2500);

    /** After such a hook, the validity ends a little before the kill, so that this process can still release its locks. */
    private static final Duration VALID_AFTER_HOOK = Duration.ofMillis(1700);

    /** A kubelet waits at least this long between SIGTERM and SIGKILL. */
    private static final Duration SHORTEST_GRACE = Duration.ofSeconds(2);

    /** Calls of the hook by other pods cause fewer and fewer requests to the API server. */
    private static final Duration FIRST_PAUSE = Duration.ofSeconds(1);

    private static final Duration LONGEST_PAUSE = Duration.ofSeconds(16);

    private final Environment environment;
    private final OwnPod pod;
    private final Consumer<Duration> onKnown;

    private Fate fate = new Fate.Stays();
    private @Nullable String image;
    private boolean hasNewImage;
    private boolean isReplaced;
    private boolean hasFinished;

    /** The latest call that no response of the API server has judged yet. */
    private @Nullable Tick calledAt;

    private @Nullable Supplier<Duration> untilKnownKill;
    private boolean isBusy;
    private Duration pause = FIRST_PAUSE;
    private Tick judgedAt;

    /**
     * Begins to observe the pod.
     *
     * @param onKnown receives the time that the application has left; again if a later deletion shortens it
     */
    public PodEnd(Environment environment, OwnPod pod, Consumer<Duration> onKnown) {
        this.environment = environment;
        this.pod = pod;
        this.onKnown = onKnown;
        this.judgedAt = environment.now();
        pod.observe(this::onPod);
    }

    /** The sidecar's {@code preStop} hook was called. */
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
        fate = view.fate();
        hasFinished = view.containers() == Containers.FINISHED;
        image = image == null ? view.sidecarImage() : image;
        hasNewImage = !view.sidecarImage().equals(image);
        isReplaced = fate instanceof Fate.Stays && hasNewImage && view.canResume();
        Duration lasts = switch (fate) {
            case Fate.Deleted(var grace, var mayOverrun) -> grace.plus(mayOverrun ? VALID_AFTER_HOOK : LATE);
            case Fate.Gone _ -> SHORTEST_GRACE.plus(LATE);
            case Fate.Stays _, Fate.Disrupted _ -> null;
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
     * Whether only this container ends, because the pod names another image for it now, which can resume. Call it
     * after SIGTERM. A pod that is not deleted may still end, as that of a finished Job does, so nothing else counts.
     *
     * @param hasAsked whether this process has asked the kubelet for a restart, which counts too
     * @return never completes while the API server does not respond
     */
    public CompletableFuture<Boolean> isOnlySidecarReplaced(boolean hasAsked) {
        return fate() instanceof Fate.Stays
                ? pod.read().thenApply(view -> isReplaced() || (hasAsked && view.fate() instanceof Fate.Stays))
                : CompletableFuture.completedFuture(false);
    }

    /**
     * Whether a new image may be the cause of SIGTERM. Then the signal does not prove that the application has ended, even if
     * the pod has been deleted meanwhile.
     */
    public synchronized boolean mayBeSignalForNewImage() {
        return hasNewImage && !hasFinished;
    }

    /** Whether the API server has shown that the pod ends, so that no sidecar follows this one. */
    public synchronized boolean isPodEnding() {
        return hasFinished || !(fate instanceof Fate.Stays);
    }

    /** Whether the grace period is known from the hook, and is over or nearly so. */
    public synchronized boolean isKilledSoon() {
        return untilKnownKill != null && untilKnownKill.get().compareTo(LATE_AFTER_HOOK) <= 0;
    }

    private synchronized Fate fate() {
        return fate;
    }

    private synchronized boolean isReplaced() {
        return isReplaced;
    }

    /**
     * How long after this process's SIGTERM an application that has not ended may still run.
     *
     * @param worksWithoutPolling whether the application may work without polling, so that it does not stop when its validity ends
     */
    Duration untilKilled(boolean worksWithoutPolling) {
        return switch (fate()) {
            case Fate.Stays _ -> Duration.ZERO;
            case Fate.Deleted(var _, var mayOverrun) -> mayOverrun && worksWithoutPolling ? LATE_AFTER_HOOK : LATE;
            case Fate.Disrupted _ -> LATE;
            case Fate.Gone _ -> LATE_BY_FORCE;
        };
    }

    /** Like {@link #untilKilled}, but from now, and never after the moment that the Redis nodes were told. */
    public synchronized Duration untilRelease(Tick signal, boolean worksWithoutPolling) {
        Duration left =
                untilKilled(worksWithoutPolling).minusNanos(environment.now().leastSince(signal));
        if (!worksWithoutPolling && untilKnownKill != null) {
            left = Collections.min(List.of(left, untilKnownKill.get()));
        }
        return left.isNegative() ? Duration.ZERO : left;
    }

    /** How long after SIGTERM the application is expected to need this process. Zero at the end of an ordinary grace period. */
    public Duration lastRequests() {
        return untilKilled(true).minus(LATE);
    }
}
