package dev.holdfast.operator.leader;

import dev.holdfast.operator.api.Poller;
import io.fabric8.kubernetes.api.model.coordination.v1.Lease;
import io.fabric8.kubernetes.api.model.coordination.v1.LeaseBuilder;
import io.fabric8.kubernetes.client.ConfigBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.fabric8.kubernetes.client.dsl.Resource;
import io.fabric8.kubernetes.client.extended.leaderelection.LeaderCallbacks;
import io.fabric8.kubernetes.client.extended.leaderelection.LeaderElectionConfigBuilder;
import io.fabric8.kubernetes.client.extended.leaderelection.LeaderElector;
import io.fabric8.kubernetes.client.extended.leaderelection.resourcelock.LeaderElectionRecord;
import io.fabric8.kubernetes.client.extended.leaderelection.resourcelock.LeaseLock;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Elects the operator replica that runs the reconcile loops, using Fabric8's leader elector on a Kubernetes Lease. A
 * replica that loses the Lease creates new reconcile loops and continues as a standby. The Operator SDK's own election
 * would exit the process instead, and take the webhook down with it. While there is no leader,
 * {@link InterimReconciler} keeps Services and labels pointing at the lock holders. Thread-safe.
 *
 * <p>As with every lease, two replicas may briefly reconcile at the same time. That is safe, because they either write
 * the same content or write conditionally.
 */
public final class LeaderElection implements AutoCloseable {

    /** The {@code leaseDurationSeconds} that a leader writes into the Lease to release it. */
    public static final int RELEASED_LEASE_DURATION_SECONDS = 1;

    public static final String LEASE_NAME = "holdfast-operator";

    private static final Logger log = LoggerFactory.getLogger(LeaderElection.class);

    private static final Duration LEASE_DURATION = Duration.ofSeconds(15);
    private static final Duration RENEW_DEADLINE = Duration.ofSeconds(10);
    private static final Duration RETRY_PERIOD = Duration.ofSeconds(2);
    /**
     * Time without a renewal after which the Lease counts as abandoned, and the election restarts. It also limits how
     * long a leader waits for its watches to recover.
     */
    private static final Duration STALE_LEASE_AGE = LEASE_DURATION.multipliedBy(2);

    /**
     * How long a replica stays out of the election after it resigns. A standby takes the released Lease in this time.
     */
    private static final Duration RESIGN_BACKOFF = RETRY_PERIOD.multipliedBy(3);

    private static final Duration STANDBY_REPLICA_POLL_INTERVAL = Duration.ofMillis(500);
    private static final Duration CACHE_POLL_INTERVAL = Duration.ofMillis(20);

    /**
     * Maximum factor by which the retry period grows while attempts to join the election keep failing. Each attempt
     * lists all objects, which would further load an API server that is already too slow.
     */
    private static final int MAX_BACKOFF_FACTOR = 8;

    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(10);
    /**
     * Timeout of API requests. It is short, because Fabric8's leader elector cannot notice that its Lease has expired
     * while a request is in flight.
     */
    private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(4);

    /** Error message for HTTP 401. Only a new pod helps, because a restarted container gets the same token. */
    private static final String TOKEN_REJECTED_MESSAGE =
            "the API server refuses this pod's token, for example because the operator's ServiceAccount was created again;"
                    + " run kubectl rollout restart for the Deployment holdfast-operator";

    private static final int HTTP_REQUEST_TIMEOUT = 408;
    private static final int HTTP_TOO_MANY_REQUESTS = 429;

    private final KubernetesClient client;
    private final String namespace;
    private final String identity;
    private final Function<KubernetesClient, ReconcileLoops> reconcileLoopsFactory;
    private final Function<ReconcileLoops, Optional<String>> findInstallationConflict;
    private final Thread thread = Thread.ofVirtual().name("leadership").unstarted(this::run);
    /** Wakes the election thread when one of the state flags has changed. */
    private final Semaphore wakeUpSignal = new Semaphore(0);

    private final RedisIsolationDetector redisIsolationDetector = new RedisIsolationDetector();

    private volatile boolean closed;
    private volatile boolean hasEverFilledCaches;
    private volatile boolean leading;
    private volatile boolean isUnauthorized;
    private volatile Optional<String> previousInstallationConflict = Optional.empty();
    private volatile long lastSeenLeaseResourceVersion;
    private volatile boolean wasEtcdRestored;
    private volatile BooleanSupplier redisLacksQuorum = () -> false;

    /**
     * Creates the election without starting it.
     *
     * @param identity the holder identity for the Lease. It must be unique for each start of the process, so that a
     *     restarted replica does not believe that it still leads
     * @param reconcileLoopsFactory creates new reconcile loops for each campaign; may throw
     * @param findInstallationConflict returns why pods of another installation or version keep this replica from
     *     campaigning. It gets reconcile loops with filled caches; may throw
     */
    public LeaderElection(
            KubernetesClient client,
            String namespace,
            String identity,
            Function<KubernetesClient, ReconcileLoops> reconcileLoopsFactory,
            Function<ReconcileLoops, Optional<String>> findInstallationConflict) {
        this.client = new KubernetesClientBuilder()
                .withConfig(new ConfigBuilder(client.getConfiguration())
                        .withRequestTimeout(Math.toIntExact(REQUEST_TIMEOUT.toMillis()))
                        .withConnectionTimeout(Math.toIntExact(REQUEST_TIMEOUT.toMillis()))
                        // Disable the client's automatic retries, because the reconcile loops retry by themselves.
                        // Also, a refused eviction of a Redis pod must not be repeated unchecked, because another Redis
                        // node may be down by then.
                        .withRequestRetryBackoffLimit(0)
                        .build())
                .withKubernetesSerialization(client.getKubernetesSerialization())
                .build();
        this.namespace = namespace;
        this.identity = identity;
        this.reconcileLoopsFactory = reconcileLoopsFactory;
        this.findInstallationConflict = findInstallationConflict;
    }

    /**
     * Checks access to the Lease with one request, and starts the election thread. If the API server is unreachable,
     * that thread retries until {@link #close}.
     *
     * @throws KubernetesClientException if the API server denies access to the Lease. Such a replica could never lead,
     *     but would look healthy
     */
    public void start() {
        isApiServerReachable();
        thread.start();
    }

    private boolean isApiServerReachable() {
        try {
            readLease();
            return true;
        } catch (KubernetesClientException e) {
            int code = e.getCode();
            if (code >= 400 && code < 500 && code != HTTP_REQUEST_TIMEOUT && code != HTTP_TOO_MANY_REQUESTS) {
                throw e;
            }
            log.atWarn()
                    .addKeyValue("cause", String.valueOf(e.getMessage()))
                    .log("the API server cannot be reached yet");
            return false;
        }
    }

    private @Nullable Lease readLease() {
        try {
            long versionBeforeRead = lastSeenLeaseResourceVersion;
            Lease lease = leaseResource().get();
            isUnauthorized = false;
            if (lease != null) {
                detectEtcdRestore(versionBeforeRead, lease.getMetadata().getResourceVersion());
            }
            return lease;
        } catch (KubernetesClientException e) {
            if (e.getCode() == HttpURLConnection.HTTP_UNAUTHORIZED && !isUnauthorized) {
                isUnauthorized = true;
                log.error(TOKEN_REJECTED_MESSAGE);
            }
            throw e;
        }
    }

    /**
     * Detects a restore of etcd by a decrease of the Lease's resourceVersion, and then makes this replica rebuild its
     * caches and rejoin the election. After a restore, a watch waits forever for a version that does not exist yet,
     * although it still responds to pings.
     */
    private void detectEtcdRestore(long versionBeforeRead, String currentVersion) {
        if (currentVersion.matches("\\d{1,18}")) {
            long version = Long.parseLong(currentVersion);
            lastSeenLeaseResourceVersion = version;
            if (version < versionBeforeRead) {
                log.warn("etcd has returned to an earlier state, so this replica reads all objects again");
                wasEtcdRestored = true;
                wakeUpSignal.release();
            }
        }
    }

    /**
     * A Lease lock that checks the resourceVersion on each read, so that a leader detects an etcd restore in seconds.
     */
    private final class RestoreDetectingLeaseLock extends LeaseLock {
        private long versionBeforeRead;

        RestoreDetectingLeaseLock() {
            super(namespace, LEASE_NAME, LeaderElection.this.identity);
        }

        @Override
        public synchronized @Nullable LeaderElectionRecord get(KubernetesClient apiClient) {
            versionBeforeRead = lastSeenLeaseResourceVersion;
            return super.get(apiClient);
        }

        @Override
        protected synchronized LeaderElectionRecord toRecord(Lease lease) {
            detectEtcdRestore(versionBeforeRead, lease.getMetadata().getResourceVersion());
            return super.toRecord(lease);
        }
    }

    /**
     * Returns why this replica cannot join the leader election: the API server rejects its token, or pods still use a
     * {@link PreviousInstallation} or a version that is too old. Empty if it can join.
     */
    public Optional<String> campaignBlockedReason() {
        return isUnauthorized ? Optional.of(TOKEN_REJECTED_MESSAGE) : previousInstallationConflict;
    }

    public boolean isLeading() {
        return leading;
    }

    /** Whether this replica leads, and the cluster's Redis has no quorum. */
    public boolean isLeadingWithoutRedisQuorum() {
        return leading && redisLacksQuorum.getAsBoolean();
    }

    /** Whether the informer caches have been filled at least once since this process started. */
    public boolean hasEverFilledCaches() {
        return hasEverFilledCaches;
    }

    private void run() {
        int backoffFactor = 1;
        while (!closed) {
            Duration delay = RETRY_PERIOD;
            try {
                if (isApiServerReachable()) {
                    if (campaign()) {
                        backOffAfterResigning();
                    }
                    backoffFactor = 1;
                    continue;
                }
            } catch (RuntimeException e) {
                delay = RETRY_PERIOD.multipliedBy(backoffFactor);
                backoffFactor = Math.min(2 * backoffFactor, MAX_BACKOFF_FACTOR);
                log.atError()
                        .setCause(e)
                        .log(
                                campaignBlockedReason()
                                        .orElse(
                                                "cannot reconcile; the operator tries again. If that lasts, check that the whole chart is installed, with CRDs and roles"));
            }
            // Discard any wake-up signal that is left from the last election, because it would end the following wait
            // at once.
            wakeUpSignal.drainPermits();
            if (!closed) {
                awaitWakeUp(delay.minusMillis(ThreadLocalRandom.current().nextLong(delay.toMillis() / 2)));
            }
        }
    }

    private void backOffAfterResigning() {
        log.warn(
                "this replica cannot reach the cluster's Redis although its pods are Ready, so another replica may lead;"
                        + " check the NetworkPolicies of the operator, and the network of this Kubernetes node");
        long end = System.nanoTime() + RESIGN_BACKOFF.toNanos();
        while (!closed && end - System.nanoTime() > 0) {
            awaitWakeUp(Duration.ofNanos(end - System.nanoTime()));
        }
    }

    /**
     * Runs one campaign with new reconcile loops: fills their caches, joins the election, and reconciles after winning
     * it. Returns when the Lease is lost, this replica resigns or closes, etcd is restored, or the operator has gained
     * access to a namespace that it had to skip.
     *
     * @return whether this replica has resigned because of {@link RedisIsolationDetector}
     */
    private boolean campaign() {
        AtomicBoolean resigned = new AtomicBoolean();
        AtomicBoolean won = new AtomicBoolean();
        AtomicBoolean lost = new AtomicBoolean();
        Future<?> election = CompletableFuture.completedFuture(null);
        wasEtcdRestored = false;
        try (ReconcileLoops loops = reconcileLoopsFactory.apply(client);
                InterimReconciler interimReconciler = new InterimReconciler(
                        this::readLease, identity, loops::newEndpointSync, loops::areCachesForRoutingCurrent);
                Poller standby = new Poller("standby-watch", STANDBY_REPLICA_POLL_INTERVAL, () -> {
                    loops.watchTracker.logStaleWatches();
                    if (!won.get()) {
                        loops.timeQuarantinesIfLeaderMayBeDown(interimReconciler.mayLeaderBeDown());
                    } else if (leading
                            && redisIsolationDetector.shouldResign(loops.isIsolatedFromRedis(), System.nanoTime())) {
                        setAndWakeUp(resigned);
                    }
                })) {
            standby.start();
            loops.fillCaches();
            if (!awaitPreviousInstallationUnused(loops)) {
                return false;
            }
            election = newElector(won, lost).start();
            interimReconciler.start();
            hasEverFilledCaches = true;
            var _ = loops.informerFailure.thenRun(wakeUpSignal::release);
            while (!lost.get()
                    && !resigned.get()
                    && !closed
                    && !wasEtcdRestored
                    && !loops.hasNewlyReadableNamespace()) {
                if (loops.informerFailure.isDone()) {
                    throw new IllegalStateException("an informer has stopped", loops.informerFailure.resultNow());
                }
                if (won.get() && !leading) {
                    if (!awaitCachesCaughtUp(loops, lost)) {
                        return false;
                    }
                    loops.startReconciling();
                    redisLacksQuorum = loops::clusterRedisLacksQuorum;
                    leading = true;
                    log.atInfo().addKeyValue("identity", identity).log("this replica reconciles");
                }
                if (leading) {
                    if (!loops.areCachesForRoutingCurrent() && !awaitCachesCaughtUp(loops, lost)) {
                        return false;
                    }
                    loops.startLeaderPollers();
                    loops.applyClusterNodeSet();
                }
                if (!awaitWakeUp(STALE_LEASE_AGE) && !won.get() && isLeaseStale()) {
                    throw new IllegalStateException("no replica renews the lease; the election starts again");
                }
            }
        } finally {
            if (leading) {
                leading = false;
                log.atInfo().addKeyValue("identity", identity).log("this replica stopped reconciling");
            }
            // The reconcile loops have stopped at this point, so it is safe to let another replica lead. Cancelling
            // waits for a renewal that is in flight.
            election.cancel(false);
            releaseLease();
        }
        return resigned.get();
    }

    /**
     * Blocks while pods still use the Redis nodes of a {@link PreviousInstallation}, or a version that is too old.
     * Meanwhile this replica is not ready.
     *
     * @return false if this replica was closed meanwhile
     */
    private boolean awaitPreviousInstallationUnused(ReconcileLoops loops) {
        while (!closed) {
            Optional<String> found = findInstallationConflict.apply(loops);
            if (previousInstallationConflict.isEmpty()) {
                found.ifPresent(reason -> log.error("the operator does not start, because " + reason));
            }
            previousInstallationConflict = found;
            if (found.isEmpty()) {
                return true;
            }
            awaitWakeUp(RETRY_PERIOD);
        }
        return false;
    }

    /**
     * Waits until the informer caches contain all changes up to now, such as the last writes of the former leader.
     * Holding the Lease does not prove that: it can be won and renewed on a new connection while all watches are dead.
     *
     * @return false if the campaign has ended meanwhile
     * @throws IllegalStateException if the wait takes so long that another replica should lead
     */
    private boolean awaitCachesCaughtUp(ReconcileLoops loops, AtomicBoolean lost) {
        long began = System.nanoTime();
        loops.watchTracker.pingAll();
        while (!lost.get() && !closed && !wasEtcdRestored) {
            if (loops.watchTracker.haveDeliveredEventsUpTo(began)) {
                return true;
            }
            if (System.nanoTime() - began > STALE_LEASE_AGE.toNanos()) {
                throw new IllegalStateException("the watches of this replica do not recover; it gives up the lease");
            }
            awaitWakeUp(CACHE_POLL_INTERVAL);
        }
        return false;
    }

    /** Waits for a wake-up signal. Returns false on timeout. */
    private boolean awaitWakeUp(Duration timeout) {
        try {
            return wakeUpSignal.tryAcquire(timeout.toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return true; // Interrupted by close(), which has given up waiting.
        }
    }

    /**
     * Whether the Lease is missing or has not been renewed for a long time. This detects a dead elector: Fabric8's
     * stops silently after an unexpected exception, for example because of a corrupt Lease.
     */
    private boolean isLeaseStale() {
        try {
            Lease lease = leaseResource().get();
            return lease == null
                    || lease.getSpec().getRenewTime() == null
                    || lease.getSpec()
                            .getRenewTime()
                            .toInstant()
                            .isBefore(Instant.now().minus(STALE_LEASE_AGE));
        } catch (KubernetesClientException _) {
            return false;
        }
    }

    private Resource<Lease> leaseResource() {
        return client.leases().inNamespace(namespace).withName(LEASE_NAME);
    }

    /**
     * Releases the Lease by shortening it to one second, so that the next leader need not wait for its full duration.
     */
    private void releaseLease() {
        try {
            Lease lease = leaseResource().get();
            if (lease != null && identity.equals(lease.getSpec().getHolderIdentity())) {
                client.resource(new LeaseBuilder(lease)
                                .editSpec()
                                .withLeaseDurationSeconds(RELEASED_LEASE_DURATION_SECONDS)
                                .endSpec()
                                .build())
                        .lockResourceVersion(lease.getMetadata().getResourceVersion())
                        .update();
            }
        } catch (KubernetesClientException e) {
            log.atDebug().setCause(e).log("cannot release the lease; it will expire");
        }
    }

    private LeaderElector newElector(AtomicBoolean won, AtomicBoolean lost) {
        return client.leaderElector()
                .withConfig(new LeaderElectionConfigBuilder()
                        .withName(LEASE_NAME)
                        .withLock(new RestoreDetectingLeaseLock())
                        .withLeaseDuration(LEASE_DURATION)
                        .withRenewDeadline(RENEW_DEADLINE)
                        .withRetryPeriod(RETRY_PERIOD)
                        .withLeaderCallbacks(
                                new LeaderCallbacks(() -> setAndWakeUp(won), () -> setAndWakeUp(lost), _ -> {}))
                        .build())
                .build();
    }

    private void setAndWakeUp(AtomicBoolean flag) {
        flag.set(true);
        wakeUpSignal.release();
    }

    /** Stops the reconcile loops, then releases the Lease. Waits up to ten seconds in total. */
    @Override
    public void close() {
        closed = true;
        wakeUpSignal.release();
        try {
            if (thread.isAlive() && !thread.join(CLOSE_TIMEOUT)) {
                log.warn("the lease was not released in time; it will expire");
                thread.interrupt();
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        client.close();
    }
}
