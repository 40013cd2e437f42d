package dev.holdfast.client;

import java.util.Map;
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

    /** @param deadline the reading of {@link System#nanoTime} that the calling thread has been told */
    void add(long deadline) {
        deadlines.put(Thread.currentThread(), deadline);
    }

    void removeExpired() {
        deadlines.values().removeIf(deadline -> deadline - System.nanoTime() <= 0);
    }

    /** Returns when each other thread has ended its task, or its validity has passed. An interrupt does not end this. */
    void await() {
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
