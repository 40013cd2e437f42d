package dev.holdfast.client;

import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * The clock and the timed waits of requests and their queues. Tests replace them with a simulation. Its readings are
 * compared with {@link System#nanoTime}, on which leases always run, so they must have the same origin.
 */
interface TimeSource {

    TimeSource SYSTEM = new TimeSource() {};

    default long nanoTime() {
        return System.nanoTime();
    }

    default void sleep(Duration duration) throws InterruptedException {
        Thread.sleep(duration.toMillis());
    }

    default boolean tryAcquire(Semaphore semaphore, long timeoutNanos) throws InterruptedException {
        return semaphore.tryAcquire(timeoutNanos, TimeUnit.NANOSECONDS);
    }

    default boolean await(CountDownLatch latch, long timeoutNanos) throws InterruptedException {
        return latch.await(timeoutNanos, TimeUnit.NANOSECONDS);
    }
}
