package dev.holdfast.sidecar.pod;

import dev.holdfast.sidecar.FakeTime;
import dev.holdfast.sidecar.kubernetes.ContainerRestarts;
import dev.holdfast.sidecar.kubernetes.ContainersPhase;
import dev.holdfast.sidecar.kubernetes.OwnPod;
import dev.holdfast.sidecar.kubernetes.PodView;
import dev.holdfast.sidecar.kubernetes.PodView.TerminationState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * A fake of the sidecar's own pod, whose state the test sets. Each read from the API server completes after a short
 * delay, or never.
 */
final class FakePod implements OwnPod {

    static final Duration RESPONSE_DELAY = Duration.ofMillis(10);

    ContainersPhase containersPhase = ContainersPhase.WAITING;
    TerminationState terminationState = new TerminationState.NotTerminating();
    String image = "sidecar:1";
    boolean isReady;
    boolean isCreated = true;
    int sidecarRestarts;
    PodView.ContainerCreationGate containerCreationGate = PodView.ContainerCreationGate.WAITS_FOR_STARTUP_PROBE;
    boolean isResponsive = true;
    int reads;

    private final FakeTime time;
    private final List<Consumer<PodView>> observers = new ArrayList<>();

    FakePod(FakeTime time) {
        this.time = time;
    }

    @Override
    public void observe(Consumer<PodView> observer) {
        observers.add(observer);
    }

    @Override
    public CompletableFuture<PodView> read() {
        reads++;
        CompletableFuture<PodView> view = new CompletableFuture<>();
        if (isResponsive) {
            time.after(RESPONSE_DELAY.toNanos(), () -> view.complete(publishState()));
        }
        return view;
    }

    @Override
    public void setStartAllowed(boolean isAllowed) {
        containerCreationGate =
                isAllowed ? PodView.ContainerCreationGate.ALLOWED : PodView.ContainerCreationGate.BLOCKED;
    }

    /** Answers a patch of the conditions. */
    PodView publishState() {
        PodView view = new PodView(
                containersPhase,
                isReady,
                Duration.ZERO,
                Duration.ofSeconds(30),
                isCreated,
                terminationState,
                image,
                sidecarRestarts,
                ContainerRestarts.NONE,
                containerCreationGate);
        observers.forEach(observer -> observer.accept(view));
        return view;
    }
}
