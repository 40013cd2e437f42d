package dev.holdfast.operator;

import dev.holdfast.operator.lock.HolderSweep;
import io.fabric8.kubernetes.api.model.coordination.v1.Lease;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets Services and labels follow the holders while no leader does. A machine can take a holder and the operator's
 * leader with it, and the lock has its next holder long before the operator's Lease expires.
 *
 * <p>A shorter Lease would change the leader whenever the API server is slow, and the old one would list all objects
 * again. A stand-in that errs only writes what the leader writes too.
 */
final class StandIn implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(StandIn.class);

    private static final Duration READ = Duration.ofSeconds(1);
    private static final Duration SWEEP = Duration.ofMillis(100);

    private final Supplier<@Nullable Lease> lease;
    private final LeaderPulse pulse;
    private final Supplier<HolderSweep> sweeps;
    private final BooleanSupplier canRoute;
    private final Thread thread = Thread.ofVirtual().name("stand-in").unstarted(this::run);
    private volatile boolean closed;
    private volatile boolean mayLeaderBeLost = true;
    /** Null while a leader does the work. */
    private @Nullable HolderSweep sweep;

    /**
     * Starts nothing yet.
     *
     * @param lease reads the operator's Lease from the API server
     * @param sweeps creates a sweep over filled caches
     */
    StandIn(Supplier<@Nullable Lease> lease, String identity, Supplier<HolderSweep> sweeps, BooleanSupplier canRoute) {
        this.lease = lease;
        this.pulse = new LeaderPulse(identity);
        this.sweeps = sweeps;
        this.canRoute = canRoute;
    }

    /** Works until {@link #close}, or until this replica's own loops have taken over. */
    void start() {
        thread.start();
    }

    /** As of the last reading of the Lease; true before the first. */
    boolean mayLeaderBeLost() {
        return mayLeaderBeLost;
    }

    private void run() {
        try {
            while (!closed && !pulse.hasTakenOver(System.nanoTime())) {
                pulse.observe(read(), System.nanoTime());
                mayLeaderBeLost = pulse.mayBeLost();
                if (pulse.isMissed()) {
                    sweepFor(READ);
                } else {
                    sweep = null;
                    Thread.sleep(READ);
                }
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } finally {
            sweep = null;
        }
    }

    private @Nullable Lease read() {
        try {
            return lease.get();
        } catch (KubernetesClientException _) {
            return null; // The election logs that.
        }
    }

    private void sweepFor(Duration time) throws InterruptedException {
        HolderSweep running = sweep;
        if (running == null) {
            log.info(
                    "no leading replica of the operator shows the holders of locks, so this replica shows them meanwhile");
            running = sweeps.get();
            sweep = running;
        }
        long began = System.nanoTime();
        while (!closed && System.nanoTime() - began < time.toNanos()) {
            // An API server that fails must not get the same requests ten times a second.
            boolean hasFailed = canRoute.getAsBoolean() && !running.showChanges();
            Thread.sleep(hasFailed ? READ : SWEEP);
        }
    }

    /** Does not wait for requests that are under way. */
    @Override
    public void close() {
        closed = true;
        thread.interrupt();
    }
}
