package dev.holdfast.redlock.internal.loop;

import dev.holdfast.redlock.Tick;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * A process-wide deadline beyond which no lease grants validity to the application. Initially there is none.
 * Thread-safe.
 */
public final class ValidityLimit {

    private final AtomicReference<@Nullable Deadline> deadline = new AtomicReference<>();

    private record Deadline(Tick setAt, long remainingNanos) {}

    /** Sets the deadline to this many nanoseconds from now, unless it is already earlier. */
    public void tightenDeadline(Tick now, long nanos) {
        deadline.updateAndGet(_ -> new Deadline(now, capNanos(now, nanos)));
    }

    /** Shortens a validity of this many nanoseconds from now, so that it does not extend beyond the deadline. */
    public long capNanos(Tick now, long nanos) {
        Deadline known = deadline.get();
        return known == null
                ? nanos
                : Math.clamp(known.remainingNanos - now.mostSince(known.setAt), 0, Math.max(nanos, 0));
    }
}
