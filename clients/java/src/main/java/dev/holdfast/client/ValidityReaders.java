package dev.holdfast.client;

import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Tracks the threads that have called {@link Lease#validFor} and may rely on the result, so that the release can wait
 * for them. For example, work may pass a task to a thread pool and wait in {@code future.get()}. An interrupt ends only
 * that wait, while the pool thread continues the task. Thread-safe.
 */
final class ValidityReaders {

    /** The methods in which the threads of a ThreadPoolExecutor and of a ForkJoinPool wait for a task. */
    private static final Set<String> IDLE_POOL_THREAD_METHOD_NAMES = Set.of("getTask", "awaitWork");

    private final Map<Thread, Long> deadlinesByThread = new ConcurrentHashMap<>();

    /**
     * The lease's deadline at the moment when its work ended; empty until then. After that, {@link Lease#validFor}
     * never reports a later deadline. Otherwise a thread that keeps reading the validity could delay the release
     * forever.
     */
    private OptionalLong leaseDeadlineWhenWorkEndedNanos = OptionalLong.empty();

    /**
     * Registers the calling thread, and returns the deadline on which it may rely.
     *
     * @param deadline the lease's deadline, as a reading of {@link System#nanoTime}
     */
    synchronized long registerCurrentThread(long deadline) {
        long granted = leaseDeadlineWhenWorkEndedNanos.isPresent()
                        && leaseDeadlineWhenWorkEndedNanos.getAsLong() - deadline < 0
                ? leaseDeadlineWhenWorkEndedNanos.getAsLong()
                : deadline;
        deadlinesByThread.put(Thread.currentThread(), granted);
        return granted;
    }

    void removeExpired() {
        deadlinesByThread.values().removeIf(deadline -> deadline - System.nanoTime() <= 0);
    }

    /**
     * Blocks, uninterruptibly, until every other registered thread has finished its task or reached its deadline.
     *
     * @param deadline the lease's deadline. After this call, {@link #registerCurrentThread} never returns a later one.
     */
    void awaitThreadsRelyingOnValidity(long deadline) {
        synchronized (this) {
            leaseDeadlineWhenWorkEndedNanos = OptionalLong.of(deadline);
        }
        deadlinesByThread.remove(Thread.currentThread());
        while (true) {
            removeExpired();
            deadlinesByThread.keySet().removeIf(ValidityReaders::hasFinishedTask);
            if (deadlinesByThread.isEmpty()) {
                return;
            }
            new CompletableFuture<Boolean>()
                    .completeOnTimeout(true, 10, TimeUnit.MILLISECONDS)
                    .join();
        }
    }

    private static boolean hasFinishedTask(Thread thread) {
        return !thread.isAlive()
                || Stream.of(thread.getStackTrace())
                        .anyMatch(frame -> IDLE_POOL_THREAD_METHOD_NAMES.contains(frame.getMethodName())
                                && frame.getClassName().matches(".*\\.(ThreadPoolExecutor|ForkJoinPool)"));
    }
}
