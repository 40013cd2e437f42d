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
 * Knows until when each watch of one client has delivered its events. An informer resumes a watch that has ended, so that
 * watch counts until the next one on the same path takes its place. Times are monotonic, in nanoseconds. Thread-safe.
 */
public final class Watches {

    private static final Logger log = LoggerFactory.getLogger(Watches.class);

    /** Long enough for the routine renewal of a watch, and shorter than the time after which a pod counts as not reporting. */
    static final Duration MAX_AGE = Duration.ofSeconds(6);

    /** A resumed watch first gets the events that it has missed, and a pong could overtake them. */
    static final Duration CATCH_UP = Duration.ofSeconds(1);

    /** The kinds that routing reads. A broken watch of any other kind must not stop it. */
    private static final Pattern FOR_ROUTING = Pattern.compile(".*/(distributedlocks|pods|services|endpointslices)");

    private final LongSupplier nanoClock;
    private final List<Watch> watches = new ArrayList<>();
    private long outages;
    private List<String> logged = List.of();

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

        private boolean isStale() {
            return now() - currentAt > MAX_AGE.toNanos();
        }

        /** The watch has delivered all that the API server had sent at this time. */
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
     * A deleted namespace takes the operator's rights with it, and must not stop the work for the others. The right to
     * watch Kubernetes nodes is optional. But an API server that starts refuses all requests, so a refusal counts only while another watch is open.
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

    /** Like {@link #areCurrent}, but only for the watches that routing needs. */
    public synchronized boolean canRoute() {
        return stale().noneMatch(it -> FOR_ROUTING.matcher(it.path).matches());
    }

    /** Whether routing is possible, and all watches that are current have all that the API server had sent at this time. */
    public synchronized boolean haveCaughtUpWith(long time) {
        return canRoute() && watches.stream().allMatch(it -> it.currentAt - time >= 0 || it.isStale());
    }

    private Stream<Watch> stale() {
        return watches.stream().filter(Watch::isStale);
    }

    /** Names the stale watches in the log, if they have changed since the last call. */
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
