package dev.holdfast.redlock.internal.loop;

import dev.holdfast.redlock.Tick;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The time at which this process expects to be killed, and the leases to notify when it is set. See
 * {@code InternalRedlock.expireAfter}. Only engine tasks use it.
 */
public final class ProcessExitDeadline {
    /** One listener for each active lease. */
    private final Set<Runnable> listeners = new LinkedHashSet<>();

    private @Nullable Tick exitTime;

    public void announce(Tick at) {
        exitTime = exitTime == null || at.mostSince(exitTime) < 0 ? at : exitTime;
        List.copyOf(listeners).forEach(Runnable::run);
    }

    /** The earliest announced exit time; null if none has been announced. */
    public @Nullable Tick exitTime() {
        return exitTime;
    }

    public void addListener(Runnable observer) {
        listeners.add(observer);
    }

    public void removeListener(Runnable observer) {
        listeners.remove(observer);
    }
}
