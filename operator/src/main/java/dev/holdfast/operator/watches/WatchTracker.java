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
public final class WatchTracker {

    private static final Logger log = LoggerFactory.getLogger(WatchTracker.class);

    /**
     * Time without a response after which a watch is stale. It is long enough for the routine reconnect of a watch, and
     * short enough that the operator notices a stale watch before it blames a pod for a missing status report.
     */
    static final Duration STALENESS_THRESHOLD = Duration.ofSeconds(6);

    /**
     * How long pongs are ignored after a watch has reconnected. The watch first replays the events that it has missed,
     * and a pong could overtake them.
     */
    static final Duration EVENT_REPLAY_PERIOD_AFTER_RECONNECT = Duration.ofSeconds(1);

    /**
     * Matches the watches that are needed to route traffic to the holders. A broken watch of any other kind must not
     * stop the routing.
     */
    private static final Pattern WATCH_PATHS_NEEDED_FOR_ROUTING =
            Pattern.compile(".*/(distributedlocks|pods|services|endpointslices)");

    private final LongSupplier nanoClock;
    private final List<TrackedWatch> watches = new ArrayList<>();
    private long recoveredOutageCount;
    private List<String> lastLoggedStalePaths = List.of();

    public WatchTracker(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
    }

    /** The freshness of one watch request that the API server has accepted. */
    final class TrackedWatch {
        private final String path;
        private final BooleanSupplier isOpen;
        private final Runnable ping;
        private long eventsDeliveredUpToNanos = nowNanos();
        private long eventReplayEndNanos = eventsDeliveredUpToNanos;

        private TrackedWatch(String path, BooleanSupplier isOpen, Runnable ping) {
            this.path = path;
            this.isOpen = isOpen;
            this.ping = ping;
        }

        private boolean isStale() {
            return nowNanos() - eventsDeliveredUpToNanos > STALENESS_THRESHOLD.toNanos();
        }

        /** Records that the watch has delivered all events that the API server had sent by this time. */
        void confirmDeliveredUpTo(long timeNanos) {
            synchronized (WatchTracker.this) {
                if (timeNanos - eventReplayEndNanos >= 0 && timeNanos - eventsDeliveredUpToNanos > 0) {
                    recoveredOutageCount += isStale() ? 1 : 0;
                    eventsDeliveredUpToNanos = timeNanos;
                }
            }
        }
    }

    long nowNanos() {
        return nanoClock.getAsLong();
    }

    /**
     * Starts to track a new watch. If it resumes a closed watch on the same path, it inherits that one's freshness.
     *
     * @param ping sends a ping that leads to {@link TrackedWatch#confirmDeliveredUpTo}; must not block
     */
    synchronized TrackedWatch register(String path, BooleanSupplier isOpen, Runnable ping) {
        TrackedWatch watch = new TrackedWatch(path, isOpen, ping);
        Optional<TrackedWatch> resumed = watches.stream()
                .filter(it -> it.path.equals(path) && !it.isOpen.getAsBoolean())
                .findFirst();
        if (resumed.isPresent()) {
            watches.remove(resumed.get());
            watch.eventsDeliveredUpToNanos = resumed.get().eventsDeliveredUpToNanos;
            watch.eventReplayEndNanos += EVENT_REPLAY_PERIOD_AFTER_RECONNECT.toNanos();
        }
        watches.add(watch);
        return watch;
    }

    /**
     * Handles HTTP 403 for a watch. Stops tracking the watch if the operator can do without it, so that it does not
     * count as stale forever. The operator can do without:
     *
     * <ul>
     *   <li>a watch in a single namespace, because deleting a namespace removes the operator's permissions there
     *   <li>the optional watch on Kubernetes nodes
     * </ul>
     *
     * <p>Does nothing while no other watch is open, because an API server that is starting rejects all requests.
     */
    synchronized void onForbidden(String path) {
        boolean isDispensable = path.contains("/namespaces/") || path.endsWith("/nodes");
        if (isDispensable && watches.stream().anyMatch(it -> it.isOpen.getAsBoolean())) {
            watches.removeIf(it -> it.path.equals(path) && !it.isOpen.getAsBoolean());
        }
    }

    /** Whether all watches have responded within the last six seconds. */
    public synchronized boolean areCurrent() {
        return staleWatches().findAny().isEmpty();
    }

    /**
     * Whether the watches that are needed to route traffic to the holders have responded within the last six seconds.
     */
    public synchronized boolean areWatchesForRoutingCurrent() {
        return staleWatches()
                .noneMatch(it -> WATCH_PATHS_NEEDED_FOR_ROUTING.matcher(it.path).matches());
    }

    /**
     * Whether all watches have delivered their events up to this time. A stale watch is ignored, unless it is needed to
     * route traffic to the lock holders.
     */
    public synchronized boolean haveDeliveredEventsUpTo(long timeNanos) {
        return areWatchesForRoutingCurrent()
                && watches.stream().allMatch(it -> it.eventsDeliveredUpToNanos - timeNanos >= 0 || it.isStale());
    }

    private Stream<TrackedWatch> staleWatches() {
        return watches.stream().filter(TrackedWatch::isStale);
    }

    /** Logs the paths of the stale watches, if they have changed since the last call. */
    public synchronized void logStaleWatches() {
        List<String> paths =
                staleWatches().map(it -> it.path).distinct().sorted().toList();
        if (!paths.isEmpty() && !paths.equals(lastLoggedStalePaths)) {
            log.atWarn()
                    .addKeyValue("paths", String.join(",", paths))
                    .log("these watches do not respond, so this replica "
                            + (areWatchesForRoutingCurrent()
                                    ? "only shows and routes to the holders"
                                    : "changes nothing")
                            + "; check the API server's log, and the operator's rights");
        }
        lastLoggedStalePaths = paths;
    }

    /**
     * Returns how often a stale watch has recovered. The count increases before the caches are reported current again.
     */
    public synchronized long recoveredOutageCount() {
        return recoveredOutageCount;
    }

    /** Pings all watches now, instead of at their next tick within two seconds. Does not block. */
    public void pingAll() {
        List<TrackedWatch> all;
        synchronized (this) {
            all = List.copyOf(watches);
        }
        all.forEach(it -> it.ping.run());
    }
}
