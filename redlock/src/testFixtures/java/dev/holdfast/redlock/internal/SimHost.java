package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.Statistics.Count;
import dev.holdfast.redlock.internal.loop.RequestBatcher;
import dev.holdfast.redlock.internal.protocol.LockNode;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.internal.store.FakeDirectory;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A client's machine. It has its own clocks, and runs one process at a time with the real engine and some applications.
 */
final class SimHost {

    /** The events that a process receives. */
    enum EventKind {
        TIMER,
        REPLY,
        PUSH
    }

    private final Simulation simulation;
    final int index;
    final SimClock clock;
    final boolean[] cutTo;
    final boolean[] cutFrom;
    final SimApp[] apps;
    /** The number of the current process. Events for earlier processes are dropped. */
    int processNumber;

    boolean alive;
    /** Whether a process that resumes handles its timeouts before replies that arrived in time. */
    boolean timeoutsFirst;

    private final List<Delivery> backlog = new ArrayList<>();
    private final FakeDirectory directory = new FakeDirectory();
    private long pausedUntil;
    private boolean suspended;
    private @Nullable InternalRedlock engine;
    private List<Integer> slots = List.of();
    private int[] recoveredByClock = {};

    SimHost(Simulation simulation, int index) {
        this.simulation = simulation;
        this.index = index;
        this.clock = new SimClock(simulation.random.below(1L << 50));
        int nodes = simulation.settings.nodes;
        this.cutTo = new boolean[nodes];
        this.cutFrom = new boolean[nodes];
        this.apps = new SimApp[simulation.settings.locks];
        for (int lock = 0; lock < apps.length; lock++) {
            apps[lock] = simulation.settings.election.isPresent()
                    ? new SimLeader(simulation, this, lock)
                    : new SimContender(simulation, this, lock);
        }
    }

    private record Delivery(EventKind kind, int processNumber, Runnable task) {}

    InternalRedlock engine() {
        InternalRedlock running = engine;
        if (running == null) {
            throw new IllegalStateException("no process runs");
        }
        return running;
    }

    Tick tick() {
        return clock.at(simulation.now);
    }

    // ------ start, crash and pause

    /** Starts a new process with the same name. */
    void start() {
        processNumber++;
        alive = true;
        List<LockNode> nodes = new ArrayList<>();
        SimClusters.Config config = simulation.clusters.config(this);
        for (int place = 0; place < config.slots().size(); place++) {
            nodes.add(
                    simulation.settings.mistake.isPresent()
                            ? new SimExternalNode(simulation, this, config, place)
                            : new SimLockNode(simulation, this, simulation.nodes[place]));
        }
        slots = config.slots();
        recoveredByClock = new int[nodes.size()];
        engine = new InternalRedlock(
                nodes,
                simulation.clusters.name(index),
                config.maxLeaseDuration(),
                new SimEnvironment(this, new SimRandom(simulation.random.nextLong())),
                RedlockObserver.NONE,
                simulation.clientRules,
                simulation.clusters.clusters(this));
        RequestBatcher rounds = engine.contenderContext().engine.batcher;
        rounds.onTaskJoinedBatch(
                period -> simulation.statistics.add(period > 0 ? Count.SHARED_RENEWALS : Count.SHARED_POLLS));
        if (simulation.settings.resumesLeases) {
            engine.keepIn(directory.open(), "set");
        }
        simulation.operator.runIn(this);
        engine.start();
        for (SimApp app : apps) {
            app.start();
        }
        if (simulation.settings.resumesLeases) {
            deliver(EventKind.TIMER, processNumber, engine::dropSaved);
        }
    }

    /** Each third process neither writes to nodes in quarantine nor admits them early. Safety must depend on neither. */
    boolean skipsQuarantineShortcuts(int ofBoot) {
        return (simulation.settings.seed + index + ofBoot) % 3 == 0;
    }

    void crash() {
        crashFor(() -> {
            boolean isQuick = simulation.settings.resumesLeases && simulation.random.nextBoolean();
            return simulation.random.below(simulation.settings.lease / (isQuick ? 10 : 1));
        });
    }

    /** @param nanos until the next process starts */
    void crashFor(LongSupplier nanos) {
        simulation.statistics.add(Count.CRASHES);
        simulation.checker.onCrashed(this);
        processNumber++;
        alive = false;
        backlog.clear();
        engine = null;
        for (SimApp app : apps) {
            app.onCrashed();
        }
        simulation.scheduleAt(simulation.now + nanos.getAsLong(), this::start);
    }

    /** Pauses the process. If the machine is suspended as well, only its boot-time clock advances. */
    void pause(long nanos, boolean suspend) {
        simulation.statistics.add(Count.PAUSES);
        pausedUntil = Math.max(pausedUntil, simulation.now + nanos);
        if (suspend && !suspended) {
            suspended = true;
            clock.setRate(SimClock.MONOTONIC, 0, simulation.now);
            clock.setRate(SimClock.RAW, 0, simulation.now);
        }
        simulation.scheduleAt(pausedUntil, this::resume);
    }

    boolean isPaused() {
        return simulation.now < pausedUntil;
    }

    void endPause() {
        pausedUntil = Math.min(pausedUntil, simulation.now);
        resume();
    }

    private void resume() {
        if (isPaused()) {
            return;
        }
        if (suspended) {
            suspended = false;
            clock.setRate(SimClock.MONOTONIC, clock.rate(SimClock.BOOTTIME), simulation.now);
            clock.setRate(SimClock.RAW, clock.rate(SimClock.BOOTTIME), simulation.now);
        }
        List<Delivery> due = new ArrayList<>(backlog);
        backlog.clear();
        switch ((int) simulation.random.below(3)) {
            case 0 -> due.sort((a, b) -> Boolean.compare(a.kind != EventKind.TIMER, b.kind != EventKind.TIMER));
            case 1 -> due.sort((a, b) -> Boolean.compare(a.kind == EventKind.TIMER, b.kind == EventKind.TIMER));
            default -> {}
        }
        timeoutsFirst = simulation.random.nextBoolean();
        for (Delivery delivery : due) {
            deliver(delivery.kind, delivery.processNumber, delivery.task);
        }
        timeoutsFirst = false;
    }

    // ------ events

    void deliver(EventKind kind, int toBoot, Runnable task) {
        if (toBoot != processNumber || !alive) {
            return;
        }
        if (isPaused()) {
            backlog.add(new Delivery(kind, toBoot, task));
            return;
        }
        simulation.checker.beforeEvent(this);
        task.run();
        simulation.checker.afterEvent(this);
    }

    /** Sets a timer on the monotonic clock, like a real one. Some timers run late. */
    Environment.Timer after(long nanos, Runnable task) {
        SimTimer timer = new SimTimer(clock.read(SimClock.MONOTONIC, simulation.now) + Math.min(nanos, 1L << 60), task);
        long late = !simulation.faultsEnded && simulation.random.percent(3)
                ? simulation.random.below(simulation.settings.lease / 20)
                : 0;
        if (nanos < 1L << 55) {
            simulation.scheduleAt(clock.trueTimeAfter(SimClock.MONOTONIC, nanos, simulation.now) + late, timer);
        }
        return timer;
    }

    /** The engine's environment. Sometimes its tasks are delayed, as if another thread were running tasks. */
    private record SimEnvironment(SimHost host, SimRandom random) implements Environment {
        @Override
        public Tick now() {
            return host.tick();
        }

        @Override
        public double drift() {
            return host.simulation.settings.drift;
        }

        @Override
        public long wallMicros() {
            return host.clock.wallMicros(host.simulation.now);
        }

        @Override
        public Timer after(long nanos, Runnable task) {
            return host.after(nanos, task);
        }

        @Override
        public void work(Runnable tasks) {
            if (!host.simulation.faultsEnded && host.simulation.random.percent(5)) {
                host.after(host.simulation.random.below(host.simulation.settings.lease / 50), tasks);
            } else {
                tasks.run();
            }
        }

        @Override
        public Executor callbacks() {
            return Runnable::run;
        }

        @Override
        public void report(Throwable bug) {
            host.simulation.report(bug);
        }
    }

    private final class SimTimer implements Environment.Timer, Runnable {
        private final long due;
        private final Runnable task;
        private final int ownerProcessNumber = processNumber;
        private boolean cancelled;

        SimTimer(long due, Runnable task) {
            this.due = due;
            this.task = task;
        }

        @Override
        public void run() {
            if (cancelled || ownerProcessNumber != processNumber) {
                return;
            }
            long left = due - clock.read(SimClock.MONOTONIC, simulation.now);
            if (left > 0) { // The clock was slewed meanwhile.
                simulation.scheduleAt(clock.trueTimeAfter(SimClock.MONOTONIC, left, simulation.now) + 1000, this);
                return;
            }
            deliver(EventKind.TIMER, ownerProcessNumber, () -> {
                if (!cancelled) {
                    task.run();
                }
            });
        }

        @Override
        public void cancel() {
            cancelled = true;
        }
    }

    // ------ for the checks

    void onSending(Request request) {
        if (request instanceof Request.Acquire acquire) {
            app(acquire.lock()).onSending(Settings.entry(acquire.lock()), acquire.attempt());
        }
        if (!(request instanceof Request.Status || request instanceof Request.Observe)) {
            simulation.faultInjector.onSending(this);
        }
    }

    void onResponse(Request request) {
        if (request instanceof Request.Release release) {
            app(release.lock()).onReleaseAnswered(release.attempt());
        }
    }

    /** Whether the attempt belongs to the current process. */
    boolean isRunning(String attempt) {
        String own = engine().contenderContext().claimRegistry.newAttemptId();
        return alive
                && (attempt.startsWith(own.substring(0, own.indexOf('.') + 1))
                        || simulation.checker.isResumedBy(this, attempt));
    }

    SimApp app(String lock) {
        return apps[simulation.settings.holders > 1 ? 0 : Settings.entry(lock)];
    }

    /** Whether this process has admitted the node by the clock since the last call. */
    boolean admittedByClock(int slot) {
        int place = slots.indexOf(slot);
        int times = engine().nodeStatus().get(place).recoveredByClock();
        boolean more = times > recoveredByClock[place];
        recoveredByClock[place] = times;
        return more;
    }
}
