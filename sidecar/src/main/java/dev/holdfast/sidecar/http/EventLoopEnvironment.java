package dev.holdfast.sidecar.http;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Tick;
import io.vertx.core.Context;
import io.vertx.core.Vertx;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.random.RandomGenerator;

/**
 * An {@link Environment} that defers the engine's tasks until the event loop has read all pending HTTP requests. The
 * resulting commands then go to each Redis node in one write, instead of waking it once per request. Thread-safe.
 */
public record EventLoopEnvironment(Environment delegate) implements Environment {

    /**
     * Runs the engine's queued tasks, deferred if the caller is an event loop. Timers and Redis replies still run all
     * queued tasks on their own threads, so no renewal waits for the event loop.
     */
    @Override
    public void work(Runnable tasks) {
        Context context = Context.isOnEventLoopThread() ? Vertx.currentContext() : null;
        if (context == null) {
            delegate.work(tasks);
            return;
        }
        try {
            context.runOnContext(_ -> delegate.work(tasks));
        } catch (RejectedExecutionException _) {
            delegate.work(tasks); // The event loop has shut down.
        }
    }

    @Override
    public Tick now() {
        return delegate.now();
    }

    @Override
    public double drift() {
        return delegate.drift();
    }

    @Override
    public long wallMicros() {
        return delegate.wallMicros();
    }

    @Override
    public RandomGenerator random() {
        return delegate.random();
    }

    @Override
    public Timer after(long nanos, Runnable task) {
        return delegate.after(nanos, task);
    }

    @Override
    public Executor callbacks() {
        return delegate.callbacks();
    }

    @Override
    public void report(Throwable bug) {
        delegate.report(bug);
    }
}
