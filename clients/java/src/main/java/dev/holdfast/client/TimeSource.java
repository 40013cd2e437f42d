package dev.holdfast.client;

import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * The clock and the blocking operations that acquire requests and their queues use, so that tests can simulate time.
 * Leases always use {@link System#nanoTime}, and compare it with readings of this clock, so both must have the same
 * origin.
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
