package dev.holdfast.sidecar.http.leader;

import dev.holdfast.redlock.Redlock.Inspection;
import dev.holdfast.sidecar.http.server.Call;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Coalesces concurrent reads of one lock's holder from Redis. All calls share the inspection that is in flight, so a
 * flood of HTTP requests does not become a flood of Redis commands. Thread-safe.
 */
final class InspectionCoalescer {

    private final Supplier<CompletableFuture<Inspection>> startInspection;
    private final Map<Call, Consumer<Inspection>> callbacksByWaitingCall = new HashMap<>();
    private boolean isInspectionInFlight;

    InspectionCoalescer(Supplier<CompletableFuture<Inspection>> startInspection) {
        this.startInspection = startInspection;
    }

    /**
     * Reads the lock's holder from Redis, or shares a read that is already in flight, and passes the result to the
     * action. The action is skipped if the call has completed by then. Call it on the call's event loop, where the
     * action runs too.
     */
    void whenInspected(Call call, Consumer<Inspection> action) {
        boolean isFirst = addWaiter(call, action);
        call.onCompletion(() -> removeWaiter(call));
        if (isFirst) {
            var _ = startInspection
                    .get()
                    .thenAccept(found -> drainWaiters()
                            .forEach((each, callback) ->
                                    each.runOnEventLoop(() -> each.runHandler(_ -> callback.accept(found)))));
        }
    }

    private synchronized boolean addWaiter(Call call, Consumer<Inspection> action) {
        callbacksByWaitingCall.put(call, action);
        boolean isFirst = !isInspectionInFlight;
        isInspectionInFlight = true;
        return isFirst;
    }

    private synchronized void removeWaiter(Call call) {
        callbacksByWaitingCall.remove(call);
    }

    private synchronized Map<Call, Consumer<Inspection>> drainWaiters() {
        Map<Call, Consumer<Inspection>> all = Map.copyOf(callbacksByWaitingCall);
        callbacksByWaitingCall.clear();
        isInspectionInFlight = false;
        return all;
    }
}
