package dev.holdfast.operator;

import dev.holdfast.operator.nodeset.redis.NodeClient.Yielding;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadFactory;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * Runs each reconciliation on a virtual thread. Only a limited number run at a time. Otherwise a thousand resources
 * would call the API server at once. A reconciliation releases its permit while it waits for Redis. Thread-safe.
 */
final class ReconcileThreads implements Yielding {

    /** An informer starts these threads, and the log fields of its event do not belong to the reconciliation. */
    private final ThreadFactory threads = Thread.ofVirtual()
            .name("reconcile-", 0)
            .inheritInheritableThreadLocals(false)
            .factory();

    private final Semaphore permits;
    private final BooleanSupplier mayRun;

    final ExecutorService executor =
            Executors.newThreadPerTaskExecutor(task -> threads.newThread(() -> runWithPermit(task)));

    /**
     * @param atATime how many reconciliations may run at a time
     * @param mayRun blocks until a reconciliation may begin, or returns false if none will any more
     */
    ReconcileThreads(int atATime, BooleanSupplier mayRun) {
        this.mayRun = mayRun;
        this.permits = new Semaphore(atATime);
    }

    private void runWithPermit(Runnable reconciliation) {
        permits.acquireUninterruptibly();
        try {
            if (mayRun.getAsBoolean()) {
                reconciliation.run();
            }
        } finally {
            permits.release();
        }
    }

    @Override
    public <T> T whileOthersGoOn(Supplier<T> waiting) {
        permits.release();
        try {
            return waiting.get();
        } finally {
            permits.acquireUninterruptibly();
        }
    }
}
