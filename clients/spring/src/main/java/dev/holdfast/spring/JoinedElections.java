package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.CopyOnWriteArrayList;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.context.SmartLifecycle;

/**
 * The elections that this process joins for {@link LeaderOnly} and {@link LeaderStatus}. A client can run only one
 * election per lock, so this reuses the election of an existing {@link HoldfastLeaderInitiator}, and runs the others
 * itself. Thread-safe.
 */
final class JoinedElections implements SmartLifecycle {

    private final BeanFactory beanFactory;
    private final Set<String> lockNames = new ConcurrentSkipListSet<>();
    private final Map<String, ElectionRunner> runnersByLock = new ConcurrentHashMap<>();
    private final List<ElectionRunner> runnersCreatedHere = new CopyOnWriteArrayList<>();
    private volatile boolean isStarted;

    JoinedElections(BeanFactory beanFactory) {
        this.beanFactory = beanFactory;
    }

    /** Joins the election for a lock, immediately if the application has started, and otherwise when it starts. */
    void join(String lock) {
        if (lockNames.add(lock) && isStarted) {
            start();
        }
    }

    Set<String> lockNames() {
        return lockNames;
    }

    /** Returns this process's current or most recent term for a lock, or empty if it has never led. */
    Optional<LeaderTerm> latestTerm(String lock) {
        return Optional.ofNullable(runnersByLock.get(lock)).flatMap(ElectionRunner::latestTerm);
    }

    /**
     * Delays the first run of a scheduled task until this process leads the lock, for one lease duration at most. If
     * interrupted, returns with the interrupt status set.
     */
    void delayFirstScheduledRunUntilLeader(String lock, FirstRunTracker.FirstRun run) {
        ElectionRunner election = runnersByLock.get(lock);
        try {
            if (election != null) {
                election.delayFirstScheduledRunUntilLeader(run);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void start() {
        isStarted = true;
        if (lockNames.isEmpty()) {
            return;
        }
        if (OptionalLibrary.SPRING_INTEGRATION.isPresent()) {
            beanFactory
                    .getBeanProvider(HoldfastLeaderInitiator.class)
                    .forEach(initiator ->
                            runnersByLock.putIfAbsent(initiator.electionRunner.lockName, initiator.electionRunner));
        }
        beanFactory
                .getBeanProvider(Holdfast.class)
                .ifAvailable(holdfast -> lockNames.forEach(lock -> runnersByLock.computeIfAbsent(lock, absent -> {
                    ElectionRunner election =
                            new ElectionRunner(holdfast, lock, term -> new ElectionRunner.TermListener() {});
                    runnersCreatedHere.add(election);
                    return election;
                })));
        runnersCreatedHere.forEach(ElectionRunner::start);
    }

    @Override
    public void stop() {
        stopAll().join();
    }

    @Override
    public void stop(Runnable callback) {
        stopAll().thenRun(callback);
    }

    private CompletableFuture<Void> stopAll() {
        isStarted = false;
        List<CompletableFuture<Boolean>> stops = new ArrayList<>();
        for (ElectionRunner election : runnersCreatedHere) {
            CompletableFuture<Boolean> stopped = new CompletableFuture<>();
            election.stop(() -> stopped.complete(true));
            stops.add(stopped);
        }
        return CompletableFuture.allOf(stops.toArray(CompletableFuture<?>[]::new));
    }

    @Override
    public boolean isRunning() {
        return isStarted || runnersCreatedHere.stream().anyMatch(ElectionRunner::isRunning);
    }
}
