package dev.holdfast.sidecar.kubernetes;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * The observers and pending reads of this pod's state. Guarded by the monitor of {@link PodConditions}, whose patch
 * responses supply that state.
 */
final class PodReaders {

    private final List<Consumer<PodView>> observers = new ArrayList<>();
    private final List<CompletableFuture<PodView>> readsAwaitingRequest = new ArrayList<>();
    private final List<CompletableFuture<PodView>> readsAwaitingResponse = new ArrayList<>();
    private boolean isPodGone;

    void observe(Consumer<PodView> observer) {
        observers.add(observer);
    }

    /** Registers a read, which completes with the response to a request that is sent after this call. */
    CompletableFuture<PodView> addPendingRead() {
        if (isPodGone) {
            return CompletableFuture.completedFuture(PodView.GONE);
        }
        readsAwaitingRequest.add(new CompletableFuture<>());
        return readsAwaitingRequest.getLast();
    }

    boolean isPodGone() {
        return isPodGone;
    }

    boolean hasReadsAwaitingResponse() {
        return !readsAwaitingResponse.isEmpty();
    }

    void onRequestSent() {
        readsAwaitingResponse.addAll(readsAwaitingRequest);
        readsAwaitingRequest.clear();
    }

    void onResponse(PodView view) {
        observers.forEach(observer -> observer.accept(view));
        List<CompletableFuture<PodView>> answered = List.copyOf(readsAwaitingResponse);
        readsAwaitingResponse.clear();
        answered.forEach(reader -> reader.complete(view));
    }

    void onPodGone() {
        isPodGone = true;
        onRequestSent();
        onResponse(PodView.GONE);
    }
}
