package dev.holdfast.operator.watches;

import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/**
 * Fails a connection on which nothing has arrived for about ten seconds, and twelve at most. It counts its own timer
 * ticks instead of elapsed time, so a pause of this process does not fail any connection. Thread-safe.
 */
final class IdleTimeout {

    /**
     * Maximum time between two ticks. Jitter shortens each by up to a quarter, so that the watches neither ping nor
     * reconnect all at once.
     */
    private static final Duration PERIOD = Duration.ofSeconds(2);

    private static final int SILENT_PERIODS = 6;

    private final AtomicInteger silentPeriods = new AtomicInteger();
    private final CountDownLatch stopped = new CountDownLatch(1);

    void start(Runnable eachPeriod, Consumer<HttpTimeoutException> onTimeout) {
        Thread.ofVirtual().name("idle-timeout").start(() -> {
            try {
                while (!stopped.await(nextPeriod(), TimeUnit.NANOSECONDS)) {
                    if (silentPeriods.incrementAndGet() < SILENT_PERIODS) {
                        eachPeriod.run();
                    } else if (stop()) {
                        onTimeout.accept(new HttpTimeoutException("the API server has gone silent on this connection"));
                    }
                }
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
            }
        });
    }

    private static long nextPeriod() {
        return ThreadLocalRandom.current().nextLong(PERIOD.toNanos() * 3 / 4, PERIOD.toNanos());
    }

    /** Restarts the timeout. Call it whenever data arrives. */
    void reset() {
        silentPeriods.set(0);
    }

    /** Stops the timer. Returns true only if it was still running, so false after a timeout or an earlier call. */
    synchronized boolean stop() {
        boolean wasRunning = isRunning();
        stopped.countDown();
        return wasRunning;
    }

    boolean isRunning() {
        return stopped.getCount() > 0;
    }
}
