package dev.holdfast.sidecar.pod;

import dev.holdfast.redlock.Environment;
import dev.holdfast.sidecar.kubernetes.ContainersPhase;
import dev.holdfast.sidecar.kubernetes.OwnPod;
import dev.holdfast.sidecar.kubernetes.PodView;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * Detects when this pod's containers become ready for the first time. {@link PodPriorityWatch} already polls the pod until
 * they run steadily, so a pod that is ready by then causes no extra request. Thread-safe, and never blocks.
 */
public final class ReadinessWatch {

    /** The amount by which the delay grows from one read of the pod to the next. */
    private static final Duration POD_READ_DELAY_INCREMENT = Duration.ofSeconds(5);

    /**
     * Limits polling to ten minutes in total. A limit is needed because some readiness probes pass only in the pod that
     * holds the lock, so a healthy standby may never become ready.
     */
    private static final int MAX_SCHEDULED_POD_REREADS = 15;

    private final Environment environment;
    private final OwnPod pod;
    private final Consumer<Boolean> onReadiness;
    private final BooleanSupplier wouldReadinessRaisePriority;
    private boolean hasBeenReady;
    private int scheduledPodRereadCount;
    private Environment.Timer podReadTimer = () -> {};

    /**
     * Creates a watch, which does nothing before {@link #start}.
     *
     * @param onReadiness receives the pod's readiness after each read, up to and including the first {@code true}
     * @param wouldReadinessRaisePriority whether becoming ready would raise the pod's priority for any lock
     */
    public ReadinessWatch(
            Environment environment,
            OwnPod pod,
            Consumer<Boolean> onReadiness,
            BooleanSupplier wouldReadinessRaisePriority) {
        this.environment = environment;
        this.pod = pod;
        this.onReadiness = onReadiness;
        this.wouldReadinessRaisePriority = wouldReadinessRaisePriority;
    }

    public void start() {
        pod.observe(this::onPodUpdate);
    }

    private synchronized void onPodUpdate(PodView view) {
        if (hasBeenReady) {
            return;
        }
        podReadTimer.cancel();
        hasBeenReady = view.isReady();
        onReadiness.accept(hasBeenReady);
        if (view.containersPhase() == ContainersPhase.STEADY
                && scheduledPodRereadCount < MAX_SCHEDULED_POD_REREADS
                && wouldReadinessRaisePriority.getAsBoolean()) {
            podReadTimer = environment.after(
                    POD_READ_DELAY_INCREMENT
                            .multipliedBy(++scheduledPodRereadCount)
                            .toNanos(),
                    pod::read);
        }
    }
}
