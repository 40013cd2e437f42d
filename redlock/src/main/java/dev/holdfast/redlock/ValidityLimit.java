package dev.holdfast.redlock;

import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * A process-wide deadline beyond which no lease grants validity to the application. Initially there is none.
 * Thread-safe.
 */
final class ValidityLimit {

    private final AtomicReference<@Nullable End> end = new AtomicReference<>();

    private record End(Tick since, long nanos) {}

    /** Sets the deadline to this many nanoseconds from now, unless it is already earlier. */
    void bringNearer(Tick now, long nanos) {
        end.updateAndGet(_ -> new End(now, bound(now, nanos)));
    }

    /** Shortens a validity of this many nanoseconds from now, so that it does not extend beyond the deadline. */
    long bound(Tick now, long nanos) {
        End known = end.get();
        return known == null ? nanos : Math.clamp(known.nanos - now.mostSince(known.since), 0, Math.max(nanos, 0));
    }
}
