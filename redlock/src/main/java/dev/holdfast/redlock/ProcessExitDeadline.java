package dev.holdfast.redlock;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The time at which this process expects to be killed, and the leases to notify when it is set. See
 * {@link InternalRedlock#expireAfter}. Only engine tasks use it.
 */
final class ProcessExitDeadline {
    /** One listener for each active lease. */
    private final Set<Runnable> listeners = new LinkedHashSet<>();

    private @Nullable Tick exitTime;

    void announce(Tick at) {
        exitTime = exitTime == null || at.mostSince(exitTime) < 0 ? at : exitTime;
        List.copyOf(listeners).forEach(Runnable::run);
    }

    /** The earliest announced exit time; null if none has been announced. */
    @Nullable
    Tick exitTime() {
        return exitTime;
    }

    void addListener(Runnable observer) {
        listeners.add(observer);
    }

    void removeListener(Runnable observer) {
        listeners.remove(observer);
    }
}
