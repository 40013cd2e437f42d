package dev.holdfast.redlock;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The time at which this process expects to be killed, and the leases to notify when it is set. See
 * {@link Redlock#expireAfter}. Only engine tasks use it.
 */
final class ProcessEnd {
    /** One listener for each active lease. */
    private final Set<Runnable> observers = new LinkedHashSet<>();

    private @Nullable Tick moment;

    void announce(Tick at) {
        moment = moment == null || at.mostSince(moment) < 0 ? at : moment;
        List.copyOf(observers).forEach(Runnable::run);
    }

    /** The earliest announced exit time; null if none has been announced. */
    @Nullable
    Tick moment() {
        return moment;
    }

    void observe(Runnable observer) {
        observers.add(observer);
    }

    void forget(Runnable observer) {
        observers.remove(observer);
    }
}
