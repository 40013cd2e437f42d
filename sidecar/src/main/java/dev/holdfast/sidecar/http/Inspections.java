package dev.holdfast.sidecar.http;

import dev.holdfast.redlock.Redlock.Inspection;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Coalesces concurrent reads of one lock's holder from Redis. All calls share the inspection that is in flight, so a
 * flood of HTTP requests does not become a flood of Redis commands. Thread-safe.
 */
final class Inspections {

    private final Supplier<CompletableFuture<Inspection>> inspect;
    private final Map<Call, Consumer<Inspection>> waiting = new HashMap<>();
    private boolean isUnderWay;

    Inspections(Supplier<CompletableFuture<Inspection>> inspect) {
        this.inspect = inspect;
    }

    /**
     * Joins or starts an inspection, and passes its result to the action on the call's event loop, unless the call has
     * completed by then. Call it on that event loop.
     */
    void await(Call call, Consumer<Inspection> action) {
        boolean isFirst = join(call, action);
        call.atEnd(() -> leave(call));
        if (isFirst) {
            var _ = inspect.get()
                    .thenAccept(found ->
                            finish().forEach((each, its) -> each.onEventLoop(() -> each.run(_ -> its.accept(found)))));
        }
    }

    private synchronized boolean join(Call call, Consumer<Inspection> action) {
        waiting.put(call, action);
        boolean isFirst = !isUnderWay;
        isUnderWay = true;
        return isFirst;
    }

    private synchronized void leave(Call call) {
        waiting.remove(call);
    }

    private synchronized Map<Call, Consumer<Inspection>> finish() {
        Map<Call, Consumer<Inspection>> all = Map.copyOf(waiting);
        waiting.clear();
        isUnderWay = false;
        return all;
    }
}
