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
    private final List<CompletableFuture<PodView>> beforeRequest = new ArrayList<>();
    private final List<CompletableFuture<PodView>> beforeAnswer = new ArrayList<>();
    private boolean isGone;

    void observe(Consumer<PodView> observer) {
        observers.add(observer);
    }

    /** Registers a read, which completes with the response to a request that is sent after this call. */
    CompletableFuture<PodView> add() {
        if (isGone) {
            return CompletableFuture.completedFuture(PodView.GONE);
        }
        beforeRequest.add(new CompletableFuture<>());
        return beforeRequest.getLast();
    }

    boolean isGone() {
        return isGone;
    }

    boolean isAnyWaiting() {
        return !beforeAnswer.isEmpty();
    }

    void onSent() {
        beforeAnswer.addAll(beforeRequest);
        beforeRequest.clear();
    }

    void onAnswer(PodView view) {
        observers.forEach(observer -> observer.accept(view));
        List<CompletableFuture<PodView>> answered = List.copyOf(beforeAnswer);
        beforeAnswer.clear();
        answered.forEach(reader -> reader.complete(view));
    }

    void onGone() {
        isGone = true;
        onSent();
        onAnswer(PodView.GONE);
    }
}
