package dev.holdfast.operator.leader;

import dev.holdfast.operator.nodeset.redis.NodeClient.PermitReleaser;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadFactory;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * Runs each reconciliation on a virtual thread. A semaphore limits their concurrency, because a thousand resources
 * would otherwise call the API server at once. A reconciliation releases its permit while it waits for Redis.
 * Thread-safe.
 */
public final class ReconcileThreads implements PermitReleaser {

    /**
     * Creates threads that inherit no thread-locals. An informer's thread starts them, and its thread-local log fields
     * must not appear in the reconciliation's log lines.
     */
    private final ThreadFactory threadFactory = Thread.ofVirtual()
            .name("reconcile-", 0)
            .inheritInheritableThreadLocals(false)
            .factory();

    private final Semaphore permits;
    private final BooleanSupplier awaitPermissionToRun;

    public final ExecutorService executor =
            Executors.newThreadPerTaskExecutor(task -> threadFactory.newThread(() -> runWithPermit(task)));

    /**
     * Creates the executor.
     *
     * @param maxConcurrency how many reconciliations may run concurrently
     * @param awaitPermissionToRun blocks until a reconciliation may begin, or returns false if no more will run
     */
    ReconcileThreads(int maxConcurrency, BooleanSupplier awaitPermissionToRun) {
        this.awaitPermissionToRun = awaitPermissionToRun;
        this.permits = new Semaphore(maxConcurrency);
    }

    private void runWithPermit(Runnable reconciliation) {
        permits.acquireUninterruptibly();
        try {
            if (awaitPermissionToRun.getAsBoolean()) {
                reconciliation.run();
            }
        } finally {
            permits.release();
        }
    }

    @Override
    public <T> T callWithoutConcurrencyPermit(Supplier<T> blockingCall) {
        permits.release();
        try {
            return blockingCall.get();
        } finally {
            permits.acquireUninterruptibly();
        }
    }
}
