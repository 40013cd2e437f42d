package dev.holdfast.redlock;

import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** The moment beyond which this process promises nothing. At first there is none. Thread-safe. */
final class ValidityLimit {

    private final AtomicReference<@Nullable End> end = new AtomicReference<>();

    private record End(Tick since, long nanos) {}

    /** Sets the moment to this many nanoseconds from now, unless it is nearer already. */
    void bringNearer(Tick now, long nanos) {
        end.updateAndGet(_ -> new End(now, bound(now, nanos)));
    }

    /** The part of these nanoseconds from now that lies before the moment. */
    long bound(Tick now, long nanos) {
        End known = end.get();
        return known == null ? nanos : Math.clamp(known.nanos - now.mostSince(known.since), 0, Math.max(nanos, 0));
    }
}
