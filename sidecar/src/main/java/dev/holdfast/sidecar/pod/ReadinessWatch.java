package dev.holdfast.sidecar.pod;

import dev.holdfast.redlock.Environment;
import dev.holdfast.sidecar.kubernetes.Containers;
import dev.holdfast.sidecar.kubernetes.OwnPod;
import dev.holdfast.sidecar.kubernetes.PodView;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * Finds out when this pod's containers are ready for the first time. {@link Candidacy} reads the pod until they run
 * steadily, so a pod that is ready by then sends no further request. Thread-safe, and never blocks.
 */
public final class ReadinessWatch {

    /** Each read waits this much longer than the one before it. */
    private static final Duration STEP = Duration.ofSeconds(5);

    /** These take ten minutes. If a probe passes only in the holder, a healthy standby is never ready. */
    private static final int MOST_READS = 15;

    private final Environment environment;
    private final OwnPod pod;
    private final Consumer<Boolean> onReadiness;
    private final BooleanSupplier isAwaited;
    private boolean hasBeenReady;
    private int reads;
    private Environment.Timer nextRead = () -> {};

    /**
     * @param onReadiness receives whether the pod has been ready, until it has
     * @param isAwaited whether the priority for a lock would rise with that
     */
    public ReadinessWatch(
            Environment environment, OwnPod pod, Consumer<Boolean> onReadiness, BooleanSupplier isAwaited) {
        this.environment = environment;
        this.pod = pod;
        this.onReadiness = onReadiness;
        this.isAwaited = isAwaited;
    }

    public void start() {
        pod.observe(this::onPod);
    }

    private synchronized void onPod(PodView view) {
        if (hasBeenReady) {
            return;
        }
        nextRead.cancel();
        hasBeenReady = view.isReady();
        onReadiness.accept(hasBeenReady);
        if (view.containers() == Containers.STEADY && reads < MOST_READS && isAwaited.getAsBoolean()) {
            nextRead = environment.after(STEP.multipliedBy(++reads).toNanos(), pod::read);
        }
    }
}
