package dev.holdfast.operator.watches;

/** A watch in {@link Watches} without a connection, for simulations in other packages. */
public final class OfflineWatch {

    private final Watches watches;
    private final Watches.Watch watch;

    public OfflineWatch(Watches watches, String resource) {
        this.watches = watches;
        this.watch = watches.add("/api/v1/" + resource, () -> true, () -> {});
    }

    /** The API server responds to a ping now. */
    public void pong() {
        watch.confirm(watches.now());
    }
}
