package dev.holdfast.sidecar.http.server;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Tick;
import io.vertx.core.Context;
import io.vertx.core.Vertx;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.random.RandomGenerator;

/**
 * An {@link Environment} that defers the tasks of the Redlock engine until the event loop has read all pending HTTP
 * requests. The resulting commands then go to each Redis node in one write, instead of one write per HTTP request.
 * Thread-safe.
 */
public record EventLoopEnvironment(Environment delegate) implements Environment {

    /**
     * Runs the Redlock engine's queued tasks. On an event loop, it defers them until the pending HTTP requests have
     * been read. That delays no lease renewal, because timers and Redis replies also run all queued tasks, on their own
     * threads.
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
