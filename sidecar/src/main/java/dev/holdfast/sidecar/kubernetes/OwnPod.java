package dev.holdfast.sidecar.kubernetes;

import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Reads and annotates the pod that this sidecar runs in. Thread-safe, and never blocks. */
public interface OwnPod {

    /**
     * Adds an observer that receives the pod's state from each API server response. It may run on any thread, and must
     * neither block nor call {@link #read}.
     */
    void observe(Consumer<PodView> observer);

    /**
     * Requests the pod's current state from the API server.
     *
     * @return completes with the response to a request that is sent after this call, once the observers have received
     *     it. It may never complete, for example if the API server stays unreachable
     */
    CompletableFuture<PodView> read();

    /**
     * Sets the annotation {@code holdfast.dev/may-start}, which allows or blocks the creation of the application's
     * containers. A later {@link PodView#creationGate} shows the result.
     */
    void setStartAllowed(boolean isAllowed);

    /** The no-op implementation for a sidecar that runs outside a pod or cannot read it. Its reads never complete. */
    final class Unavailable implements OwnPod {
        @Override
        public void observe(Consumer<PodView> observer) {}

        @Override
        public void setStartAllowed(boolean isAllowed) {}

        @Override
        public CompletableFuture<PodView> read() {
            return new CompletableFuture<>();
        }
    }
}
