package dev.holdfast.operator.leader;

import dev.holdfast.operator.lock.EndpointSync;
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
 * <p>Shortening the operator's leader election Lease would not be a good alternative: the leader would change whenever
 * the API server is slow, and each time the old leader would refill its caches by listing all objects.
 *
 * <p>It is harmless if this class runs while a leader is still active, because both write the same content.
 */
final class InterimReconciler implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(InterimReconciler.class);

    private static final Duration LEASE_POLL_INTERVAL = Duration.ofSeconds(1);
    private static final Duration ENDPOINT_SYNC_INTERVAL = Duration.ofMillis(100);

    private final Supplier<@Nullable Lease> leaseReader;
    private final LeaderLiveness leaderLiveness;
    private final Supplier<EndpointSync> endpointSyncFactory;
    private final BooleanSupplier areCachesForRoutingCurrent;
    private final Thread thread = Thread.ofVirtual().name("stand-in").unstarted(this::run);
    private volatile boolean closed;
    private volatile boolean mayLeaderBeDown = true;
    /** The task that points Services and pod labels at the lock holders. Null while a leader does that work. */
    private @Nullable EndpointSync endpointSync;

    /**
     * Creates the reconciler without starting it.
     *
     * @param leaseReader reads the operator's Lease from the API server
     * @param endpointSyncFactory creates the task that updates Services and labels from the filled caches
     */
    InterimReconciler(
            Supplier<@Nullable Lease> leaseReader,
            String identity,
            Supplier<EndpointSync> endpointSyncFactory,
            BooleanSupplier areCachesForRoutingCurrent) {
        this.leaseReader = leaseReader;
        this.leaderLiveness = new LeaderLiveness(identity);
        this.endpointSyncFactory = endpointSyncFactory;
        this.areCachesForRoutingCurrent = areCachesForRoutingCurrent;
    }

    /**
     * Starts the background thread. It runs until {@link #close}, or until this replica is the leader and its reconcile
     * loops do this work.
     */
    void start() {
        thread.start();
    }

    /**
     * Whether the operator may have no working leader: the last read of the Lease showed the leader as absent, or no
     * renewal has been seen yet. True before the first read.
     */
    boolean mayLeaderBeDown() {
        return mayLeaderBeDown;
    }

    private void run() {
        try {
            while (!closed && !leaderLiveness.isLeadingAndWarmedUp(System.nanoTime())) {
                leaderLiveness.observe(readLeaseOrNull(), System.nanoTime());
                mayLeaderBeDown = leaderLiveness.mayLeaderBeDown();
                if (leaderLiveness.isLeaderAbsent()) {
                    syncEndpointsForDuration(LEASE_POLL_INTERVAL);
                } else {
                    endpointSync = null;
                    Thread.sleep(LEASE_POLL_INTERVAL);
                }
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } finally {
            endpointSync = null;
        }
    }

    private @Nullable Lease readLeaseOrNull() {
        try {
            return leaseReader.get();
        } catch (KubernetesClientException _) {
            return null; // LeaderElection already logs this failure.
        }
    }

    private void syncEndpointsForDuration(Duration duration) throws InterruptedException {
        EndpointSync running = endpointSync;
        if (running == null) {
            log.info(
                    "no leading replica of the operator shows the holders of locks, so this replica shows them meanwhile");
            running = endpointSyncFactory.get();
            endpointSync = running;
        }
        long began = System.nanoTime();
        while (!closed && System.nanoTime() - began < duration.toNanos()) {
            // Back off after a failure, so that a failing API server does not get the same requests ten times a second.
            boolean hasFailed = areCachesForRoutingCurrent.getAsBoolean() && !running.syncEndpoints();
            Thread.sleep(hasFailed ? LEASE_POLL_INTERVAL : ENDPOINT_SYNC_INTERVAL);
        }
    }

    /** Stops the background thread, without waiting for requests that are in flight. */
    @Override
    public void close() {
        closed = true;
        thread.interrupt();
    }
}
