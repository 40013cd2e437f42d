package dev.holdfast.operator.api;

import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a task periodically on its own virtual thread, and keeps running after a failure. Thread-safe. */
public final class Poller implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(Poller.class);

    private final Thread thread;
    private volatile boolean isClosed;

    public Poller(String name, Duration interval, Runnable task) {
        this.thread = Thread.ofVirtual().name(name).unstarted(() -> run(interval, task));
    }

    /** Starts the polling thread. Later calls do nothing. */
    public synchronized void start() {
        if (thread.getState() == Thread.State.NEW) {
            thread.start();
        }
    }

    private void run(Duration interval, Runnable task) {
        boolean hasFailed = false;
        while (!isClosed) {
            try {
                task.run();
                hasFailed = false;
            } catch (RuntimeException e) {
                if (!hasFailed && !isClosed) {
                    log.atWarn()
                            .addKeyValue("task", thread.getName())
                            .addKeyValue("reason", e.getMessage())
                            .log("a periodic task failed; the operator tries again");
                }
                hasFailed = true;
            }
            try {
                Thread.sleep(interval);
            } catch (InterruptedException _) {
                return;
            }
        }
    }

    @Override
    public void close() {
        isClosed = true;
        thread.interrupt();
    }
}
