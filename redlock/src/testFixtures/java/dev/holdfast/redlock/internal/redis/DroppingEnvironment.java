package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.Tick;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.random.RandomGenerator;

/** The system's environment, with a switch that keeps long timers, such as those of polls, from firing. */
final class DroppingEnvironment implements Environment {

    private final Environment system = new SystemEnvironment();
    private volatile long minDroppedDelayNanos = Long.MAX_VALUE;

    /** From now on, no timer fires whose delay is this long or longer, even if it is already set. */
    void dropTimersFrom(Duration delay) {
        minDroppedDelayNanos = delay.toNanos();
    }

    @Override
    public Timer after(long nanos, Runnable task) {
        return system.after(nanos, () -> {
            if (nanos < minDroppedDelayNanos) {
                task.run();
            }
        });
    }

    @Override
    public Tick now() {
        return system.now();
    }

    @Override
    public double drift() {
        return system.drift();
    }

    @Override
    public long wallMicros() {
        return system.wallMicros();
    }

    @Override
    public RandomGenerator random() {
        return system.random();
    }

    @Override
    public Executor callbacks() {
        return system.callbacks();
    }

    @Override
    public void report(Throwable bug) {
        system.report(bug);
    }
}
