package dev.holdfast.benchmarks;

import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Redisson's semaphore with expiring permits, on one node. A call expects a refusal if all permits are held, and a
 * permit otherwise.
 */
record RedissonSemaphore(int heldPermits) implements Contestant {
    @Override
    public String name() {
        return "Redisson semaphore, 1 node";
    }

    @Override
    public LockClient client(Testbed testbed, Duration lease) {
        var node = Redisson.connect(testbed.redisPorts().getFirst(), lease);
        var semaphore = node.getPermitExpirableSemaphore("semaphore-" + heldPermits);
        semaphore.trySetPermits(MeasuredSidecar.HOLDERS);
        semaphore.tryAcquire(heldPermits);
        return new LockClient() {
            @Override
            public HeldLock acquireFreeLock(String key) throws InterruptedException {
                var permit = semaphore.tryAcquire(0, lease.toMillis(), TimeUnit.MILLISECONDS);
                if ((permit == null) != (heldPermits == MeasuredSidecar.HOLDERS)) {
                    throw new IllegalStateException("got " + permit + " with " + heldPermits + " permits held");
                }
                return permit == null ? () -> {} : () -> semaphore.release(permit);
            }

            @Override
            public void close() {
                node.shutdown();
            }
        };
    }
}
