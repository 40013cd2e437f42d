package dev.holdfast.sidecar.http;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Tick;
import io.vertx.core.Context;
import io.vertx.core.Vertx;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.random.RandomGenerator;

/**
 * An environment in which the event loop runs the engine's tasks only after it has read all calls that have arrived. So
 * their requests go to each node in one write, instead of waking it for each call. Thread-safe.
 */
public record EventLoopEnvironment(Environment system) implements Environment {

    /** Timers and replies run all queued tasks on their own threads, so no renewal waits for the event loop. */
    @Override
    public void work(Runnable tasks) {
        Context context = Context.isOnEventLoopThread() ? Vertx.currentContext() : null;
        if (context == null) {
            system.work(tasks);
            return;
        }
        try {
            context.runOnContext(_ -> system.work(tasks));
        } catch (RejectedExecutionException _) {
            system.work(tasks); // The process ends.
        }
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
    public Timer after(long nanos, Runnable task) {
        return system.after(nanos, task);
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
