package dev.holdfast.sidecar;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.sidecar.kubernetes.ContainersPhase;
import dev.holdfast.sidecar.kubernetes.OwnPod;
import dev.holdfast.sidecar.kubernetes.PodConditions;
import dev.holdfast.sidecar.mutex.KeyLeaseRegistry;
import dev.holdfast.sidecar.pod.PodTerminationWatch;
import dev.holdfast.sidecar.pod.StartPolicy;
import dev.holdfast.sidecar.state.SavedState;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The sidecar's shutdown after SIGTERM. If only the sidecar container is being replaced, the locks, shards and keys
 * stay in this pod for the next sidecar process. Otherwise they are handed over.
 */
record Shutdown(
        Environment environment,
        ServedLocks locks,
        KeyLeaseRegistry keyLeaseRegistry,
        Optional<PodConditions> podConditions,
        PodTerminationWatch podTermination,
        SavedState savedState,
        StartPolicy startPolicy) {

    private static final Logger log = LoggerFactory.getLogger("holdfast");

    /** How long shutdown waits for the Kubernetes API server, counted from SIGTERM. */
    private static final Duration API_SERVER_TIMEOUT = Duration.ofSeconds(1);

    /** How much longer shutdown waits for a slow API server, to learn whether only the sidecar is being replaced. */
    private static final Duration EXTRA_WAIT_FOR_SLOW_API_SERVER = Duration.ofSeconds(4);

    /** The approximate time from this process's exit until the kubelet reports that the pod has terminated. */
    private static final Duration DELAY_UNTIL_KUBELET_REPORTS_POD_TERMINATED = Duration.ofSeconds(1);

    /**
     * How long shutdown waits for outstanding Redis requests, such as lock releases, before it closes the connections.
     */
    private static final Duration REDIS_DRAIN_TIMEOUT = Duration.ofSeconds(2);

    /**
     * How long shutdown waits for Redis to remove this pod from each shard roster, the list of the pods that share a
     * Shards lock. After a timeout, the pod's roster entries expire by themselves.
     */
    private static final Duration SHARD_ROSTER_LEAVE_TIMEOUT = Duration.ofMillis(500);

    private static final Duration INITIAL_POD_POLL_DELAY = Duration.ofMillis(100);

    /**
     * How long the sidecar waits, before a restart, to leave the Redis wait queue of each lock that it does not hold.
     */
    private static final Duration WAIT_QUEUE_LEAVE_TIMEOUT = Duration.ofMillis(100);

    /**
     * Runs the shutdown, and blocks until the process may exit.
     *
     * @param sigtermAt when SIGTERM arrived
     * @param hasRequestedRestart whether this process has failed its liveness probe on purpose
     */
    void run(Tick sigtermAt, boolean hasRequestedRestart) {
        locks.ofType(ServedLeader.class).forEach(ServedLeader::stopHealthProbe);
        boolean holds = locks.elections().anyMatch(Shutdown::isLeading)
                || !keyLeaseRegistry.heldLeases().isEmpty();
        if (holds
                && podConditions.isPresent()
                && isOnlySidecarReplaced(podConditions.get(), hasRequestedRestart, sigtermAt)
                && savedState.repairLeaseFileForRestart()) {
            prepareSidecarRestart();
        } else {
            handOverAll(sigtermAt);
            if (podTermination.isPodTerminatingOrFinished()) {
                savedState.deleteSharedMemoryFiles();
            }
        }
    }

    private static boolean isLeading(InternalElection election) {
        return election.leadership() instanceof Leadership.Leading;
    }

    /**
     * Asks the API server whether only the sidecar container is being replaced. Returns false if no response arrives.
     *
     * <p>After {@link #API_SERVER_TIMEOUT}, this method waits a few more seconds, because a CPU-starved sidecar can be
     * that slow. It skips the extra wait if an API server request has failed meanwhile, or if no leases are saved for
     * the next sidecar process.
     */
    private boolean isOnlySidecarReplaced(PodConditions pod, boolean hasRequestedRestart, Tick sigtermAt) {
        long failures = pod.failedRequestCount();
        CompletableFuture<Boolean> response = podTermination.isOnlySidecarReplaced(hasRequestedRestart);
        return awaitApiServerResult(response.copy(), sigtermAt)
                || (pod.failedRequestCount() == failures
                        && savedState.isSavingLeases()
                        && response.completeOnTimeout(
                                        false, EXTRA_WAIT_FOR_SLOW_API_SERVER.toMillis(), TimeUnit.MILLISECONDS)
                                .join());
    }

    /** Waits for the API server's result until {@link #API_SERVER_TIMEOUT} after the signal; false on timeout. */
    private boolean awaitApiServerResult(CompletableFuture<Boolean> apiServerResult, Tick sigtermAt) {
        long left = API_SERVER_TIMEOUT.toNanos() - environment.now().leastSince(sigtermAt);
        return apiServerResult
                .completeOnTimeout(false, left, TimeUnit.NANOSECONDS)
                .join();
    }

    /**
     * Prepares the held leases to be resumed by the next sidecar process. It releases nothing, and leaves the pod
     * conditions of held locks unchanged. It does not close the {@link Redlock} engines, because the next process could
     * then not resume their leases.
     */
    private void prepareSidecarRestart() {
        // Stop acquiring. A lock acquired now would sit unused until the next sidecar starts, although another pod
        // could work.
        keyLeaseRegistry.stopAcquiring();
        locks.all().forEach(ServedLock::stopAcquiring);
        List<InternalElection> following =
                locks.elections().filter(election -> !isLeading(election)).toList();
        following.forEach(InternalElection::stop);
        following.forEach(election -> election.await(WAIT_QUEUE_LEAVE_TIMEOUT));
        savedState.renewAllLeases();
        log.info("only the sidecar is replaced; the next process resumes the leases");
    }

    /**
     * Hands over all locks, shards and keys at shutdown. When they are released depends on the application:
     *
     * <ul>
     *   <li>If the API server reports that the application has exited, they are released at once. For a lock with a
     *       {@code lockDelay}, the release first waits for {@link #releaseDelayAfterApplicationExit}.
     *   <li>Otherwise this process keeps serving the application until the granted validity has ended and the kubelet
     *       has killed the application. In case this process dies first, the leases in Redis are set to expire at the
     *       time of that kill.
     *   <li>If the granted validity outlasts the pod, this process may exit without releasing the leases; see
     *       {@link #serveLastRequests}.
     * </ul>
     */
    private void handOverAll(Tick sigtermAt) {
        CompletableFuture<Void> killed = new CompletableFuture<>();
        CompletableFuture<Void> rostersLeft = locks.stop(election -> election.stop(killed));
        CompletableFuture<Void> keysEnded = keyLeaseRegistry.stop();
        CompletableFuture<Boolean> hasEnded = podConditions
                .map(pod -> pod.stop()
                        .thenApply(hasExited -> hasExited && !podTermination.maySidecarImageChangeHaveCausedSigterm()))
                .orElseGet(() -> CompletableFuture.completedFuture(false));
        if (awaitApiServerResult(hasEnded.copy(), sigtermAt)) {
            releaseAll();
        } else {
            Duration left = podTermination.timeUntilRelease(sigtermAt, startPolicy.mayApplicationWorkWithoutPolling());
            environment.after(left.toNanos(), () -> killed.complete(null));
            locks.enginesByNodeSetUid().values().forEach(engine -> engine.expireAfter(left));
            endPinnedKeysOnceApplicationIsKilled(sigtermAt);
            if (hasEnded.isDone()
                    && !hasEnded.join()
                    && podTermination.isKillImminent()
                    && doesGrantedLockValidityOutlastPod()) {
                serveLastRequests(sigtermAt);
                return;
            }
            // A busy API server may respond after the timeout, but still before the last granted validity ends.
            hasEnded.thenAccept(hasExited -> {
                if (hasExited) {
                    Thread.ofVirtual().name("release").start(this::releaseAll);
                }
            });
            podConditions.ifPresent(pod -> releaseWhenPodFinishes(pod, INITIAL_POD_POLL_DELAY));
            locks.elections().forEach(election -> election.await(LeaseTiming.MAX_LEASE));
            keysEnded.join();
            rostersLeft
                    .completeOnTimeout(null, SHARD_ROSTER_LEAVE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                    .join();
        }
        Collection<InternalRedlock> engines = locks.enginesByNodeSetUid().values();
        // Draining also releases a lock that the Redis nodes granted just as the signal arrived. Otherwise the next
        // holder would have to wait for that lease to expire.
        CompletableFuture.allOf(engines.stream().map(InternalRedlock::drain).toArray(CompletableFuture[]::new))
                .completeOnTimeout(null, REDIS_DRAIN_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                .join();
        engines.forEach(InternalRedlock::close);
    }

    /**
     * Ends the pinned keys when the kubelet has killed the application, if SIGTERM proves that it will. Without that
     * proof, this process keeps them until they are released, their time has passed, or it is killed itself.
     */
    private void endPinnedKeysOnceApplicationIsKilled(Tick sigtermAt) {
        if (podTermination.isPodTerminatingOrFinished() && !podTermination.maySidecarImageChangeHaveCausedSigterm()) {
            environment.after(
                    podTermination.timeUntilRelease(sigtermAt, true).toNanos(), keyLeaseRegistry::endPinnedKeys);
        }
    }

    /**
     * Whether a response has guaranteed the application a lock or shard beyond the end of this pod, which is when the
     * kubelet is expected to report the pod as terminated. If so, shutdown may exit without waiting for the guarantee
     * to end; see {@link #serveLastRequests}. Always false while this pod holds keys of a Mutex lock.
     */
    private boolean doesGrantedLockValidityOutlastPod() {
        Duration reported = podTermination.servingTimeAfterSigterm().plus(DELAY_UNTIL_KUBELET_REPORTS_POD_TERMINATED);
        return keyLeaseRegistry.heldLeases().isEmpty()
                && locks.elections().anyMatch(election -> election.promisedFor().compareTo(reported) > 0);
    }

    /**
     * Serves the application's last requests, and then lets the process exit without releasing its leases. The operator
     * releases them once the kubelet reports the application as dead. The kubelet reports that only after the sidecar
     * has exited too, so an early exit speeds up the hand-over.
     */
    private void serveLastRequests(Tick sigtermAt) {
        log.info(
                "the validity that the application was given outlasts this pod; the leases end when that validity ends, or when the kubelet reports the end of the pod");
        sleep(podTermination
                .servingTimeAfterSigterm()
                .minusNanos(environment.now().leastSince(sigtermAt)));
    }

    private void releaseAll() {
        keyLeaseRegistry.close();
        // Each release blocks, so they run in parallel.
        try (ExecutorService closing = Executors.newThreadPerTaskExecutor(
                Thread.ofVirtual().name("release").factory())) {
            locks.all().forEach(lock -> closing.execute(() -> release(lock)));
        }
    }

    private static void release(ServedLock lock) {
        lock.elections().stream()
                .map(Shutdown::releaseDelayAfterApplicationExit)
                .max(Comparator.naturalOrder())
                .ifPresent(Shutdown::sleep);
        lock.release();
    }

    /**
     * How long to delay the release of a lock whose application has exited without resigning. A database query that the
     * application sent may still be running, and rely on the lock.
     *
     * <p>The delay is the time for which the lock is still guaranteed to the application, but at most
     * {@code lockDelay}, the wait after a crashed holder. Always waiting for the whole {@code lockDelay} could stop the
     * work for minutes in each rollout.
     */
    private static Duration releaseDelayAfterApplicationExit(InternalElection election) {
        return Collections.min(
                List.of(election.promisedFor(), election.settings().lockDelay()));
    }

    private static void sleep(Duration time) {
        new CompletableFuture<Boolean>()
                .completeOnTimeout(true, time.toNanos(), TimeUnit.NANOSECONDS)
                .join();
    }

    /**
     * Polls the pod with exponential backoff, and releases everything once its containers have finished. When a Job
     * finishes, SIGTERM may arrive before the pod's status reaches the API server.
     */
    private void releaseWhenPodFinishes(OwnPod pod, Duration delay) {
        environment.after(
                delay.toNanos(),
                () -> pod.read().thenAccept(view -> {
                    if (view.containersPhase() == ContainersPhase.FINISHED) {
                        Thread.ofVirtual().name("release").start(this::releaseAll);
                    } else {
                        releaseWhenPodFinishes(pod, delay.multipliedBy(2));
                    }
                }));
    }
}
