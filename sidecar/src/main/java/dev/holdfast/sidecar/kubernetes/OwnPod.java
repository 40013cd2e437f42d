package dev.holdfast.sidecar.kubernetes;

import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Reads and annotates the pod that this process runs in. Thread-safe, and never blocks. */
public interface OwnPod {

    /** Adds an observer of each answer of the API server. It runs on any thread, and must neither block nor {@link #read}. */
    void observe(Consumer<PodView> observer);

    /**
     * Reads the pod now.
     *
     * @return completes after the observers have received the answer to a request that was sent after this call. That
     *     may take for ever
     */
    CompletableFuture<PodView> read();

    /** Sets the annotation {@code holdfast.dev/may-start}. A later {@link PodView#creation} shows the result. */
    void allowStart(boolean isAllowed);

    /** The pod of a process that runs in none, or cannot read it. It never answers. */
    final class None implements OwnPod {
        @Override
        public void observe(Consumer<PodView> observer) {}

        @Override
        public void allowStart(boolean isAllowed) {}

        @Override
        public CompletableFuture<PodView> read() {
            return new CompletableFuture<>();
        }
    }
}
