package dev.holdfast.operator.watches;

/** A watch in {@link WatchTracker} without a connection, for simulations in other packages. */
public final class OfflineWatch {

    private final WatchTracker watchTracker;
    private final WatchTracker.TrackedWatch watch;

    public OfflineWatch(WatchTracker watchTracker, String resource) {
        this.watchTracker = watchTracker;
        this.watch = watchTracker.register("/api/v1/" + resource, () -> true, () -> {});
    }

    /** The API server responds to a ping now. */
    public void pong() {
        watch.confirmDeliveredUpTo(watchTracker.nowNanos());
    }
}
