package dev.holdfast.redlock;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** When this process expects to be killed. See {@link Redlock#expireAfter}. Only tasks of the engine use it. */
final class ProcessEnd {
    /** One for each lease. */
    private final Set<Runnable> observers = new LinkedHashSet<>();

    private @Nullable Tick moment;

    void announce(Tick at) {
        moment = moment == null || at.mostSince(moment) < 0 ? at : moment;
        List.copyOf(observers).forEach(Runnable::run);
    }

    /** Null until it is announced. */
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
