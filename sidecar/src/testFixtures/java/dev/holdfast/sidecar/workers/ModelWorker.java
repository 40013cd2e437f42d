package dev.holdfast.sidecar.workers;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** A worker of a {@link WorkerSimulation}, which uses the protocol as the clients do. Times are in milliseconds. */
final class ModelWorker {

    private static final long NOT_YET = Long.MAX_VALUE;

    final String id;
    boolean isFrozen;
    boolean hasEnded;
    boolean isConnected;

    /** Whether it has been frozen without a connection. */
    boolean wasUnconnected;

    /** Whether it stops its work, and then ends. */
    boolean isEnding;

    /** When the present sidecar first heard of it; -1 before that. */
    long firstSeenAt = -1;

    private final WorkerSimulation pod;
    private final ModelLock lock;
    private final Map<ModelTerm, Work> work = new LinkedHashMap<>();
    private long pollAt;
    private long connectAt;
    private int wakeUps;
    private long crashesAt = NOT_YET;

    /** Whether it has missed a poll, so that its validity may end. */
    private boolean hasMissedPoll;

    private static final class Work {
        long validUntil;
        long stopsAt = NOT_YET;
    }

    ModelWorker(WorkerSimulation pod, String id) {
        this.pod = pod;
        this.lock = pod.lock;
        this.id = id;
        // Either its connection or its first poll arrives first.
        this.pollAt = lock.millis + pod.random.nextLong(100);
        this.connectAt = lock.millis + pod.random.nextLong(100);
    }

    boolean reliesOn(int shard) {
        return !hasEnded
                && work.entrySet().stream()
                        .anyMatch(it -> it.getKey().shard == shard && it.getValue().validUntil > lock.millis);
    }

    boolean wantsMore() {
        return !isEnding && (pod.kind == WorkerCoordinator.LockKind.SHARDS || work.isEmpty());
    }

    void onClosedBySidecar() {
        isConnected = false;
        connectAt = lock.millis + pod.random.nextLong(500);
    }

    /** @param sidecar empty while it restarts */
    void step(Optional<WorkerCoordinator> sidecar) {
        hasMissedPoll |= isFrozen || sidecar.isEmpty();
        wasUnconnected |= isFrozen && !isConnected;
        if (!isFrozen && !hasEnded && !crashes()) {
            work.forEach(this::checkValidity);
            sidecar.ifPresent(this::call);
        }
    }

    private boolean crashes() {
        if (!pod.isCrashLooping || work.isEmpty()) {
            crashesAt = NOT_YET;
        } else if (crashesAt == NOT_YET) {
            crashesAt = lock.millis + pod.random.nextLong(300);
        } else if (crashesAt <= lock.millis && isConnected) {
            pod.replace(this);
        }
        return hasEnded;
    }

    private void checkValidity(ModelTerm term, Work it) {
        if (it.validUntil != 0 && it.validUntil <= lock.millis) {
            lose(term, it);
        } else if (isEnding) {
            stop(it);
        }
    }

    private void lose(ModelTerm term, Work it) {
        boolean isWaitedFor = term.mayBeProlonged && lock.millis < term.handOverSince + ModelTerm.MAX_HANDOVER_MILLIS;
        boolean mustKeep = term.handOverSince >= 0 ? isWaitedFor : !term.isOver;
        pod.require(hasMissedPoll || !mustKeep, WorkerRule.KEEPS_TERM, () -> id + " has lost " + term);
        it.validUntil = 0;
        stop(it);
    }

    private void stop(Work it) {
        if (it.stopsAt == NOT_YET) {
            it.stopsAt = lock.millis + pod.random.nextLong(pod.random.nextInt(3) == 0 ? 40_000 : 300);
        }
    }

    private void call(WorkerCoordinator sidecar) {
        if (!isConnected && connectAt <= lock.millis) {
            appear();
            isConnected = true;
            sidecar.onConnected(id);
            pollAt = lock.millis;
        }
        for (ModelTerm term : List.copyOf(work.keySet())) {
            if (work.containsKey(term) && work.get(term).stopsAt <= lock.millis) {
                work.remove(term);
                resign(sidecar, term);
            }
        }
        if (isEnding && work.isEmpty()) {
            if (pod.kind == WorkerCoordinator.LockKind.SHARDS && sidecar.recordWorkerStoppingShardWork(id)) {
                lock.roster.resign(0);
            }
            pod.end(this);
        } else if (pollAt <= lock.millis || (isConnected && wakeUps != lock.wakeUps)) {
            poll(sidecar);
        }
    }

    private void appear() {
        firstSeenAt = firstSeenAt < 0 ? pod.nextSequenceNumber() : firstSeenAt;
    }

    private void resign(WorkerCoordinator sidecar, ModelTerm term) {
        appear();
        pod.onStopped(this, term);
        if (sidecar.resign(id, term.isOver ? Optional.empty() : Optional.of(term)) && !term.isOver) {
            pod.release(term, false);
        }
        pollAt = lock.millis;
    }

    private void poll(WorkerCoordinator sidecar) {
        appear();
        wakeUps = lock.wakeUps;
        Set<Long> tokens = work.keySet().stream().map(ModelTerm::fencingToken).collect(Collectors.toSet());
        WorkerCoordinator.PollResponse response =
                pod.poll(this, sidecar, new WorkerCoordinator.PollRequest(id, tokens, wantsMore(), pod.runsOnce));
        boolean waitsToJoin = pod.kind == WorkerCoordinator.LockKind.SHARDS && lock.roster.hasResigned();
        pollAt = lock.millis + Math.min(response.pollAfter().toMillis(), waitsToJoin ? 500 : NOT_YET);
        work.forEach((term, it) -> {
            if (it.validUntil != 0 && !response.validityByTerm().containsKey(term)) {
                lose(term, it);
            }
        });
        hasMissedPoll = false;
        boolean hasNews = false;
        for (ModelTerm term : List.copyOf(lock.held)) {
            if (response.validityByTerm().containsKey(term)) {
                Work it = work.computeIfAbsent(term, _ -> new Work());
                it.validUntil =
                        lock.millis + response.validityByTerm().get(term).toMillis();
                if (term.isHandingOver()) {
                    stop(it);
                    hasNews |= !tokens.contains(term.token);
                }
            }
        }
        if (hasNews) {
            poll(sidecar); // A hand-over waits only for a worker that has named its token.
        }
    }
}
