package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Tick;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.random.RandomGenerator;

/**
 * A simulated process that runs in the virtual time of {@link VirtualNodes}. It can be killed, frozen and disconnected.
 */
public final class VirtualProcess implements Environment {

    private static final long EPOCH_MICROS = 1_790_000_000_000_000L;

    private final VirtualNodes virtualNodes;
    private long skew;
    private final List<Runnable> backlog = new ArrayList<>();
    private final List<Runnable> onConnection = new ArrayList<>();
    private boolean isAlive = true;
    private boolean isFrozen;
    private boolean isCutOff;
    private boolean reachesRosters = true;

    public VirtualProcess(VirtualNodes virtualNodes) {
        this.virtualNodes = virtualNodes;
        this.skew = virtualNodes.nextSkew();
    }

    void advanceWallClock(Duration by) {
        skew += by.toNanos() / 1000;
    }

    /** Calls on the objects of a killed process still return, but no task of its engine runs. */
    public void kill() {
        isAlive = false;
    }

    public boolean isAlive() {
        return isAlive;
    }

    public void setFrozen(boolean frozen) {
        isFrozen = frozen;
        if (!frozen) {
            List<Runnable> due = List.copyOf(backlog);
            backlog.clear();
            due.forEach(this::run);
        }
    }

    public void setCutOff(boolean disconnected) {
        isCutOff = disconnected;
        List.copyOf(onConnection).forEach(this::run);
    }

    public void loseRosterRequests() {
        reachesRosters = false;
    }

    boolean reachesRosters() {
        return reachesRosters;
    }

    boolean isConnected() {
        return isAlive && !isCutOff;
    }

    void onConnection(Runnable task) {
        onConnection.add(task);
    }

    /** Runs the task now, or when this process is thawed, or never. */
    public void run(Runnable task) {
        if (isAlive && isFrozen) {
            backlog.add(task);
        } else if (isAlive) {
            task.run();
        }
    }

    @Override
    public void work(Runnable tasks) {
        if (isAlive) {
            tasks.run();
        }
    }

    @Override
    public Timer after(long nanos, Runnable task) {
        boolean[] isCancelled = {false};
        virtualNodes.schedule(
                nanos,
                () -> run(() -> {
                    if (!isCancelled[0]) {
                        task.run();
                    }
                }));
        return () -> isCancelled[0] = true;
    }

    @Override
    public Tick now() {
        return Tick.of(virtualNodes.now());
    }

    @Override
    public double drift() {
        return 0.05;
    }

    @Override
    public long wallMicros() {
        return EPOCH_MICROS + skew + virtualNodes.now() / 1000;
    }

    @Override
    public RandomGenerator random() {
        return virtualNodes.random;
    }

    @Override
    public Executor callbacks() {
        return Runnable::run;
    }

    @Override
    public void report(Throwable bug) {
        throw bug instanceof AssertionError failure ? failure : new AssertionError(bug);
    }
}
