package dev.holdfast.sidecar;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.LeaseTiming;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.sidecar.kubernetes.Containers;
import dev.holdfast.sidecar.kubernetes.OwnPod;
import dev.holdfast.sidecar.kubernetes.PodConditions;
import dev.holdfast.sidecar.mutex.Leases;
import dev.holdfast.sidecar.pod.PodEnd;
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
 * What becomes of the locks, shards and keys after SIGTERM. They stay in this pod if only the sidecar is replaced, and are handed
 * over otherwise.
 */
record Shutdown(
        Environment environment,
        ServedLocks locks,
        Leases leases,
        Optional<PodConditions> conditions,
        PodEnd end,
        SavedState state,
        StartPolicy startPolicy) {

    private static final Logger log = LoggerFactory.getLogger("holdfast");

    /** How long a shutdown waits for the API server, counted from the signal. */
    private static final Duration CONDITION_PATIENCE = Duration.ofSeconds(1);

    /** How much longer it waits to learn whether the next process can resume the leases. */
    private static final Duration SLOW_RESPONSE = Duration.ofSeconds(4);

    /** About the time from this process's exit until the kubelet has reported the end of the pod. */
    private static final Duration KUBELET_REPORT = Duration.ofSeconds(1);

    /** How long a shutdown waits for the Redis nodes after the releases. */
    private static final Duration NODES_PATIENCE = Duration.ofSeconds(2);

    /** How long a shutdown waits until the rosters show that this pod has gone. Otherwise its entries expire. */
    private static final Duration ROSTER_PATIENCE = Duration.ofMillis(500);

    private static final Duration FIRST_PAUSE = Duration.ofMillis(100);

    /** How long a restart waits for an election to leave its queue. */
    private static final Duration QUEUE_PATIENCE = Duration.ofMillis(100);

    /**
     * Blocks until the process may exit.
     *
     * @param signal when SIGTERM arrived
     * @param hasAskedForRestart whether this process has failed its liveness probe on purpose
     */
    void run(Tick signal, boolean hasAskedForRestart) {
        locks.only(ServedLeader.class).forEach(ServedLeader::stopProbe);
        boolean holds =
                locks.elections().anyMatch(Shutdown::leads) || !leases.held().isEmpty();
        if (holds
                && conditions.isPresent()
                && isOnlySidecarReplaced(conditions.get(), hasAskedForRestart, signal)
                && state.prepareRestart()) {
            leaveToNextProcess();
        } else {
            handOver(signal);
            if (end.isPodEnding()) {
                state.delete();
            }
        }
    }

    private static boolean leads(Election election) {
        return election.leadership() instanceof Leadership.Leading;
    }

    /** A process that gets little CPU needs seconds for one request. So only a failed request ends the wait early. */
    private boolean isOnlySidecarReplaced(PodConditions pod, boolean hasAskedForRestart, Tick signal) {
        long failures = pod.failures();
        CompletableFuture<Boolean> response = end.isOnlySidecarReplaced(hasAskedForRestart);
        return isTrueInTime(response.copy(), signal)
                || (pod.failures() == failures
                        && state.isSaved()
                        && response.completeOnTimeout(false, SLOW_RESPONSE.toMillis(), TimeUnit.MILLISECONDS)
                                .join());
    }

    private boolean isTrueInTime(CompletableFuture<Boolean> ofApiServer, Tick signal) {
        long left = CONDITION_PATIENCE.toNanos() - environment.now().leastSince(signal);
        return ofApiServer.completeOnTimeout(false, left, TimeUnit.NANOSECONDS).join();
    }

    /**
     * Releases nothing, and leaves the conditions of held locks as they are. It closes no engine, because that would end
     * the saved leases.
     */
    private void leaveToNextProcess() {
        // What this process acquired in its last moment would be without a sidecar, while other pods could work.
        leases.refuseAll();
        locks.all().forEach(ServedLock::takeNoMore);
        List<Election> following =
                locks.elections().filter(election -> !leads(election)).toList();
        following.forEach(Election::stop);
        following.forEach(election -> election.await(QUEUE_PATIENCE));
        state.renew();
        log.info("only the sidecar is replaced; the next process resumes the leases");
    }

    /**
     * Begins to hand over, and reads from the API server whether the application has ended. If it has, this process
     * releases all locks at once, unless {@code lockDelay} keeps their validity. Otherwise it serves the application until the last
     * promise expires, and the kubelet has killed the application. The nodes know that moment, in case this process ends earlier.
     */
    private void handOver(Tick signal) {
        CompletableFuture<Void> killed = new CompletableFuture<>();
        CompletableFuture<Void> gone = locks.stop(election -> election.stop(killed));
        CompletableFuture<Void> keysEnded = leases.stop();
        CompletableFuture<Boolean> hasEnded = conditions
                .map(pod -> pod.stop().thenApply(isSo -> isSo && !end.mayBeSignalForNewImage()))
                .orElseGet(() -> CompletableFuture.completedFuture(false));
        if (isTrueInTime(hasEnded.copy(), signal)) {
            releaseAll();
        } else {
            Duration left = end.untilRelease(signal, startPolicy.mayWorkWithoutPolling());
            environment.after(left.toNanos(), () -> killed.complete(null));
            locks.engines().values().forEach(engine -> engine.expireAfter(left));
            if (hasEnded.isDone() && !hasEnded.join() && end.isKilledSoon() && outlastsPod()) {
                serveLastRequests(signal);
                return;
            }
            // A busy API server answers late, but still before the last promise ends.
            hasEnded.thenAccept(isSo -> {
                if (isSo) {
                    Thread.ofVirtual().name("release").start(this::releaseAll);
                }
            });
            conditions.ifPresent(pod -> readAgain(pod, FIRST_PAUSE));
            locks.elections().forEach(election -> election.await(LeaseTiming.LONGEST));
            keysEnded.join();
            gone.completeOnTimeout(null, ROSTER_PATIENCE.toMillis(), TimeUnit.MILLISECONDS)
                    .join();
        }
        Collection<Redlock> engines = locks.engines().values();
        // Also releases a lock that the nodes granted just as the signal arrived. Otherwise the next holder would wait
        // for that lease to expire.
        CompletableFuture.allOf(engines.stream().map(Redlock::drain).toArray(CompletableFuture[]::new))
                .completeOnTimeout(null, NODES_PATIENCE.toMillis(), TimeUnit.MILLISECONDS)
                .join();
        engines.forEach(Redlock::close);
    }

    /** Whether a promise from before the pod's deletion lasts longer than the kubelet needs to report the pod's end. */
    private boolean outlastsPod() {
        Duration reported = end.lastRequests().plus(KUBELET_REPORT);
        return leases.held().isEmpty()
                && locks.elections().anyMatch(election -> election.promisedFor().compareTo(reported) > 0);
    }

    /**
     * Only the kubelet knows that the application is dead, and it tells only after this process has ended too. The operator then
     * releases the leases. So an early exit hands over sooner than a wait for the kill.
     */
    private void serveLastRequests(Tick signal) {
        log.info(
                "the validity that the application was given outlasts this pod; the leases end when that validity ends, or when the kubelet reports the end of the pod");
        pause(end.lastRequests().minusNanos(environment.now().leastSince(signal)));
    }

    private void releaseAll() {
        leases.close();
        // Each release blocks, so they run in parallel.
        try (ExecutorService closing = Executors.newThreadPerTaskExecutor(
                Thread.ofVirtual().name("release").factory())) {
            locks.all().forEach(lock -> closing.execute(() -> release(lock)));
        }
    }

    private static void release(ServedLock lock) {
        lock.elections().stream()
                .map(Shutdown::keptFor)
                .max(Comparator.naturalOrder())
                .ifPresent(Shutdown::pause);
        lock.release();
    }

    /**
     * The application has ended without resigning, so a query that it has sent may still run and rely on its validity. The
     * whole {@code lockDelay}, as after a holder that vanished, could stop the work for minutes in each rollout.
     */
    private static Duration keptFor(Election election) {
        return Collections.min(
                List.of(election.promisedFor(), election.settings().lockDelay()));
    }

    private static void pause(Duration time) {
        new CompletableFuture<Boolean>()
                .completeOnTimeout(true, time.toNanos(), TimeUnit.NANOSECONDS)
                .join();
    }

    /** When a Job has finished, the signal may come before its status reaches the API server. */
    private void readAgain(OwnPod pod, Duration pause) {
        environment.after(
                pause.toNanos(),
                () -> pod.read().thenAccept(view -> {
                    if (view.containers() == Containers.FINISHED) {
                        Thread.ofVirtual().name("release").start(this::releaseAll);
                    } else {
                        readAgain(pod, pause.multipliedBy(2));
                    }
                }));
    }
}
