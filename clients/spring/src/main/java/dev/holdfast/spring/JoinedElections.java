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

    private final BeanFactory beans;
    private final Set<String> locks = new ConcurrentSkipListSet<>();
    private final Map<String, ElectionRunner> elections = new ConcurrentHashMap<>();
    private final List<ElectionRunner> own = new CopyOnWriteArrayList<>();
    private volatile boolean isStarted;

    JoinedElections(BeanFactory beans) {
        this.beans = beans;
    }

    /** Joins the election for a lock, immediately if the application has started, and otherwise when it starts. */
    void join(String lock) {
        if (locks.add(lock) && isStarted) {
            start();
        }
    }

    Set<String> locks() {
        return locks;
    }

    /** Returns this process's current or most recent term for a lock, or empty if it has never led. */
    Optional<LeaderTerm> term(String lock) {
        return Optional.ofNullable(elections.get(lock)).flatMap(ElectionRunner::term);
    }

    /**
     * Calls {@link ElectionRunner#awaitFirstTerm} for the lock's election. If interrupted, returns with the interrupt
     * status set.
     */
    void awaitFirstTerm(String lock, Schedules.FirstRun run) {
        ElectionRunner election = elections.get(lock);
        try {
            if (election != null) {
                election.awaitFirstTerm(run);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void start() {
        isStarted = true;
        if (locks.isEmpty()) {
            return;
        }
        if (OptionalLibrary.INTEGRATION.isPresent()) {
            beans.getBeanProvider(HoldfastLeaderInitiator.class)
                    .forEach(initiator -> elections.putIfAbsent(initiator.election.lock, initiator.election));
        }
        beans.getBeanProvider(Holdfast.class)
                .ifAvailable(holdfast -> locks.forEach(lock -> elections.computeIfAbsent(lock, absent -> {
                    ElectionRunner election =
                            new ElectionRunner(holdfast, lock, term -> new ElectionRunner.Listener() {});
                    own.add(election);
                    return election;
                })));
        own.forEach(ElectionRunner::start);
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
        for (ElectionRunner election : own) {
            CompletableFuture<Boolean> stopped = new CompletableFuture<>();
            election.stop(() -> stopped.complete(true));
            stops.add(stopped);
        }
        return CompletableFuture.allOf(stops.toArray(CompletableFuture<?>[]::new));
    }

    @Override
    public boolean isRunning() {
        return isStarted || own.stream().anyMatch(ElectionRunner::isRunning);
    }
}
