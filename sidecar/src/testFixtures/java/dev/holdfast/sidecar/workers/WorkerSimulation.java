package dev.holdfast.sidecar.workers;

import dev.holdfast.sidecar.workers.WorkerCoordinator.DisconnectCause;
import dev.holdfast.sidecar.workers.WorkerCoordinator.LockKind;
import dev.holdfast.sidecar.workers.WorkerReport.History;
import dev.holdfast.sidecar.workers.WorkerReport.Status;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * One random schedule for the real {@link WorkerCoordinator} of one pod, with models of its lock, its workers and the other pods. The seed
 * decides everything. Times are in milliseconds.
 */
final class WorkerSimulation {

    private static final int FAULT_COUNT = 25;

    final LockKind kind;
    final Random random;
    final ModelLock lock;

    /** Whether each worker is a holdfast-run with --once. Then the caller without an id is an application that works. */
    final boolean runsOnce;

    /** Whether all work in this pod crashes its process at once, which is then replaced. */
    boolean isCrashLooping;

    private final long seed;
    private final WorkersFault fault;
    private final boolean hasCallerWithoutId;
    private final List<Shard> shards;
    private final List<ModelWorker> workers = new ArrayList<>();
    private final List<String> eventLog = new ArrayList<>();
    private Optional<WorkerCoordinator> sidecar;
    private long restartsAt;
    private long lastFaultAt;
    private long sequenceNumber;
    private int started;
    private boolean isPolling;
    private boolean hasHadWorkers;
    private long lastWorkerAt;
    private long crashForgottenAt;
    private boolean worksWithoutId;

    /** What the rules need to know of one shard, or of a Leader lock. */
    private static final class Shard {
        final int number;

        @Nullable
        ModelTerm term;

        long elsewhereUntil;
        boolean wasElsewhere;

        /** Whether the last term has named this pod as its successor. */
        boolean isReservedForThisPod;

        long freeAt;
        long servedAt;

        /** The last worker that got validity; null if it has stopped, or if no rule binds its successor. */
        @Nullable
        ModelWorker worker;

        long token;
        long validUntil;

        /** Until then, that worker's step may block. */
        long protectedUntil;

        /** When the present sidecar saw that worker's close; -1 if it has not. */
        long closedAt = -1;

        boolean hasClosed;

        /** Whether that close has followed another crash. */
        boolean isRepeatedCrash;

        Shard(int number) {
            this.number = number;
        }
    }

    WorkerSimulation(LockKind kind, long seed, WorkersFault fault) {
        this.kind = kind;
        this.seed = seed;
        this.fault = fault;
        // The first numbers of Random are alike for neighboring seeds.
        this.random = new Random(new SplittableRandom(seed).nextLong());
        this.lock = new ModelLock(pick(List.of(2_000, 10_000, 10_000, 30_000, 60_000)), pick(List.of(0, 1_500)));
        this.hasCallerWithoutId = random.nextBoolean();
        this.runsOnce = kind == LockKind.LEADER && random.nextInt(4) == 0;
        this.shards = IntStream.range(0, kind == LockKind.SHARDS ? 3 : 1)
                .mapToObj(Shard::new)
                .toList();
        this.sidecar = Optional.of(fault.createWithFault(kind, lock, History.NONE));
        lock.onGivenUp = this::onGivenUp;
        lock.onValidityRevoked = this::onValidityRevoked;
    }

    /** Throws {@link WorkerRule.RuleViolation} for the first rule that the schedule breaks. */
    void run() {
        for (int i = 0; i < FAULT_COUNT; i++) {
            injectRandomFault();
            lastFaultAt = lock.millis;
            long until = lock.millis + random.nextLong(random.nextBoolean() ? 1_000 : 2 * failover());
            while (lock.millis < until) {
                step();
            }
        }
    }

    private long failover() {
        return lock.lease + lock.lockDelay + 2_000;
    }

    private void injectRandomFault() {
        switch (random.nextInt(14)) {
            case 0, 1 -> start();
            case 2, 3 -> toAWorker("freezes or thaws", it -> it.isFrozen = !it.isFrozen);
            case 4 -> toAWorker("crashes", this::end);
            case 5 -> toAWorker("crashes, and is replaced", this::replace);
            case 6 -> toAWorker("stops", it -> it.isEnding = true);
            case 7 -> toAWorker("loses its connection by the sidecar's close", it -> disconnect(it, false));
            case 8 -> {
                lock.hasStandby = !lock.hasStandby;
                log(lock.hasStandby ? "another pod waits" : "no other pod waits");
            }
            case 9 -> killSidecar();
            case 10 -> toATerm("is handed over", term -> handOver(term, random.nextInt(4) > 0));
            case 11 -> {
                isCrashLooping = !isCrashLooping && random.nextBoolean();
                log(isCrashLooping ? "all work crashes" : "the work is healthy");
            }
            case 12 -> {
                log("all workers stop");
                workers.forEach(it -> it.isEnding = true);
            }
            default ->
                toATerm("is lost", term -> {
                    handOver(term, false);
                    term.mayBeProlonged = false;
                    term.isGivenUp = false;
                    release(term, true);
                });
        }
    }

    private void handOver(ModelTerm term, boolean waitsForWorker) {
        term.beginHandOver(waitsForWorker);
        lock.onChange();
    }

    void replace(ModelWorker worker) {
        end(worker);
        start();
    }

    private void start() {
        if (workers.size() < 4) {
            worksWithoutId = false;
            workers.add(new ModelWorker(this, "w" + ++started));
            log(workers.getLast().id + " starts");
        }
    }

    /** Prefers one that works. */
    private void toAWorker(String what, Consumer<ModelWorker> action) {
        if (!workers.isEmpty()) {
            ModelWorker any = pick(workers);
            ModelWorker worker = workers.stream()
                    .filter(it -> it.reliesOn(0) && random.nextBoolean())
                    .findFirst()
                    .orElse(any);
            log(worker.id + " " + what);
            action.accept(worker);
        }
    }

    private void toATerm(String what, Consumer<ModelTerm> action) {
        if (!lock.held.isEmpty() && sidecar.isPresent()) {
            ModelTerm term = pick(lock.held);
            log(term + " " + what);
            action.accept(term);
        }
    }

    private <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    void end(ModelWorker worker) {
        long moment = nextSequenceNumber();
        for (Shard shard : shards) {
            if (shard.worker == worker && worker.isConnected) {
                shard.closedAt = moment;
                shard.hasClosed = true;
                shard.isRepeatedCrash = kind != LockKind.WHEN_HELD && lock.millis < crashForgottenAt;
            }
        }
        if (worker.isConnected && lock.held.stream().anyMatch(term -> term.worker.equals(worker.id))) {
            crashForgottenAt = lock.millis + 600_000;
        }
        worker.hasEnded = true;
        workers.remove(worker);
        disconnect(worker, true);
    }

    private void disconnect(ModelWorker worker, boolean isByWorker) {
        if (worker.isConnected) {
            worker.onClosedBySidecar();
            sidecar.orElseThrow()
                    .onDisconnected(worker.id, isByWorker ? DisconnectCause.BY_WORKER : DisconnectCause.BY_SIDECAR);
        }
    }

    private void killSidecar() {
        boolean isUpgrade = kind != LockKind.WHEN_HELD && random.nextInt(3) == 0;
        log(isUpgrade ? "the sidecar restarts, and has saved no worker" : "the sidecar restarts");
        sidecar = Optional.empty();
        restartsAt = lock.millis + random.nextLong(lock.lease / 2);
        for (ModelWorker worker : workers) {
            worker.onClosedBySidecar();
            worker.firstSeenAt = -1;
        }
        shards.forEach(shard -> shard.closedAt = -1);
        crashForgottenAt = 0;
        if (isUpgrade) {
            lock.held.forEach(term -> term.worker = "");
            lock.held.forEach(ModelTerm::cancelWorkerReservation);
            lock.history = History.NONE;
            lock.status = Status.NO_WORKER_HISTORY;
            hasHadWorkers = false;
            shards.forEach(shard -> shard.worker = null);
        }
    }

    private void restartSidecar() {
        boolean hadWorkers = lock.history != History.NONE;
        boolean resumesWorker = lock.held.stream().anyMatch(term -> !term.worker.isEmpty());
        lock.status = hadWorkers || resumesWorker ? Status.WORKER_AVAILABLE : Status.NO_WORKER_HISTORY;
        lock.restart();
        sidecar = Optional.of(fault.createWithFault(kind, lock, lock.history));
        lastFaultAt = lock.millis;
    }

    private void step() {
        lock.millis += Math.min(lock.lease / 100, 100);
        if (sidecar.isEmpty() && lock.millis >= restartsAt) {
            restartSidecar();
        }
        lastWorkerAt = workers.isEmpty() && sidecar.isPresent() ? lastWorkerAt : lock.millis;
        List<Runnable> actions = new ArrayList<>();
        workers.forEach(worker -> actions.add(() -> worker.step(sidecar)));
        sidecar.ifPresent(running -> {
            actions.add(() -> lock.runDueTasks(running));
            actions.add(() -> shards.forEach(this::elect));
            actions.add(() -> requestWithoutId(running));
        });
        Collections.shuffle(actions, random);
        actions.forEach(Runnable::run);
        if (sidecar.isPresent()) {
            shards.forEach(this::checkProgress);
            checkStatus();
        }
    }

    /** What the elections of all pods do. */
    private void elect(Shard shard) {
        ModelTerm term = shard.term;
        boolean hasGone = lock.status == Status.WORKERS_GONE_SEEKING_STANDBY || lock.status == Status.WORKERS_GONE;
        boolean campaigns = kind != LockKind.SHARDS || lock.roster.acceptsShards();
        if (term != null) {
            if (kind == LockKind.SHARDS && !lock.roster.isMember() && !term.isHandingOver()) {
                handOver(term, lock.roster.hasResigned());
            }
            if (term.isHandingOver() && term.handOverEnd() <= lock.millis) {
                release(term, term.hasLockDelay || (term.mayBeProlonged && !term.worker.isEmpty()));
            }
        } else if (lock.millis >= Math.max(shard.freeAt, shard.elsewhereUntil)) {
            // Shards know no priority, so each member gets its part of those that other pods have.
            boolean comesLast =
                    kind == LockKind.SHARDS ? hasGone && !shard.wasElsewhere : hasGone || lock.isCrashLooping;
            shard.wasElsewhere = lock.hasStandby
                    && (!campaigns || (!shard.isReservedForThisPod && (comesLast || random.nextBoolean())));
            shard.isReservedForThisPod = false;
            if (shard.wasElsewhere) {
                requireFree(shard, "another pod");
                shard.elsewhereUntil = lock.millis + random.nextLong(2 * lock.lease);
                shard.worker = null;
            } else if (campaigns) {
                shard.term = lock.acquire(shard.number);
                log(shard.term + " begins");
            }
        }
    }

    /** @param isUnconfirmed whether the next holder waits for all validity and for lockDelay */
    void release(ModelTerm term, boolean isUnconfirmed) {
        log(term + " ends");
        Shard shard = shards.get(term.shard);
        lock.release(term);
        shard.term = null;
        shard.isReservedForThisPod = term.isRestarted;
        if (!term.isGivenUp || term.mayBeProlonged) {
            long limit = term.mayBeProlonged ? term.handOverSince + ModelTerm.MAX_HANDOVER_MILLIS : 0;
            shard.protectedUntil = Math.min(shard.protectedUntil, limit);
        }
        shard.freeAt = isUnconfirmed ? Math.max(lock.millis, term.validUntil) + lock.lockDelay : lock.millis;
        if (!isUnconfirmed && !term.isGivenUp) {
            shard.worker = null;
        }
    }

    private void requestWithoutId(WorkerCoordinator running) {
        if (hasCallerWithoutId && random.nextInt(8) == 0) {
            lock.roster.onRequest(running.acceptsShards());
            running.beginAnonymousRequest().run();
            // A worker that had no connection is forgotten only when it is silent.
            worksWithoutId |= runsOnce
                    && lock.millis > lastWorkerAt + 6_000
                    && lock.held.stream().allMatch(term -> term.worker.isEmpty());
            for (ModelTerm term : lock.held) {
                Optional<Duration> limit = running.anonymousValidityLimit(term);
                require(limit.isEmpty() || !term.worker.isEmpty(), WorkerRule.PROTOCOL, () -> term + " has a limit");
                long validFor = term.promise(limit.map(Duration::toMillis).orElse(ModelTerm.MAX_VALIDITY_MILLIS))
                        .toMillis();
                term.validForOthersUntil = Math.max(term.validForOthersUntil, lock.millis + validFor);
                if (term.worker.isEmpty() && !(kind == LockKind.SHARDS && hasHadWorkers)) {
                    // The sidecar cannot know that this caller does not work.
                    Shard shard = shards.get(term.shard);
                    shard.servedAt = Math.max(shard.servedAt, lock.millis + validFor);
                }
            }
        }
    }

    WorkerCoordinator.PollResponse poll(
            ModelWorker worker, WorkerCoordinator running, WorkerCoordinator.PollRequest pollRequest) {
        List<ModelTerm> orphans = lock.held.stream()
                .filter(term -> pollRequest.wantsNewTerm() && !term.isHandingOver() && isOrphanFor(term, worker))
                .toList();
        isPolling = pollRequest.wantsNewTerm();
        hasHadWorkers = true;
        lock.roster.onRequest(running.acceptsShards());
        WorkerCoordinator.PollResponse response = running.poll(pollRequest);
        isPolling = false;
        long pollAfter = response.pollAfter().toMillis();
        require(pollAfter > 0 && pollAfter <= 3_400, WorkerRule.PROTOCOL, () -> "poll after " + pollAfter);
        require(
                !pollRequest.wantsNewTerm() || lock.status == Status.WORKER_AVAILABLE,
                WorkerRule.TRUE_STATUS,
                lock.status::toString);
        for (ModelTerm term : lock.held) {
            Duration validFor = response.validityByTerm().get(term);
            if (validFor != null) {
                onValidity(worker, term, validFor.toMillis());
            } else {
                // A shard whose validity has just ended is released.
                boolean isDue =
                        orphans.contains(term) && !term.isRestarted && !(kind == LockKind.SHARDS && term.isGivenUp);
                require(!isDue, WorkerRule.RECOVERS_AFTER_CRASH, () -> worker.id + " waits for " + term);
            }
        }
        return response;
    }

    private boolean isOrphanFor(ModelTerm term, ModelWorker worker) {
        Shard shard = shards.get(term.shard);
        return shard.worker != null
                && !shard.isRepeatedCrash
                && shard.token == term.token
                && shard.closedAt >= 0
                && worker.firstSeenAt > shard.closedAt;
    }

    private void onValidity(ModelWorker worker, ModelTerm term, long validFor) {
        Shard shard = shards.get(term.shard);
        ModelWorker before = shard.worker;
        if (before != worker || shard.token != term.token) {
            log(worker.id + " gets " + term);
        }
        requireFree(shard, worker.id);
        boolean continues = kind == LockKind.WHEN_HELD && shard.token == term.token && mayReplace(shard, worker);
        if (before != null && before != worker && !continues) {
            require(
                    kind == LockKind.WHEN_HELD || shard.token != term.token,
                    WorkerRule.NEW_TOKEN,
                    () -> worker.id + " has the token of " + before.id);
            require(
                    lock.millis >= shard.validUntil + lock.lockDelay,
                    WorkerRule.LOCK_DELAY,
                    () -> worker.id + " follows " + before.id + " too soon");
        }
        shard.worker = worker;
        shard.token = term.token;
        shard.validUntil = lock.millis + validFor;
        shard.protectedUntil = term.isHandingOver() && !term.mayBeProlonged ? 0 : lock.millis + lock.lease;
        shard.closedAt = -1;
        shard.hasClosed = false;
    }

    /** A sidecar forgets a silent worker that has no connection, so that one appears again. */
    private boolean mayReplace(Shard shard, ModelWorker worker) {
        return shard.hasClosed && (worker.firstSeenAt > shard.closedAt || worker.wasUnconnected);
    }

    void onStopped(ModelWorker worker, ModelTerm term) {
        log(worker.id + " resigns " + term);
        Shard shard = shards.get(term.shard);
        if (shard.worker == worker && shard.token == term.token) {
            shard.worker = null;
        }
        lastFaultAt = lock.millis;
    }

    private void onGivenUp(ModelTerm term) {
        log(term + " is given up");
        boolean isWanted = kind == LockKind.SHARDS || (kind == LockKind.LEADER && (isPolling || lock.hasStandby));
        require(isWanted && !worksWithoutId, WorkerRule.KEEPS_LOCK, term::toString);
        Shard shard = shards.get(term.shard);
        boolean isReliedOn = workers.stream().anyMatch(worker -> worker.reliesOn(shard.number));
        boolean givesWay =
                kind == LockKind.SHARDS && lock.hasStandby && lock.millis < crashForgottenAt && term.mayBeProlonged;
        require(!isReliedOn || givesWay, WorkerRule.KEEPS_TERM, () -> term + " has a worker");
    }

    private void onValidityRevoked(ModelTerm term) {
        log(term + " is restarted");
        Shard shard = shards.get(term.shard);
        require(kind != LockKind.WHEN_HELD, WorkerRule.KEEPS_LOCK, term::toString);
        requireFree(shard, "a new term");
        shard.validUntil = Math.min(shard.validUntil, lock.millis);
    }

    private void requireFree(Shard shard, String next) {
        for (ModelWorker other : workers) {
            if (!other.id.equals(next)) {
                Supplier<String> what = () -> next + " begins beside " + other.id;
                require(!other.reliesOn(shard.number), WorkerRule.ONE_WORKER, what);
                require(other != shard.worker || lock.millis >= shard.protectedUntil, WorkerRule.LONG_STEP, what);
            }
        }
    }

    private boolean isHealthy(ModelWorker worker) {
        return !worker.isFrozen && !isCrashLooping;
    }

    private void checkProgress(Shard shard) {
        boolean isNewAgain = runsOnce && hasCallerWithoutId && lock.status == Status.NO_WORKER_HISTORY;
        boolean mayLeave = lock.hasStandby && kind != LockKind.WHEN_HELD && hasHadWorkers && !isNewAgain;
        boolean isWanted = mayLeave || workers.stream().anyMatch(it -> isHealthy(it) && it.wantsMore());
        // A pod that has resigned joins again only when its last shard has gone, which takes 30 seconds at most.
        boolean isStopping = kind == LockKind.SHARDS
                && !lock.hasStandby
                && lock.roster.hasResigned()
                && lock.held.stream().anyMatch(term -> term.isHandingOver() && term.validUntil > lock.millis);
        if (!isWanted
                || isStopping
                || lock.millis < shard.elsewhereUntil
                || workers.stream().anyMatch(it -> isHealthy(it) && it.reliesOn(shard.number))) {
            shard.servedAt = Math.max(shard.servedAt, lock.millis);
        }
        // A second crash follows the first, and the validity of a reader follows the lease of a silent worker.
        boolean hasTwoSteps = isCrashLooping || (kind == LockKind.SHARDS && hasCallerWithoutId);
        require(
                lock.millis <= Math.max(shard.servedAt, lastFaultAt) + failover() + (hasTwoSteps ? 15_000 : 0),
                WorkerRule.SOMEBODY_WORKS,
                () -> "nobody works on shard " + shard.number);
    }

    private void checkStatus() {
        if (lock.millis > lastFaultAt + failover() && workers.stream().allMatch(it -> it.isFrozen)) {
            require(lock.status != Status.WORKER_AVAILABLE, WorkerRule.TRUE_STATUS, lock.status::toString);
        }
    }

    /** Orders what happens within one step. */
    long nextSequenceNumber() {
        return ++sequenceNumber;
    }

    void require(boolean isKept, WorkerRule rule, Supplier<String> what) {
        if (!isKept) {
            log(what.get());
            throw new WorkerRule.RuleViolation(
                    rule,
                    "-Dsimulation.seed=%d, %s, lease %d, lockDelay %d, caller without an id %b, once %b%n%s"
                            .formatted(
                                    seed,
                                    kind,
                                    lock.lease,
                                    lock.lockDelay,
                                    hasCallerWithoutId,
                                    runsOnce,
                                    String.join("\n", eventLog)));
        }
    }

    private void log(String event) {
        eventLog.add(lock.millis + " " + event);
    }
}
