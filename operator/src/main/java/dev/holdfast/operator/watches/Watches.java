package dev.holdfast.operator.watches;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the freshness of all watches of one Kubernetes client: up to which time each has delivered its events. An
 * informer resumes a watch that has closed, so a closed watch is tracked until the next one on the same path replaces
 * it. Times are monotonic, in nanoseconds. Thread-safe.
 */
public final class Watches {

    private static final Logger log = LoggerFactory.getLogger(Watches.class);

    /**
     * Time without a response after which a watch is stale. It is long enough for the routine reconnect of a watch, and
     * shorter than the time after which a pod counts as not reporting.
     */
    static final Duration MAX_AGE = Duration.ofSeconds(6);

    /**
     * How long confirmations of a resumed watch are ignored. It first replays the events that it has missed, and a pong
     * could overtake them.
     */
    static final Duration CATCH_UP = Duration.ofSeconds(1);

    /**
     * Matches the watches that are needed to route traffic to the holders. A broken watch of any other kind must not
     * stop the routing.
     */
    private static final Pattern FOR_ROUTING = Pattern.compile(".*/(distributedlocks|pods|services|endpointslices)");

    private final LongSupplier nanoClock;
    private final List<Watch> watches = new ArrayList<>();
    private long outages;
    private List<String> logged = List.of();

    public Watches(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
    }

    /** The freshness of one watch request that the API server has accepted. */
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

        private boolean isStale() {
            return now() - currentAt > MAX_AGE.toNanos();
        }

        /** Records that the watch has delivered all events that the API server had sent by this time. */
        void confirm(long time) {
            synchronized (Watches.this) {
                if (time - caughtUpAt >= 0 && time - currentAt > 0) {
                    outages += isStale() ? 1 : 0;
                    currentAt = time;
                }
            }
        }
    }

    long now() {
        return nanoClock.getAsLong();
    }

    /**
     * Starts to track a new watch. If it resumes a closed watch on the same path, it inherits that one's freshness.
     *
     * @param ping sends a ping that leads to {@link Watch#confirm}; must not block
     */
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
     * Handles HTTP 403 by no longer tracking the closed watch on this path, if the operator can do without it. Deleting
     * a namespace removes the operator's permissions there, which must not stop the work for other namespaces. The
     * permission to watch Kubernetes nodes is optional. An API server that is starting rejects all requests, so a 403
     * counts only while another watch is open.
     */
    synchronized void onForbidden(String path) {
        boolean isDispensable = path.contains("/namespaces/") || path.endsWith("/nodes");
        if (isDispensable && watches.stream().anyMatch(it -> it.isOpen.getAsBoolean())) {
            watches.removeIf(it -> it.path.equals(path) && !it.isOpen.getAsBoolean());
        }
    }

    /** Whether all watches have responded within the last six seconds. */
    public synchronized boolean areCurrent() {
        return stale().findAny().isEmpty();
    }

    /** Like {@link #areCurrent}, but only for the watches that are needed to route traffic to the holders. */
    public synchronized boolean canRoute() {
        return stale().noneMatch(it -> FOR_ROUTING.matcher(it.path).matches());
    }

    /** Whether routing is possible, and every watch that is not stale has delivered all events up to this time. */
    public synchronized boolean haveCaughtUpWith(long time) {
        return canRoute() && watches.stream().allMatch(it -> it.currentAt - time >= 0 || it.isStale());
    }

    private Stream<Watch> stale() {
        return watches.stream().filter(Watch::isStale);
    }

    /** Logs the paths of the stale watches, if they have changed since the last call. */
    public synchronized void logStale() {
        List<String> paths = stale().map(it -> it.path).distinct().sorted().toList();
        if (!paths.isEmpty() && !paths.equals(logged)) {
            log.atWarn()
                    .addKeyValue("paths", String.join(",", paths))
                    .log("these watches do not respond, so this replica "
                            + (canRoute() ? "only shows and routes to the holders" : "changes nothing")
                            + "; check the API server's log, and the operator's rights");
        }
        logged = paths;
    }

    /**
     * Returns how often a stale watch has recovered. The count increases before the caches are reported current again.
     */
    public synchronized long outages() {
        return outages;
    }

    /** Pings all watches now, instead of at their next tick within two seconds. Does not block. */
    public void ping() {
        List<Watch> all;
        synchronized (this) {
            all = List.copyOf(watches);
        }
        all.forEach(it -> it.ping.run());
    }
}
