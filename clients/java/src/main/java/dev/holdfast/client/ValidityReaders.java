package dev.holdfast.client;

import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * The threads that have read the validity of a lease, and may rely on it. An interrupt of {@code future.get()} ends only
 * the wait, while such a thread goes on with its step. Thread-safe.
 */
final class ValidityReaders {

    /** The methods in which the threads of a ThreadPoolExecutor and of a ForkJoinPool wait for a task. */
    private static final Set<String> IDLE = Set.of("getTask", "awaitWork");

    private final Map<Thread, Long> deadlines = new ConcurrentHashMap<>();

    /** The lease's deadline at the end of the work. Otherwise a thread that reads for ever would keep the lock for ever. */
    private OptionalLong limit = OptionalLong.empty();

    /**
     * Returns the deadline on which the calling thread may rely.
     *
     * @param deadline that of the lease, as a reading of {@link System#nanoTime}
     */
    synchronized long add(long deadline) {
        long told = limit.isPresent() && limit.getAsLong() - deadline < 0 ? limit.getAsLong() : deadline;
        deadlines.put(Thread.currentThread(), told);
        return told;
    }

    void removeExpired() {
        deadlines.values().removeIf(deadline -> deadline - System.nanoTime() <= 0);
    }

    /**
     * Returns when each other thread has ended its task, or its validity has passed. An interrupt does not end this.
     *
     * @param deadline the lease's deadline. After this call, {@link #add} never returns a later one.
     */
    void await(long deadline) {
        synchronized (this) {
            limit = OptionalLong.of(deadline);
        }
        deadlines.remove(Thread.currentThread());
        while (true) {
            removeExpired();
            deadlines.keySet().removeIf(ValidityReaders::isDone);
            if (deadlines.isEmpty()) {
                return;
            }
            new CompletableFuture<Boolean>()
                    .completeOnTimeout(true, 10, TimeUnit.MILLISECONDS)
                    .join();
        }
    }

    private static boolean isDone(Thread thread) {
        return !thread.isAlive()
                || Stream.of(thread.getStackTrace())
                        .anyMatch(frame -> IDLE.contains(frame.getMethodName())
                                && frame.getClassName().matches(".*\\.(ThreadPoolExecutor|ForkJoinPool)"));
    }
}
