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
    private static final Duration MAX_TICK_INTERVAL = Duration.ofSeconds(2);

    private static final int IDLE_TICKS_UNTIL_TIMEOUT = 6;

    private final AtomicInteger idleTicks = new AtomicInteger();
    private final CountDownLatch stopped = new CountDownLatch(1);

    void start(Runnable onTick, Consumer<HttpTimeoutException> onTimeout) {
        Thread.ofVirtual().name("idle-timeout").start(() -> {
            try {
                while (!stopped.await(nextTickDelayNanos(), TimeUnit.NANOSECONDS)) {
                    if (idleTicks.incrementAndGet() < IDLE_TICKS_UNTIL_TIMEOUT) {
                        onTick.run();
                    } else if (stop()) {
                        onTimeout.accept(new HttpTimeoutException("the API server has gone silent on this connection"));
                    }
                }
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
            }
        });
    }

    private static long nextTickDelayNanos() {
        return ThreadLocalRandom.current().nextLong(MAX_TICK_INTERVAL.toNanos() * 3 / 4, MAX_TICK_INTERVAL.toNanos());
    }

    /** Restarts the timeout. Call it whenever data arrives. */
    void reset() {
        idleTicks.set(0);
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
