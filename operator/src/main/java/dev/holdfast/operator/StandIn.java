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
 * Keeps Services and pod labels pointing at the lock holders while the operator has no active leader. A failed
 * Kubernetes node can take down both a holder and the operator's leader, and the lock then has its next holder long
 * before the operator's Lease expires.
 *
 * <p>A shorter Lease is no alternative: the leader would change whenever the API server is slow, and the old leader
 * would list all objects again. If this class runs although there is a leader, it only writes what the leader writes
 * too.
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
    /** The task that updates Services and labels. Null while a leader does that work. */
    private @Nullable HolderSweep sweep;

    /**
     * Creates the reconciler without starting it.
     *
     * @param lease reads the operator's Lease from the API server
     * @param sweeps creates the task that updates Services and labels from the filled caches
     */
    StandIn(Supplier<@Nullable Lease> lease, String identity, Supplier<HolderSweep> sweeps, BooleanSupplier canRoute) {
        this.lease = lease;
        this.pulse = new LeaderPulse(identity);
        this.sweeps = sweeps;
        this.canRoute = canRoute;
    }

    /**
     * Starts the background thread. It runs until {@link #close}, or until this replica's own loops have taken over.
     */
    void start() {
        thread.start();
    }

    /**
     * Whether the operator's leader may be lost, according to the last read of the Lease. True before the first read.
     */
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
            return null; // LeaderElection already logs this failure.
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
            // Back off after a failure, so that a failing API server does not get the same requests ten times a second.
            boolean hasFailed = canRoute.getAsBoolean() && !running.showChanges();
            Thread.sleep(hasFailed ? READ : SWEEP);
        }
    }

    /** Stops the background thread, without waiting for requests that are in flight. */
    @Override
    public void close() {
        closed = true;
        thread.interrupt();
    }
}
