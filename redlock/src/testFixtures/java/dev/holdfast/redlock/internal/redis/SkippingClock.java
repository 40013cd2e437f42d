package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.Tick;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;

/**
 * The real environment, except that a test can advance the elapsed-time clock instantly. Timers and the wall clock are
 * not affected.
 */
final class SkippingClock implements Environment {

    private final SystemEnvironment real = new SystemEnvironment();
    private final AtomicLong skipped = new AtomicLong();

    void skip(Duration time) {
        skipped.addAndGet(time.toNanos());
    }

    @Override
    public Tick now() {
        long more = skipped.get();
        Tick now = real.now();
        return new Tick(now.boottime() + more, now.monotonic() + more, now.raw() + more);
    }

    @Override
    public double drift() {
        return real.drift();
    }

    @Override
    public long wallMicros() {
        return real.wallMicros();
    }

    @Override
    public RandomGenerator random() {
        return real.random();
    }

    @Override
    public Timer after(long nanos, Runnable task) {
        return real.after(nanos, task);
    }

    @Override
    public Executor callbacks() {
        return real.callbacks();
    }

    @Override
    public void report(Throwable bug) {
        real.report(bug);
    }
}
