package dev.holdfast.operator.watches;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Knows until when each watch of one client has delivered its events. An informer resumes a watch that has ended, so that
 * watch counts until the next one on the same path takes its place. Times are monotonic, in nanoseconds. Thread-safe.
 */
public final class Watches {

    /** Long enough for the routine renewal of a watch, and shorter than the time after which a pod counts as not reporting. */
    static final Duration MAX_AGE = Duration.ofSeconds(6);

    /** A resumed watch first gets the events that it has missed, and a pong could overtake them. */
    static final Duration CATCH_UP = Duration.ofSeconds(1);

    private final LongSupplier nanoClock;
    private final List<Watch> watches = new ArrayList<>();
    private long outages;

    public Watches(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
    }

    /** One request for a watch that the API server has accepted. */
    final class Watch {
        private final String path;
        private final BooleanSupplier isOpen;
        private final Runnable ping;
        private long currentAt = now();
        private long caughtUpAt = currentAt;

        private Watch(String path, BooleanSupplier isOpen, Runnable ping) {
            this.path = path;
            this.isOpen = isOpen;
            this.ping = ping;
        }

        /** The watch has delivered all that the API server had sent at this time. */
        void confirm(long time) {
            synchronized (Watches.this) {
                if (time - caughtUpAt >= 0 && time - currentAt > 0) {
                    outages += now() - currentAt > MAX_AGE.toNanos() ? 1 : 0;
                    currentAt = time;
                }
            }
        }
    }

    long now() {
        return nanoClock.getAsLong();
    }

    /** @param ping requests a {@link Watch#confirm}, without blocking */
    synchronized Watch add(String path, BooleanSupplier isOpen, Runnable ping) {
        Watch watch = new Watch(path, isOpen, ping);
        Optional<Watch> resumed = watches.stream()
                .filter(it -> it.path.equals(path) && !it.isOpen.getAsBoolean())
                .findFirst();
        if (resumed.isPresent()) {
            watches.remove(resumed.get());
            watch.currentAt = resumed.get().currentAt;
            watch.caughtUpAt += CATCH_UP.toNanos();
        }
        watches.add(watch);
        return watch;
    }

    /**
     * A deleted namespace takes the operator's rights with it, and must not stop the work for the others. But an API server
     * that starts refuses all requests, so a refusal counts only while another watch is open.
     */
    synchronized void onForbidden(String path) {
        if (watches.stream().anyMatch(it -> it.isOpen.getAsBoolean())) {
            watches.removeIf(it -> it.path.equals(path) && !it.isOpen.getAsBoolean());
        }
    }

    /** Whether no cache is more than six seconds behind the API server. */
    public boolean areCurrent() {
        return areCurrentAt(now() - MAX_AGE.toNanos());
    }

    /** Whether the caches have all that the API server had sent at this time. */
    public synchronized boolean areCurrentAt(long time) {
        return watches.stream().allMatch(it -> it.currentAt - time >= 0);
    }

    /** Rises before caches that were not current become current again. */
    public synchronized long outages() {
        return outages;
    }

    /** Confirms the watches now instead of within two seconds. Does not block. */
    public void ping() {
        List<Watch> all;
        synchronized (this) {
            all = List.copyOf(watches);
        }
        all.forEach(it -> it.ping.run());
    }
}
